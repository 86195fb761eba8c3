package own_test

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/own"
	"github.com/capstan-dev/capstan/targets/targettest"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/ids"
	"github.com/capstan-dev/capstan/workloads/register"
)

// answers serves registers. The function `show` writes the answer to a read. Its parameter is
// empty if the register has no value.
func answers(t *testing.T, show func(http.ResponseWriter, string)) *httptest.Server {
	var values sync.Map
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			body, _ := io.ReadAll(r.Body)
			values.Store(r.URL.Path, string(body))
			w.WriteHeader(http.StatusNoContent)
			return
		}
		v, _ := values.LoadOrStore(r.URL.Path, "")
		show(w, v.(string))
	}))
	t.Cleanup(server.Close)
	return server
}

// TestAnswers checks different ways to write that a register has a value, or none.
func TestAnswers(t *testing.T) {
	for read, form := range map[string]struct{ value, absent string }{
		"GET /{key} -> 0.Value":        {`[{"Value": "%s"}]`, `[]`},
		"GET /{key} -> kvs.0.value":    {`{"kvs": [{"value": %s}, {}]}`, `{"kvs": []}`},
		"GET /{key} -> value?":         {`{"value": "%s"}`, `{}`},
		"GET /{key} -> text?":          {`{"text": "%s"}`, `{"text": ""}`},
		"GET /{key} -> ?":              {"%s\n", "\n"},
		"GET /a/{key} ->":              {},
		"GET /{key} -> kvs?":           {`{"kvs": %s}`, `{"count": 0}`},
		"GET /{key} -> result.value":   {`{"result": {"value": %s}}`, `{"result": {"value": null}}`},
		"GET /{key}":                   {"%s\n", ""},
		"GET /a/{key} -> /not/a/field": {},
	} {
		server := answers(t, func(w http.ResponseWriter, v string) {
			switch {
			case v != "":
				fmt.Fprintf(w, form.value, v)
			case form.absent == "":
				w.WriteHeader(http.StatusNoContent)
			default:
				fmt.Fprint(w, form.absent)
			}
		})
		server.Start()
		text := fmt.Sprintf("endpoints: %s\nregister:\n  read: %s\n  write: PUT /{key} {value}\n", server.URL, read)
		if form.value == "" {
			if _, err := own.ReadFile(write(t, "kv.yaml", text)); err == nil || !strings.Contains(err.Error(), "want the field of the answer after the arrow") {
				t.Errorf("%s: %v", read, err)
			}
			continue
		}
		r := store[register.Store](t, start(t, text))
		if _, known, err := r.Read(t.Context(), 1); known || err != nil {
			t.Errorf("%s: an absent value: %t, %v", read, known, err)
		}
		if err := r.Write(t.Context(), 1, 7); err != nil {
			t.Errorf("%s: %v", read, err)
		}
		if v, known, err := r.Read(t.Context(), 1); v != 7 || !known || err != nil {
			t.Errorf("%s: read %d, %t, %v; want 7", read, v, known, err)
		}
	}
}

// closing closes each connection after the first answer, without an announcement.
type closing struct{ net.Listener }

func (c closing) Accept() (net.Conn, error) {
	conn, err := c.Listener.Accept()
	return &closingConn{Conn: conn}, err
}

type closingConn struct {
	net.Conn
	answered atomic.Bool
}

func (c *closingConn) Write(b []byte) (int, error) {
	c.answered.Store(true)
	return c.Conn.Write(b)
}

func (c *closingConn) Read(b []byte) (int, error) {
	if c.answered.Load() {
		return 0, io.EOF
	}
	return c.Conn.Read(b)
}

