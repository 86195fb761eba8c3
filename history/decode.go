package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/internal/humanize"
)

// decoder turns the records of a file into events. To avoid an allocation for each
// event, it copies values into large chunks of memory, and stores equal strings in the
// fields f, node and error only once.
type decoder struct {
	spelling
	ignore  ignoredFields
	names   *fieldNames                // if nil, the file has capstan's own names
	first   map[string]json.RawMessage // if set, it gets the fields of a record, and nothing is decoded
	clients *clientNames               // if nil, all processes must have numbers

	strings map[string]string
	recent  [128]string // some of these strings, because the map is slower
	columns map[string]*column
	layout  []slot
	heals   bool // some record had a field that only the lines of faults have

	// These fields describe the current record. The next one overwrites them.
	record  record
	call    callRecord
	members []member
	compact []byte // the values that had white space
}

var jsonNull = json.RawMessage("null")

const maxInterned = 64

// internString returns b as a string. Equal short strings share their memory.
func (d *decoder) internString(b []byte) string {
	if len(b) == 0 || len(b) > maxInterned {
		return string(b)
	}
	recent := &d.recent[(len(b)*37+int(b[0])*11+int(b[len(b)-1]))%len(d.recent)]
	if *recent == string(b) {
		return *recent
	}
	s, known := d.strings[string(b)]
	if !known {
		if d.strings == nil {
			d.strings = map[string]string{}
		}
		s = string(b)
		if len(d.strings) < 1<<16 {
			d.strings[s] = s
		}
	}
	*recent = s
	return s
}

// textOf is like decodeText, and faster for a text without escapes.
func (d *decoder) textOf(m *member, prefix string) (string, error) {
	if v := m.value; !m.odd && v[0] == '"' && v[1] != ':' {
		return d.internString(v[1 : len(v)-1]), nil
	}
	return d.decodeText(m.value, prefix)
}

// decodeText returns the content of a JSON string without the given prefix, or
// the JSON text of any other value. If the string is broken, decodeText returns
// its readable part and an error.
func (d *decoder) decodeText(v json.RawMessage, prefix string) (string, error) {
	var t []byte
	var err error
	if v[0] == '"' {
		t, err = unescape(v[1 : len(v)-1])
	} else {
		t, err = Canonical(v)
	}
	if err != nil {
		return strings.ToValidUTF8(plainText(v), "\uFFFD"), err
	}
	return d.internString(bytes.TrimPrefix(t, []byte(prefix))), nil
}

// decodeLine decodes one JSON object. The record refers to b, and is valid until the
// next call.
func (d *decoder) decodeLine(b []byte) (*record, *ParseError) {
	if end, ok := d.split(b); !ok || end < len(b) {
		if err := d.splitOdd(b); err != nil {
			return nil, err
		}
	}
	return d.decodeObject(b)
}

// decodeObject decodes the members of the JSON object b.
func (d *decoder) decodeObject(b []byte) (*record, *ParseError) {
	name, err := d.decodeMembers(bytes.HasPrefix(b, []byte(`{"index":`)))
	if err != nil {
		return nil, &ParseError{Col: max(bytes.Index(b, []byte(`"`+name+`"`)), 0) + 1, Msg: humanize.Name(name) + ": " + err.Error()}
	}
	return &d.record, nil
}

// decodeMembers fills in d.record. If there is an error, name is the field that is wrong.
func (d *decoder) decodeMembers(likeJournal bool) (name string, err error) {
	r := &d.record
	if d.heals && isAttached(d.members) {
		r.fault, err = parseAttached(d.members)
		return "fault", err
	}
	for i := range d.members {
		if err := d.setField(r, &d.members[i]); err != nil {
			return d.members[i].name, err
		}
	}
	r.journaled = likeJournal && r.seen&journaled == journaled
	return d.finishRecord(r)
}

const journaled = fieldIndex | fieldTime | fieldProcess | fieldType | fieldF | fieldValue

// begin prepares for the members of the next record.
func (d *decoder) begin() {
	d.record, d.members, d.compact = record{}, d.members[:0], d.compact[:0]
	if d.names.describeCalls() {
		d.call = callRecord{}
		d.record.call = &d.call
	}
}

