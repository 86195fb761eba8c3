package own_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/own"
)

func putFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
}

// startCopy starts and removes a copy of the project in a folder, whose node is the service db.
func startCopy(t *testing.T, dir string) error {
	t.Helper()
	putFiles(t, dir, map[string]string{
		"kv.yaml": "compose: compose.yaml\nservices: db\nport: 7000\nregister: {read: 'GET /{key}', write: 'PUT /{key} {value}'}\n",
	})
	target, err := own.ReadFile(filepath.Join(dir, "kv.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	system, err := target.Start(t.Context(), targets.Spec{Nodes: 1, RunID: fmt.Sprintf("it-storage-%d", os.Getpid())})
	if err != nil {
		return err
	}
	return system.Close(t.Context())
}

func dockerOutput(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("docker", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("docker %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// writingProject starts only if each mount has the user's content, and nothing of an earlier run.
const writingProject = `
services:
  writer:
    image: debian:bookworm-slim
    volumes:
      - ./data:/data/
      - ./missing:/missing
      - ./db.conf:/etc/db.conf
      - /dev/null:/etc/masked
      - outside:/outside
      - named:/named
      - {type: volume, source: bound, target: /bound}
    command:
      - sh
      - -exc
      - |
        for f in /data/seed /etc/db.conf /outside/seed /named/seed /bound/seed; do [ "$$(cat $$f)" = user ]; echo run >$$f; done
        [ "$$(stat -c %a /data)" = 750 ]
        mkdir /data/new /missing/new /outside/new /named/new /bound/new
  reader:
    image: debian:bookworm-slim
    depends_on: {writer: {condition: service_completed_successfully}}
    volumes: ["./data:/data:ro"]
    command: [sh, -exc, "[ -d /data/new ]; ! touch /data/more"]
  db:
    image: debian:bookworm-slim
    depends_on: {reader: {condition: service_completed_successfully}}
    command: sleep 600
volumes:
  outside: {external: true, name: NAME-outside}
  named: {name: NAME-named}
  bound: {driver_opts: {type: none, o: bind, device: DIR/bound}}
`

func TestCopyOfProjectWritesNothingOfTheUser(t *testing.T) {
	testneeds.Asked(t, testneeds.Docker)
	dir, name := t.TempDir(), fmt.Sprintf("it-storage-of-user-%d", os.Getpid())
	putFiles(t, dir, map[string]string{
		"compose.yaml": strings.NewReplacer("NAME", name, "DIR", dir).Replace(writingProject),
		"data/seed":    "user", "bound/seed": "user", "db.conf": "user",
	})
	if err := os.Chmod(filepath.Join(dir, "data"), 0o750); err != nil {
		t.Fatal(err)
	}
	inMounts := func(script string) string {
		return dockerOutput(t, "run", "--rm", "--network", "none", "-v", name+"-outside:/m/outside", "-v", name+"-named:/m/named",
			"-v", dir+":/m/project", "debian:bookworm-slim", "sh", "-ec", script)
	}
	t.Cleanup(func() { dockerOutput(t, "volume", "rm", name+"-outside", name+"-named") })
	const list = "find /m ! -name kv.yaml | sort; cat /m/*/seed /m/project/*/seed /m/project/db.conf"
	before := inMounts("echo user >/m/outside/seed; echo user >/m/named/seed; " + list)
	for run := range 2 {
		if err := startCopy(t, dir); err != nil {
			t.Fatalf("run %d: %v", run+1, err)
		}
	}
	if after := inMounts(list); after != before {
		t.Errorf("the user's storage is now\n%s\nwant it as before:\n%s", after, before)
	}
	if left := dockerOutput(t, "volume", "ls", "-q", "--filter", fmt.Sprintf("name=capstan-it-storage-%d", os.Getpid())); left != "" {
		t.Errorf("volumes %s are left, want none", left)
	}
}

func TestMountsThatCannotBeCopied(t *testing.T) {
	testneeds.Asked(t, testneeds.Docker)
	const services = "services:\n  db: {image: 'debian:bookworm-slim'}\n  other: {image: 'debian:bookworm-slim', %s}\n" +
		"volumes: {far: {driver_opts: {type: nfs, o: 'addr=127.0.0.1', device: ':/export'}}}\n"
	for field, mount := range map[string]string{
		"volumes_from: ['container:shop']": "container:shop",
		"volumes: ['far:/data']":           "far:/data",
	} {
		dir := t.TempDir()
		putFiles(t, dir, map[string]string{"compose.yaml": fmt.Sprintf(services, field)})
		err := startCopy(t, dir)
		if !errors.Is(err, output.ErrForeign) || !strings.Contains(err.Error(), "service other: mount "+mount) {
			t.Errorf("%s: got %v, want a refusal that names %s", field, err, mount)
		}
	}
}
