package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Canonical rewrites a JSON value so that equal values have equal bytes. All
// values of a history are stored in this form:
//
//   - There is no white space.
//   - Each number is written as its exact decimal value, so 1, 1.0 and 1e0
//     become the same.
//   - Strings have no unnecessary escapes.
//   - The members of an object are sorted by name.
//
// Canonical returns an error if a value could be confused with another value.
// Such values are bytes that are not UTF-8, half of a surrogate pair, and an
// object that has the same name twice.
func Canonical(v json.RawMessage) (json.RawMessage, error) {
	if len(v) == 0 {
		return jsonNull, nil
	}
	var s skipper
	if end, ok := s.value(v, 0, 0); ok && end == len(v) && !s.odd {
		return v, nil
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, v); err != nil {
		return nil, err
	}
	b, _, err := appendCanonical(nil, compact.Bytes(), 0)
	return b, err
}

// appendCanonical appends the value at v[i] in canonical form, and returns
// where it ends. v must be valid JSON without white space.
func appendCanonical(b, v []byte, i int) ([]byte, int, error) {
	switch c := v[i]; {
	case c == '"':
		end := endOf(v, i)
		text, err := unescape(v[i+1 : end-1])
		return appendString(b, string(text)), end, err
	case c == '[' || c == '{':
		return appendParts(b, v, i)
	case c == '-' || c >= '0' && c <= '9':
		end := endOf(v, i)
		return appendNumber(b, v[i:end]), end, nil
	}
	end := endOf(v, i)
	return append(b, v[i:end]...), end, nil
}

// appendParts is appendCanonical for an array or an object.
func appendParts(b, v []byte, i int) (_ []byte, end int, err error) {
	start := len(b)
	for b, i = append(b, v[i]), i+1; v[i] != ']' && v[i] != '}'; {
		if v[i] == ',' || v[i] == ':' {
			b, i = append(b, v[i]), i+1
		}
		b, i, err = appendCanonical(b, v, i)
		if err != nil {
			return b, i, err
		}
	}
	b = append(b, v[i])
	if v[i] == '}' {
		err = sortObject(b[start:])
	}
	return b, i + 1, err
}

// sortObject sorts the members of an object by name, in place.
func sortObject(b []byte) error {
	type member struct{ name, text []byte }
	var members []member
	for i := 1; b[i] != '}'; {
		if b[i] == ',' {
			i++
		}
		name := endOf(b, i)
		end := endOf(b, name+1)
		members = append(members, member{b[i:name], b[i:end]})
		i = end
	}
	by := func(a, b member) int { return bytes.Compare(a.name, b.name) }
	if !slices.IsSortedFunc(members, by) {
		slices.SortFunc(members, by)
		sorted := make([]byte, 0, len(b))
		for i, m := range members {
			if i > 0 {
				sorted = append(sorted, ',')
			}
			at := len(sorted)
			sorted = append(sorted, m.text...)
			members[i].name = sorted[at : at+len(m.name)]
		}
		copy(b[1:], sorted)
	}
	for i := 1; i < len(members); i++ {
		if bytes.Equal(members[i-1].name, members[i].name) {
			return fmt.Errorf("an object has %.40s twice", members[i].name)
		}
	}
	return nil
}

// endOf returns the end of the value that begins at v[i]. v must be valid JSON
// without white space.
func endOf(v []byte, i int) int {
	depth := 0
	for ; i < len(v); i++ {
		switch v[i] {
		case '"':
			for i++; v[i] != '"'; i++ {
				if v[i] == '\\' {
					i++
				}
			}
			if depth == 0 {
				return i + 1
			}
		case '[', '{':
			depth++
		case ']', '}':
			if depth == 0 {
				return i
			}
			depth--
			if depth == 0 {
				return i + 1
			}
		case ',', ':':
			if depth == 0 {
				return i
			}
		}
	}
	return i
}

var (
	errUTF8      = errors.New("a string is not UTF-8")
	errSurrogate = errors.New("a string has half of a surrogate pair")
)

// escapes may follow a backslash, like u. The last one exists only in EDN.
const escapes = `"\/bfnrt'`

// unescape returns the text of a string. s is the string as it stands in the
// JSON text, without the quotes.
func unescape(s []byte) ([]byte, error) {
	if !utf8.Valid(s) {
		return nil, errUTF8
	}
	if bytes.IndexByte(s, '\\') < 0 {
		return s, nil
	}
	out := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' {
			out = append(out, s[i])
			continue
		}
		i++
		if at := strings.IndexByte(escapes, s[i]); at >= 0 {
			out = append(out, "\"\\/\b\f\n\r\t'"[at])
			continue
		}
		r := decodeEscape(s[i:])
		i += 4
		if utf16.IsSurrogate(r) {
			second := rune(0)
			if len(s) > i+6 && s[i+1] == '\\' && s[i+2] == 'u' {
				second = decodeEscape(s[i+2:])
			}
			r = utf16.DecodeRune(r, second)
			if r == utf8.RuneError {
				return nil, errSurrogate
			}
			i += 6
		}
		out = utf8.AppendRune(out, r)
	}
	return out, nil
}

// decodeEscape returns the code unit that uXXXX stands for.
func decodeEscape(s []byte) rune {
	n, err := strconv.ParseUint(string(s[1:5]), 16, 16)
	if err != nil {
		return utf8.RuneError
	}
	return rune(n)
}

// A number with more than maxDigits digits is written with an exponent.
const maxDigits = 400

// appendNumber writes a JSON number as its decimal value. appendNumber uses an
// exponent only if the number would otherwise have very many digits.
func appendNumber(b, t []byte) []byte {
	if t[0] == '-' {
		at := len(b)
		b = appendNumber(append(b, '-'), t[1:])
		if string(b[at:]) == "-0" {
			b = append(b[:at], '0')
		}
		return b
	}
	exp := 0
	if at := bytes.IndexAny(t, "eE"); at >= 0 {
		var err error
		exp, err = strconv.Atoi(string(t[at+1:]))
		if err != nil || exp > 1<<40 || exp < -1<<40 {
			return append(b, t...) // no real history contains such a large or small number
		}
		t = t[:at]
	}
	digits := t
	if whole, fraction, ok := bytes.Cut(t, []byte{'.'}); ok {
		digits = slices.Concat(whole, fraction)
		exp -= len(fraction)
	}
	digits = bytes.TrimLeft(digits, "0")
	significant := bytes.TrimRight(digits, "0")
	exp += len(digits) - len(significant)
	point := len(significant) + exp // number of digits before the decimal point
	switch {
	case len(significant) == 0:
		return append(b, '0')
	case exp == 0:
		return append(b, significant...)
	case exp > 0 && point <= max(maxDigits, len(significant)):
		return append(append(b, significant...), bytes.Repeat([]byte{'0'}, exp)...)
	case exp < 0 && point > 0:
		return append(append(append(b, significant[:point]...), '.'), significant[point:]...)
	case exp < 0 && point > -maxDigits:
		b = append(append(b, "0."...), bytes.Repeat([]byte{'0'}, -point)...)
		return append(b, significant...)
	}
	return strconv.AppendInt(append(append(b, significant...), 'e'), int64(exp), 10)
}
