package riak_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/targets/riak"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// erlang is the name of the test program in an image. There it replaces Riak's
// Erlang system, both as the node and for administration commands.
const erlang = "beam.smp"

// standIn is a fake node. The first node has the data and the ring. Nodes that
// have joined it forward all requests to it.
type standIn struct {
	name string
	ring *fakeRing
	data *server
	at   string // the file with the address of the first node
}

const (
	commands = "/command" // the path for administration commands; the header X-Node has the node's name
	from     = "X-Node"
)

// runStandIn is the main function of the program in the image. It runs the
// node, or sends it a command.
func runStandIn(args []string) int {
	if args[0] == "foreground" {
		return stay()
	}
	text, _ := json.Marshal(args)
	resp, err := http.Post("http://127.0.0.1:8098"+commands, "application/json", bytes.NewReader(text))
	if err != nil {
		fmt.Println("Node is not running!")
		return 1
	}
	_, _ = io.Copy(os.Stdout, resp.Body)
	fmt.Println()
	return 0
}

// stay serves requests until it gets a signal to stop. It then logs that it was
// stopped properly.
func stay() int {
	conf, err := os.ReadFile("/etc/riak/riak.conf")
	_, rest, _ := strings.Cut(string(conf), "nodename = ")
	name, _, _ := strings.Cut(rest, "\n")
	n := &standIn{name: name, ring: newFakeRing(name), at: "/var/lib/riak/first",
		data: &server{resolve: "siblings", objects: map[string]*stored{}}}
	if err == nil {
		go func() { err = http.ListenAndServe(":8098", n) }()
		stop := make(chan os.Signal, 1)
		signal.Notify(stop, syscall.SIGTERM)
		<-stop
	}
	log, lerr := os.OpenFile("/var/log/riak/console.log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil || lerr != nil {
		fmt.Println("cannot start:", err, lerr)
		return 1
	}
	fmt.Fprintln(log, "Stopped application riak_kv")
	log.Close()
	time.Sleep(1500 * time.Millisecond) // a reader of the log looks for new lines every second
	return 0
}

// ServeHTTP implements http.Handler.
func (n *standIn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	node := cmp.Or(r.Header.Get(from), n.name)
	first, _ := os.ReadFile(n.at)
	if r.URL.Path == "/ping" {
		io.WriteString(w, "OK")
		return
	}
	if len(first) > 0 {
		r.Header.Set(from, node)
		httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: string(first)}).ServeHTTP(w, r)
		return
	}
	switch {
	case r.URL.Path == commands:
		n.command(w, r, node)
	case r.URL.Path == "/stats":
		w.Write(n.ring.stats(node))
	case !n.ring.active("capstan"):
		http.Error(w, "Unknown bucket type: capstan", http.StatusNotFound)
	default:
		n.data.ServeHTTP(w, r)
	}
}

// command executes an administration command. A node that joins another one
// stores the address of that node, and from then on forwards requests to it.
func (n *standIn) command(w http.ResponseWriter, r *http.Request, node string) {
	text, _ := io.ReadAll(r.Body)
	var args []string
	_ = json.Unmarshal(text, &args)
	if len(args) < 4 || args[2] != "join" || node != n.name {
		io.WriteString(w, n.ring.admin(node, args[1:]...))
		return
	}
	_, host, _ := strings.Cut(args[3], "@")
	_ = os.WriteFile(n.at, []byte(host+":8098"), 0o644)
	r.Body = io.NopCloser(bytes.NewReader(text))
	n.ServeHTTP(w, r)
}

// image builds an image similar to that of Riak 3.2. Its programs are shell
// scripts that continue as another user, and its riak-admin does not work.
func image(t *testing.T, e *docker.Engine) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), erlang)
	build := exec.Command("go", "test", "-c", "-ldflags=-s -w", "-o", file, ".")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the node: %v\n%s", err, out)
	}
	program, err := os.ReadFile(file)
	targettest.Must(t, err)
	got, err := e.EnsureImage(t.Context(), docker.Image{Name: "capstan-test-riak", Files: fstest.MapFS{
		"Dockerfile": {Data: []byte(`FROM debian:bookworm-slim
COPY riak riak-admin /usr/sbin/
COPY ` + erlang + ` /usr/lib/riak/
COPY riak.conf advanced.config /etc/riak/
RUN useradd -r -d /var/lib/riak riak && mkdir -p /var/lib/riak /var/log/riak && chown riak:riak /var/lib/riak /var/log/riak
VOLUME /var/log/riak
`)},
		"riak": {Data: []byte(`#!/bin/bash
if [ "$1" = help ]; then echo "foreground  Start release with output to stdout"; exit 1; fi
if [ "$1" = stop ]; then sleep 100; fi # as on a busy machine
su -s /bin/sh -c 'exec /usr/lib/riak/` + erlang + ` "$@"' riak riak "$@"
`)},
		"riak-admin":      {Data: []byte("#!/bin/sh\necho \"Node riak@$(hostname) is not responding to pings\"\n")},
		"riak.conf":       {Data: []byte("nodename = riak@127.0.0.1\n")},
		"advanced.config": {Data: []byte("[].\n")},
		erlang:            {Data: program},
	}})
	targettest.Must(t, err)
	return got.Ref
}

// TestStandIn tests the whole target without an image of Riak. The nodes answer
// as Riak 3.2 does. The ring must form, nodes must stop properly, and they must
// work again after a restart.
func TestStandIn(t *testing.T) {
	e := targettest.Engine(t)
	t.Setenv("CAPSTAN_RIAK_IMAGE", image(t, e))
	spec := targettest.Request(t, riak.Target{}, "cluster")
	spec.Nodes = 3
	s := targettest.Start(t, riak.Target{}, spec, 3*time.Minute)
	ctx, procs := t.Context(), s.Cluster().Procs
	targettest.Must(t, targettest.Open[registers](t, s, "n3", 10*time.Second).Write(ctx, 1, 5))

	targettest.Must(t, procs.Suspend(ctx, "n2"))
	if _, err := s.Open(targettest.Within(t, time.Minute), "n2", 1); err == nil {
		t.Error("a node that is suspended answers")
	}
	targettest.Must(t, procs.Continue(ctx, "n2"))
	targettest.Must(t, procs.Stop(ctx, "n2"))
	logs := t.TempDir()
	targettest.Must(t, s.Logs(ctx, logs))
	if log, err := os.ReadFile(filepath.Join(logs, "n2", "riak.log")); !strings.Contains(string(log), "Stopped application riak_kv") {
		t.Errorf("n2 was not stopped properly: %v\n%s", err, log)
	}
	targettest.Must(t, procs.Start(ctx, "n2"))
	targettest.Must(t, procs.Kill(ctx, "n3"))
	if state, err := procs.State(ctx, "n3"); state != cluster.Dead || err != nil {
		t.Errorf("n3 is %s, %v", state, err)
	}
	targettest.Must(t, procs.Start(ctx, "n3"))
	targettest.Ready(t, s, 3*time.Minute)
	if v, _, err := targettest.Open[registers](t, s, "n2", 10*time.Second).Read(ctx, 1); v != 5 || err != nil {
		t.Errorf("read %d, %v", v, err)
	}
}
