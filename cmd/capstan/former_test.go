package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/recorded"
	"github.com/capstan-dev/capstan/plan"
)

// TestFormerPrograms runs programs that were written for the first release.
func TestFormerPrograms(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"./testdata/programs/sets", "testdata/programs/sets/history.jsonl"}, "set valid\ntotal-queue unknown\nlist-append unknown\npram unknown\n"},
		{[]string{"./testdata/programs/workload"}, "0 problems, valid\n"},
	} {
		cmd := exec.CommandContext(t.Context(), "go", append([]string{"run"}, c.args...)...)
		cmd.Stderr = os.Stderr
		got, err := cmd.Output()
		if err != nil || !bytes.Equal(got, []byte(c.want)) {
			t.Errorf("%s printed %q: %v", c.args[0], got, err)
		}
	}
}

// TestFormerCommands holds the words of the command line that scripts and plans
// of earlier releases use. testdata/promised.words only grows.
func TestFormerCommands(t *testing.T) {
	b, err := os.ReadFile("testdata/promised.words")
	if err != nil {
		t.Fatal(err)
	}
	root, all := (&app{}).root(), catalog.All()
	for line := range strings.Lines(string(b)) {
		words := strings.Fields(line)
		switch words[0] {
		case "target":
			checkTarget(t, all, words[1], words[2], words[3:])
		case "models":
			for _, m := range words[1:] {
				if _, err := recorded.ModelNamed(m); err != nil {
					t.Error(err)
				}
			}
		case "command":
			path, flags, _ := strings.Cut(strings.TrimSpace(line), ":")
			cmd, _, err := root.Find(strings.Fields(path)[2:])
			if err != nil || "command "+cmd.CommandPath() != path {
				t.Errorf("%s is gone: %v", path, err)
				continue
			}
			cmd.InitDefaultHelpFlag()
			cmd.InitDefaultVersionFlag()
			for _, f := range strings.Fields(flags) {
				name, long := strings.CutPrefix(f, "--")
				if long && cmd.Flags().Lookup(name) == nil || !long && cmd.Flags().ShorthandLookup(f[1:]) == nil {
					t.Errorf("%s has no flag %s any more", path, f)
				}
			}
		case "values": // a command line that ends with a flag, and the values of this flag
			command, values, _ := strings.Cut(line, ":")
			for _, value := range strings.Fields(values) {
				var out bytes.Buffer
				if execute(append(strings.Fields(command)[1:], value), &out, &out) == exitUsage {
					t.Errorf("%s %s: %s", command, value, &out)
				}
			}
		case "exit": // the codes for: valid, violation, unknown, requirement missed, usage, data, environment, bug, interrupted
			now := fmt.Sprint([]int{exitValid, exitInvalid, exitUnknown, exitMissed, exitUsage, exitData, exitEnvironment, exitBug, exitInterrupted})
			if want := fmt.Sprint(words[1:]); now != want {
				t.Errorf("the exit codes were %s and are %s", want, now)
			}
		default:
			t.Errorf("unknown line %q", line)
		}
	}
}

func checkTarget(t *testing.T, all harness.Catalog, target, what string, words []string) {
	for _, w := range words {
		p := plan.Default()
		p.Target, p.Workload, p.Faults = target, "", []plan.Fault{}
		if strings.HasSuffix(target, "/external") {
			p.Endpoint = plan.NewEndpoint("127.0.0.1:1")
		}
		switch what {
		case "workloads":
			p.Workload = w
		case "faults":
			argument := map[string]string{"upgrade": "(other:1)", "mix": "(kill, pause)"}[w]
			p.Faults = []plan.Fault{{Name: w + argument}}
		case "level":
			if w == words[0] {
				continue
			}
			p.Level = map[string]string{words[0]: w}
		}
		_, err := all.Resolve(p)
		if err != nil && !strings.Contains(err.Error(), "it can with level") {
			t.Errorf("%s %s %s: %v", target, what, w, err)
		}
	}
}

