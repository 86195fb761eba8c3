package history

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

// maxDepth limits the nesting of values, in JSON and in EDN.
const maxDepth = 1000

// skipValue returns the end of the JSON value that begins at b[i]. `ok` is
// false if this is not JSON, or if it has white space between tokens.
func skipValue(b []byte, i int) (end int, ok bool) {
	var s skipper
	return s.value(b, i, 0)
}

// A skipper finds the ends of JSON values.
type skipper struct {
	blanks bool // white space between tokens is allowed
	spaced bool // there was such white space
	odd    bool // a value may differ from the form that Canonical writes
}

func (s *skipper) value(b []byte, i, depth int) (int, bool) {
	if i >= len(b) || depth > maxDepth {
		return i, false
	}
	switch c := b[i]; {
	case c == '"':
		return s.quoted(b, i)
	case c == '[':
		return s.array(b, i, depth)
	case c == '-' || c >= '0' && c <= '9':
		return s.number(b, i)
	case c == '{':
		return s.object(b, i, depth)
	case c == 'n':
		return skipWord(b, i, "null")
	case c == 't':
		return skipWord(b, i, "true")
	case c == 'f':
		return skipWord(b, i, "false")
	}
	if next := s.gap(b, i); next > i {
		return s.value(b, next, depth)
	}
	return i, false
}

// gap skips the white space at b[i], if white space is allowed.
func (s *skipper) gap(b []byte, i int) int {
	for i < len(b) && isBlank(b[i]) && s.blanks {
		s.spaced = true
		i++
	}
	return i
}

func isBlank(c byte) bool { return c <= ' ' && (c == ' ' || c == '\t' || c == '\r' || c == '\n') }

func skipBlanks(b []byte, i int) int {
	for i < len(b) && isBlank(b[i]) {
		i++
	}
	return i
}

// appendCompact appends valid JSON without the white space between its tokens.
func appendCompact(b, v []byte) []byte {
	for i := 0; i < len(v); i++ {
		switch c := v[i]; {
		case c == '"':
			end := endOf(v, i)
			b, i = append(b, v[i:end]...), end-1
		case c > ' ':
			b = append(b, c)
		}
	}
	return b
}

func skipWord(b []byte, i int, word string) (int, bool) {
	if len(b)-i < len(word) || string(b[i:i+len(word)]) != word {
		return i, false
	}
	return i + len(word), true
}

// array skips nested arrays in one loop, because recursion is slower.
func (s *skipper) array(b []byte, i, depth int) (int, bool) {
	for outer, start := depth, i; i < len(b) && depth <= maxDepth; {
		ok := true
		switch c := b[i]; {
		case c == '[':
			depth, start = depth+1, i
			i = s.gap(b, i+1)
			if i == len(b) || b[i] != ']' {
				continue
			}
		case c-'1' < 9: // most elements are natural numbers
			end := skipDigits(b, i+1)
			if end < len(b) && b[end] == ',' {
				i = end + 1
				if end-start > 5 && b[start+1]-'1' < 9 {
					i += numberRun(b[i:], ',')
				}
				continue
			}
			if end < len(b) && b[end] == ']' {
				i = end
			} else {
				i, ok = s.number(b, i)
			}
		case c == '"':
			if end := skipPlain(b, i+1); end < len(b) && b[end] == '"' {
				i = end + 1
			} else {
				i, ok = s.quoted(b, i)
			}
		case c == 'n':
			i, ok = skipWord(b, i, "null")
		case c == ' ' && s.blanks:
			s.spaced, i = true, i+1
			continue
		default:
			i, ok = s.value(b, i, depth)
		}
		for ; ok && i < len(b) && b[i] != ','; i++ {
			if b[i] != ']' {
				s.spaced, ok = true, s.blanks && isBlank(b[i])
			} else {
				depth--
				if depth == outer {
					return i + 1, true
				}
			}
		}
		if !ok || i == len(b) {
			break
		}
		i++
	}
	return i, false
}

// ones and high have the lowest and the highest bit of each of eight bytes.
const ones, high = 0x0101010101010101, 0x8080808080808080

