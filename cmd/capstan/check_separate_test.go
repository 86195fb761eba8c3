package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestSeparate checks that the logs of clients are not taken for separate histories.
func TestSeparate(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	p := write("p", `{"client":"p","op":"write","value":1,"start":10,"end":70,"status":"ok"}`)
	q := write("q", `{"client":"q","op":"read","value":1,"start":30,"end":40,"status":"ok"}`)
	two := write("two", `{"client":"q","op":"read","value":1,"start":30,"end":40,"status":"ok"}
{"client":"r","op":"read","value":1,"start":30,"end":40,"status":"ok"}`)
	other := write("other", `{"client":"q","op":"read","key":"k","value":1,"start":30,"end":40,"status":"ok"}`)
	later := write("later", `{"client":"s","op":"read","value":1,"start":80,"end":90,"status":"ok"}`)
	again := write("again", `{"client":"p","op":"read","value":null,"start":30,"end":40,"status":"ok"}`)
	for _, c := range []struct {
		files []string
		want  bool
	}{{[]string{p, q}, false}, {[]string{p, later}, false}, {[]string{p, two}, false}, {[]string{two, later}, true}, {[]string{p, again}, true}, {[]string{p, other}, true}, {[]string{p}, true}} {
		if err := checkSeparate(t.Context(), c.files, time.Minute); (err == nil) != c.want {
			t.Errorf("%v: %v", c.files, err)
		}
	}
}
