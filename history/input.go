package history

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// input is a text that is read piece by piece. A parser looks at the bytes in rest. If its
// record does not end there, it calls more, and begins again.
type input struct {
	rest      []byte
	line, col int    // the place of rest[0]
	done      *int64 // counts the bytes before rest

	r      io.Reader
	err    error // of the reader, including io.EOF
	buffer []byte
}

const byteOrderMark = "\xef\xbb\xbf"

func newInput(r io.Reader, done *int64) *input {
	in := &input{r: r, line: 1, col: 1, done: done, buffer: make([]byte, bufferSize)}
	in.more()
	in.rest = bytes.TrimPrefix(in.rest, []byte(byteOrderMark))
	return in
}

// more extends rest. It returns false if there is no more, or if rest is too long already.
func (in *input) more() bool {
	if in.err != nil || len(in.rest) > MaxLine {
		return false
	}
	if size := len(in.buffer); len(in.rest) > size/2 && size <= MaxLine {
		in.buffer = make([]byte, min(4*size, MaxLine+1))
	}
	end := copy(in.buffer, in.rest)
	for n := 0; end < len(in.buffer) && in.err == nil; end += n {
		n, in.err = in.r.Read(in.buffer[end:])
	}
	in.rest = in.buffer[:end]
	return true
}

func (in *input) skip(n int) {
	in.line, in.col = in.placeOf(n)
	in.rest, *in.done = in.rest[n:], *in.done+int64(n)
}

// skipLine is a faster skip, for n bytes that end with their only line break.
func (in *input) skipLine(n int) {
	in.rest, in.line, in.col, *in.done = in.rest[n:], in.line+1, 1, *in.done+int64(n)
}

// skipBlanks returns false if nothing else follows.
func (in *input) skipBlanks() bool {
	for len(in.rest) == 0 || isBlank(in.rest[0]) {
		in.skip(skipBlanks(in.rest, 0))
		if len(in.rest) == 0 && !in.more() {
			return false
		}
	}
	return true
}

func (in *input) placeOf(offset int) (line, col int) {
	before := in.rest[:offset]
	if n := bytes.Count(before, []byte("\n")); n > 0 {
		return in.line + n, offset - bytes.LastIndexByte(before, '\n')
	}
	return in.line, in.col + offset
}

// locate gives its line and column to an error whose column counts the bytes of rest.
func (in *input) locate(e *ParseError) *ParseError {
	e.Line, e.Col = in.placeOf(e.Col - 1)
	return e
}

// ended says why more has returned false. cut says what is incomplete, or is empty.
func (in *input) ended(cut string) error {
	line, col := in.placeOf(len(in.rest))
	switch {
	case len(in.rest) > MaxLine:
		return in.locate(&ParseError{Col: 1, Msg: tooLong})
	case errors.As(in.err, new(*ParseError)):
		return in.err
	case in.err != io.EOF:
		return fmt.Errorf("read history, line %d: %w", line, in.err)
	case cut != "":
		if line > in.line+1 { // perhaps a quote or a bracket is missing there
			cut += fmt.Sprintf("; the record begins in line %d", in.line)
		}
		return &ParseError{Line: line, Col: col, Msg: cut, Truncated: true}
	}
	return nil
}

// readError describes an error of a reader. A ParseError is complete already.
func readError(err error) error {
	if errors.As(err, new(*ParseError)) {
		return err
	}
	return fmt.Errorf("read history: %w", err)
}
