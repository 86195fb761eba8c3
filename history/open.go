package history

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sort"
	"strings"
)

// Format is the syntax of a history file.
type Format uint8

// Open recognizes these formats.
const (
	UnknownFormat Format = iota
	JSONLines
	JSONArray
	EDN
	CSV
	jsonValues // JSON objects that do not have a line each
	stepLines  // one step of a transaction in each line
)

// String returns the format's name.
func (f Format) String() string {
	return [...]string{"unknown format", "JSON lines", "JSON array", "EDN", "CSV", "JSON", "text of PolySI"}[min(int(f), 6)]
}

// Open reads a history: a file of JSON lines, a JSON array, CSV with a header,
// Jepsen's EDN, or a run directory that contains history.jsonl or history.edn.
// The path "-" stands for standard input. Open recognizes the format from the
// content, not from the name, and unpacks gzip. Each record describes an event,
// or a whole call with its start and end. If there is an error, Open also
// returns the events before the error (see Read). Fields in ignore are treated
// as missing.
func Open(path string, ignore ...string) (*History, Format, error) {
	f, err := OpenFile(path)
	if err != nil {
		return &History{}, UnknownFormat, err
	}
	defer f.Close()
	return f.Read(ignore...)
}

func historyFile(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", fmt.Errorf("open history: %w", err)
	}
	if !info.IsDir() {
		return path, nil
	}
	for _, name := range []string{"history.jsonl", "history.edn"} {
		file := filepath.Join(path, name)
		if _, err := os.Stat(file); err == nil {
			return file, nil
		}
	}
	return "", fmt.Errorf("open history: folder %s holds no history.jsonl or history.edn", path)
}

// detectFormat recognizes the format from the first bytes of a file.
func detectFormat(b []byte) Format {
	b = trimBlank(bytes.TrimPrefix(b, []byte("\xef\xbb\xbf")))
	if len(b) == 0 {
		return JSONLines
	}
	if isStepLine(b) {
		return stepLines
	}
	array := b[0] == '['
	if array {
		if b = trimBlank(b[1:]); len(b) == 0 || b[0] == ']' {
			return JSONArray
		}
	}
	if _, table := findHeader(b); table && !array && b[0] != '{' {
		return CSV
	}
	switch b[0] {
	case '(', ';', '#', '^', ',', '\'':
		return EDN
	case '{':
	default:
		return UnknownFormat
	}
	json := JSONLines
	if array {
		json = JSONArray
	} else if !beginsWithLine(b) {
		json = jsonValues
	}
	switch b = trimBlank(b[1:]); {
	case len(b) == 0 || b[0] == '}':
		return json
	case b[0] != '"':
		return EDN
	}
	if end, ok := skipString(b, 0); ok {
		if rest := trimBlank(b[end:]); len(rest) > 0 && (rest[0] != ':' || isKeyword(rest)) {
			return EDN
		}
	}
	return json
}

// isKeyword reports whether a text begins with a keyword of EDN. This tells
// {"type" :ok} apart from {"type":null}.
func isKeyword(b []byte) bool {
	if len(b) < 2 || b[1] < 'a' || b[1] > 'z' {
		return false
	}
	_, ok := skipValue(b, 1)
	return !ok
}

func trimBlank(b []byte) []byte { return bytes.TrimLeft(b, " \t\r\n") }

// beginsWithLine returns false if a text begins with a JSON object that has several
// lines, or that is followed by another object in the same line.
func beginsWithLine(b []byte) bool {
	line, _, _ := bytes.Cut(b, []byte("\n"))
	var value json.RawMessage
	return json.Valid(line) || json.NewDecoder(bytes.NewReader(b)).Decode(&value) != nil
}

