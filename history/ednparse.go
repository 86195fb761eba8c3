package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// ednParser converts EDN to JSON, as ReadEDN describes it. After a mistake it is at the
// end of its input, so that all its loops end.
type ednParser struct {
	in  []byte
	at  int
	out []byte
	err *ParseError // the first mistake; its column counts the bytes of the input
	// unclear says why a value could be confused with another one.
	unclear error
	numbers []uint64 // memory for sortSet
}

func (p *ednParser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = &ParseError{Col: p.at + 1, Msg: fmt.Sprintf(format, args...)}
	}
	p.at = len(p.in)
}

func (p *ednParser) beginsWith(text string) bool {
	_, ok := skipWord(p.in, p.at, text)
	return ok
}

// ednDelimiters are the bytes that end a word.
var ednDelimiters = func() (end [256]bool) {
	for _, c := range []byte(" ,\n\t\r\f\v()[]{}\";") {
		end[c] = true
	}
	return end
}()

// skipGap skips white space, comments and discarded forms. It returns false at the end.
func (p *ednParser) skipGap(depth int) bool {
	for p.at < len(p.in) {
		switch c := p.in[p.at]; {
		case c == ' ' || c == ',' || c-'\t' <= '\r'-'\t':
			p.at++
		case c == ';':
			comment, _, _ := bytes.Cut(p.in[p.at:], []byte("\n"))
			p.at += len(comment)
		case c == '#' && p.beginsWith("#_"):
			p.discard(2, depth)
		default:
			return true
		}
	}
	return false
}

// discard skips a mark of n bytes and the form after it.
func (p *ednParser) discard(n, depth int) {
	size := len(p.out)
	p.at += n
	p.form(depth + 1)
	p.out = p.out[:size]
}

// form converts one value.
func (p *ednParser) form(depth int) {
	if depth > maxDepth {
		p.fail("nested deeper than %d", maxDepth)
	}
	if !p.skipGap(depth) {
		p.fail("the input ends inside a form")
		return
	}
	switch c := p.in[p.at]; c {
	case '(':
		p.list(')', depth)
	case '[':
		p.list(']', depth)
	case '{':
		p.object(depth)
	case '"':
		p.quoted()
	case ')', ']', '}':
		p.fail("%q closes nothing", string(c))
	case '\\':
		p.character()
	case '#':
		p.tagged(depth)
	case '^':
		p.discard(1, depth)
		p.form(depth + 1)
	default:
		p.atom()
	}
}

// hasMore reports whether a list or a map has another element.
func (p *ednParser) hasMore(closing byte, depth int) bool {
	return p.skipGap(depth) && p.in[p.at] != closing
}

// close skips the bracket at the end of a list or a map, and writes that of JSON.
func (p *ednParser) close(bracket byte) bool {
	if p.at == len(p.in) {
		p.fail("the input ends inside a list or a map")
		return false
	}
	if n := len(p.out) - 1; n >= 0 && p.out[n] == ',' {
		p.out = p.out[:n]
	}
	p.out, p.at = append(p.out, bracket), p.at+1
	return true
}

func (p *ednParser) list(closing byte, depth int) {
	start := len(p.out)
	p.out, p.at = append(p.out, '['), p.at+1
	for p.hasMore(closing, depth) {
		p.form(depth + 1)
		p.out = append(p.out, ',')
	}
	if p.close(']') && closing == '}' {
		p.sortSet(p.out[start:])
	}
}

// usualForm is a faster form for the forms that most histories consist of: natural
// numbers, nil, plain words, and lists and sets of these. The result has the canonical
// form. For any other form, and at the end of the input, it reads nothing and returns false.
func (p *ednParser) usualForm() bool {
	type list struct {
		closing byte
		start   int
	}
	var open [4]list
	in, b, depth := p.in[p.at:], p.out, 0
	for i := 0; i < len(in); {
		c := in[i]
		i++
		switch {
		case c-'0' <= 9:
			b = append(b, c)
			for ; c != '0' && i < len(in) && in[i]-'0' <= 9; i++ {
				b = append(b, in[i])
			}
			if i == len(in) || !ednDelimiters[in[i]] {
				return false
			}
		case c == ' ' || c == ',':
			continue
		case depth > 0 && c == open[depth-1].closing:
			depth--
			if b[len(b)-1] == ',' {
				b = b[:len(b)-1]
			}
			b = append(b, ']')
			if c == '}' {
				p.sortSet(b[open[depth].start:])
			}
		case depth < len(open) && (c == '[' || c == '(' || c == '#' && i < len(in) && in[i] == '{'):
			open[depth] = list{']', len(b)}
			if c == '(' {
				open[depth].closing = ')'
			} else if c == '#' {
				open[depth].closing = '}'
				i++
			}
			b, depth = append(b, '['), depth+1
			if i < len(in) && in[i]-'1' < 9 {
				n := numberRun(in[i:], ' ')
				b, i = append(b, in[i:i+n]...), i+n
				for k, c := range b[len(b)-n:] {
					b[len(b)-n+k] = max(c, ',') // a space comes before the comma, and digits after it
				}
			}
			continue
		case c == ':' || c == '"':
			start := i
			for b = append(b, '"'); i < len(in) && plainInWord[in[i]]; i++ {
				b = append(b, in[i])
			}
			if i == start || i == len(in) || c == '"' && in[i] != '"' || !ednDelimiters[in[i]] {
				return false
			}
			b = append(b, '"')
			if c == '"' {
				i++
			}
		case c == 'n' && i+2 < len(in) && in[i] == 'i' && in[i+1] == 'l' && ednDelimiters[in[i+2]]:
			b, i = append(b, "null"...), i+2
		default:
			return false
		}
		if depth == 0 {
			p.at, p.out = p.at+i, b
			return true
		}
		b = append(b, ',')
		if i < len(in) && in[i] == ' ' {
			i++
		}
	}
	return false
}

