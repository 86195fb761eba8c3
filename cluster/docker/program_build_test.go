package docker

import (
	"log/slog"
	"os"
	"runtime"
	"testing"
)

// TestAgentAfterGoInstall needs neither a clone in the current folder nor, the second time, Go.
func TestAgentAfterGoInstall(t *testing.T) {
	t.Chdir(os.TempDir())
	e := &Engine{log: slog.New(slog.DiscardHandler)}
	file, err := e.crossBuild(t.Context(), smallAgent, runtime.GOARCH)
	if err != nil {
		t.Fatal(err)
	}
	defer os.Remove(file)
	if p, err := newProgram(file); err != nil || len(p.files) != 1 {
		t.Errorf("%v, %v; want a static program for Linux", p, err)
	}
	t.Setenv("PATH", "")
	if again, err := e.crossBuild(t.Context(), smallAgent, runtime.GOARCH); again != file || err != nil {
		t.Errorf("%s, %v; want %s again", again, err, file)
	}
}
