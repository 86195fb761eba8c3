package docker

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
)

const module = "github.com/capstan-dev/capstan"

// These commands can be agents. Only the larger one can also run clients, as Kubernetes needs it.
const (
	smallAgent = "capstan-agent"
	fullAgent  = "capstan"
)

// crossBuild returns a command for the engine's machine from the source of this program, which `go install`
// has left on this machine. It builds the command once for each installed program.
func (e *Engine) crossBuild(ctx context.Context, command, arch string) (string, error) {
	own, err := os.Executable()
	if err != nil {
		return "", err
	}
	installed, err := os.Stat(own)
	if err != nil {
		return "", err
	}
	file, err := cacheFile(fmt.Sprintf("%s-linux-%s-%x", command, arch, installed.ModTime().UnixNano()))
	if err != nil || exists(file) {
		return file, err
	}
	source, err := findSource(ctx)
	if err != nil {
		return "", err
	}
	e.log.Info("building capstan's agent for the engine, which is needed only once", "from", source)
	return file, buildAgent(ctx, source, command, arch, file)
}

// findSource returns the folder from which this program was built, or downloads its release again.
func findSource(ctx context.Context) (string, error) {
	_, here, _, _ := runtime.Caller(0)
	if root := filepath.Join(here, "../../.."); filepath.IsAbs(root) && exists(filepath.Join(root, "cmd", smallAgent)) {
		return root, nil
	}
	release := module
	if info, known := debug.ReadBuildInfo(); known {
		release += "@" + info.Main.Version
	}
	if out, err := exec.CommandContext(ctx, "go", "mod", "download", release).CombinedOutput(); err != nil {
		return "", fmt.Errorf("download %s: %w: %s", release, err, out)
	}
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", release).Output()
	return strings.TrimSpace(string(root)), err
}

func cacheFile(name string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	return filepath.Join(cache, "capstan", name), os.MkdirAll(filepath.Join(cache, "capstan"), 0o755)
}

// buildAgent builds a command within the Go module of a folder.
func buildAgent(ctx context.Context, folder, command, arch, file string) error {
	made := file + "." + rand.Text() // tests build it side by side
	build := exec.CommandContext(ctx, "go", "build", "-C", folder, "-o", made, module+"/cmd/"+command)
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH="+arch)
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build the agent: %w: %s", err, out)
	}
	return os.Rename(made, file)
}
