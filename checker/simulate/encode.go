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
	line     func([]byte, *Event, Workload) []byte
	workload Workload
}

// NewWriter returns an error if the format is neither "edn" nor "jsonl". "edn"
// is the format of Jepsen's history.edn. "jsonl" has the same fields as JSON,
// with one event on each line. elle-cli can read it.
func NewWriter(w io.Writer, format string, workload Workload) (*Writer, error) {
	out := &Writer{out: bufio.NewWriterSize(w, 1<<16), workload: workload}
	switch format {
	case "edn":
		out.line = appendEDN
	case "jsonl":
		out.line = appendJSON
	default:
		return nil, fmt.Errorf("unknown format %q; there are: edn, jsonl", format)
	}
	return out, nil
}

// Write writes one event.
func (w *Writer) Write(e *Event) error {
	w.buf = w.line(w.buf[:0], e, w.workload)
	_, err := w.out.Write(w.buf)
	return err
}

// Close writes the events that are still in the buffer. Close does not close
// the underlying writer.
func (w *Writer) Close() error { return w.out.Flush() }

func appendEDN(b []byte, e *Event, w Workload) []byte {
	b = append(b, "{:index "...)
	b = strconv.AppendInt(b, int64(e.Index), 10)
	b = append(b, ", :time "...)
	b = strconv.AppendInt(b, int64(e.Time), 10)
	b = append(b, ", :type :"...)
	b = append(b, e.Type.String()...)
	b = append(b, ", :process "...)
	b = strconv.AppendInt(b, int64(e.Process), 10)
	b = append(b, ", :f :txn, :value ["...)
	b = appendMops(b, e, w, ednText)
	return append(b, "]}\n"...)
}

func appendJSON(b []byte, e *Event, w Workload) []byte {
	b = append(b, `{"index":`...)
	b = strconv.AppendInt(b, int64(e.Index), 10)
	b = append(b, `,"time":`...)
	b = strconv.AppendInt(b, int64(e.Time), 10)
	b = append(b, `,"type":"`...)
	b = append(b, e.Type.String()...)
	b = append(b, `","process":`...)
	b = strconv.AppendInt(b, int64(e.Process), 10)
	b = append(b, `,"f":"txn","value":[`...)
	b = appendMops(b, e, w, jsonText)
	return append(b, "]}\n"...)
}

// The type syntax holds the parts of a micro-operation's text that depend on
// the workload, such as "[:append ".
type syntax struct{ write, open, close string }

// formatSyntax holds the texts that depend on the format: the beginning of a
// read, the separator, the word for "no value", and the syntax of each
// workload.
type formatSyntax struct {
	read, sep, null string
	of              [3]syntax
}

var (
	ednText  = formatSyntax{"[:r ", " ", "nil", [...]syntax{ListAppend: {"[:append ", "[", "]"}, RWRegister: {write: "[:w "}, SetAdd: {"[:add ", "#{", "}"}}}
	jsonText = formatSyntax{`["r",`, ",", "null", [...]syntax{ListAppend: {`["append",`, "[", "]"}, RWRegister: {write: `["w",`}, SetAdd: {`["add",`, "[", "]"}}}
)

func appendMops(b []byte, e *Event, w Workload, t formatSyntax) []byte {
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
	return append(appendMops([]byte{'['}, e, w, jsonText), ']')
}
