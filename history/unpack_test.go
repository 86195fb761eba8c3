package history

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
)

// endless repeats a text for ever.
type endless struct {
	text string
	at   int
}

func (e *endless) Read(b []byte) (int, error) {
	n := copy(b, e.text[e.at:])
	e.at = (e.at + n) % len(e.text)
	return n, nil
}

func repeat(text string) io.Reader {
	return &endless{text: strings.Repeat(text, 1+bufferSize/len(text))}
}

func pack(t *testing.T, text string) io.Reader {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := io.WriteString(w, text); errors.Join(err, w.Close()) != nil {
		t.Fatal("cannot pack the text")
	}
	return &b
}

const someEvent = `{"process":0,"type":"ok","f":"write","value":1}` + "\n"

func TestCopyingHasLimits(t *testing.T) {
	for name, c := range map[string]struct {
		source io.Reader
		want   string
	}{
		"a small gzip":      {pack(t, strings.Repeat(someEvent, 10_000)), ""},
		"a gzip that grows": {pack(t, strings.Repeat(someEvent, 50_000)), "unpacks to more than 1 MiB and 100 times its size"},
		"an endless pipe":   {repeat(someEvent), "it has more than 4 MiB"},
		"endless zeros":     {repeat("\x00"), "not a history"},
	} {
		copied, err := os.CreateTemp(t.TempDir(), "")
		if err != nil {
			t.Fatal(err)
		}
		f := &File{Name: name, file: copied}
		err = f.fill(c.source, copyLimits{unpacked: 1 << 20, total: 4 << 20})
		if err == nil {
			_, _, err = f.Read()
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
		f.Close()
	}
}

func TestWaitingForAPipeEndsWithTheContext(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := prepare(ctx, "pipe", r); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the error of the context", err)
	}
}

func TestEndlessRecordsAreRefused(t *testing.T) {
	const header = "client,op,value,start,end,status\na,write,1,1,2,ok\n"
	table := func(s *historyBuilder, r io.Reader) error {
		s.names = &fieldNames{calls: true, own: map[string]string{}, taken: map[string]string{}}
		return s.readTable(r, nil, new(tableTexts))
	}
	for name, c := range map[string]struct {
		read              func(*historyBuilder, io.Reader) error
		begin, rest, want string
	}{
		"a cell":        {table, header, "a", "history:3:1: the record is longer than 64 MiB"},
		"an open quote": {table, header + `a,write,"`, strings.Repeat("a", 999) + "\n", "history:3:1: the record is longer than 64 MiB"},
		"cells":         {table, header, ",", "history:3:1: the row has more than 65536 cells"},
		"PolySI":        {(*historyBuilder).readSteps, "w(1,2,0,3)\n", "1", "history:2:1: the line is longer than 64 KiB"},
		"many steps":    {(*historyBuilder).readSteps, "", "w(1,2,0,3)\n", "MiB are available"},
		"large values": {
			func(s *historyBuilder, r io.Reader) error { return s.readLines(s.watch(r), nil) },
			"", strings.Replace(someEvent, "1", `"`+strings.Repeat("a", 1<<20)+`"`, 1), "MiB are available",
		},
	} {
		s := &historyBuilder{progress: progress{memory: 4 << 20}}
		err := c.read(s, io.MultiReader(strings.NewReader(c.begin), repeat(c.rest)))
		if err == nil || !strings.Contains(err.Error(), c.want) || len(s.events) > 8 {
			t.Errorf("%s: got %v after %d events, want %q", name, err, len(s.events), c.want)
		}
	}
}
