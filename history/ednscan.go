package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// ednScanner converts EDN to JSON. Keywords and symbols become strings, sets
// become arrays, and maps become objects whose keys are the text of the EDN
// keys. Tags and metadata are dropped. Only one value is in memory at a time.
type ednScanner struct {
	r         io.Reader
	buf       []byte
	pos, end  int
	err       error // the reader's error, including io.EOF
	base      int   // offset of buf[0] in the input
	line      int
	lineStart int // offset of the line's first byte
	tok       []byte
	numbers   []uint64 // memory for sortSet
	// unclear is set if the last value could be confused with another one. The
	// error explains the reason.
	unclear error
}

func newEDNScanner(r io.Reader) *ednScanner {
	return &ednScanner{r: r, buf: make([]byte, bufferSize), line: 1}
}

// peek returns the next byte. peek returns false at the end of the input.
func (s *ednScanner) peek() (byte, bool) {
	for s.pos == s.end {
		if s.err != nil {
			return 0, false
		}
		s.base += s.end
		s.pos = 0
		s.end, s.err = s.r.Read(s.buf)
	}
	return s.buf[s.pos], true
}

// skip moves past the byte that peek returned.
func (s *ednScanner) skip() {
	s.pos++
	if s.buf[s.pos-1] == '\n' {
		s.line++
		s.lineStart = s.base + s.pos
	}
}

func (s *ednScanner) errorf(format string, args ...any) error {
	return &ParseError{Line: s.line, Col: s.column(), Msg: fmt.Sprintf(format, args...)}
}

func (s *ednScanner) column() int { return s.base + s.pos - s.lineStart + 1 }

// truncatedError returns the error for an input that ends too early or cannot
// be read.
func (s *ednScanner) truncatedError(what string) error {
	if s.err != nil && s.err != io.EOF {
		return fmt.Errorf("read history, line %d: %w", s.line, s.err)
	}
	e := s.errorf("the input ends inside %s", what).(*ParseError)
	e.Truncated = true
	return e
}

// skipBOM skips the byte order mark that some editors write first.
func (s *ednScanner) skipBOM() {
	const bom = "\xef\xbb\xbf"
	for s.end < len(bom) && s.err == nil {
		var n int
		n, s.err = s.r.Read(s.buf[s.end:])
		s.end += n
	}
	if strings.HasPrefix(string(s.buf[:min(s.end, len(bom))]), bom) {
		s.pos, s.lineStart = len(bom), len(bom)
	}
}

func ednSpace(c byte) bool {
	return c == ' ' || c == ',' || c == '\n' || c == '\t' || c == '\r' || c == '\f' || c == '\v'
}

// ednDelimiters are the bytes that end a word.
var ednDelimiters = func() (end [256]bool) {
	for _, c := range []byte(" ,\n\t\r\f\v()[]{}\";") {
		end[c] = true
	}
	return end
}()

// skipGap skips white space, comments and discarded forms, and returns the next
// byte.
func (s *ednScanner) skipGap(depth int) (byte, bool, error) {
	for {
		c, ok := s.peek()
		switch {
		case !ok:
			return 0, false, nil
		case ednSpace(c):
			s.skip()
		case c == ';':
			for ok && c != '\n' {
				s.skip()
				c, ok = s.peek()
			}
		case c == '#' && s.peekSecond() == '_':
			s.skip()
			s.skip()
			if _, err := s.readForm(nil, depth+1); err != nil {
				return 0, false, err
			}
		default:
			return c, true, nil
		}
	}
}

// peekSecond returns the byte after the next byte, or 0 at the end of the
// input.
func (s *ednScanner) peekSecond() byte {
	if s.pos+1 < s.end {
		return s.buf[s.pos+1]
	}
	if s.err != nil {
		return 0
	}
	s.base += s.pos
	s.end = copy(s.buf, s.buf[s.pos:s.end])
	s.pos = 0
	for s.end < 2 && s.err == nil {
		var n int
		n, s.err = s.r.Read(s.buf[s.end:])
		s.end += n
	}
	if s.end < 2 {
		return 0
	}
	return s.buf[1]
}

