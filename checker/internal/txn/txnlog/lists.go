package txnlog

import "bytes"

// keyLists holds the lists that were read from a key. Each of them is the beginning of
// one of the key's chains. Almost always, there is only one chain.
type keyLists struct {
	values []Value // the first chain
	others [][]Value
	// text has the first elements of values as JSON, each followed by a comma. No
	// element in it contains a comma or a closing bracket. Other reads usually have the
	// same text, which is then not parsed again.
	text []byte
}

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
	if b.addList(m, b.buf) && continues && end == len(raw)+len("[]") && bytes.Count(raw, comma)+1 == len(b.buf) {
		k.text = append(append(k.text, raw[len(k.text):]...), ',')
	}
	return end
}

// addList makes m, which is the next micro-operation of the log, a read of a list. It
// returns false if the list contradicts the first chain of its key.
func (b *builder) addList(m *Mop, list []Value) bool {
	m.Fun, m.Value = List, Value(len(list))
	k := &b.keys[m.Key]
	if extend(&k.values, list) {
		return true
	}
	for at := 0; ; at++ {
		if at == len(k.others) {
			k.others = append(k.others, nil)
		}
		if extend(&k.others[at], list) {
			b.strays = append(b.strays, stray{int32(len(b.log.Mops)), int32(at)})
			return false
		}
	}
}

// extend adds the elements that a list has and a chain lacks. It returns false if
// neither is the beginning of the other.
func extend(chain *[]Value, list []Value) bool {
	n := min(len(list), len(*chain))
	if CommonPrefix(*chain, list) < n {
		return false
	}
	*chain = append(*chain, list[n:]...)
	return true
}

// buildLog computes the remaining fields of the log and returns it.
func (b *builder) buildLog() *Log {
	if b.lists {
		b.convertNilReads()
	}
	l := new(b.log) // a copy, so that the builder does not stay in memory
	l.Longest = make([][]Value, len(l.Keys))
	for key, k := range b.keys {
		l.Longest[key] = k.values
		for _, chain := range k.others {
			if len(chain) > len(l.Longest[key]) {
				l.Longest[key] = chain
			}
		}
	}
	if len(b.strays) > 0 {
		b.markOdd(l)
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

// CommonPrefix returns the number of elements with which both lists begin.
func CommonPrefix(a, b []Value) int {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// markOdd finds the reads whose lists are not the beginning of the longest
// list, and sets their Fun to Odd.
func (b *builder) markOdd(l *Log) {
	type list struct{ key, chain, length int32 }
	ids := map[list]Value{}
	strays := b.strays
	for i := range l.Mops {
		m := &l.Mops[i]
		if m.Fun != List {
			continue
		}
		k := &b.keys[m.Key]
		at, values := int32(-1), k.values
		if len(strays) > 0 && strays[0].mop == int32(i) {
			at, values, strays = strays[0].chain, k.others[strays[0].chain], strays[1:]
		} else if len(values) == len(l.Longest[m.Key]) {
			continue // the first chain is the longest one
		}
		if int(m.Value) <= CommonPrefix(values, l.Longest[m.Key]) {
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
