package history_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/capstan-dev/capstan/history"
)

var update = flag.Bool("update", false, "rewrite what is read from the files in testdata")

// TestFiles reads small files. After each file, testdata has what is read from
// it. If a name contains "numbers", texts like "83" are numbers.
func TestFiles(t *testing.T) {
	const file = "testdata/files.txt"
	archive, err := txtar.ParseFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var out []txtar.File
	for i, f := range archive.Files {
		if f.Name == "read" {
			continue
		}
		want := ""
		if i+1 < len(archive.Files) && archive.Files[i+1].Name == "read" {
			want = string(archive.Files[i+1].Data)
		}
		got := readHistory(t, f)
		if got != want && !*update {
			t.Errorf("%s: (-want +got)\n%s", f.Name, cmp.Diff(want, got))
		}
		out = append(out, f, txtar.File{Name: "read", Data: []byte(got)})
	}
	if *update {
		if err := os.WriteFile(file, txtar.Format(&txtar.Archive{Comment: archive.Comment, Files: out}), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func readHistory(t *testing.T, f txtar.File) string {
	path := filepath.Join(t.TempDir(), f.Name)
	if err := os.WriteFile(path, f.Data, 0o644); err != nil {
		t.Fatal(err)
	}
	opened, err := history.OpenFile(path)
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	opened.Name, opened.TextNumbers = f.Name, strings.Contains(f.Name, "numbers")
	h, format, err := opened.Read()
	var b strings.Builder
	fmt.Fprintln(&b, format)
	for _, e := range h.Events {
		line, err := history.AppendJSON(nil, e)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(&b, string(line))
	}
	if err != nil {
		fmt.Fprintln(&b, "error:", err)
	}
	return b.String()
}

// TestEverythingAfterAListCounts checks that nothing after the first list is dropped.
func TestEverythingAfterAListCounts(t *testing.T) {
	const list = `[{"process":0,"type":"invoke","f":"read"},{"process":0,"type":"ok","f":"read","value":1}]` + "\n"
	for rest, want := range map[string]string{list: "", "[]" + list: "", "x": ":2:1: not JSON", "[": "ends inside the list"} {
		path := filepath.Join(t.TempDir(), "history.json")
		if err := os.WriteFile(path, []byte(list+rest), 0o600); err != nil {
			t.Fatal(err)
		}
		h, _, err := history.Open(path)
		if want == "" && (err != nil || len(h.Events) != 4) || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("with %q: got %d events and %v, want %q", rest, len(h.Events), err, want)
		}
	}
}

// TestRecordsAtTheEndOfTheBuffer moves two records over the end of the first 64 KiB.
func TestRecordsAtTheEndOfTheBuffer(t *testing.T) {
	for _, text := range []string{
		`{"process":"ann","type":"ok","f":"read","value":[1.0,"\u00e9"]}` + "\n",
		`{"process":"ann", "type":"ok",` + "\n" + `"f":"read","value":[1,"é"]}`,
		`#a.Op{:process :ann, #_ 1 :type :ok :f :read :value [2/2 "\u00e9"]} ; x` + "\n",
	} {
		for shift := range len(text) + 2 {
			path := filepath.Join(t.TempDir(), "history")
			if err := os.WriteFile(path, []byte(text+strings.Repeat(" ", 64<<10-len(text)-shift)+text+text), 0o600); err != nil {
				t.Fatal(err)
			}
			h, _, err := history.Open(path)
			if err != nil || len(h.Events) != 3 || len(h.Clients) != 1 || string(h.Events[1].Value) != `[1,"é"]` || int(h.Events[2].Line) != 1+2*strings.Count(text, "\n") {
				t.Fatalf("%s, shifted by %d: got %v, %v and %v", text, shift, h.Events, h.Clients, err)
			}
		}
	}
}
