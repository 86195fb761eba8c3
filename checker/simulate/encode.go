package simulate

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strconv"
)

// Writer writes events as lines.
type Writer struct {
	out      *bufio.Writer
	buf      []byte
	syntax   *formatSyntax
	workload Workload
}

// NewWriter returns an error if the format is neither "edn" nor "jsonl". "edn"
// is the format of Jepsen's history.edn. "jsonl" has the same fields as JSON,
// with one event on each line. elle-cli can read it.
func NewWriter(w io.Writer, format string, workload Workload) (*Writer, error) {
	out := &Writer{out: bufio.NewWriterSize(w, 1<<16), workload: workload}
	switch format {
	case "edn":
		out.syntax = &ednText
	case "jsonl":
		out.syntax = &jsonText
	default:
		return nil, fmt.Errorf("unknown format %q; there are: edn, jsonl", format)
	}
	return out, nil
}

// Write writes one event.
func (w *Writer) Write(e *Event) error {
	b, t := w.buf[:0], w.syntax
	b = strconv.AppendInt(append(b, t.index...), int64(e.Index), 10)
	b = strconv.AppendInt(append(b, t.time...), int64(e.Time), 10)
	b = append(append(b, t.kind...), e.Type.String()...)
	b = strconv.AppendInt(append(b, t.process...), int64(e.Process), 10)
	b = appendMops(append(b, t.value...), e, w.workload, t)
	w.buf = append(b, "]}\n"...)
	_, err := w.out.Write(w.buf)
	return err
}

// Close writes the events that are still in the buffer. Close does not close
// the underlying writer.
func (w *Writer) Close() error { return w.out.Flush() }

// syntax holds the parts of a micro-operation's text that depend on
// the workload, such as "[:append ".
type syntax struct{ write, open, close string }

// formatSyntax holds the texts that depend on the format.
type formatSyntax struct {
	index, time, kind, process, value string // what precedes each field
	read, sep, null                   string
	of                                [3]syntax // by workload
}

var (
	ednText = formatSyntax{"{:index ", ", :time ", ", :type :", ", :process ", ", :f :txn, :value [",
		"[:r ", " ", "nil", [...]syntax{ListAppend: {"[:append ", "[", "]"}, RWRegister: {write: "[:w "}, SetAdd: {"[:add ", "#{", "}"}}}
	jsonText = formatSyntax{`{"index":`, `,"time":`, `,"type":"`, `","process":`, `,"f":"txn","value":[`,
		`["r",`, ",", "null", [...]syntax{ListAppend: {`["append",`, "[", "]"}, RWRegister: {write: `["w",`}, SetAdd: {`["add",`, "[", "]"}}}
)

func appendMops(b []byte, e *Event, w Workload, t *formatSyntax) []byte {
	for i := range e.Mops {
		m := &e.Mops[i]
		if i > 0 {
			b = append(b, t.sep...)
		}
		if m.Write {
			b = append(b, t.of[w].write...)
		} else {
			b = append(b, t.read...)
		}
		b = strconv.AppendInt(b, int64(m.Key), 10)
		b = append(b, t.sep...)
		switch {
		case m.Write, e.Type == OK && w == RWRegister && m.Value != 0:
			b = strconv.AppendInt(b, int64(m.Value), 10)
		case e.Type != OK || w == RWRegister:
			b = append(b, t.null...)
		default:
			b = append(b, t.of[w].open...)
			b = appendList(b, m.List, w, t.sep)
			b = append(b, t.of[w].close...)
		}
		b = append(b, ']')
	}
	return b
}

// appendList writes the elements of a list or a set. The elements of a set are
// sorted, so that they do not show the order of the adds.
func appendList(b []byte, list []int32, w Workload, sep string) []byte {
	if w == SetAdd {
		list = slices.Sorted(slices.Values(list))
	}
	for i, v := range list {
		if i > 0 {
			b = append(b, sep...)
		}
		b = strconv.AppendInt(b, int64(v), 10)
	}
	return b
}

// JSON returns the micro-operations of the event as JSON.
func (e *Event) JSON(w Workload) []byte {
	return append(appendMops([]byte{'['}, e, w, &jsonText), ']')
}
