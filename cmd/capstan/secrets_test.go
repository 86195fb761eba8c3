package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// TestPasswordIsNowhere checks that the password of an endpoint only reaches
// the system itself. It must not appear in the output, in the run directory, or
// in the list of processes. With the password in the environment, it must still
// be possible to repeat the run.
func TestPasswordIsNowhere(t *testing.T) {
	const password = "open-sesame"
	dir := filepath.Join(t.TempDir(), "run")
	for _, args := range [][]string{
		{"-o", dir, "--endpoint"},
		{"-o", dir + "2", "--endpoint="},
		{"-o", dir + "3", "--plan", filepath.Join(dir, "plan.yaml")},
	} {
		asked, looked := make(chan bool, 1), make(chan bool)
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			select {
			case asked <- true:
			default:
			}
			<-looked
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprintf(w, `{"__type": "ValidationException", "message": "who is %s?"}`, password)
		}))
		defer srv.Close()
		address := strings.Replace(srv.URL, "//", "//ali:"+password+"@", 1)
		switch args[2] {
		case "--endpoint":
			args = append(args, address)
		case "--endpoint=":
			args[2] += address
		default: // the server still runs, but another program listens at this port
			text, err := os.ReadFile(args[3])
			if err != nil {
				t.Fatal(err)
			}
			moved := regexp.MustCompile(`127.0.0.1:\d+`).ReplaceAll(text, []byte(srv.Listener.Addr().String()))
			args[3] = filepath.Join(t.TempDir(), "plan.yaml")
			if err := os.WriteFile(args[3], moved, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.Command("capstan", append([]string{"run", "dynamodb/external", "--fault", "none"}, args...)...)
		cmd.Env = append(os.Environ(), "AWS_REGION=here", "AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b")
		if args[2] == "--plan" {
			cmd.Env = append(cmd.Env, "CAPSTAN_SECRET="+password)
		}
		var out bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &out
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		<-asked
		if runtime.GOOS == "linux" && fileHas(fmt.Sprintf("/proc/%d/cmdline", cmd.Process.Pid), password) {
			t.Errorf("%s: the list of processes shows the password", args[2])
		}
		close(looked)
		if got := exitText(cmd.Wait()); got != "69" {
			t.Errorf("%s: exit %s", args[2], got)
		}
		if text := out.String(); strings.Contains(text, password) || !strings.Contains(text, "${CAPSTAN_SECRET}") {
			t.Errorf("%s: %s", args[2], text)
		}
	}
	for _, d := range []string{dir, dir + "2", dir + "3"} {
		if st, err := os.Stat(d); err != nil || st.Mode().Perm() != 0o700 {
			t.Errorf("run directory: %v, %v", st.Mode(), err)
		}
		err := filepath.WalkDir(d, func(path string, e os.DirEntry, err error) error {
			if err == nil && !e.IsDir() && fileHas(path, password) {
				t.Errorf("%s has the password", path)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}

func fileHas(path, text string) bool {
	b, err := os.ReadFile(path)
	return err == nil && strings.Contains(string(b), text)
}

// TestSecretOfAFileIsNowhere checks a secret in a header of a system's file. The
// server repeats this header in its errors.
func TestSecretOfAFileIsNowhere(t *testing.T) {
	const secret = "open-sesame"
	values, calls := map[string]string{}, 0
	var mu sync.Mutex
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		calls++
		switch {
		case calls > 50 && calls%5 == 0:
			http.Error(w, "who is "+r.Header.Get("Authorization")+"?", http.StatusInternalServerError)
		case r.Method == http.MethodPut:
			values[r.URL.Path] = r.URL.RawQuery
		case values[r.URL.Path] == "":
			http.NotFound(w, r)
		default:
			fmt.Fprint(w, values[r.URL.Path])
		}
	}))
	defer srv.Close()
	t.Setenv("TEST_TOKEN", secret)
	file, dir := filepath.Join(t.TempDir(), "kv.yaml"), filepath.Join(t.TempDir(), "run")
	text := "endpoints: " + srv.URL + "\nheaders: {Authorization: 'Bearer ${TEST_TOKEN}'}\nregister:\n  read: GET /{key}\n  write: PUT /{key}?{value}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	out, _ := exec.Command("capstan", "run", file, "--fault", "none", "--time-limit", "2s", "-o", dir).CombinedOutput() // the verdict does not matter
	if !fileHas(filepath.Join(dir, "history.jsonl"), "who is Bearer ${TEST_TOKEN}?") {
		t.Errorf("no error repeats the header:\n%s", out)
	}
	if strings.Contains(string(out), secret) {
		t.Errorf("the output has the secret:\n%s", out)
	}
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err == nil && !e.IsDir() && fileHas(path, secret) {
			t.Errorf("%s has the secret", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