// split finds the members of the JSON object with which b begins, and returns its end.
// ok is false if there is no such object, and also for rare objects that splitOdd accepts.
func (d *decoder) split(b []byte) (end int, ok bool) {
	d.begin()
	direct := d.isDirect()
	for i, at := 0, 0; ; at++ {
		s := d.expected(at, b[i:])
		if s == nil {
			if end := skipBlanks(b, i); at > 0 && end < len(b) && b[end] == '}' {
				return end + 1, true
			}
			s = d.parseName(at, b[i:])
			if s == nil {
				return 0, false
			}
			if direct && d.heals {
				return d.split(b)
			}
		}
		i += len(s.lead)
		if direct {
			if size := d.setPlain(s.f, b[i:], '"'); size > 0 {
				i += size
				continue
			}
		}
		if size, natural := plainValue(b[i:]); size > 0 {
			d.addMember(s.column, b[i:i+size], natural, false)
			i += size
			continue
		}
		k := skipper{blanks: true}
		end, ok = k.value(b, i, 0)
		if !ok {
			return 0, false
		}
		v := b[i:end]
		if k.spaced {
			start := len(d.compact)
			d.compact = appendCompact(d.compact, v)
			v = d.compact[start:]
		}
		if r := &d.record; direct && s.f&^r.seen == fieldValue && v[0] == '[' {
			r.Value, r.odd, r.seen, r.has = v, k.odd, r.seen|fieldValue, r.has|fieldValue
		} else {
			d.addMember(s.column, v, -1, k.odd)
		}
		i = end
	}
}

// isDirect reports whether setPlain may be used. Whole calls and faults need all their members.
func (d *decoder) isDirect() bool { return d.record.call == nil && !d.heals }

// setPlain is a faster setField for a value that needs no conversion. It returns the length
// of this value, with which b begins, or 0 if it has done nothing. `mark` begins a word: it
// is a quote in JSON, and a colon in EDN.
func (d *decoder) setPlain(f field, b []byte, mark byte) (size int) {
	switch r := &d.record; f &^ r.seen {
	case fieldIndex, fieldTime, fieldProcess:
		var n int64
		n, size = leadingNatural(b)
		switch {
		case n < 0 || size == len(b) || b[size] != ',' && b[size] != '}':
			return 0
		case f == fieldIndex:
			r.Index = int(n)
		case f == fieldTime && (d.names == nil || !d.names.seconds):
			r.Time = time.Duration(n)
		case f == fieldProcess && n <= math.MaxInt32:
			r.Process = int(n)
		default:
			return 0
		}
	case fieldType:
		var word []byte
		word, size = plainWord(b, mark)
		switch string(word) {
		case "invoke":
			r.Kind = Invoke
		case "ok":
			r.Kind = OK
		default:
			return 0
		}
	case fieldF:
		var word []byte
		word, size = plainWord(b, mark)
		if size == 0 || len(d.rename) > 0 {
			return 0
		}
		r.F = d.internString(word)
	case fieldNode:
		var word []byte
		word, size = plainWord(b, '"')
		if size == 0 {
			return 0
		}
		r.Node = d.internString(word)
	default:
		return 0
	}
	d.record.seen, d.record.has = d.record.seen|f, d.record.has|f
	return size
}

// plainWord returns the string or the keyword with which b begins, and its length in b. The
// length is 0 if there is none, or if it needs a check or a conversion.
func plainWord(b []byte, mark byte) (word []byte, size int) {
	end := 1
	for end < len(b) && plainInWord[b[end]] {
		end++
	}
	switch {
	case end == 1 || end == len(b) || b[0] != mark || b[1] == ':':
	case mark == ':' && ednDelimiters[b[end]]:
		return b[1:end], end
	case b[end] == '"':
		return b[1:end], end + 1
	}
	return nil, 0
}

