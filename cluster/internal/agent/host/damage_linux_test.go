package host_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/capstan-dev/capstan/cluster/internal/agent/host"
)

// TestHostileFolder replaces a file by something else after the files were
// listed. Nothing outside of the folder may be damaged. No call may block, and
// no file may be too large.
func TestHostileFolder(t *testing.T) {
	outside := filepath.Join(t.TempDir(), "precious")
	must(t, os.WriteFile(outside, []byte("precious"), 0o600))
	for name, swap := range map[string]func(file string) error{
		"link":         func(f string) error { return os.Symlink(outside, f) },
		"link upwards": func(f string) error { return os.Symlink("../../precious", f) },
		"pipe":         func(f string) error { return unix.Mkfifo(f, 0o600) },
		"folder":       func(f string) error { return os.Mkdir(f, 0o700) },
		"nothing":      func(string) error { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			file := filepath.Join(dir, "sub", "table")
			must(t, os.Mkdir(filepath.Dir(file), 0o700))
			must(t, os.WriteFile(file, []byte("content"), 0o600))
			did, err := host.DamageAfter(dir, func() {
				must(t, os.Remove(file))
				must(t, swap(file))
			})
			if err == nil || len(did) > 0 {
				t.Errorf("damage was done: %q, %v", did, err)
			}
		})
	}
	dir := t.TempDir()
	must(t, os.Symlink(filepath.Dir(outside), filepath.Join(dir, "folder")))
	must(t, os.Symlink(outside, filepath.Join(dir, "file")))
	if did, err := host.DoDamage(dir, "*"); err == nil {
		t.Errorf("links were followed: %q", did)
	}
	for _, name := range []string{"a", "b", "c"} {
		file := filepath.Join(dir, name)
		must(t, os.WriteFile(file, nil, 0o600))
		for size := int64(1 << 62); os.Truncate(file, size) != nil; {
			size /= 2
		}
	}
	if did, err := host.DoDamage(dir, ""); err != nil || len(did) != 2 {
		t.Errorf("damage to files of %v bytes: %q, %v", 1<<62, did, err)
	}
	if b, err := os.ReadFile(outside); err != nil || string(b) != "precious" {
		t.Errorf("a file outside is %q now, %v", b, err)
	}
}

// TestHostileProbe checks that the probe does not write to a link or a pipe
// that has the name of its file.
func TestHostileProbe(t *testing.T) {
	outside := filepath.Join(t.TempDir(), "precious")
	must(t, os.WriteFile(outside, []byte("precious"), 0o600))
	root := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(root, "var/data"), 0o700))
	probe := filepath.Join(root, "var/data", host.ProbeFile)
	for _, swap := range []func() error{
		func() error { return os.Symlink(outside, probe) },
		func() error { return os.Link(outside, probe) },
		func() error { return unix.Mkfifo(probe, 0o600) },
	} {
		must(t, swap())
		if r, err := host.ProbeInside(root, "/var/data"); err != nil || r.Err != "" || r.Write <= 0 {
			t.Errorf("probe: %+v, %v", r, err)
		}
		if _, err := os.Lstat(probe); err == nil {
			t.Error("the probe's file stays")
		}
	}
	must(t, os.Symlink("/var", filepath.Join(root, "opt")))
	if _, err := host.ProbeInside(root, "/opt/data"); err != nil {
		t.Errorf("want an absolute link followed inside the root: %v", err)
	}
	must(t, os.Rename(filepath.Join(root, "var/data"), filepath.Join(root, "var/old")))
	must(t, os.Symlink(filepath.Dir(outside), filepath.Join(root, "var/data")))
	if _, err := host.ProbeInside(root, "/var/data"); err == nil || !strings.Contains(err.Error(), "escapes") {
		t.Errorf("a link led out of the server's root: %v", err)
	}
	if b, err := os.ReadFile(outside); err != nil || string(b) != "precious" {
		t.Errorf("a file outside is %q now, %v", b, err)
	}
}