// readForm reads one value (a form), and appends it to b as JSON.
func (s *ednScanner) readForm(b []byte, depth int) ([]byte, error) {
	if depth > maxDepth {
		return b, s.errorf("nested deeper than %d", maxDepth)
	}
	c, ok, err := s.skipGap(depth)
	switch {
	case err != nil:
		return b, err
	case !ok:
		return b, s.truncatedError("a form")
	case len(b) > MaxLine:
		return b, s.errorf("the form is longer than %d MiB", MaxLine>>20)
	}
	switch c {
	case '(':
		return s.readList(b, ')', depth)
	case '[':
		return s.readList(b, ']', depth)
	case '{':
		return s.readMap(b, depth)
	case '"':
		if s.tok, err = s.readString(s.tok[:0]); err != nil {
			return b, err
		}
		return s.appendText(b, s.tok), nil
	case ')', ']', '}':
		return b, s.errorf("%q closes nothing", string(c))
	case '\\':
		return s.readChar(b)
	case '#':
		return s.readTagged(b, depth)
	case '^':
		s.skip()
		if _, err := s.readForm(nil, depth+1); err != nil {
			return b, err
		}
		return s.readForm(b, depth+1)
	}
	return s.readAtom(b)
}

// readUsual is a faster readForm for the forms that most histories consist of: natural
// numbers, nil, plain words, and lists and sets of these. The result has the canonical
// form. For any other form, and at the end of the buffer, it reads nothing and returns false.
func (s *ednScanner) readUsual(b []byte) ([]byte, bool) {
	type list struct {
		closing byte
		start   int
	}
	var open [4]list
	in, before, depth := s.buf[s.pos:s.end], len(b), 0
	for i := 0; i < len(in); {
		c := in[i]
		switch i++; {
		case c-'0' <= 9:
			b = append(b, c)
			for ; c != '0' && i < len(in) && in[i]-'0' <= 9; i++ {
				b = append(b, in[i])
			}
			if i == len(in) || !ednDelimiters[in[i]] {
				return b[:before], false
			}
		case c == ' ' || c == ',':
			continue
		case depth > 0 && c == open[depth-1].closing:
			depth--
			if b[len(b)-1] == ',' {
				b = b[:len(b)-1]
			}
			if b = append(b, ']'); c == '}' {
				s.sortSet(b[open[depth].start:])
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
				return b[:before], false
			}
			if b = append(b, '"'); c == '"' {
				i++
			}
		case c == 'n' && i+2 < len(in) && in[i] == 'i' && in[i+1] == 'l' && ednDelimiters[in[i+2]]:
			b, i = append(b, "null"...), i+2
		default:
			return b[:before], false
		}
		if depth == 0 {
			s.pos += i
			return b, true
		}
		if b = append(b, ','); i < len(in) && in[i] == ' ' {
			i++
		}
	}
	return b[:before], false
}

// plainInWord has the bytes that are the same in a keyword and in a JSON string.
var plainInWord = func() (plain [256]bool) {
	for c := '!'; c <= '~'; c++ {
		plain[c] = c != '\\' && !ednDelimiters[c]
	}
	return plain
}()

// appendText appends a text as a JSON string.
func (s *ednScanner) appendText(b, text []byte) []byte {
	if !utf8.Valid(text) {
		s.unclear = errUTF8
	}
	return appendQuoted(b, text)
}

// readList reads a list up to its closing bracket, and appends it to b as JSON.
func (s *ednScanner) readList(b []byte, closing byte, depth int) ([]byte, error) {
	s.skip()
	start := len(b)
	b = append(b, '[')
	for n := 0; ; n++ {
		c, ok, err := s.skipGap(depth)
		switch {
		case err != nil:
			return b, err
		case !ok:
			return b, s.truncatedError("a list that wants a " + string(closing))
		case c == closing:
			s.skip()
			b = append(b, ']')
			if closing == '}' {
				s.sortSet(b[start:])
			}
			return b, nil
		}
		if n > 0 {
			b = append(b, ',')
		}
		if b, err = s.readForm(b, depth+1); err != nil {
			return b, err
		}
	}
}

// maxSorted is the size of the largest set that is sorted, so that equal sets
// become equal values. Larger sets occur only when a read returns a whole set.
const maxSorted = 256

