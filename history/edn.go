package history

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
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

func (s *historyBuilder) readEDN(r io.Reader, ignore ignoredFields) error {
	in := ednReader{s: newEDNScanner(s.counted(r, bufferSize)), d: s.decoder(ignore)}
	in.s.skipBOM()
	return in.readAll(s.add)
}

// ValueOfEDN converts one EDN form to JSON, as ReadEDN does for values.
func ValueOfEDN(text string) (json.RawMessage, error) {
	s := &ednScanner{buf: []byte(text), end: len(text), err: io.EOF, line: 1}
	v, err := s.readForm(nil, 1)
	if err == nil {
		err = s.unclear
	}
	if err != nil {
		return nil, err
	}
	if _, more, err := s.skipGap(1); more || err != nil {
		return nil, s.errorf("want one value")
	}
	return v, nil
}

type ednReader struct {
	s   *ednScanner
	d   *decoder
	key []byte
	val []byte
}

// readAll passes each operation map of the file to the function `emit`.
func (r *ednReader) readAll(emit func(*record) error) error {
	var closing []byte // the closing brackets of open lists
	for {
		c, ok, err := r.s.skipGap(0)
		switch {
		case err != nil:
			return err
		case !ok && (len(closing) > 0 || r.s.err != io.EOF):
			return r.s.truncatedError("the list of operations")
		case !ok:
			return nil
		case len(closing) > 0 && c == closing[len(closing)-1]:
			r.s.skip()
			closing = closing[:len(closing)-1]
		case c == '[' && len(closing) == 0:
			r.s.skip()
			closing = append(closing, ']')
		case c == '(' && len(closing) == 0:
			r.s.skip()
			closing = append(closing, ')')
		case c == '#' && r.s.peekSecond() != '{':
			r.s.skip()
			if err := r.s.readToken(); err != nil {
				return err
			}
		case c == '\'': // a quoted list
			r.s.skip()
		case c == '^':
			r.s.skip()
			if r.val, err = r.s.readForm(r.val[:0], 1); err != nil {
				return err
			}
		case c == '{':
			e, err := r.readEvent()
			if err == nil {
				err = emit(e)
			}
			if err != nil {
				return err
			}
		default:
			return r.s.errorf("got %q, want an operation {:type :invoke, :f :read, :process 0, ...}", string(c))
		}
	}
}

// readEvent reads one operation map.
func (r *ednReader) readEvent() (*record, error) {
	s := r.s
	line, col := s.line, s.column()
	e := r.d.begin()
	e.Line = int32(line)
	s.skip()
	r.val = r.val[:0]
	for at := 0; ; at++ {
		c, err := r.readName(at)
		if err != nil {
			return nil, err
		}
		if c == nil {
			break
		}
		m := member{column: c}
		if err := r.readValue(&m); err != nil {
			return nil, err
		}
		err = r.d.setField(e, &m)
		if err == nil && s.unclear != nil && fieldOf(c.name) != fieldError && !Harmless(c.name) {
			err = s.unclear
		}
		if err == nil {
			continue
		}
		if _, more := s.peek(); !more {
			return nil, s.truncatedError("an operation")
		}
		return nil, s.errorf("%s: %v", c.name, err)
	}
	if name, err := r.d.finishRecord(e); err != nil {
		return nil, &ParseError{Line: line, Col: col, Msg: fmt.Sprintf("%s: %v", name, err)}
	}
	return e, nil
}

// readName reads the name of the next field. It returns nil at the end of the map.
func (r *ednReader) readName(at int) (*column, error) {
	s := r.s
	if known := r.d.expected(at, s.buf[s.pos:s.end]); known != nil {
		s.pos += len(known.lead)
		return known.column, nil
	}
	base, begin, line := s.base, s.pos, s.line
	more, err := s.nextEntry(1)
	if err != nil || !more {
		return nil, err
	}
	if r.key, err = s.readForm(r.key[:0], 1); err != nil {
		return nil, err
	}
	name, _ := r.d.decodeText(r.key, "")
	var lead []byte
	if s.base == base && s.line == line && s.pos < s.end && s.buf[s.pos] == ' ' {
		s.pos++
		lead = s.buf[begin:s.pos]
	}
	return r.d.remember(at, r.d.columnNamed([]byte(name)), lead).column, nil
}

