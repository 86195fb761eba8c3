package live_test

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness/live"
)

func TestNameBelongsToOneProcess(t *testing.T) {
	runtimeFolder(t)
	keep(t, "mine")
	for name, want := range map[string]string{"mine": "is up already", "-x": "want up to 63", strings.Repeat("x", 64): "want up to 63"} {
		if _, err := live.Listen(t.Context(), name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("listen as %s: %v, want %q", name, err, want)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Millisecond)
	defer cancel()
	if _, err := live.Await(ctx, "mine", os.Getpid()+1); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("wait for another process: %v", err)
	}
}

func TestSocketOfDeadProcess(t *testing.T) {
	dir := runtimeFolder(t)
	t.Setenv("XDG_RUNTIME_DIR", dir)
	l, err := live.Listen(t.Context(), "dead")
	must(t, err)
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	must(t, l.Close())
	socket := filepath.Join(dir, "capstan", "dead.sock")
	_, err = os.Stat(socket)
	must(t, err)
	if up, err := live.All(t.Context()); len(up) > 0 || err != nil {
		t.Errorf("up: %v, %v", up, err)
	}
	if _, err := os.Stat(socket); !os.IsNotExist(err) {
		t.Errorf("the socket is still there: %v", err)
	}
}

func TestOpenRuntimeFolderIsNotUsed(t *testing.T) {
	dir, open := runtimeFolder(t), t.TempDir()
	must(t, os.Chmod(open, 0o777))
	t.Setenv("XDG_RUNTIME_DIR", open)
	l, err := live.Listen(t.Context(), "mine")
	must(t, err)
	defer l.Close()
	used := filepath.Dir(l.Addr().String())
	info, err := os.Stat(used)
	must(t, err)
	if filepath.Dir(used) != dir || info.Mode().Perm() != 0o700 {
		t.Errorf("the socket is in %s, with the mode %v", used, info.Mode())
	}
}