// readValues reads JSON objects, in an array or one after the other.
func (s *historyBuilder) readValues(r io.Reader, ignore ignoredFields, array bool) error {
	buffered, d := bufio.NewReaderSize(s.counted(r, 4*bufferSize), 4*bufferSize), s.decoder(ignore)
	in := &lineIndex{}
	some, err := s.readUsualValues(buffered, d, array, in)
	if err != nil {
		return err
	}
	// Package json reads the rest, and explains mistakes. In an array, it must first get
	// to the state after an element.
	resume := ""
	if some && array {
		resume = "[{}"
	}
	in.r, in.column = io.MultiReader(strings.NewReader(resume), buffered), in.column-len(resume)
	dec := json.NewDecoder(in)
	wrong := func(offset int64, err error) error {
		p := &ParseError{Msg: err.Error()}
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			p.Msg, p.Truncated = "the input ends inside the list of events", true
		}
		p.Line, p.Col = in.position(offset)
		return p
	}
	if array {
		if _, err := dec.Token(); err != nil {
			return wrong(dec.InputOffset(), err)
		}
	}
	if resume != "" {
		if err := dec.Decode(new(struct{})); err != nil {
			return wrong(dec.InputOffset(), err)
		}
	}
	for dec.More() {
		var raw json.RawMessage
		if err := dec.Decode(&raw); err != nil {
			return wrong(dec.InputOffset(), err)
		}
		ev, perr := d.decodeLine(raw)
		if perr != nil {
			perr.Truncated = false
			perr.Line, perr.Col = in.position(dec.InputOffset() - int64(len(raw)) + int64(perr.Col-1))
			return perr
		}
		line, _ := in.position(dec.InputOffset() - int64(len(raw)))
		ev.Line = int32(line)
		if err := s.add(ev); err != nil {
			return err
		}
	}
	if _, err := dec.Token(); err != nil && (array || err != io.EOF) {
		return wrong(dec.InputOffset(), err)
	}
	return nil
}

// readUsualValues reads JSON objects until something else comes, like the end of the
// array. It moves `at` to the end of the last object.
func (s *historyBuilder) readUsualValues(in *bufio.Reader, d *decoder, array bool, at *lineIndex) (some bool, err error) {
	for {
		b, _ := in.Peek(max(in.Buffered(), bufferSize)) // an error comes again in the next read
		begin := skipBlanks(b, 0)
		if array {
			if begin == len(b) || some && b[begin] != ',' || !some && b[begin] != '[' {
				return some, nil
			}
			begin = skipBlanks(b, begin+1)
		}
		n, ok := d.split(b[begin:])
		if !ok {
			return some, nil
		}
		r, wrong := d.decodeObject(b[begin : begin+n])
		if wrong != nil {
			return some, nil
		}
		at.skip(b[:begin])
		r.Line = int32(at.lines + 1)
		at.skip(b[begin : begin+n])
		if err := s.add(r); err != nil {
			return true, err
		}
		some = true
		_, _ = in.Discard(begin + n) // these bytes are in the buffer
	}
}

// lineIndex records where the lines of its input begin.
type lineIndex struct {
	r      io.Reader
	n      int64
	starts []int64 // from the second line on
	// Before the input, there are `lines` whole lines and `column` more bytes.
	lines, column int
}

// skip adds a text to what comes before the input.
func (l *lineIndex) skip(b []byte) {
	if n := bytes.Count(b, []byte("\n")); n > 0 {
		l.lines, l.column = l.lines+n, -bytes.LastIndexByte(b, '\n')-1
	}
	l.column += len(b)
}

func (l *lineIndex) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	for i, c := range p[:n] {
		if c == '\n' {
			l.starts = append(l.starts, l.n+int64(i)+1)
		}
	}
	l.n += int64(n)
	return n, err
}

func (l *lineIndex) position(offset int64) (line, col int) {
	i := sort.Search(len(l.starts), func(i int) bool { return l.starts[i] > offset })
	start := int64(-l.column)
	if i > 0 {
		start = l.starts[i-1]
	}
	return l.lines + i + 1, int(offset-start) + 1
}
