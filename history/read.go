package history

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/capstan-dev/capstan/internal/humanize"
)

// MaxLine is the length of the longest line that Read accepts.
const MaxLine = 64 << 20

const tooLong = "the record is longer than 64 MiB, want one event or call in each record"

// ErrTruncated matches a ParseError if the file ends in the middle of an event,
// as it does after a crash. The events before this one are valid.
var ErrTruncated = errors.New("history is cut off")

// ParseError describes a mistake in a history file, with its place.
type ParseError struct {
	File      string // empty if unknown
	Line, Col int    // counted from 1; Col counts bytes
	Msg       string
	// Truncated is true if the input ends in the middle of an event.
	Truncated bool
	// Unclear is true if the file could be understood in different ways. In
	// this case, the reader returns no events.
	Unclear bool
}

// Error returns FILE:LINE:COL: MESSAGE.
func (e *ParseError) Error() string {
	file, msg := humanize.Name(cmp.Or(e.File, "history")), humanize.Line(e.Msg)
	switch {
	case e.Line == 0:
		return file + ": " + msg
	case e.Col == 0:
		return fmt.Sprintf("%s:%d: %s", file, e.Line, msg)
	}
	return fmt.Sprintf("%s:%d:%d: %s", file, e.Line, e.Col, msg)
}

// Is makes errors.Is(err, ErrTruncated) work.
func (e *ParseError) Is(target error) bool { return target == ErrTruncated && e.Truncated }

// ReadFile reads a file of JSON lines; see Read.
func ReadFile(path string) (*History, error) {
	f, err := os.Open(path)
	if err != nil {
		return &History{}, fmt.Errorf("read history: %w", err)
	}
	defer f.Close()
	b := historyBuilder{progress: progress{size: sizeOf(f)}}
	h, err := b.build(b.readLines(b.watch(f), nil))
	return h, InFile(path, err)
}

// InFile adds the file name to an error about a history that was read from this
// file.
func InFile(path string, err error) error {
	var p *ParseError
	if errors.As(err, &p) && p.File == "" {
		p.File = path
	}
	var m *MalformedError
	if errors.As(err, &m) && m.File == "" {
		m.File = path
	}
	return err
}

// Read reads JSON lines, one event per line, as written by the journal or by
// other tools. If there is an error, the history has the events before the
// error. A *ParseError names the line. Fields in ignore are treated as missing.
//
// If every event has its own index, Read sorts the events by index. Otherwise
// Read keeps the order of the file. If the times go backwards in this order,
// Read sorts the events by time instead (see historyBuilder.sortEvents). If no
// event has a time, the time of each event is its position. If only some events
// have no time, they get the time of the event before. Read rewrites the values
// as Canonical does.
func Read(r io.Reader, ignore ...string) (*History, error) {
	s := new(historyBuilder)
	return s.build(s.readLines(s.watch(r), ignoreFields(ignore)))
}

// ignoredFields has the names of the fields that are treated as missing. The
// value is true after an event had the field.
type ignoredFields map[string]bool

func ignoreFields(names []string) ignoredFields {
	m := ignoredFields{}
	for _, name := range names {
		m[name] = false
	}
	return m
}

// has returns true if a field of an event must be ignored.
func (i ignoredFields) has(name string) bool {
	found, ignored := i[name]
	if ignored && !found {
		i[name] = true
	}
	return ignored
}

// unused returns the fields that no event had.
func (i ignoredFields) unused() (names []string) {
	for name, found := range i {
		if !found {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// sizeOf returns the file's size, or 0 if it is unknown.
func sizeOf(f *os.File) int64 {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return 0
	}
	return info.Size()
}