// TestExamine tests a correct client whose server closes each connection after an answer, and the
// same client if all processes share its connection. Neither needs Docker.
func TestExamine(t *testing.T) {
	t.Setenv("DOCKER_HOST", "tcp://127.0.0.1:1")
	for _, shared := range []bool{false, true} {
		server := answers(t, func(w http.ResponseWriter, v string) {
			if v == "" {
				w.WriteHeader(http.StatusNotFound)
			}
			fmt.Fprint(w, v)
		})
		if !shared {
			server.Listener = closing{server.Listener}
		}
		server.Start()
		file, err := own.ReadFile(write(t, "kv.yaml", "endpoints: "+server.URL+"\nregister:\n  read: GET /{key}\n  write: PUT /{key} {value}\n"))
		if err != nil {
			t.Fatal(err)
		}
		if !shared {
			if found := targettest.Examine(t.Context(), file, "", func(string) {}); len(found) > 0 {
				t.Errorf("found mistakes in a correct client: %v", found)
			}
			continue
		}
		found := targettest.Examine(t.Context(), sharing{file}, "", func(string) {})
		if len(found) != 1 || path.Base(found[0].Part) != "connections" {
			t.Errorf("a shared connection: found %v", found)
		}
	}
}

// sharing is a target whose processes all use the same connection.
type sharing struct{ targets.Target }

func (s sharing) Start(ctx context.Context, spec targets.Spec) (targets.System, error) {
	sys, err := s.Target.Start(ctx, spec)
	return &sharingSystem{System: sys}, err
}

type sharingSystem struct {
	targets.System
	conn sharedConn
}

type sharedConn struct{ of workloads.Stores }

func (c sharedConn) Stores() []any { return c.of.Stores() }
func (sharedConn) Close() error    { return nil }

func (s *sharingSystem) Open(ctx context.Context, node string, process int) (io.Closer, error) {
	if s.conn.of != nil {
		return s.conn, nil
	}
	c, err := s.System.Open(ctx, node, process)
	if err == nil {
		s.conn.of = c.(workloads.Stores)
	}
	return s.conn, err
}

// TestSecrets checks a server with a private certificate and a password that is not in the file.
func TestSecrets(t *testing.T) {
	t.Setenv("KV_TOKEN", "pass word")
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer pass word" || r.Host != "kv.example" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, "id")
	}))
	defer server.Close()
	text := "endpoints: " + server.URL + "?cafile=ca.pem\nheaders: {Authorization: 'Bearer ${KV_TOKEN}', Host: kv.example}\nids: {next: POST /id}\n"
	file := write(t, "kv.yaml", text)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(filepath.Join(filepath.Dir(file), "ca.pem"), ca, 0o600); err != nil {
		t.Fatal(err)
	}
	target, err := own.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	sys, err := target.Start(t.Context(), targets.Spec{Nodes: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer sys.Close(t.Context())
	conn := targettest.Open[io.Closer](t, sys, "n1", 10*time.Second)
	if id, err := store[ids.Store](t, conn).NextID(t.Context()); id != "id" || err != nil {
		t.Errorf("got %q, %v", id, err)
	}
	os.Unsetenv("KV_TOKEN")
	target, err = own.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := target.Start(t.Context(), targets.Spec{Nodes: 1}); err == nil || !strings.Contains(err.Error(), "kv.yaml:2:26: headers.Authorization: ${KV_TOKEN} stands for a secret") {
		t.Errorf("without the secret: %v", err)
	}
}

// TestDraft checks that the draft for each protocol can be read.
func TestDraft(t *testing.T) {
	for _, url := range []string{"http://a", "grpcs://a", "postgres://me:${PASSWORD}@a/b", "mysql://a/b", "redis://a"} {
		text, err := own.Draft("kv.yaml", own.Where{Endpoints: []string{url}})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := own.ReadFile(write(t, "kv.yaml", string(text))); err != nil {
			t.Errorf("%v\n%s", err, text)
		}
	}
	if _, err := own.Draft("kv.yaml", own.Where{Endpoints: []string{"localhost:8080"}}); err == nil || !strings.Contains(err.Error(), "endpoint localhost:8080: want a URL like") {
		t.Errorf("no URL: %v", err)
	}
	// Only the page for users publishes a port. The stores use theirs in health checks.
	dir := t.TempDir()
	compose := `services:
  web: {image: x, ports: ["8000:8000"]}
  a: &store {image: x, healthcheck: {test: curl http://localhost:7070/healthz}}
  b: *store
`
	if err := os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(compose), 0o644); err != nil {
		t.Fatal(err)
	}
	text, err := own.Draft(filepath.Join(dir, "kv.yaml"), own.Where{Compose: "compose.yaml"})
	if err != nil || !strings.Contains(string(text), "\nport: 7070") {
		t.Errorf("%v:\n%s", err, text)
	}
}