// readValue reads the value of a field. It stays in r.val until the event is complete.
func (r *ednReader) readValue(m *member) (err error) {
	start, usual := len(r.val), false
	r.s.unclear = nil
	in := r.s.buf[r.s.pos:r.s.end]
	if n, digits := leadingNatural(in); n >= 0 && digits < len(in) && ednDelimiters[in[digits]] {
		r.val, r.s.pos = append(r.val, in[:digits]...), r.s.pos+digits
		m.value, m.natural = r.val[start:], n
		return nil
	}
	if r.val, usual = r.s.readUsual(r.val); !usual {
		r.val, err = r.s.readMapValue(r.val, 1)
	}
	m.value, m.natural, m.odd = r.val[start:], -1, !usual
	return err
}

// WriteEDN writes the history in Jepsen's format, one map per line. ReadEDN
// returns the same events, except that both events of a nemesis operation
// become Info, because both are written as :info.
func WriteEDN(w io.Writer, h *History) error {
	out := bufio.NewWriterSize(w, 256<<10)
	var b []byte
	for i := range h.Events {
		var err error
		if b, err = appendEDN(b[:0], &h.Events[i]); err != nil {
			return err
		}
		if _, err := out.Write(append(b, '\n')); err != nil {
			return fmt.Errorf("write EDN: %w", err)
		}
	}
	if err := out.Flush(); err != nil {
		return fmt.Errorf("write EDN: %w", err)
	}
	return nil
}

func appendEDN(b []byte, e *Event) ([]byte, error) {
	kind := e.Kind
	if e.Process == Nemesis {
		kind = Info
	}
	b = append(b, "{:type :"...)
	b = append(b, kind.String()...)
	b = append(b, ", :f "...)
	if fitsKeyword(e.F) {
		b = append(append(b, ':'), e.F...)
	} else {
		b = appendEDNString(b, e.F)
	}
	b = append(b, ", :value "...)
	b, err := appendEDNValue(b, e.Value)
	if err != nil {
		return b, fmt.Errorf("write event %d as EDN: %w", e.Index, err)
	}
	b = append(b, ", :time "...)
	b = strconv.AppendInt(b, int64(e.Time), 10)
	if e.Due > 0 {
		b = strconv.AppendInt(append(b, ", :due "...), int64(e.Due), 10)
	}
	b = append(b, ", :process "...)
	if e.Process == Nemesis {
		b = append(b, ":nemesis"...)
	} else {
		b = strconv.AppendInt(b, int64(e.Process), 10)
	}
	b = append(b, ", :index "...)
	b = strconv.AppendInt(b, int64(e.Index), 10)
	if e.Node != "" {
		b = appendEDNString(append(b, ", :node "...), e.Node)
	}
	if e.Refusal != OtherRefusal {
		b = append(append(b, ", :refusal :"...), refusals[e.Refusal]...)
	}
	if e.Err != "" {
		b = appendEDNString(append(b, ", :error "...), e.Err)
	}
	return append(b, '}'), nil
}

// fitsKeyword returns true if a name can be written as a keyword.
func fitsKeyword(s string) bool {
	for i := range len(s) {
		c := s[i]
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		if !letter && (i == 0 || !(c >= '0' && c <= '9') && strings.IndexByte("-_.*+!?<>=", c) < 0) {
			return false
		}
	}
	return s != ""
}

func appendEDNString(b []byte, s string) []byte {
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r == '\n':
			b = append(b, '\\', 'n')
		case r < 0x20 || r == 0x7f:
			b = append(b, '\\', 'u', '0', '0', hexDigits[r>>4], hexDigits[r&15])
		default:
			b = append(b, string(r)...)
		}
	}
	return append(b, '"')
}

// appendEDNValue converts JSON to EDN, token by token.
func appendEDNValue(b []byte, v json.RawMessage) ([]byte, error) {
	if isNull(v) {
		return append(b, "nil"...), nil
	}
	if !json.Valid(v) {
		return b, errors.New("value is not JSON")
	}
	for i := 0; i < len(v); {
		switch c := v[i]; {
		case c == '"':
			end, ok := skipString(v, i)
			var s string
			if !ok || json.Unmarshal(v[i:end], &s) != nil {
				return b, errors.New("value has a broken string")
			}
			b = appendEDNString(b, s)
			i = end
		case c == 'n':
			b = append(b, "nil"...)
			i += len("null")
		case c == '-' || c >= '0' && c <= '9':
			end, _ := skipNumber(v, i)
			b = append(b, v[i:end]...)
			if _, err := strconv.ParseInt(string(v[i:end]), 10, 64); errors.Is(err, strconv.ErrRange) {
				b = append(b, 'N')
			}
			i = end
		case c == ':' || c == ',':
			b = append(b, ' ')
			i++
		default:
			b = append(b, c)
			i++
		}
	}
	return b, nil
}
