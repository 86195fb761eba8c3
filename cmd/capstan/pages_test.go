package main

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/internal/testneeds"
)

// manualPage is the README, or a page in docs.
type manualPage struct{ name, text string }

func readPages(t *testing.T) (pages []manualPage) {
	t.Helper()
	paths, err := filepath.Glob("../../docs/*.md")
	if err != nil || len(paths) == 0 {
		t.Fatalf("find the pages: %v", err)
	}
	for _, path := range append(paths, "../../README.md") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		pages = append(pages, manualPage{filepath.Base(path), string(text)})
	}
	return pages
}

// blocks returns the blocks of code in a language.
func (p manualPage) blocks(language string) (all []string) {
	for i, part := range strings.Split(p.text, "```") {
		if code, found := strings.CutPrefix(part, language+"\n"); found && i%2 == 1 {
			all = append(all, code)
		}
	}
	return all
}

// commands returns the calls of capstan, without their comments.
func (p manualPage) commands() (all []string) {
	for line := range strings.Lines(strings.ReplaceAll(strings.Join(p.blocks(""), ""), "\\\n", "")) {
		line, _, _ = strings.Cut(line, " #")
		if strings.HasPrefix(line, "capstan ") {
			all = append(all, strings.TrimSpace(line))
		}
	}
	return all
}

var (
	needsEngine = regexp.MustCompile(`^capstan ((doctor|clean|up|down|fault|shell|attach|compare|target)\b|(run|matrix|hunt) .*(postgres|mysql|redis|etcd|examples/|\.yaml))`)
	// needsOthers matches commands for the reader's own servers, or for a registry. They
	// are only parsed and resolved, by TestCommandsOfThePages.
	needsOthers = regexp.MustCompile(`--endpoint|^capstan bisect`)
)

// TestPages runs the commands of each page that need no container engine.
func TestPages(t *testing.T) {
	testneeds.Asked(t, testneeds.Long)
	runPages(t, false)
}

// TestPagesOnRealClusters runs the other commands, with fewer and shorter runs.
// It takes a quarter of an hour, and only runs if CAPSTAN_PAGES is set.
func TestPagesOnRealClusters(t *testing.T) {
	testneeds.Asked(t, testneeds.Docker)
	if os.Getenv("CAPSTAN_PAGES") == "" {
		t.Skip("runs only with CAPSTAN_PAGES=1")
	}
	t.Setenv("PATH", filepath.Dir(binary(t))+string(os.PathListSeparator)+os.Getenv("PATH"))
	runPages(t, true)
}

func runPages(t *testing.T, engine bool) {
	for _, p := range readPages(t) {
		commands := slices.DeleteFunc(p.commands(), func(c string) bool { return needsEngine.MatchString(c) != engine || needsOthers.MatchString(c) })
		if len(commands) == 0 || p.name == "kubernetes.md" { // TestKubernetes has the cluster for that page
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			r := newReader(t, p)
			for _, c := range commands {
				r.provide(c)
				r.enter(shortenRuns(c))
			}
		})
	}
}

// shortenRuns changes a command so that it takes about a minute, with the images
// that capstan can build.
func shortenRuns(command string) string {
	command = regexp.MustCompile(`matrix examples/cap\S*`).ReplaceAllString(command, "matrix examples/cap/strong-read.yaml")
	command = regexp.MustCompile(`--repeat \d+`).ReplaceAllString(command, "--repeat 2")
	command = regexp.MustCompile(`--version \S+`).ReplaceAllString(command, "")
	command = strings.Replace(command, "--for 8h", "--for 1m", 1)
	if regexp.MustCompile(`^capstan run (postgres|mysql|redis|examples)`).MatchString(command) {
		command += " --time-limit 30s"
	}
	return command
}

// reader enters the commands of a page, in a folder with the examples.
type reader struct {
	*testing.T
	dir string
}

// copyExamples begins again if a file vanishes, because the tests of the examples run at the
// same time, and put files beside them for a moment.
func copyExamples(to string) (err error) {
	for range 10 {
		err = os.CopyFS(to, os.DirFS("../../examples"))
		if !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if err := os.RemoveAll(to); err != nil {
			return err
		}
	}
	return err
}

