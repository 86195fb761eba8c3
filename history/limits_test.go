package history

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestHistoryThatDoesNotFitIsRefused(t *testing.T) {
	const events = 200_000
	path := filepath.Join(t.TempDir(), "history.jsonl")
	line := `{"process":0,"type":"ok","f":"txn","value":[["w",1,2]]}` + "\n"
	if err := os.WriteFile(path, []byte(strings.Repeat(line, events)), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := OpenFile(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	// With 15 MiB, the estimate refuses the file before the limit is reached.
	for memory, latest := range map[int64]int{1 << 20: 10_000, 15 << 20: 80_000, 25 << 20: 170_000} {
		f.memory = memory
		h, _, err := f.Read()
		var p *ParseError
		if !errors.As(err, &p) || !strings.Contains(p.Msg, "MiB are available") || p.File != path || p.Line > latest || len(h.Events) > 0 {
			t.Errorf("with %d bytes: %d events, %v", memory, len(h.Events), err)
		}
		if f.Stream(func(*Event, float64) bool { return true }) {
			t.Errorf("with %d bytes, it is streamed", memory)
		}
	}
	f.memory = 40 << 20
	if h, _, err := f.Read(); err != nil || len(h.Events) != events || cap(h.Events) > events*11/10 {
		t.Errorf("with enough memory: %d events in room for %d, %v", len(h.Events), cap(h.Events), err)
	}
}