// atLeast marks the bytes of w that are not below least, by their highest bit.
func atLeast(w, least uint64) uint64 { return (w&^high + (0x80-least)*ones | w) & high }

// numberRun returns the length of a text at the beginning of b that consists of positive
// numbers, each followed by one separator. It looks at eight bytes at once.
func numberRun(b []byte, separator byte) (n int) {
	starts := uint64(0x80)
	for i := 0; i+8 <= len(b); i += 8 {
		w := binary.LittleEndian.Uint64(b[i:])
		digits, separators := w^'0'*ones, high&^atLeast(w^uint64(separator)*ones, 1)
		starts |= separators << 8
		wrong := atLeast(digits, 10)&^separators | starts&(separators|^atLeast(digits, 1))
		if right := separators & (wrong - 1) &^ wrong; right != 0 {
			n = i + bits.Len64(right)/8
		}
		if wrong != 0 {
			break
		}
		starts = separators >> 56
	}
	return n
}

func (s *skipper) object(b []byte, i, depth int) (int, bool) {
	i = s.gap(b, i+1)
	if i < len(b) && b[i] == '}' {
		return i + 1, true
	}
	var last []byte
	for i < len(b) && b[i] == '"' {
		end, ok := s.quoted(b, i)
		if !ok {
			return end, false
		}
		s.odd = s.odd || bytes.Compare(last, b[i:end]) >= 0
		last = b[i:end]
		i, ok = skipWord(b, s.gap(b, end), ":")
		if !ok {
			return i, false
		}
		i, ok = s.value(b, i, depth+1)
		if !ok {
			return i, false
		}
		i = s.gap(b, i)
		if i == len(b) || b[i] != ',' {
			return skipWord(b, i, "}")
		}
		i = s.gap(b, i+1)
	}
	return i, false
}

func (s *skipper) quoted(b []byte, i int) (int, bool) {
	start, seen := i, byte(0)
	for i = skipPlain(b, i+1); i < len(b); i++ {
		seen |= b[i]
		switch c := b[i]; {
		case c == '"':
			return i + 1, seen < utf8.RuneSelf || utf8.Valid(b[start:i])
		case c < 0x20:
			return i, false
		case c == '\\':
			s.odd = true
			i++
			if i >= len(b) {
				return i, false
			}
			switch b[i] {
			case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
			case 'u':
				if len(b)-i < 5 {
					return i, false
				}
				for _, h := range b[i+1 : i+5] {
					if !isHex(h) {
						return i, false
					}
				}
				i += 4
			default:
				return i, false
			}
		}
	}
	return i, false
}

func isHex(c byte) bool { return c-'0' <= 9 || c|0x20-'a' < 6 }

// skipPlain skips the most common characters of a string, which need no check.
func skipPlain(b []byte, i int) int {
	for i < len(b) && int8(b[i]) > '"' && b[i] != '\\' {
		i++
	}
	return i
}

func skipDigits(b []byte, i int) int {
	for i < len(b) && b[i]-'0' <= 9 {
		i++
	}
	return i
}

func (s *skipper) number(b []byte, i int) (int, bool) {
	if b[i] == '-' {
		i++
		s.odd = s.odd || i < len(b) && b[i] == '0'
	}
	digits := i
	i = skipDigits(b, i)
	if i == digits || i-digits > 1 && b[digits] == '0' {
		return i, false
	}
	if i < len(b) && b[i] == '.' {
		s.odd = true
		dot := i
		i = skipDigits(b, i+1)
		if i == dot+1 {
			return i, false
		}
	}
	if i < len(b) && (b[i] == 'e' || b[i] == 'E') {
		s.odd = true
		i++
		if i < len(b) && (b[i] == '+' || b[i] == '-') {
			i++
		}
		exp := i
		i = skipDigits(b, i)
		if i == exp {
			return i, false
		}
	}
	return i, true
}

func skipString(b []byte, i int) (int, bool) {
	var s skipper
	return s.quoted(b, i)
}

func skipNumber(b []byte, i int) (int, bool) {
	var s skipper
	return s.number(b, i)
}
