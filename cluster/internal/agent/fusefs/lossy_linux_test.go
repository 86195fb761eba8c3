package fusefs_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster/internal/agent/fusefs"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

type mounted struct {
	*fusefs.FS
	dir, back string
}

// mount mounts a file system for a test. It skips the test without root rights
// or FUSE. If the test is killed, the mount stays.
func mount(t testing.TB) mounted {
	t.Helper()
	testneeds.Asked(t, testneeds.Docker)
	m := mounted{dir: t.TempDir(), back: t.TempDir()}
	if f, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0); err != nil {
		t.Skipf("needs FUSE: %v", err)
	} else {
		f.Close()
	}
	var err error
	m.FS, err = fusefs.Mount(m.dir, m.back)
	if err != nil {
		if errors.Is(err, syscall.EPERM) {
			t.Skipf("needs FUSE: %v", err)
		}
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

func (m mounted) path(name string) string { return filepath.Join(m.dir, name) }

func (m mounted) write(t testing.TB, name, content string, sync bool) {
	t.Helper()
	f, err := os.OpenFile(m.path(name), os.O_RDWR|os.O_CREATE, 0o644)
	must(t, err)
	defer f.Close()
	_, err = f.WriteAt([]byte(content), 0)
	must(t, err)
	if sync {
		must(t, f.Sync())
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tree returns all paths with their contents.
func (m mounted) tree(t testing.TB) string {
	t.Helper()
	var all []string
	must(t, filepath.WalkDir(m.dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || path == m.dir {
			return err
		}
		line := strings.TrimPrefix(path, m.dir+"/")
		switch {
		case d.IsDir():
			line += "/"
		case d.Type() == 0:
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			line += "=" + string(b)
		}
		all = append(all, line)
		return nil
	}))
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestCrashLosesWhatWasNotSynced(t *testing.T) {
	m := mount(t)
	m.write(t, "synced", "old", true)
	m.write(t, "gone", "x", true)
	must(t, os.Mkdir(m.path("dir"), 0o755))
	m.write(t, "dir/a", "a", true) // this sync also saves all earlier names
	before := m.tree(t)

	m.write(t, "synced", "NEW CONTENT, LONGER", false)
	m.write(t, "new", "new", false)
	must(t, os.Remove(m.path("gone")))
	must(t, os.Truncate(m.path("dir/a"), 0))
	must(t, os.Rename(m.path("dir"), m.path("moved")))
	must(t, os.Rename(m.path("new"), m.path("synced")))
	must(t, os.Symlink("moved", m.path("link")))
	must(t, os.Mkdir(m.path("dir"), 0o755))
	must(t, os.Remove(m.path("moved/a")))
	must(t, os.Remove(m.path("moved")))
	must(t, m.Crash())
	if got := m.tree(t); got != before {
		t.Errorf("after the crash: %s\nwant %s", got, before)
	}

	// Databases replace files in this way.
	m.write(t, "tmp", "replaced", true)
	must(t, os.Rename(m.path("tmp"), m.path("synced")))
	d, err := os.Open(m.dir)
	must(t, err)
	must(t, d.Sync())
	d.Close()
	after := m.tree(t)
	must(t, m.Crash())
	if got := m.tree(t); got != after || !strings.Contains(got, "synced=replaced") {
		t.Errorf("after a crash with all synced: %s\nwant %s", got, after)
	}
}

// TestRandomCrashes compares the files after each crash with a model, which has
// the contents of the last syncs.
func TestRandomCrashes(t *testing.T) {
	m := mount(t)
	rng := rand.New(rand.NewPCG(1, 1))
	const files = 5
	now, durable := make([][]byte, files), make([][]byte, files)
	for i := range files {
		m.write(t, fmt.Sprint(i), "", true)
	}
	d, err := os.Open(m.dir)
	must(t, err)
	must(t, d.Sync())
	d.Close()
	for round := range 25 {
		for range 60 {
			i := rng.IntN(files)
			f, err := os.OpenFile(m.path(fmt.Sprint(i)), os.O_RDWR, 0)
			must(t, err)
			switch rng.IntN(6) {
			case 0:
				must(t, f.Sync())
				durable[i] = slices.Clone(now[i])
			case 1:
				size := rng.IntN(20000)
				must(t, f.Truncate(int64(size)))
				now[i] = grow(now[i], size)[:size]
			default:
				at, data := rng.IntN(16000), bytes.Repeat([]byte{byte('a' + rng.IntN(26))}, 1+rng.IntN(9000))
				_, err := f.WriteAt(data, int64(at))
				must(t, err)
				now[i] = grow(now[i], at+len(data))
				copy(now[i][at:], data)
			}
			f.Close()
		}
		for i := range files {
			if got, err := os.ReadFile(m.path(fmt.Sprint(i))); err != nil || !bytes.Equal(got, now[i]) {
				t.Fatalf("round %d: file %d differs before the crash: %v", round, i, err)
			}
		}
		must(t, m.Crash())
		for i := range files {
			if got, err := os.ReadFile(m.path(fmt.Sprint(i))); err != nil || !bytes.Equal(got, durable[i]) {
				t.Fatalf("round %d: file %d differs after the crash: %d bytes, want %d, %v", round, i, len(got), len(durable[i]), err)
			}
			now[i] = slices.Clone(durable[i])
		}
	}
}

func grow(b []byte, size int) []byte {
	if size > len(b) {
		b = append(b, make([]byte, size-len(b))...)
	}
	return b
}

// TestRemovedFilesLeaveTheDisk checks that a synced removal frees the space of
// a file, even if the file's content was never synced.
func TestRemovedFilesLeaveTheDisk(t *testing.T) {
	m := mount(t)
	m.write(t, "other", "x", true)
	for range 3 {
		must(t, os.WriteFile(m.path("big"), make([]byte, 1<<20), 0o644))
		must(t, os.Remove(m.path("big")))
		m.write(t, "other", "y", true)
	}
	open, err := os.ReadDir("/proc/self/fd")
	must(t, err)
	for _, fd := range open {
		if to, err := os.Readlink("/proc/self/fd/" + fd.Name()); err == nil && strings.HasPrefix(to, m.back) && strings.Contains(to, "deleted") {
			t.Errorf("still open: %s", to)
		}
	}
	if left, err := os.ReadDir(filepath.Join(m.back, "undo")); err != nil || len(left) > 0 {
		t.Errorf("still there: %v, %v", left, err)
	}
}

func TestFaults(t *testing.T) {
	m := mount(t)
	m.write(t, "f", strings.Repeat("x", 8192), true)
	f, err := os.OpenFile(m.path("f"), os.O_RDWR, 0)
	must(t, err)
	defer f.Close()
	write := func(off int64) error { _, err := f.WriteAt([]byte("y"), off); return err }
	read := func() error { _, err := f.ReadAt(make([]byte, 10), 0); return err }
	create := func() error { return os.WriteFile(m.path("g"), nil, 0o644) }
	for _, tt := range []struct {
		name   string
		faults fusefs.Faults
		do     func() error
		want   error
	}{
		{"full: append", fusefs.Faults{Full: true}, func() error { return write(8192) }, syscall.ENOSPC},
		{"full: overwrite", fusefs.Faults{Full: true}, func() error { return write(0) }, syscall.ENOSPC},
		{"full: create", fusefs.Faults{Full: true}, create, syscall.ENOSPC},
		{"read-only: write", fusefs.Faults{ReadOnly: true}, func() error { return write(0) }, syscall.EROFS},
		{"read-only: create", fusefs.Faults{ReadOnly: true}, create, syscall.EROFS},
		{"read-only: remove", fusefs.Faults{ReadOnly: true}, func() error { return os.Remove(m.path("f")) }, syscall.EROFS},
		{"read-only: read", fusefs.Faults{ReadOnly: true}, read, nil},
		{"read errors", fusefs.Faults{ReadErrors: 1}, read, syscall.EIO},
		{"write errors", fusefs.Faults{WriteErrors: 1}, func() error { return write(0) }, syscall.EIO},
		{"sync errors", fusefs.Faults{SyncErrors: 1}, f.Sync, syscall.EIO},
		{"sound", fusefs.Faults{}, func() error { return errors.Join(write(8192), read(), f.Sync(), create()) }, nil},
	} {
		m.SetFaults(tt.faults)
		if err := tt.do(); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, err, tt.want)
		}
	}
	m.SetFaults(fusefs.Faults{Delay: 30 * time.Millisecond})
	start := time.Now()
	must(t, write(0))
	if took := time.Since(start); took < 30*time.Millisecond {
		t.Errorf("a write on a slow disk took %v", took)
	}
	m.SetFaults(fusefs.Faults{})
}

// TestKilledDuringSync checks that a slow sync has no effect if its caller is killed before the
// sync ends.
func TestKilledDuringSync(t *testing.T) {
	m := mount(t)
	m.write(t, "f", "old", true)
	m.SetFaults(fusefs.Faults{Delay: time.Second})
	writer := exec.Command("dd", "of="+m.path("f"), "conv=notrunc,fsync", "status=none")
	writer.Stdin = strings.NewReader("new")
	must(t, writer.Start())
	for m.FaultCounts()[fusefs.Delay] < 2 { // the write, then the sync
		time.Sleep(time.Millisecond)
	}
	must(t, writer.Process.Kill())
	if err := writer.Wait(); err == nil {
		t.Error("the writer has ended before it was killed")
	}
	m.SetFaults(fusefs.Faults{})
	must(t, m.Crash())
	if got := m.tree(t); got != "f=old" {
		t.Errorf("after the crash: %s", got)
	}
}

func TestStall(t *testing.T) {
	t.Parallel() // this test mostly waits
	m := mount(t)
	began := time.Now()
	m.Stall()
	m.write(t, "f", "new", true)
	if took := time.Since(began); took < time.Second {
		t.Errorf("a write on a stalled disk took %v", took)
	}
}

// TestCrashInUse checks that no data is lost if a crash is not possible because the mount is in
// use.
func TestCrashInUse(t *testing.T) {
	t.Parallel() // this test mostly waits
	m := mount(t)
	m.write(t, "f", "new", false)
	user, err := os.Open(m.path("f"))
	must(t, err)
	defer user.Close()
	if err := m.Crash(); err == nil {
		t.Error("the file is in use, but there was a crash")
	}
	if got := m.tree(t); got != "f=new" {
		t.Errorf("after the attempt: %q", got)
	}
}

func BenchmarkSyncedWrites(b *testing.B) {
	m := mount(b)
	for _, dir := range []string{m.back, m.dir} {
		b.Run(map[string]string{m.back: "behind", m.dir: "mount"}[dir], func(b *testing.B) {
			f, err := os.Create(filepath.Join(dir, "bench"))
			must(b, err)
			defer f.Close()
			buf := make([]byte, 4096)
			for i := range b.N {
				_, err := f.WriteAt(buf, int64(i%1000)*4096)
				must(b, err)
				must(b, f.Sync())
			}
		})
	}
}

// TestLinksInBetween replaces a file by a link between two steps of one
// operation. No operation may reach anything outside of the backing folder.
func TestLinksInBetween(t *testing.T) {
	m := mount(t)
	outside := t.TempDir()
	precious := filepath.Join(outside, "f")
	must(t, os.WriteFile(precious, []byte("precious"), 0o600))
	must(t, os.Mkdir(m.path("a"), 0o700))
	m.write(t, "a/f", "content", true)
	m.write(t, "g", "content", true) // the kernel knows both names now
	behind := filepath.Join(m.back, "data")
	must(t, os.Rename(filepath.Join(behind, "a"), filepath.Join(behind, "b")))
	must(t, os.Symlink(outside, filepath.Join(behind, "a")))
	must(t, os.Remove(filepath.Join(behind, "g")))
	must(t, syscall.Mknod(filepath.Join(behind, "g"), syscall.S_IFCHR|0o666, 1<<8|3)) // /dev/null
	for what, err := range map[string]error{
		"write to a file": os.WriteFile(m.path("a/f"), []byte("no"), 0o600),
		"make a file":     os.WriteFile(m.path("a/new"), []byte("no"), 0o600),
		"change a mode":   os.Chmod(m.path("a/f"), 0o777),
		"remove a file":   os.Remove(m.path("a/f")),
		"open a device":   os.WriteFile(m.path("g"), []byte("no"), 0o600),
	} {
		if err == nil {
			t.Errorf("%s: it is done", what)
		}
	}
	left, err := os.ReadDir(outside)
	must(t, err)
	st, err := os.Stat(precious)
	must(t, err)
	b, err := os.ReadFile(precious)
	if len(left) != 1 || st.Mode() != 0o600 || string(b) != "precious" {
		t.Errorf("outside there are %v, with mode %v and content %q, %v", left, st.Mode(), b, err)
	}
}

// TestMet checks that FaultCounts includes the faults that affect users of the disk, but not those
// that affect a probe.
func TestMet(t *testing.T) {
	m := mount(t)
	m.write(t, "a", "content", true)
	if met := m.FaultCounts(); len(met) > 0 {
		t.Errorf("a sound disk: %v", met)
	}
	m.SetFaults(fusefs.Faults{Full: true, Delay: time.Millisecond})
	m.WithoutCounting(func() { _ = os.WriteFile(m.path("probe"), []byte("x"), 0o600) })
	if met := m.FaultCounts(); len(met) > 0 {
		t.Errorf("a probe was counted: %v", met)
	}
	if err := os.WriteFile(m.path("b"), []byte("x"), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("write to a full disk: %v", err)
	}
	f, err := os.OpenFile(m.path("a"), os.O_RDWR, 0)
	must(t, err)
	defer f.Close()
	if _, err := f.WriteAt([]byte("C"), 0); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("overwrite on a full disk: %v", err)
	}
	if met := m.FaultCounts(); met[syscall.ENOSPC.Error()] != 2 || met[fusefs.Delay] == 0 {
		t.Errorf("met %v, want two refusals and some delays", met)
	}
	m.SetFaults(fusefs.Faults{})
}
