package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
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
	b = trimBlank(bytes.TrimPrefix(b, []byte(byteOrderMark)))
	if len(b) == 0 {
		return JSONLines
	}
	if isStepLine(b) {
		return stepLines
	}
	array := b[0] == '['
	if array {
		b = trimBlank(b[1:])
		if len(b) == 0 || b[0] == ']' {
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
	b = trimBlank(b[1:])
	switch {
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