func newReader(t *testing.T, p manualPage) reader {
	r := reader{t, t.TempDir()}
	if err := copyExamples(filepath.Join(r.dir, "examples")); err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile("`([a-z]+\\.[a-z]+)`:\n\n```[a-z]*\n([^`]*)").FindAllStringSubmatch(p.text, -1) {
		if err := os.WriteFile(filepath.Join(r.dir, m[1]), []byte(m[2]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

// provide makes what a command expects its user to have.
func (r reader) provide(command string) {
	for _, c := range []struct{ words, making string }{
		{"cas-register --init 0 history.edn", `printf '{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value 0}\n' >history.edn`},
		{"snapshot-isolation history.edn", "test -f history.edn || capstan simulate --format edn -o history.edn"},
		{"--compose compose.yaml", "cp examples/own/compose.yaml ."},
		{"run examples/own/kv.yaml", "CGO_ENABLED=0 go build -o examples/own/kv examples/own/kv.go"},
		{"--compose shop --detach", `printf 'services:\n  api: &a {image: "debian:bookworm-slim", command: sleep 900}\n  db: *a\n' >shop.yaml && docker-compose -p shop -f shop.yaml up -d`},
	} {
		if strings.Contains(command, c.words) {
			r.enter(c.making)
		}
	}
	if strings.Contains(command, "--compose shop --detach") {
		r.Cleanup(func() { r.enter("docker-compose -p shop -f shop.yaml down -t 0") })
	}
}

// mayFindViolations matches the commands for which exit code 1 is a result.
var mayFindViolations = regexp.MustCompile(`^capstan (check|hunt|run$|run (-o|[a-z]))`)

func (r reader) enter(command string) {
	if strings.HasPrefix(command, "capstan serve") {
		r.serve(command)
		return
	}
	sh := exec.Command("sh", "-c", command)
	sh.Dir = r.dir
	out, err := sh.CombinedOutput()
	r.Logf("%s: %v", command, sh.ProcessState)
	if err != nil && (exitText(err) != "1" || !mayFindViolations.MatchString(command)) {
		r.Errorf("%s: %v\n%s", command, err, out)
	}
}

// serve ends the server when it has printed its address.
func (r reader) serve(command string) {
	sh := exec.Command("sh", "-c", "exec "+command+" --listen 127.0.0.1:0 2>&1")
	sh.Dir = r.dir
	out, err := sh.StdoutPipe()
	if err == nil {
		err = sh.Start()
	}
	if err != nil {
		r.Fatal(err)
	}
	if line, _ := bufio.NewReader(out).ReadString('\n'); !strings.Contains(line, "http://") {
		r.Errorf("%s: %s", command, line)
	}
	_ = sh.Process.Kill() // it may have ended
	_ = sh.Wait()
}

// TestFilesOfThePages validates the plans and systems that the pages show. An
// excerpt first gets the fields that it leaves out.
func TestFilesOfThePages(t *testing.T) {
	const system, registers = "endpoints: [http://127.0.0.1:1]\n", "register: {read: 'GET /{key}', write: 'PUT /{key} {value}'}\n"
	rest := map[string]string{"stop": "target: sim/raft\n", "client": system, "error": system + registers, "levels": system + registers}
	dir := t.TempDir()
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	write("kv", "")
	write("client.py", "")
	write("compose.yaml", "services: {db1: {image: db}, db2: {image: db}, db3: {image: db}}")
	for _, p := range readPages(t) {
		for _, text := range p.blocks("yaml") {
			first, _, _ := strings.Cut(text, ":")
			if first == "name" || first == "include" || first == "apiVersion" { // for GitHub, GitLab and Kubernetes
				continue
			}
			var out strings.Builder
			if execute([]string{"validate", write("shown.yaml", text+rest[first])}, &out, &out) != exitValid {
				t.Errorf("%s:\n%s%s", p.name, text, &out)
			}
		}
	}
}
