package recorded_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness/recorded"
)

func TestReportOfAHistory(t *testing.T) {
	f := openHistory(t, `{"process":0,"type":"invoke","f":"write","value":1,"time":1000,"node":"b"}
{"process":0,"type":"ok","f":"write","value":1,"time":2000,"node":"b"}
{"process":1,"type":"invoke","f":"read","value":null,"time":3000,"node":"a"}
{"process":1,"type":"ok","f":"read","value":1,"time":5000,"node":"a"}`)
	o := recorded.Options{Timeout: time.Hour, Memory: 1 << 30, Note: func(string) {}}
	res, err := recorded.Check(t.Context(), f, o)
	if err != nil {
		t.Fatal(err)
	}
	r, err := recorded.Report(t.TempDir(), f, o, res, "1", "check")
	if err != nil || r.Info.Duration != 4000 || !slices.Equal(r.Info.Nodes, []string{"a", "b"}) {
		t.Fatalf("%+v, %v", r.Info, err)
	}
	files, err := os.ReadDir(string(r.Dir))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		dir := t.TempDir()
		if err := os.MkdirAll(filepath.Join(dir, file.Name(), "in the way"), 0o755); err != nil {
			t.Fatal(err)
		}
		if _, err := recorded.Report(dir, f, o, res, "1", "check"); err == nil {
			t.Errorf("%s cannot be written, but there is no error", file.Name())
		}
	}
}

// The check renames put to write. The report has the file's own words in any case.
func TestReportHasTheRecordedEvents(t *testing.T) {
	for _, name := range []string{"write", "put"} {
		f := openHistory(t, strings.ReplaceAll(`{"process":0,"type":"invoke","f":"F","value":1}
{"process":0,"type":"ok","f":"F","value":1}
{"process":1,"type":"invoke","f":"read","value":null}
{"process":1,"type":"ok","f":"read","value":1}`, "F", name))
		o := recorded.Options{Model: "register", Timeout: time.Hour, Memory: 1 << 30}.ForReport()
		res, err := recorded.Check(t.Context(), f, o)
		if err != nil {
			t.Fatal(err)
		}
		if name == "write" {
			f.Close() // so it cannot be read again
		}
		r, err := recorded.Report(t.TempDir(), f, o, res, "1", "check")
		if err != nil || r.History.Events[0].F != name {
			t.Errorf("%s: %+v, %v", name, r.History, err)
		}
	}
}
