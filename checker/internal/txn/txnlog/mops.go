package txnlog

import (
	"bytes"
	"math"
	"slices"
)

// The functions in this file convert values to numbers. They rely on package history for
// the syntax: each value is valid JSON in canonical form.

// parseMops adds the micro-operations of a transaction, and returns false if v is
// something else. If ok is false, the results of reads have no meaning.
func (b *builder) parseMops(v []byte, ok bool) bool {
	b.results = b.results[:0]
	if len(v) == 0 || v[0] != '[' {
		return false
	}
	for i := 1; v[i] != ']'; {
		if v[i] == ',' {
			i++
		}
		fun, n := b.parseFun(v[i:])
		if n == 0 {
			return false
		}
		i += n
		m := Mop{Fun: fun}
		m.Key, n = b.parseKey(v[i:])
		i += n
		if v[i] == ',' {
			i++
		} else if fun != Read {
			return false
		}
		if fun != Read {
			m.Value, n = b.parseValue(v[i:])
		} else {
			n = b.parseRead(v[i:], &m, ok)
			if n > 0 {
				b.results = append(b.results, [2]int{i, i + n})
			}
		}
		i += n
		if v[i] != ']' || n < 0 {
			return false
		}
		b.log.Mops = append(b.log.Mops, m)
		i++
	}
	return true
}

// parseFun parses the beginning of a micro-operation up to its key. n is the length of
// this text, or 0 if v begins with something else.
func (b *builder) parseFun(v []byte) (f Fun, n int) {
	begins := func(text string) bool {
		n = len(text)
		return len(v) > n && string(v[:n]) == text
	}
	switch {
	case begins(`["r",`):
		return Read, n
	case begins(`["append",`):
		b.lists = true
		return Append, n
	case begins(`["w",`), begins(`["write",`):
		return Write, n
	case begins(`["read",`):
		return Read, n
	case b.sets && begins(`["add",`):
		return Add, n
	}
	return 0, 0
}

// parseRead parses the result of a read, and returns its length. If the read has no
// result, the result is nil, as in Elle. The length is -1 if a set is expected but missing.
func (b *builder) parseRead(v []byte, m *Mop, ok bool) (n int) {
	switch {
	case !ok:
		m.Fun, m.Value = Blind, Nil
		return lengthOf(v)
	case b.sets:
		return b.parseSet(v, m)
	case v[0] == '[':
		return b.parseList(v, m)
	case v[0] == ']':
		m.Value = Nil
		return 0
	}
	m.Value, n = b.parseValue(v)
	return n
}

func (b *builder) parseSet(v []byte, m *Mop) int {
	m.Fun = Set
	if v[0] == 'n' || v[0] == ']' {
		return lengthOf(v)
	}
	if v[0] != '[' {
		return -1
	}
	b.buf = b.buf[:0]
	n := 1 + b.parseElements(v[1:])
	if len(b.buf) > 0 {
		m.Value = Value(len(b.log.Sets))
		b.log.Sets = append(b.log.Sets, slices.Clone(b.buf))
	}
	return n
}

// parseElements appends the remaining elements of a list to b.buf. It returns their
// length, including the closing bracket.
func (b *builder) parseElements(v []byte) int {
	i := 0
	for v[i] != ']' {
		if v[i] == ',' {
			i++
		}
		value, n := b.parseValue(v[i:])
		b.buf, i = append(b.buf, value), i+n
	}
	return i + 1
}

// parseKey returns the number of the key with which v begins, and the key's length.
func (b *builder) parseKey(v []byte) (int32, int) {
	if number, n := parseNatural(v); n > 0 {
		at, known := b.number.Get(number)
		if !known {
			at = b.newKey(v[:n])
			b.number.Set(number, at)
		}
		return at, n
	}
	n := lengthOf(v)
	return b.namedKey(v[:n]), n
}

func (b *builder) namedKey(name []byte) int32 {
	at, known := b.named[string(name)]
	if !known {
		at = b.newKey(name)
		b.named[b.log.Keys[at]] = at
	}
	return at
}

func (b *builder) newKey(name []byte) int32 {
	b.log.Keys = append(b.log.Keys, string(name))
	b.keys = append(b.keys, keyLists{})
	return int32(len(b.log.Keys) - 1)
}

// parseValue returns the element or the value with which v begins, and its length.
func (b *builder) parseValue(v []byte) (Value, int) {
	if number, n := parseNatural(v); n > 0 && number <= math.MaxInt32 {
		return Value(number), n
	}
	if v[0] == 'n' {
		return Nil, len("null")
	}
	n := lengthOf(v)
	at, known := b.texts[string(v[:n])]
	if !known {
		at = int32(len(b.log.Texts))
		b.log.Texts = append(b.log.Texts, string(v[:n]))
		b.texts[b.log.Texts[at]] = at
	}
	return Value(-2 - at), n
}

// parseNatural parses an element of a list. n is its length, or 0 if it is not a natural
// number of at most 18 digits.
func parseNatural(v []byte) (number int64, n int) {
	for ; v[n]-'0' <= 9; n++ {
		number = number*10 + int64(v[n]-'0')
	}
	if n > 18 || v[n] != ',' && v[n] != ']' {
		return 0, 0
	}
	return number, n
}

// lengthOf returns the length of the element of a list with which v begins.
func lengthOf(v []byte) int {
	for i, depth := 0, 0; ; i++ {
		switch c := v[i]; {
		case c == '"':
			for i++; v[i] != '"'; i++ {
				if v[i] == '\\' {
					i++
				}
			}
		case depth == 0 && (c == ',' || c == ']'):
			return i
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
	}
}

// repeats reports whether the transaction that was parsed last has the same text as its
// invocation, where all reads have null.
func (b *builder) repeats(done, asked []byte) bool {
	at := 0
	for _, r := range b.results {
		n := r[0] - at
		if len(asked) < n+len("null") || !bytes.Equal(asked[:n], done[at:r[0]]) || string(asked[n:n+len("null")]) != "null" {
			return false
		}
		asked, at = asked[n+len("null"):], r[1]
	}
	return bytes.Equal(asked, done[at:])
}