// TestFormerFiles opens what earlier releases stored: run directories, plans and
// matrices. Each folder of testdata/releases is from the release with that number.
func TestFormerFiles(t *testing.T) {
	for _, release := range []string{"1", "2", "3"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			dir := filesOfRelease(t, release)
			capstan := func(want int, args ...string) string {
				t.Helper()
				return outputOf(t, want, args...)
			}
			for _, run := range []string{"raft", "async"} {
				path := filepath.Join(dir, run)
				before, after := resultsOf(t, path), ""
				text := capstan(exitValid, "report", path)
				after = resultsOf(t, path)["verdict"].(string)
				if after != before["verdict"] {
					t.Errorf("%s was %v and is %v", run, before["verdict"], after)
				}
				for _, gone := range missingFields("", before, resultsOf(t, path)) {
					t.Errorf("results.json of %s has no field %s any more", run, gone)
				}
				_, rerun, _ := strings.Cut(text, "\nRerun   ")
				rerun, _, _ = strings.Cut(rerun, "\n")
				words, err := exec.Command("sh", "-c", `capstan() { printf '%s\n' "$@"; }; `+rerun).Output()
				if err != nil {
					t.Fatal(err)
				}
				args := strings.Split(strings.TrimSpace(string(words)), "\n")
				capstan(codeOfVerdict(after), append(args, "-o", path+"-again")...)
				capstan(codeOfVerdict(after), "run", "--as-run", path, "-o", path+"-as-run")
				capstan(codeOfVerdict(after), "run", "--plan", filepath.Join(path, "plan.yaml"), "-o", path+"-plan")
			}
			capstan(exitValid, "shrink", filepath.Join(dir, "async"), "-o", filepath.Join(dir, "shrunk"))
			capstan(exitValid, "report", filepath.Join(dir, "matrix"), "--baseline", filepath.Join(dir, "matrix", "matrix.json"))
		})
	}
}

// TestFormerCertificates verifies certificates of earlier releases, and replaces them.
func TestFormerCertificates(t *testing.T) {
	for _, release := range []string{"2", "3"} {
		dir := filesOfRelease(t, release)
		history, certificate := filepath.Join(dir, "raft/history.jsonl"), filepath.Join(dir, "certificate.jsonl")
		outputOf(t, exitValid, "verify", "--model", "cas-register", history, certificate)
		outputOf(t, exitValid, "check", "--model", "cas-register", "--certificate", certificate, history)
	}
}

// TestFormerSystems reads the descriptions of systems that release 3 had as examples, or wrote.
func TestFormerSystems(t *testing.T) {
	files, err := filepath.Glob("testdata/releases/3/systems/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("there are no files: %v", err)
	}
	for _, file := range files {
		if out := outputOf(t, exitValid, "plan", file); !strings.Contains(out, "workload: register") {
			t.Errorf("the plan for %s is\n%swant the workload register", file, out)
		}
	}
}

// TestFormerBatches continues the hunts and matrices of earlier releases.
func TestFormerBatches(t *testing.T) {
	for release, folder := range map[string]string{"2": "finished", "3": "matrix"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			dir := filesOfRelease(t, release)
			hunt := []string{"hunt", "sim/async", "--workload", "register", "--level", "read=local", "--rate", "30", "--time-limit", "4s"}
			out := outputOf(t, exitInvalid, append(hunt, "--runs", "1", "-o", filepath.Join(dir, "hunt"))...)
			if !strings.Contains(out, " 3 runs") {
				t.Errorf("the hunt says\n%swant the two former runs and a new one", out)
			}
			histories, _ := filepath.Glob(filepath.Join(dir, folder, "*/history.jsonl"))
			past := time.Unix(1e9, 0)
			for _, file := range histories {
				if err := os.Chtimes(file, past, past); err != nil {
					t.Fatal(err)
				}
			}
			matrix := []string{"matrix", "sim/async", "--seed", "5", "--rate", "30", "--time-limit", "4s", "--resume"}
			outputOf(t, exitValid, append(matrix, "--vary", "fault=none,kill 1s @2s", "-o", filepath.Join(dir, folder))...)
			for _, file := range histories {
				if info, err := os.Stat(file); err != nil || !info.ModTime().Equal(past) {
					t.Errorf("want %s kept as it was: %v", file, err)
				}
			}
			if after, _ := filepath.Glob(filepath.Join(dir, folder, "*/history.jsonl")); len(after) != 2 {
				t.Errorf("the matrix has the runs %v, want the two former ones", after)
			}
		})
	}
}