// sortSet sorts the elements of a JSON array in place, by their texts.
func (s *ednScanner) sortSet(b []byte) {
	if s.sortShortNumbers(b[1 : len(b)-1]) {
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
func (s *ednScanner) sortShortNumbers(b []byte) bool {
	all := s.numbers[:0]
	for i := 0; i < len(b); i++ {
		text, shift := uint64(0), 56
		for ; i < len(b) && b[i] != ','; i, shift = i+1, shift-8 {
			if b[i]-'0' > 9 || shift < 0 {
				return false
			}
			text |= uint64(b[i]) << shift
		}
		if all = append(all, text); len(all) > maxSorted {
			return true
		}
	}
	slices.Sort(all)
	b, s.numbers = b[:0], all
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

// readMap reads a map, and appends it to b as a JSON object.
func (s *ednScanner) readMap(b []byte, depth int) ([]byte, error) {
	s.skip()
	start, sorted := len(b), true
	var last []byte
	b = append(b, '{')
	for n := 0; ; n++ {
		more, err := s.nextEntry(depth)
		switch {
		case err != nil:
			return b, err
		case !more:
			if b = append(b, '}'); !sorted {
				if err := sortObject(b[start:]); err != nil {
					s.unclear = err
				}
			}
			return b, nil
		case n > 0:
			b = append(b, ',')
		}
		at := len(b)
		if b, err = s.readForm(b, depth+1); err != nil {
			return b, err
		}
		if b[at] != '"' { // a key that is not a string is replaced by its JSON text
			text := string(b[at:])
			b = appendString(b[:at], text)
		}
		sorted = sorted && bytes.Compare(last, b[at:]) < 0
		last = b[at:len(b):len(b)]
		b = append(b, ':')
		if b, err = s.readMapValue(b, depth); err != nil {
			return b, err
		}
	}
}

// nextEntry returns true if the map has another key. If there is no other key,
// nextEntry skips the closing bracket.
func (s *ednScanner) nextEntry(depth int) (bool, error) {
	c, ok, err := s.skipGap(depth)
	switch {
	case err != nil:
		return false, err
	case !ok:
		return false, s.truncatedError("a map that wants a }")
	case c == '}':
		s.skip()
		return false, nil
	}
	return true, nil
}

func (s *ednScanner) readMapValue(b []byte, depth int) ([]byte, error) {
	c, _, err := s.skipGap(depth)
	if err != nil {
		return b, err
	}
	if c == '}' {
		return b, s.errorf("a map's last key has no value")
	}
	return s.readForm(b, depth+1)
}

// readTagged reads a form that begins with #: a set, a tag, or a symbolic
// number.
func (s *ednScanner) readTagged(b []byte, depth int) ([]byte, error) {
	s.skip()
	c, ok := s.peek()
	switch {
	case !ok:
		return b, s.truncatedError("a tag")
	case c == '{':
		return s.readList(b, '}', depth)
	case c == '"' || c == '(': // a regular expression or a function
		return s.readForm(b, depth+1)
	case c == '#':
		s.skip()
		if err := s.readToken(); err != nil {
			return b, err
		}
		return appendString(b, string(s.tok)), nil
	}
	if err := s.readToken(); err != nil {
		return b, err
	}
	if len(s.tok) == 0 {
		return b, s.errorf("got %q after #, want a tag or a set", string(c))
	}
	tuple := string(s.tok) == "jepsen.independent.Tuple"
	start := len(b)
	b, err := s.readForm(b, depth+1)
	if tuple && err == nil {
		b = asPair(b, start)
	}
	return b, err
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

// readToken reads a word into s.tok, up to the next delimiter.
func (s *ednScanner) readToken() error {
	s.tok = s.tok[:0]
	for {
		c, ok := s.peek()
		if !ok && s.err != io.EOF {
			return s.truncatedError("a word")
		}
		if !ok || ednDelimiters[c] {
			return nil
		}
		start := s.pos
		for s.pos < s.end && !ednDelimiters[s.buf[s.pos]] {
			s.pos++
		}
		if s.tok = append(s.tok, s.buf[start:s.pos]...); len(s.tok) > MaxLine {
			return s.errorf("the word is longer than %d MiB", MaxLine>>20)
		}
	}
}

// readString reads a string literal and appends its content to b.
func (s *ednScanner) readString(b []byte) ([]byte, error) {
	s.skip()
	for {
		c, ok := s.peek()
		switch {
		case !ok:
			return b, s.truncatedError("a string")
		case len(b) > MaxLine:
			return b, s.errorf("the string is longer than %d MiB", MaxLine>>20)
		case c == '"':
			s.skip()
			return b, nil
		case c != '\\':
			b = append(b, c)
			s.skip()
			continue
		}
		s.skip()
		if c, ok = s.peek(); !ok {
			return b, s.truncatedError("a string")
		}
		i := strings.IndexByte(`trnbf"\/'`, c)
		if i < 0 && c != 'u' {
			return b, s.errorf(`got \%c in a string, want one of \t \r \n \b \f \" \\ \uXXXX`, c)
		}
		s.skip()
		if i >= 0 {
			b = append(b, "\t\r\n\b\f\"\\/'"[i])
			continue
		}
		var err error
		if b, err = s.readUnicode(b); err != nil {
			return b, err
		}
	}
}

// readUnicode reads the digits of \uXXXX. If the digits are the first half of a
// surrogate pair, readUnicode also reads the second half.
func (s *ednScanner) readUnicode(b []byte) ([]byte, error) {
	first, err := s.readHexDigits()
	if err != nil || !utf16.IsSurrogate(first) {
		return utf8.AppendRune(b, first), err
	}
	if c, ok := s.peek(); !ok || c != '\\' || s.peekSecond() != 'u' {
		s.unclear = errSurrogate
		return utf8.AppendRune(b, utf8.RuneError), nil
	}
	s.skip()
	s.skip()
	second, err := s.readHexDigits()
	if r := utf16.DecodeRune(first, second); r != utf8.RuneError {
		return utf8.AppendRune(b, r), err
	}
	s.unclear = errSurrogate
	b = utf8.AppendRune(b, utf8.RuneError)
	return utf8.AppendRune(b, second), err // AppendRune writes U+FFFD for half of a surrogate pair
}

func (s *ednScanner) readHexDigits() (n rune, err error) {
	for range 4 {
		c, ok := s.peek()
		if !ok {
			return 0, s.truncatedError("a string")
		}
		digit, err := strconv.ParseUint(string(c), 16, 8)
		if err != nil {
			return 0, s.errorf(`got %q in \uXXXX, want four hexadecimal digits`, string(c))
		}
		n = n<<4 | rune(digit)
		s.skip()
	}
	return n, nil
}

func (s *ednScanner) readChar(b []byte) ([]byte, error) {
	s.skip()
	c, ok := s.peek()
	if !ok {
		return b, s.truncatedError("a character")
	}
	s.skip()
	if err := s.readToken(); err != nil {
		return b, err
	}
	name := string(c) + string(s.tok)
	for _, known := range [...][2]string{{"newline", "\n"}, {"space", " "}, {"tab", "\t"}, {"return", "\r"}, {"backspace", "\b"}, {"formfeed", "\f"}} {
		if name == known[0] {
			return appendString(b, known[1]), nil
		}
	}
	if name[0] == 'u' && len(name) == 5 {
		if n, err := strconv.ParseUint(name[1:], 16, 32); err == nil {
			return appendString(b, string(rune(n))), nil
		}
	}
	return appendString(b, string(append([]byte{c}, s.tok...))), nil
}

// readAtom reads nil, a boolean, a number, a keyword or a symbol.
func (s *ednScanner) readAtom(b []byte) ([]byte, error) {
	if err := s.readToken(); err != nil {
		return b, err
	}
	switch t := s.tok; {
	case string(t) == "nil":
		return append(b, "null"...), nil
	case string(t) == "true", string(t) == "false":
		return append(b, t...), nil
	case t[0] == ':':
		if len(t) == 1 {
			return b, s.errorf("a keyword has no name")
		}
		return s.appendText(b, t[1:]), nil
	case t[0] >= '0' && t[0] <= '9', len(t) > 1 && (t[0] == '-' || t[0] == '+') && t[1] >= '0' && t[1] <= '9':
		var k skipper
		if end, ok := k.number(t, 0); ok && end == len(t) && !k.odd {
			return append(b, t...), nil
		}
		return s.readNumber(b, string(t))
	}
	return s.appendText(b, s.tok), nil
}

// readNumber converts a number that is not valid JSON. A ratio that is not a
// whole number becomes a string, because a float would not be exact.
func (s *ednScanner) readNumber(b []byte, t string) ([]byte, error) {
	switch {
	case len(t) > 10000:
		return b, s.errorf("the number has %d digits", len(t))
	case strings.Contains(t, "/"):
		ratio, ok := new(big.Rat).SetString(t)
		if !ok || strings.ContainsAny(t, ".eExXoObB_") {
			return b, s.errorf("got %.40q, want a number", t)
		}
		if ratio.IsInt() {
			return ratio.Num().Append(b, 10), nil
		}
		return appendString(b, ratio.String()), nil
	case strings.Contains(t, "_"):
		return b, s.errorf("got %.40q, want a number", t)
	}
	digits := strings.TrimPrefix(strings.TrimRight(t, "NM"), "+")
	if n, ok := new(big.Int).SetString(digits, 0); ok { // 0x1f, 017
		return n.Append(b, 10), nil
	}
	if radix, rest, ok := strings.Cut(strings.ToLower(digits), "r"); ok { // 2r101
		base, err := strconv.Atoi(strings.TrimPrefix(radix, "-"))
		if err != nil || base < 2 || base > 36 {
			return b, s.errorf("got %.40q, want a radix from 2 to 36", t)
		}
		if n, ok := new(big.Int).SetString(rest, base); ok {
			if radix[0] == '-' {
				n.Neg(n)
			}
			return n.Append(b, 10), nil
		}
	}
	if strings.HasSuffix(digits, ".") {
		digits += "0"
	}
	if end, ok := skipNumber([]byte(digits), 0); ok && end == len(digits) {
		return appendNumber(b, []byte(digits)), nil
	}
	return b, s.errorf("got %.40q, want a number", t)
}
