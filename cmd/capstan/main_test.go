package main

import (
	"bytes"
	"compress/gzip"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/plan"
)

type inFolder struct{ m *testing.M }

func (f inFolder) Run() int {
	// On a busy machine, each process gets a small share of the processors. Two scripts at a
	// time would then need more than the ten minutes of `go test`.
	if os.Getenv("CAPSTAN_REQUIRE") == "" {
		_ = flag.Set("test.parallel", "16") // the flag exists, and the command line still overrides it
	}
	return testneeds.InFolder(f.m)
}

func TestMain(m *testing.M) {
	if helper(os.Args) != nil {
		main()
		return
	}
	testscript.Main(inFolder{m}, map[string]func(){
		"capstan": main,
	})
}

// TestScripts runs the scripts in testdata. They call capstan on the command
// line, as users do, and check its output.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: "testdata",
		Setup: func(e *testscript.Env) error {
			e.Setenv("GOGC", "800") // short commands otherwise spend a third of their time on it
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"code": code, "pack": pack},
	})
}

// code N COMMAND...: the command ends with exit code N.
func code(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: code N COMMAND ARG...")
	}
	got := "0"
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		got = exitText(err)
	}
	if got != args[0] {
		ts.Fatalf("exit code %s, want %s", got, args[0])
	}
}

// pack FILE PACKED: the content of a file, packed with gzip.
func pack(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: pack FILE PACKED")
	}
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err := w.Write([]byte(ts.ReadFile(args[0])))
	ts.Check(err)
	ts.Check(w.Close())
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), b.Bytes(), 0o600))
}

// TestOverlappingFolders checks that `capstan report` counts a run only once if
// several arguments contain it.
func TestOverlappingFolders(t *testing.T) {
	dir := t.TempDir()
	run := plan.Dir(filepath.Join(dir, "one"))
	if err := os.Mkdir(string(run), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{run.Plan(), run.Log()} {
		if err := os.WriteFile(file, nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(string(run), link); err != nil {
		t.Fatal(err)
	}
	if runs, err := findRuns([]string{dir, string(run), link}); err != nil || len(runs) != 1 {
		t.Errorf("found %v, %v", runs, err)
	}
}