// plainInWord has the bytes that are the same in a keyword and in a JSON string.
var plainInWord = func() (plain [256]bool) {
	for c := '!'; c <= '~'; c++ {
		plain[c] = c != '\\' && !ednDelimiters[c]
	}
	return plain
}()

// maxSorted is the size of the largest set that is sorted, so that equal sets
// become equal values. Larger sets occur only when a read returns a whole set.
const maxSorted = 256

// sortSet sorts the elements of a JSON array in place, by their texts.
func (p *ednParser) sortSet(b []byte) {
	if p.sortShortNumbers(b[1 : len(b)-1]) {
		return
	}
	var parts [][]byte
	for i := 1; i < len(b)-1; i++ {
		end, ok := skipValue(b, i)
		if !ok || len(parts) == maxSorted {
			return
		}
		parts = append(parts, b[i:end])
		i = end
	}
	if slices.IsSortedFunc(parts, bytes.Compare) {
		return
	}
	slices.SortFunc(parts, bytes.Compare)
	copy(b[1:], bytes.Join(parts, []byte{','}))
}

// sortShortNumbers is a faster sortSet for numbers of up to 8 digits, whose texts fit
// into an integer. It returns false if there are other elements.
func (p *ednParser) sortShortNumbers(b []byte) bool {
	all := p.numbers[:0]
	for i := 0; i < len(b); i++ {
		text, shift := uint64(0), 56
		for ; i < len(b) && b[i] != ','; i, shift = i+1, shift-8 {
			if b[i]-'0' > 9 || shift < 0 {
				return false
			}
			text |= uint64(b[i]) << shift
		}
		all = append(all, text)
		if len(all) > maxSorted {
			return true
		}
	}
	slices.Sort(all)
	b, p.numbers = b[:0], all
	for i, text := range all {
		if i > 0 {
			b = append(b, ',')
		}
		for ; text != 0; text <<= 8 {
			b = append(b, byte(text>>56))
		}
	}
	return true
}

func (p *ednParser) object(depth int) {
	start := len(p.out)
	p.out, p.at = append(p.out, '{'), p.at+1
	for p.hasMore('}', depth) {
		key := len(p.out)
		p.form(depth + 1)
		if p.err == nil && p.out[key] != '"' { // it is replaced by its JSON text
			p.out = appendString(p.out[:key], string(p.out[key:]))
		}
		p.out = append(p.out, ':')
		p.mapValue(depth)
		p.out = append(p.out, ',')
	}
	if p.close('}') {
		if err := sortObject(p.out[start:]); err != nil {
			p.unclear = err
		}
	}
}

func (p *ednParser) mapValue(depth int) {
	if p.skipGap(depth) && p.in[p.at] == '}' {
		p.fail("a map's last key has no value")
	}
	p.form(depth + 1)
}

// tagged converts a form that begins with #: a set, a tag, or a symbolic number.
func (p *ednParser) tagged(depth int) {
	p.at++
	switch {
	case p.beginsWith("{"):
		p.list('}', depth)
	case p.beginsWith(`"`), p.beginsWith("("): // a regular expression or a function
		p.form(depth + 1)
	case p.beginsWith("#"):
		p.text(p.token()[1:])
	default:
		tag, start := p.token(), len(p.out)
		if len(tag) == 0 {
			p.fail("got %.1q after #, want a tag or a set", p.in[p.at:])
		}
		p.form(depth + 1)
		if string(tag) == "jepsen.independent.Tuple" {
			p.out = asPair(p.out, start)
		}
	}
}

