package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// followers is a linearizable store behind several addresses. Only the leader
// executes requests. The function `refuse` writes the answer of the other nodes.
type followers struct {
	values sync.Map
	refuse http.HandlerFunc
	// late makes the leader apply its writes after the answer.
	late bool
}

func (f *followers) serve(t *testing.T, nodes int) (addresses []string) {
	type write struct {
		at       time.Time
		key, val string
	}
	later := make(chan write, 10000) // applied in the order of the answers
	go func() {
		for w := range later {
			time.Sleep(time.Until(w.at))
			f.values.Store(w.key, w.val)
		}
	}()
	t.Cleanup(func() { close(later) })
	for i := range nodes {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			v, _ := f.values.Load(r.URL.Path)
			switch {
			case i > 0:
				f.refuse(w, r)
			case r.Method == http.MethodGet && v == nil:
				http.Error(w, "no such key", http.StatusNotFound)
			case r.Method == http.MethodGet:
				fmt.Fprintf(w, `{"value": %s}`, v)
			case f.late:
				later <- write{time.Now().Add(20 * time.Millisecond), r.URL.Path, string(body)}
				w.WriteHeader(http.StatusAccepted)
			default:
				f.values.Store(r.URL.Path, string(body))
			}
		}))
		t.Cleanup(s.Close)
		addresses = append(addresses, s.URL)
	}
	return addresses
}

// TestWhatAnswersProve runs stores that are right, and whose answers are easy to
// misunderstand.
func TestWhatAnswersProve(t *testing.T) {
	redirect := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "http://leader/")
		w.WriteHeader(http.StatusTemporaryRedirect)
	}
	inside := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"status": "not leading"}`) }
	for name, tt := range map[string]struct {
		store  *followers
		fields string
		code   int
		want   string
	}{
		"redirects":           {&followers{refuse: redirect}, "", exitValid, "requests to n2, n3 are refused, because these nodes redirect them to another node"},
		"error inside of 200": {&followers{refuse: inside}, "", exitEnvironment, "write into the field error how capstan can tell"},
		"the same, described": {&followers{refuse: inside}, "fail: status=not leading\n", exitValid, "NO VIOLATION FOUND"},
		"accepted":            {&followers{late: true, refuse: redirect}, "", exitUnknown, "write operations is ok"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			file := filepath.Join(dir, "kv.yaml")
			text := fmt.Sprintf("endpoints: [%s]\nclaim: linearizable\n%sregister:\n  read: GET /{key} -> value\n  write: PUT /{key} {value}\n",
				strings.Join(tt.store.serve(t, 3), ", "), tt.fields)
			if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
			out, err := exec.Command("capstan", "run", file, "--fault", "none", "--time-limit", "3s", "-o", filepath.Join(dir, "run")).CombinedOutput()
			got := "0"
			if err != nil {
				got = exitText(err)
			}
			if got != strconv.Itoa(tt.code) {
				t.Errorf("exit code %s, want %d", got, tt.code)
			}
			if !strings.Contains(strings.Join(strings.Fields(string(out)), " "), tt.want) {
				t.Errorf("want %q in\n%s", tt.want, out)
			}
		})
	}
}

// TestRefusedCASBreaksSequentialPromise has one client, and a store that soon refuses each cas
// without saying what it found.
func TestRefusedCASBreaksSequentialPromise(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	values, swaps := map[string]string{}, 0
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		now, exists := values[r.URL.Path]
		switch {
		case r.Method == http.MethodGet && !exists:
			w.WriteHeader(http.StatusNotFound)
		case r.Method == http.MethodGet:
			fmt.Fprintf(w, `{"value": %s}`, now)
		case r.Method == http.MethodPut:
			values[r.URL.Path] = string(body)
		case now == r.URL.Query().Get("old") && swaps < 5:
			values[r.URL.Path] = string(body)
			swaps++
		default:
			w.WriteHeader(http.StatusPreconditionFailed)
		}
	}))
	defer store.Close()
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"kv.yaml": "endpoints: [" + store.URL + `]
claim: sequential
unmet: 412
register:
  read: GET /{key} -> value
  write: PUT /{key} {value}
  cas: POST /{key}?old={old} {new}
`})
	out, code := inShell(t, dir, "capstan run kv.yaml --fault none --time-limit 3s --concurrency 1 --fail-on broken-promise -o run")
	if want := "a promise is broken"; code != "1" || !strings.Contains(out, want) {
		t.Errorf("got exit code %s, want 1 and %q in\n%s", code, want, out)
	}
}
