package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/sys/unix"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets/redis"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// TestOddImagesAndEngines has what differs between capstan's own images and engine, and those of users.
func TestOddImagesAndEngines(t *testing.T) {
	engine, program := targettest.Engine(t), binary(t)
	base, err := engine.EnsureImage(t.Context(), redis.Target{}.Images()[0])
	targettest.Must(t, err)
	// system returns a file for an image whose first process runs some Perl, and then lives on.
	system := func(t *testing.T, perl, fields string) string {
		t.Parallel()
		dir := t.TempDir()
		dockerfile := fmt.Sprintf("FROM %s\nVOLUME /a /data\nENTRYPOINT [\"perl\", \"-e\", %q]\n", base.Ref, perl+"; sleep")
		const text = `build: .
nodes: 1
port: 6379
url: redis://${address}
ready: PING
register: {read: 'GET {key}', write: 'SET {key} {value}'}
`
		targettest.Must(t, os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte(dockerfile), 0o600))
		targettest.Must(t, os.WriteFile(filepath.Join(dir, "odd.yaml"), []byte(text+fields), 0o600))
		return filepath.Join(dir, "odd.yaml")
	}
	const server = "redis-server --protected-mode no --dir /data --appendonly yes"

	t.Run("supervisor", func(t *testing.T) {
		file := system(t, "system('date >/a/file'); system('"+server+"')", "data: /data\n")
		run, told := runApart(t, program, nil, file, "--time-limit", "9s", "--fault", "suspend(n1) 3s @1s, disk-damage(n1, flips=1) 1s @6s")
		wantInForce(t, run, told, "suspend", "disk-damage")
		if calls := run.Results.Faults.Windows[0].Calls; calls.Asked == calls.Answered {
			t.Errorf("want unanswered calls during the suspension:\n%s", told)
		}
		if proof := history.Windows(run.History)[1].Proof; !strings.Contains(proof, "appendonly") {
			t.Errorf("want damage in the data folder, got %s", proof)
		}
	})
	t.Run("answers-while-suspended", func(t *testing.T) {
		const wakes = `$p = fork or exec '` + server + `'; ` +
			`do { sleep 1; open S, "/proc/$p/stat" } until <S> =~ /\) T/; sleep 2; kill 'CONT', $p; sleep 1; kill 'STOP', $p`
		file := system(t, wakes, "")
		run, told := runApart(t, program, nil, file, "--time-limit", "10s", "--op-timeout", "20s", "--fault", "suspend(n1) 7s @1s")
		if !strings.Contains(run.Results.Faults.Windows[0].Why, "n1 still answers") {
			t.Errorf("want the fault refuted by the answers:\n%s", told)
		}
	})
	t.Run("outlived-server", func(t *testing.T) {
		out, err := exec.Command(program, "run", system(t, "system('"+server+" --no-such 1')", ""), "-o", t.TempDir()).CombinedOutput()
		if err == nil || !bytes.Contains(out, []byte("nothing new has happened for 21s")) || !bytes.Contains(out, []byte("Bad directive")) {
			t.Errorf("%v, want an early end with the server's log:\n%s", err, out)
		}
	})
	t.Run("two-addresses", func(t *testing.T) { // the start script of ScyllaDB
		t.Parallel()
		const script = `at=$(hostname -i); for a; do case $a in --listen-address=*) at=${a#*=} ;; esac; done; set -- $at; echo "addresses: $#"`
		dockerfile := fmt.Appendf(nil, "FROM %s\nENTRYPOINT [\"sh\", \"-c\", %q, \"sh\"]\n", base.Ref, script)
		files := fstest.MapFS{"Dockerfile": {Data: dockerfile}}
		image, err := engine.EnsureImage(t.Context(), cluster.Image{Name: "capstan-test-scylla", Files: files})
		targettest.Must(t, err)
		out, _ := exec.Command(program, "run", "dynamodb/alternator", "--image", image.Ref, "-o", t.TempDir()).CombinedOutput()
		if !bytes.Contains(out, []byte("addresses: 1")) {
			t.Errorf("want one address for the server:\n%s", out)
		}
	})
	t.Run("desktop", func(t *testing.T) {
		t.Parallel()
		socket := imitateDesktop(t, strings.TrimPrefix(engine.Host(), "unix://"))
		run, told := runApart(t, program, []string{"DOCKER_HOST=unix://" + socket}, "redis/single", "--image", base.Ref, "--time-limit", "15s",
			"--fault", "clients 3s @1s, suspend 1s @6s, cpu(0.2) 1s @8s, disk-damage(flips=1) 1s @13s")
		wantInForce(t, run, told, "clients", "suspend", "cpu", "disk-damage")
		if calls := run.Results.Faults.Windows[0].Calls; calls.Asked == calls.Answered {
			t.Errorf("want unanswered calls while the clients are cut off:\n%s", told)
		}
	})
}

// imitateDesktop moves the test's thread, and so the programs that it starts, to a network without the engine's bridges.
// Only published ports lead out of it. The returned socket leads to the engine, but refuses mounts with propagation.
func imitateDesktop(t *testing.T, engine string) (socket string) {
	runtime.LockOSThread() // for good
	targettest.Must(t, unix.Unshare(unix.CLONE_NEWNET))
	commandOutput(t, "", "ip", "link", "set", "lo", "up")
	network, err := os.Open("/proc/thread-self/ns/net")
	targettest.Must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "engine"})
	proxy.Transport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", engine) }}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/containers/create") {
			body, _ := io.ReadAll(r.Body)
			if bytes.Contains(body, []byte("Propagation")) {
				http.Error(w, "it is not a shared or slave mount", http.StatusInternalServerError)
				return
			}
			var asked struct {
				HostConfig struct {
					PortBindings map[string][]struct{ HostPort string }
				}
			}
			_ = json.Unmarshal(body, &asked) // the engine checks it
			for _, ports := range asked.HostConfig.PortBindings {
				go forwardOut(t, network, "127.0.0.1:"+ports[0].HostPort)
			}
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		proxy.ServeHTTP(w, r)
	})}
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	targettest.Must(t, err)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _, _ = server.Close(), network.Close() })
	return l.Addr().String()
}

// forwardOut leads from an address in another network namespace to the same address in this one.
func forwardOut(t *testing.T, network *os.File, address string) {
	runtime.LockOSThread()
	entered := unix.Setns(int(network.Fd()), unix.CLONE_NEWNET)
	l, err := net.Listen("tcp", address)
	if entered != nil || err != nil {
		t.Errorf("publish %s: %v, %v", address, entered, err)
		return
	}
	t.Cleanup(func() { l.Close() })
	for {
		in, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer in.Close()
			if out, err := net.Dial("tcp", address); err == nil {
				go func() {
					defer out.Close()
					_, _ = io.Copy(out, in)
				}()
				_, _ = io.Copy(in, out)
			}
		}()
	}
}