// filesOfRelease returns a copy of what a release has stored.
func filesOfRelease(t *testing.T, release string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata/releases", release))); err != nil {
		t.Fatal(err)
	}
	return dir
}

// outputOf runs capstan, checks its exit code, and returns its standard output.
func outputOf(t *testing.T, want int, args ...string) string {
	t.Helper()
	var out, errOut bytes.Buffer
	if code := execute(args, &out, &errOut); code != want {
		t.Errorf("capstan %s: exit code %d, want %d\n%s%s", strings.Join(args, " "), code, want, &out, &errOut)
	}
	return out.String()
}

func codeOfVerdict(v string) int {
	return map[string]int{"valid": exitValid, "invalid": exitInvalid, "unknown": exitUnknown}[v]
}

func resultsOf(t *testing.T, run string) (r map[string]any) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(run, "results.json"))
	if err == nil {
		err = json.Unmarshal(b, &r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// missingFields returns the fields of `old` that `now` does not have. Of a list,
// only the first elements are compared.
func missingFields(path string, old, now any) (missing []string) {
	switch old := old.(type) {
	case map[string]any:
		now, _ := now.(map[string]any)
		for k, v := range old {
			if _, ok := now[k]; !ok && k != "absent" { // this field has the reason if another one is missing
				missing = append(missing, path+"."+k)
				continue
			}
			missing = append(missing, missingFields(path+"."+k, v, now[k])...)
		}
	case []any:
		if now, ok := now.([]any); ok && len(old) > 0 && len(now) > 0 {
			return missingFields(path+"[]", old[0], now[0])
		}
	}
	return missing
}

// TestFormerPromise judges a run of an earlier release that recorded a promise
// which the system never made.
func TestFormerPromise(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/releases/2/async")); err != nil {
		t.Fatal(err)
	}
	info := filepath.Join(dir, "run.json")
	b, err := os.ReadFile(info)
	if err == nil {
		err = os.WriteFile(info, bytes.Replace(b, []byte("{"), []byte(`{"claim": "linearizable",`), 1), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second report uses the stored results
		var out, errOut bytes.Buffer
		if code := execute([]string{"report", dir}, &out, &errOut); code != exitValid || !strings.Contains(out.String(), "the documentation allows it") {
			t.Errorf("exit code %d\n%s%s", code, &out, &errOut)
		}
	}
}

// TestFormerPromiseOfAUser judges a run of a system whose file promised more then
// than it does now.
func TestFormerPromiseOfAUser(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/releases/2/async")); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"kv.yaml":   "endpoints: http://127.0.0.1:1\nregister:\n  read: GET /{key} -> value\n  write: PUT /{key} {value}\n",
		"plan.yaml": "target: kv.yaml\nworkload: register\nfaults: [none]\n",
		"run.json":  `{"claim": "linearizable", "claim_source": "kv.yaml", "nodes": ["n1"]}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var out, errOut bytes.Buffer
	if code := execute([]string{"report", dir}, &out, &errOut); code != exitValid || !strings.Contains(out.String(), "a promise is broken") {
		t.Errorf("exit code %d\n%s%s", code, &out, &errOut)
	}
}
