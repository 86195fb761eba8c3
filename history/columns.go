package history

import (
	"encoding/binary"
	"encoding/json"
	"math/bits"
	"time"
)

// column is a name of a field in a file. Its meaning is determined only once, when
// the first operation has it.
type column struct {
	name     string
	resolved bool
	field    string // capstan's name for it
	f        field
	ignored  bool
	harmless bool
	unit     time.Duration // of a time, if the name has one
}

// member is one field of a record. All formats are converted to members.
type member struct {
	*column
	value json.RawMessage // without white space
	// natural is the value if it is known to be a natural number, and otherwise -1.
	natural int64
	odd     bool // the value may differ from the form that Canonical writes
}

// slot is a field of the previous record. The next record usually has the same field
// in the same place, so that its name need not be parsed again.
type slot struct {
	*column
	lead []byte // the text from the end of the previous value to the beginning of this one
}

// maxColumns limits the memory for a file in which each record has other names.
const maxColumns = 1 << 12

func (d *decoder) columnNamed(name []byte) *column {
	c := d.columns[string(name)]
	if c == nil {
		if d.columns == nil || len(d.columns) == maxColumns {
			d.columns = map[string]*column{}
		}
		c = &column{name: string(name)}
		d.columns[c.name], d.heals = c, d.heals || c.name == healField
	}
	return c
}

func (d *decoder) resolve(c *column) {
	c.resolved = true
	c.ignored = d.ignore.has(c.name)
	if c.ignored || d.first != nil || c.name == "capstan" {
		return
	}
	c.field, c.harmless = d.names.find(c.name), Harmless(c.name)
	c.f = fieldOf(c.field)
	_, c.unit, _ = timeField(c.name)
}

// expected returns the field in place `at` of the previous record, if b begins with
// the same name. Otherwise, the result is nil.
func (d *decoder) expected(at int, b []byte) *slot {
	if at < len(d.layout) {
		if s := &d.layout[at]; len(s.lead) > 0 && len(b) > len(s.lead) && startsWith(b, s.lead) {
			return s
		}
	}
	return nil
}

// startsWith is faster than bytes.HasPrefix for a short prefix. b must not be shorter.
func startsWith(b, prefix []byte) bool {
	n, order := len(prefix), binary.LittleEndian
	switch {
	case n < 4 || n > 16:
		return string(b[:n]) == string(prefix)
	case n < 8:
		return order.Uint32(b) == order.Uint32(prefix) && order.Uint32(b[n-4:]) == order.Uint32(prefix[n-4:])
	}
	return order.Uint64(b) == order.Uint64(prefix) && order.Uint64(b[n-8:]) == order.Uint64(prefix[n-8:])
}

// remember records the field in place `at`, for the next record.
func (d *decoder) remember(at int, c *column, lead []byte) *slot {
	if at == len(d.layout) {
		d.layout = append(d.layout, slot{})
	}
	s := &d.layout[at]
	s.column, s.lead = c, append(s.lead[:0], lead...)
	return s
}

// leadingNatural returns the natural number with which b begins, and the number of its
// digits. n is -1 if there is no such number up to 2^62, or if it has leading zeros.
func leadingNatural(b []byte) (n int64, digits int) {
	if len(b) >= 8 {
		n, digits = firstDigits(binary.LittleEndian.Uint64(b))
	}
	for ; digits < len(b) && b[digits]-'0' <= 9; digits++ {
		n = n*10 + int64(b[digits]-'0')
	}
	if digits == 0 || digits > 19 || uint64(n) > 1<<62 || digits > 1 && b[0] == '0' {
		return -1, digits
	}
	return n, digits
}

// firstDigits returns the number with which eight characters begin, and how many digits it
// has. It joins the digits to pairs, then to fours, then to one number.
func firstDigits(w uint64) (n int64, digits int) {
	w ^= '0' * ones
	digits = bits.TrailingZeros64(atLeast(w, 10)) / 8
	w <<= uint(64 - 8*digits)
	w = (w*10 + w>>8) & 0x00ff00ff00ff00ff
	w = (w*100 + w>>16) & 0x0000ffff0000ffff
	return int64(uint32(w*10000 + w>>32)), digits
}

// naturalOf returns the value of a natural number, and -1 for any other text.
func naturalOf(b []byte) int64 {
	if n, digits := leadingNatural(b); digits == len(b) {
		return n
	}
	return -1
}