// asPair replaces the map {"key": k, "value": v} that begins at b[start] by the
// pair [k,v]. Jepsen writes tuples in both forms.
func asPair(b []byte, start int) []byte {
	var t map[string]json.RawMessage
	if json.Unmarshal(b[start:], &t) != nil || len(t) != 2 || t["key"] == nil || t["value"] == nil {
		return b
	}
	pair, err := json.Marshal([]json.RawMessage{t["key"], t["value"]})
	if err != nil {
		return b
	}
	return append(b[:start], pair...)
}

// token reads a word, up to the next delimiter.
func (p *ednParser) token() []byte {
	rest, n := p.in[p.at:], 0
	for n < len(rest) && !ednDelimiters[rest[n]] {
		n++
	}
	p.at += n
	return rest[:n]
}

// text writes a JSON string.
func (p *ednParser) text(t []byte) {
	if !utf8.Valid(t) {
		p.unclear = errUTF8
	}
	p.out = appendString(p.out, string(t))
}

func (p *ednParser) quoted() {
	start, escaped, digits := p.at+1, false, 0
	for p.at++; p.at < len(p.in); p.at++ {
		switch c := p.in[p.at]; {
		case digits > 0 && !isHex(c):
			p.fail(`got %q in \uXXXX, want four hexadecimal digits`, string(c))
			return
		case digits > 0:
			digits--
		case escaped && c == 'u':
			escaped, digits = false, 4
		case escaped && strings.IndexByte(escapes, c) < 0:
			p.fail(`got \%c in a string, want one of \t \r \n \b \f \" \\ \uXXXX`, c)
			return
		case escaped || c != '"':
			escaped = !escaped && c == '\\'
		default:
			t, err := unescape(p.in[start:p.at])
			if err != nil {
				t, p.unclear = p.in[start:p.at], err
			}
			p.at++
			p.text(t)
			return
		}
	}
	p.fail("the input ends inside a string")
}

func (p *ednParser) character() {
	p.at++
	if p.at == len(p.in) {
		p.fail("the input ends inside a character")
		return
	}
	start := p.at
	p.at++
	p.token()
	name := string(p.in[start:p.at])
	if at := slices.Index([]string{"newline", "space", "tab", "return", "backspace", "formfeed"}, name); at >= 0 {
		name = "\n \t\r\b\f"[at : at+1]
	} else if n, err := strconv.ParseUint(name[1:], 16, 32); err == nil && name[0] == 'u' && len(name) == 5 {
		name = string(rune(n))
	}
	p.text([]byte(name))
}

// atom converts nil, a boolean, a number, a keyword or a symbol.
func (p *ednParser) atom() {
	switch t := p.token(); {
	case t[0] == ':' && len(t) == 1:
		p.fail("a keyword has no name")
	case t[0] == ':':
		p.text(t[1:])
	case skipDigits(t, 0) == len(t) && (t[0] != '0' || len(t) == 1), string(t) == "true", string(t) == "false":
		p.out = append(p.out, t...)
	case string(t) == "nil":
		p.out = append(p.out, "null"...)
	case t[0]-'0' <= 9, len(t) > 1 && (t[0] == '-' || t[0] == '+') && t[1]-'0' <= 9:
		p.number(string(t))
	default:
		p.text(t)
	}
}

// number converts any number. A ratio that is not a whole number becomes a string,
// because a float would not be exact.
func (p *ednParser) number(t string) {
	digits := strings.TrimPrefix(strings.TrimRight(t, "NM"), "+")
	radix, rest, hasRadix := strings.Cut(strings.ToLower(digits), "r")
	if strings.HasSuffix(digits, ".") {
		digits += "0"
	}
	switch {
	case len(t) > 10000:
		p.fail("the number has %d digits", len(t))
	case strings.Contains(t, "/"):
		if ratio, ok := new(big.Rat).SetString(t); ok && !strings.ContainsAny(t, ".eExXoObB_") {
			if ratio.IsInt() {
				p.out = ratio.Num().Append(p.out, 10)
			} else {
				p.out = appendString(p.out, ratio.String())
			}
			return
		}
	case strings.Contains(t, "_"):
	case isNumber([]byte(digits)):
		p.out = appendNumber(p.out, []byte(digits))
		return
	case hasRadix: // 2r101
		base, err := strconv.Atoi(strings.TrimPrefix(radix, "-"))
		if err != nil || base < 2 || base > 36 {
			p.fail("got %.40q, want a radix from 2 to 36", t)
		} else if n, ok := new(big.Int).SetString(rest, base); ok {
			if radix[0] == '-' {
				n.Neg(n)
			}
			p.out = n.Append(p.out, 10)
			return
		}
	default: // 0x1f, 017
		if n, ok := new(big.Int).SetString(digits, 0); ok {
			p.out = n.Append(p.out, 10)
			return
		}
	}
	p.fail("got %.40q, want a number", t)
}
