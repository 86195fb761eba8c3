package history

import (
	"bytes"
	"encoding/json"
	"io"
	"slices"
)

// ReadEDN reads a history in Jepsen's format. The operation maps may be in one
// vector or list, or follow one another. ReadEDN converts the values to JSON:
//
//   - Keywords, symbols and ratios become strings, and so do the keys of maps.
//   - Sets become arrays. Small sets are sorted, so that equal sets are equal
//     values.
//   - Tags are dropped.
//
// If an :index is missing or negative, the event gets its position as its
// index. For times, errors and the order of events, ReadEDN has the same rules
// as Read.
func ReadEDN(r io.Reader, ignore ...string) (*History, error) {
	s := new(historyBuilder)
	return s.build(s.readEDN(r, ignoreFields(ignore)))
}

// ValueOfEDN converts one EDN form to JSON, as ReadEDN does for values.
func ValueOfEDN(text string) (json.RawMessage, error) {
	in := input{rest: []byte(text), line: 1, col: 1}
	p := ednParser{in: in.rest}
	p.form(1)
	if p.skipGap(1) {
		p.fail("want one value")
	}
	if p.err != nil {
		return nil, in.locate(p.err)
	}
	if p.unclear != nil {
		return nil, p.unclear
	}
	return p.out, nil
}

// ednReader reads the operation maps of a file.
type ednReader struct {
	ednParser
	d    *decoder
	ends []int // where the value of each member ends
}

func (s *historyBuilder) readEDN(from io.Reader, ignore ignoredFields) error {
	in, r := newInput(from, &s.read), ednReader{d: s.decoder(ignore)}
	var closing byte // the bracket that ends the list of operations, if one is open
	for in.skipBlanks() {
		r.in, r.at, r.out, r.err = in.rest, 0, r.out[:0], nil
		next := r.readPart(closing)
		short := r.err == nil && r.at == len(r.in) || r.err != nil && r.err.Col > len(r.in)
		switch {
		case short && in.more():
			continue
		case short && r.err != nil:
			return in.ended(r.err.Msg)
		case r.err != nil:
			return in.locate(r.err)
		case r.in[0] == '{':
			if name, err := r.d.decodeMembers(false); err != nil {
				return in.locate(&ParseError{Col: r.endOf(name) + 1, Msg: name + ": " + err.Error()})
			}
			r.d.record.Line = int32(in.line)
			if err := s.add(&r.d.record); err != nil {
				return err
			}
		case r.at > MaxLine:
			return in.ended("")
		}
		closing = next
		if r.at < len(r.in) && bytes.IndexByte(r.in[:r.at+1], '\n') == r.at {
			in.skipLine(r.at + 1)
		} else {
			in.skip(r.at)
		}
	}
	if closing != 0 {
		return in.ended("the input ends inside the list of operations")
	}
	return in.ended("")
}

// readPart reads an operation, or something between two operations. It returns the bracket
// that then ends the list of operations.
func (r *ednReader) readPart(closing byte) byte {
	if !r.skipGap(0) || r.at > 0 {
		return closing
	}
	switch c := r.in[0]; {
	case c == '{':
		r.splitMap()
	case closing != 0 && c == closing:
		r.at, closing = 1, 0
	case closing == 0 && c == '[':
		r.at, closing = 1, ']'
	case closing == 0 && c == '(':
		r.at, closing = 1, ')'
	case c == '\'': // a quoted list
		r.at++
	case c == '#' && !r.beginsWith("#{"):
		r.token()
		if !r.skipGap(0) {
			r.fail("the input ends after a tag")
		}
	case c == '^':
		r.discard(1, 0)
	default:
		r.fail("got %q, want an operation {:type :invoke, :f :read, :process 0, ...}", string(c))
	}
	return closing
}

// splitMap converts the entries of an operation map to members.
func (r *ednReader) splitMap() {
	r.d.begin()
	r.at, r.ends = 1, r.ends[:0]
	direct := r.d.isDirect()
	for at := 0; ; at++ {
		c := r.readName(at)
		switch {
		case c == nil:
			r.close('}')
			return
		case direct && r.d.heals:
			r.splitMap()
			return
		case direct:
			if size := r.d.setPlain(c.f, r.in[r.at:], ':'); size > 0 {
				r.at += size
				continue
			}
		}
		r.readMember(c)
		r.ends = append(r.ends, r.at)
	}
}

func (r *ednReader) readMember(c *column) {
	start := len(r.out)
	n, digits := leadingNatural(r.in[r.at:])
	if end := r.at + digits; n >= 0 && end < len(r.in) && ednDelimiters[r.in[end]] {
		r.d.addMember(c, r.in[r.at:end], n, false)
		r.at = end
		return
	}
	usual := r.usualForm()
	r.unclear = nil
	if !usual {
		r.mapValue(1)
	}
	if r.unclear != nil && c.name != "error" && !Harmless(c.name) {
		r.fail("%s: %v", c.name, r.unclear)
	}
	r.d.addMember(c, r.out[start:], -1, !usual)
}

// readName reads the name of the field in place `at`. It returns nil at the end of the map.
func (r *ednReader) readName(at int) *column {
	if known := r.d.expected(at, r.in[r.at:]); known != nil {
		r.at += len(known.lead)
		return known.column
	}
	begin, start := r.at, len(r.out)
	if !r.hasMore('}', 1) {
		return nil
	}
	r.form(2)
	if r.err != nil {
		return nil
	}
	name, _ := r.d.decodeText(r.out[start:], "")
	var lead []byte
	if r.beginsWith(" ") {
		r.at++
		lead = r.in[begin:r.at]
	}
	return r.d.remember(at, r.d.columnNamed([]byte(name)), lead).column
}

// endOf returns where the value of a field ends, or 0 if the operation lacks the field.
func (r *ednReader) endOf(name string) int {
	if at := slices.IndexFunc(r.d.members, func(m member) bool { return m.name == name }); at >= 0 {
		return r.ends[at]
	}
	return 0
}
