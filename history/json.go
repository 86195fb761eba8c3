package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
)

// readLines reads one JSON object from each line that is not blank.
func (s *historyBuilder) readLines(r io.Reader, ignore ignoredFields) error {
	in, d := newInput(r, &s.read), s.decoder(ignore)
	for in.skipBlanks() {
		end := bytes.IndexByte(in.rest, '\n')
		whole := end >= 0
		if !whole && in.more() {
			continue
		}
		if !whole && in.ended("") != nil {
			return in.ended("")
		}
		size := end
		if !whole {
			size = len(in.rest)
		}
		for isBlank(in.rest[size-1]) {
			size--
		}
		r, wrong := d.decodeLine(in.rest[:size])
		if wrong != nil {
			wrong.Truncated = wrong.Truncated && !whole
			if wrong.Truncated {
				wrong.Msg = "the last line is cut off: " + wrong.Msg
			}
			return in.locate(wrong)
		}
		r.Line = int32(in.line)
		if err := s.add(r); err != nil || !whole {
			return err
		}
		in.skipLine(end + 1)
	}
	return in.ended("")
}

// readValues reads JSON objects and lists of them, one after the other.
func (s *historyBuilder) readValues(r io.Reader, ignore ignoredFields) error {
	in, d := newInput(r, &s.read), s.decoder(ignore)
	inList, last := false, byte(0)
	for in.skipBlanks() {
		switch c := in.rest[0]; {
		case c == '[' && !inList, c == ']' && inList && last != ',', c == ',' && inList && last == '}':
			inList, last = c != ']', c
			in.skip(1)
		case inList && last == '}':
			return in.locate(&ParseError{Col: 1, Msg: fmt.Sprintf("not JSON: got %q, want a comma or a ] after a record", string(c))})
		default:
			if err := s.readValue(in, d); err != nil {
				return err
			}
			last = '}'
		}
	}
	if inList {
		return in.ended("the input ends inside the list of events")
	}
	return in.ended("")
}

func (s *historyBuilder) readValue(in *input, d *decoder) error {
	size, usual := d.split(in.rest)
	if !usual {
		var raw json.RawMessage
		switch err := json.NewDecoder(bytes.NewReader(in.rest)).Decode(&raw); {
		case err == io.ErrUnexpectedEOF && in.more():
			return s.readValue(in, d)
		case err == io.ErrUnexpectedEOF:
			return in.ended("the input ends inside the list of events")
		case err != nil:
			wrong := jsonError(in.rest, err)
			wrong.Truncated = false
			return in.locate(wrong)
		}
		if wrong := d.splitOdd(raw); wrong != nil {
			return in.locate(wrong)
		}
		size = len(raw)
	}
	r, wrong := d.decodeObject(in.rest[:size])
	if wrong != nil {
		return in.locate(wrong)
	}
	r.Line = int32(in.line)
	in.skip(size)
	return s.add(r)
}