// plainValue returns the length of the value with which b begins, if it is a natural number
// or a string that needs no check, and otherwise 0. For natural, see member.
func plainValue(b []byte) (size int, natural int64) {
	switch {
	case len(b) == 0:
	case b[0] == '"':
		if end := skipPlain(b, 1); end < len(b) && b[end] == '"' {
			return end + 1, -1
		}
	case b[0]-'0' <= 9:
		if n, end := leadingNatural(b); n >= 0 && end < len(b) && (b[end] == ',' || b[end] == '}') {
			return end, n
		}
	}
	return 0, -1
}

// addMember sets the fields one by one, which is much faster than to append a whole member.
func (d *decoder) addMember(c *column, v []byte, natural int64, odd bool) {
	d.members = append(d.members, member{})
	m := &d.members[len(d.members)-1]
	m.column, m.value, m.natural, m.odd = c, v, natural, odd
}

// parseName parses the text before the value of a member, like `, "time": `. The result
// is nil if b begins with anything else.
func (d *decoder) parseName(at int, b []byte) *slot {
	i := skipBlanks(b, 0)
	if i == len(b) || b[i] != "{,"[min(at, 1)] {
		return nil
	}
	i = skipBlanks(b, i+1)
	if i == len(b) || b[i] != '"' {
		return nil
	}
	var k skipper
	end, ok := k.quoted(b, i)
	if !ok || k.odd {
		return nil
	}
	colon := skipBlanks(b, end)
	if colon == len(b) || b[colon] != ':' {
		return nil
	}
	return d.remember(at, d.columnNamed(b[i+1:end-1]), b[:skipBlanks(b, colon+1)])
}

// splitOdd finds the members of any JSON object, or says where b has a mistake.
func (d *decoder) splitOdd(b []byte) *ParseError {
	var raw json.RawMessage
	if err := json.Unmarshal(b, &raw); err != nil {
		return jsonError(b, err)
	}
	d.begin()
	d.compact = appendCompact(d.compact, raw)
	if d.compact[0] != '{' {
		return &ParseError{Col: 1, Msg: fmt.Sprintf("got %.20s, want an object with type, process, f and value", d.compact)}
	}
	eachMember(d.compact, func(name string, v json.RawMessage) error {
		d.members = append(d.members, d.anyMember(name, v))
		return nil
	})
	return nil
}

// anyMember returns a member about whose value nothing is known.
func (d *decoder) anyMember(name string, v json.RawMessage) member {
	return member{d.columnNamed([]byte(name)), v, -1, true}
}

// eachMember calls f with each member of a JSON object, until f returns an error.
// v is JSON without white space. If v is not an object, it has no members.
func eachMember(v json.RawMessage, f func(name string, value json.RawMessage) error) error {
	if len(v) == 0 || v[0] != '{' {
		return nil
	}
	for i := 1; v[i] != '}'; {
		if v[i] == ',' {
			i++
		}
		colon := endOf(v, i)
		end := endOf(v, colon+1)
		if err := f(plainText(v[i:colon]), v[colon+1:end]); err != nil {
			return err
		}
		i = end
	}
	return nil
}

func isNull(raw json.RawMessage) bool { return len(raw) == 0 || string(raw) == "null" }

// plainText returns the content of a JSON string, or the JSON text of any other
// value.
func plainText(raw json.RawMessage) string {
	if isNull(raw) {
		return ""
	}
	if raw[0] == '"' && raw[len(raw)-1] == '"' && bytes.IndexByte(raw, '\\') < 0 {
		return string(raw[1 : len(raw)-1])
	}
	var s string
	if json.Unmarshal(raw, &s) == nil {
		return s
	}
	var buf bytes.Buffer
	if json.Compact(&buf, raw) != nil {
		return string(raw)
	}
	return buf.String()
}

// jsonError adds a position to an error of encoding/json.
func jsonError(b []byte, err error) *ParseError {
	col := len(b)
	if syntax := new(json.SyntaxError); errors.As(err, &syntax) {
		col = int(syntax.Offset)
	}
	// If this is the last line, the file was cut off.
	return &ParseError{Col: max(col, 1), Msg: fmt.Sprintf("not JSON: %v", err), Truncated: true}
}
