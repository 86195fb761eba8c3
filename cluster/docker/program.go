package docker

import (
	"cmp"
	"context"
	"debug/elf"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
)

// envAgent is the environment variable for a file with the agent's program. The
// variable is needed on machines where the engine cannot run capstan itself,
// e.g. on macOS.
const envAgent = "CAPSTAN_AGENT"

// agentDir is the folder of the program in a container.
const agentDir = "/capstan"

// program is the agent's executable with all files that it needs to run in any
// image, even one with another C library or none.
type program struct {
	files []File
	argv  []string
	// local is the path of the same program for the machine of this
	// process.
	local string
}

type programCache struct {
	once sync.Once
	p    program
	err  error
}

// program returns the agent's program, which is usually capstan itself.
func (e *Engine) program(ctx context.Context) (program, error) {
	e.agent.once.Do(func() { e.agent.p, e.agent.err = e.findProgram(ctx, smallAgent) })
	return e.agent.p, e.agent.err
}

func (e *Engine) findProgram(ctx context.Context, command string) (program, error) {
	file := os.Getenv(envAgent)
	if file == "" {
		var err error
		file, err = e.ownProgram(ctx, command)
		if err != nil {
			return program{}, &Error{
				Doing: "find a program for the agents", Err: err,
				Advice: "install Go, or set " + envAgent + " to the capstan of the same release for Linux",
			}
		}
	}
	p, err := newProgram(file)
	if err != nil {
		return program{}, fmt.Errorf("prepare the agent's program %s: %w", file, err)
	}
	p.local = file
	if runtime.GOOS != "linux" {
		p.local = ""
		if info, known := debug.ReadBuildInfo(); known && path.Base(info.Path) == "capstan" {
			p.local, err = os.Executable()
		}
	}
	return p, err
}

// ownProgram returns the executable of this process, if the engine can run it
// as an agent. Otherwise it finds or builds the command for the engine.
func (e *Engine) ownProgram(ctx context.Context, command string) (string, error) {
	facts, err := e.Facts(ctx)
	if err != nil {
		return "", err
	}
	arch := cmp.Or(map[string]string{"x86_64": "amd64", "aarch64": "arm64"}[facts.Arch], runtime.GOARCH)
	info, known := debug.ReadBuildInfo()
	isCapstan := known && path.Base(info.Path) == "capstan"
	if !isCapstan && flag.Lookup("test.v") != nil { // a test
		file, err := cacheFile("agent-linux-" + arch)
		if err != nil {
			return "", err
		}
		return file, buildAgent(ctx, ".", smallAgent, arch, file)
	}
	if runtime.GOOS != "linux" || arch != runtime.GOARCH {
		if own, err := os.Executable(); err == nil { // the archives for macOS have the program for Linux beside capstan
			if beside := filepath.Join(filepath.Dir(own), "capstan-linux-"+arch); exists(beside) {
				return beside, nil
			}
		}
		file, err := e.crossBuild(ctx, command, arch)
		if err != nil {
			return "", fmt.Errorf("this capstan is for %s/%s, and the engine runs linux/%s: %w", runtime.GOOS, runtime.GOARCH, arch, err)
		}
		return file, nil
	}
	if !isCapstan {
		return "", errors.New("this program is not capstan")
	}
	// This path leads to the running executable, even if a new build has
	// replaced its file.
	if own := fmt.Sprintf("/proc/%d/exe", os.Getpid()); exists(own) {
		return own, nil
	}
	return os.Executable()
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// newProgram opens an executable and, if it is not static, its loader and
// libraries. With these files, the executable also runs in an image with
// another C library. The files are large, so they stay open and are read again
// for each agent.
func newProgram(file string) (program, error) {
	bin := path.Join(agentDir, "agent")
	p := program{argv: []string{bin}}
	if err := p.addFile(bin, file); err != nil {
		return program{}, err
	}
	loader, err := interpreter(p.files[0].Source)
	if err != nil || loader == "" {
		return p, err
	}
	libs, err := findLibraries(loader, file)
	if err != nil {
		return program{}, err
	}
	p.argv = []string{path.Join(agentDir, "loader"), "--library-path", agentDir, bin}
	for target, source := range libs {
		if err := p.addFile(path.Join(agentDir, target), source); err != nil {
			return program{}, fmt.Errorf("open a library of our own program: %w", err)
		}
	}
	return p, nil
}

func (p *program) addFile(target, source string) error {
	f, err := os.Open(source)
	if err != nil {
		return err
	}
	st, err := f.Stat()
	if err != nil {
		return errors.Join(err, f.Close())
	}
	p.files = append(p.files, File{Path: target, Mode: 0o755, Source: io.NewSectionReader(f, 0, st.Size())})
	return nil
}

// interpreter returns the path of an executable's loader. The path is empty for
// a static executable.
func interpreter(program io.ReaderAt) (string, error) {
	f, err := elf.NewFile(program)
	if err != nil {
		return "", fmt.Errorf("read it as an ELF executable: %w", err)
	}
	for _, p := range f.Progs {
		if p.Type != elf.PT_INTERP {
			continue
		}
		b := make([]byte, p.Filesz)
		if _, err := p.ReadAt(b, 0); err != nil {
			return "", fmt.Errorf("read the name of its loader: %w", err)
		}
		return strings.TrimRight(string(b), "\x00"), nil
	}
	return "", nil
}

// findLibraries asks the loader which files it would load, and returns their
// paths by name.
func findLibraries(loader, file string) (map[string]string, error) {
	cmd := exec.Command(loader, "--list", file)
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("ask its loader for the libraries that it needs: %w", err)
	}
	libs := map[string]string{"loader": loader}
	for line := range strings.Lines(string(out)) {
		name, rest, ok := strings.Cut(strings.TrimSpace(line), " => ")
		source, _, _ := strings.Cut(rest, " (")
		if ok && path.IsAbs(source) {
			libs[path.Base(name)] = source
		}
	}
	return libs, nil
}
