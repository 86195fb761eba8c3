package output

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const certificate, newer = `{"order":[0,2]}` + "\n", `{"key":"1","order":[4]}` + "\n"

func put(t *testing.T, path, content string) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s has %q (%v), want %q", filepath.Base(path), got, err, want)
	}
}

func archiveOf(image string) string {
	var b bytes.Buffer
	manifest := fmt.Sprintf(`[{"RepoTags":[%q]}]`, image)
	w := tar.NewWriter(&b)
	w.WriteHeader(&tar.Header{Name: "manifest.json", Size: int64(len(manifest))})
	io.WriteString(w, manifest)
	w.Close()
	return b.String()
}

func TestWhoseFile(t *testing.T) {
	const plan = "target: etcd\nconcurrency: 2\nrate: 9\ntime-limit: 5s\nop-timeout: 1s\nquiesce: 2s\n" +
		"check-timeout: 2m0s\ncheck-memory: 4GiB\nseed: 3\nfaults: []\n"
	transaction := func(from, to int) string {
		const line = "{:index %d, :time %d, :type :%s, :process 0, :f :txn, :value [[:append 1 1]]}\n"
		return fmt.Sprintf(line+line, 0, from, "invoke", 1, to, "ok")
	}
	for _, c := range []struct {
		kind    Kind
		content string
		ours    bool
	}{
		{Plan, plan, true},
		{Plan, "title: \"bug #7\"\n" + plan, true},
		{Plan, "# for the night\n" + plan, false},
		{Certificate, certificate + newer[:19], true},
		{Certificate, certificate + `{"customer":4}`, false},
		{Certificate, `{"order":[1,2],"customer":4}` + "\n", false},
		{Simulation, transaction(81234, 2345678), true},
		{Simulation, transaction(1, 2), false},
		{Simulation, transaction(31234567, 39876543), false},
		{Images, archiveOf("capstan-holder:1a2b"), true},
		{Images, archiveOf("shop:latest"), false},
		{Picture, "<!doctype html><title>Porcupine</title>", false},
		{Results, certificate, false},
	} {
		err := Check(put(t, filepath.Join(t.TempDir(), "file"), c.content), c.kind)
		if (err == nil) != c.ours || err != nil && !errors.Is(err, ErrForeign) {
			t.Errorf("%.80q as %s: got %v, want it to be capstan's: %v", c.content, c.kind, err, c.ours)
		}
	}
}

func TestRunsOfEarlierReleasesAreOurs(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../cmd/capstan/testdata/releases")); err != nil {
		t.Fatal(err)
	}
	logs, _ := filepath.Glob(filepath.Join(dir, "*/*/run.log"))
	matrices, _ := filepath.Glob(filepath.Join(dir, "*/*/matrix.json"))
	if len(logs) < 4 || len(matrices) < 2 {
		t.Fatalf("found %d runs and %d matrices, want those of two releases or more", len(logs), len(matrices))
	}
	for _, file := range matrices {
		if err := CheckOverview(filepath.Dir(file)); err != nil {
			t.Error(err)
		}
	}
	for _, log := range logs {
		run := filepath.Dir(log)
		if err := errors.Join(CheckRun(run), RemoveRun(run)); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(run); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s has %v, want it removed", run, entries(run))
		}
	}
}

func TestRemoveRunLeavesFilesOfOthers(t *testing.T) {
	run := t.TempDir()
	if err := os.CopyFS(run, os.DirFS("../../cmd/capstan/testdata/releases/2/raft")); err != nil {
		t.Fatal(err)
	}
	// This history has the fields of the run's, but the results do not know its hash.
	const mine = `{"index":0,"time":5,"process":0,"type":"invoke","f":"read","value":null}` + "\n"
	names := []string{"history.jsonl", "junit.xml", "nodes/n1/mine.log", "nodes/n2/file-mine.log", "porcupine/1.html", "more/plan.yaml"}
	for _, name := range names {
		put(t, filepath.Join(run, name), mine)
	}
	if err := errors.Join(Write(filepath.Join(run, "porcupine/2.html"), Picture, []byte("<p>")), RemoveRun(run)); err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		wantContent(t, filepath.Join(run, name), mine)
	}
	for _, name := range []string{"plan.yaml", "nodes/n3", "porcupine/2.html"} {
		if _, err := os.Stat(filepath.Join(run, name)); err == nil {
			t.Errorf("%s is still there, want it removed", name)
		}
	}
}

func TestOldFileStaysUntilCommit(t *testing.T) {
	path := put(t, filepath.Join(t.TempDir(), "proof"), certificate)
	for _, want := range []string{certificate, newer} {
		f, err := Create(path, Certificate)
		if err != nil {
			t.Fatal(err)
		}
		_, err = io.WriteString(f, newer)
		if all := entries(filepath.Dir(path)); len(all) != 1 {
			t.Errorf("a kill would leave %v, want only the old file", all)
		}
		if want == newer {
			err = errors.Join(err, f.Commit())
		}
		f.Close()
		if err != nil {
			t.Fatal(err)
		}
		wantContent(t, path, want)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v; want the mode of the old file", info, err)
	}
}

func TestLinks(t *testing.T) {
	for _, c := range []struct {
		kind      Kind
		old, want string
	}{
		{Certificate, certificate, newer},
		{Certificate, "notes", "notes"},
		{Results, "", ""}, // the user has not named this link
	} {
		dir := t.TempDir()
		file, link := put(t, filepath.Join(dir, "file"), c.old), filepath.Join(dir, "link")
		if err := os.Symlink("file", link); err != nil {
			t.Fatal(err)
		}
		if err := Write(link, c.kind, []byte(newer)); errors.Is(err, ErrForeign) != (c.want == c.old) {
			t.Errorf("link to %q as %s: got %v, want a refusal only if the file must stay", c.old, c.kind, err)
		}
		wantContent(t, file, c.want)
		if _, err := os.Readlink(link); err != nil {
			t.Errorf("want the link to stay: %v", err)
		}
	}
}

// TestOpenFiles is about `-o $(mktemp)`, and about `-o /dev/stdout >>log`.
func TestOpenFiles(t *testing.T) {
	f, err := os.OpenFile(put(t, filepath.Join(t.TempDir(), "log"), ""), os.O_RDWR|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, path := range []string{f.Name(), fmt.Sprintf("/dev/fd/%d", f.Fd()), os.DevNull} {
		if err := Write(path, Certificate, []byte("line\n")); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
	if got, err := io.ReadAll(io.NewSectionReader(f, 0, 100)); err != nil || string(got) != strings.Repeat("line\n", 2) {
		t.Errorf("the open file has %q (%v), want two lines", got, err)
	}
}
