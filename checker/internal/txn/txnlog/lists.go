package txnlog

import (
	"bytes"
	"slices"
)

// keyLists holds the lists that were read from a key. Almost always, each of
// these lists is the beginning of the longest list, and `others` is empty.
type keyLists struct {
	chain
	others []chain
	// text has the first elements of the chain as JSON, each followed by a comma. No
	// element in it contains a comma or a closing bracket. Other reads usually have the
	// same text, which is then not parsed again.
	text []byte
}

// chain is a list that was read from a key. Each list that was read from a key
// is the beginning of one of the key's chains.
type chain struct{ values []Value }

// stray is a read of a list that belongs to one of keyLists.others.
type stray struct{ mop, chain int32 }

// parseList parses the list with which v begins, and returns its length in bytes.
func (b *builder) parseList(v []byte, m *Mop) int {
	b.lists, m.Fun = true, List
	k, comma := &b.keys[m.Key], []byte(",")
	raw := v[1:bytes.IndexByte(v, ']')]
	if len(raw) == 0 {
		return len("[]")
	}
	if len(raw) < len(k.text) && k.text[len(raw)] == ',' && bytes.HasPrefix(k.text, raw) {
		m.Value = Value(bytes.Count(raw, comma) + 1)
		return len(raw) + len("[]")
	}
	b.buf = b.buf[:0]
	end, continues := 1, bytes.HasPrefix(raw, k.text)
	if continues {
		end, b.buf = end+len(k.text), append(b.buf, k.values[:bytes.Count(k.text, comma)]...)
	}
	end += b.parseElements(v[end:])
	m.Value = Value(len(b.buf))
	if !k.extendBy(b.buf) {
		b.addStray(k, b.buf)
	} else if continues && end == len(raw)+len("[]") && bytes.Count(raw, comma)+1 == len(b.buf) {
		k.text = append(append(k.text, raw[len(k.text):]...), ',')
	}
	return end
}

// addStray adds a list that contradicts the first chain of its key.
func (b *builder) addStray(k *keyLists, values []Value) {
	at := slices.IndexFunc(k.others, func(c chain) bool { return c.agreesWith(values) })
	if at < 0 {
		at = len(k.others)
		k.others = append(k.others, chain{})
	}
	k.others[at].extendBy(values)
	b.strays = append(b.strays, stray{int32(len(b.log.Mops)), int32(at)})
}

// agreesWith reports whether the list is the beginning of the chain, or the
// chain is the beginning of the list.
func (c *chain) agreesWith(values []Value) bool {
	n := min(len(values), len(c.values))
	return slices.Equal(values[:n], c.values[:n])
}

// extendBy adds the elements that a list has and the chain lacks. extendBy
// returns false if the list contradicts the chain.
func (c *chain) extendBy(values []Value) bool {
	if !c.agreesWith(values) {
		return false
	}
	if len(values) > len(c.values) {
		c.values = append(c.values, values[len(c.values):]...)
	}
	return true
}

// buildLog computes the remaining fields of the log and returns it.
func (b *builder) buildLog() *Log {
	if b.lists {
		b.convertNilReads()
	}
	l := new(b.log) // a copy, so that the builder does not stay in memory
	l.Longest = make([][]Value, len(b.keys))
	swapped := map[int32]int{} // by key, if its longest chain is not the first one: the number of elements that these two chains have in common
	for k := range b.keys {
		best := 0
		l.Longest[k] = b.keys[k].values
		for i, c := range b.keys[k].others {
			if len(c.values) > len(l.Longest[k]) {
				best, l.Longest[k] = i+1, c.values
			}
		}
		if best > 0 {
			swapped[int32(k)] = commonPrefix(b.keys[k].values, l.Longest[k])
		}
	}
	if len(b.strays) > 0 {
		b.markOdd(l, swapped)
	}
	return l
}

// convertNilReads turns reads of nil into reads of empty lists.
func (b *builder) convertNilReads() {
	for i := range b.log.Mops {
		if m := &b.log.Mops[i]; m.Fun == Read && m.Value == Nil {
			m.Fun, m.Value = List, 0
		}
	}
}

func commonPrefix(a, b []Value) int {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// markOdd finds the reads whose lists are not the beginning of the longest
// list, and sets their Fun to Odd.
func (b *builder) markOdd(l *Log, swapped map[int32]int) {
	type list struct{ key, chain, length int32 }
	ids := map[list]Value{}
	strays := b.strays
	for i := range l.Mops {
		m := &l.Mops[i]
		if m.Fun != List {
			continue
		}
		at := int32(-1)
		if len(strays) > 0 && strays[0].mop == int32(i) {
			at, strays = strays[0].chain, strays[1:]
		} else if _, moved := swapped[m.Key]; !moved {
			continue
		}
		values := b.keys[m.Key].values
		if at >= 0 {
			values = b.keys[m.Key].others[at].values
		}
		if int(m.Value) <= commonPrefix(values, l.Longest[m.Key]) {
			continue
		}
		name := list{m.Key, at, int32(m.Value)}
		id, known := ids[name]
		if !known {
			id = Value(len(l.Odd))
			ids[name] = id
			l.Odd = append(l.Odd, values[:m.Value:m.Value])
		}
		m.Fun, m.Value = Odd, id
	}
}
