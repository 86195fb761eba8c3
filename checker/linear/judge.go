package linear

import (
	"cmp"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/judge"
	"github.com/capstan-dev/capstan/checker/internal/linear/objects"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
)

// judgeName is the name of the judge of transactions among the deciders. For other
// objects that it decides, scripts rely on older names, such as "zones".
const judgeName = "transaction order"

type transaction = spec.Op[[]objects.Step, objects.Lists]

// cell is a value of a key.
type cell struct{ key, value int32 }

// judgeTransactions decides whether transactions are linearizable, which is the same as
// strictly serializable. The finding is Inapplicable unless each read shows whose changes it saw.
func judgeTransactions(ops []transaction, b spec.Budget) (f spec.Finding[objects.Lists]) {
	const bytesEach = 500 // measured, with four steps
	if b.Bytes > 0 && int64(len(ops))*bytesEach > b.Bytes {
		return spec.Finding[objects.Lists]{Why: spec.OutOfMemory}
	}
	t := translation{ops: ops, by: map[cell]int32{}, keys: map[int32]*keyVersions{}}
	if why := t.findChanges(); why != "" {
		return spec.Finding[objects.Lists]{Outcome: spec.Inapplicable, Why: why}
	}
	if !t.findReads() {
		return spec.Finding[objects.Lists]{Outcome: spec.Illegal, Frontier: spec.Never}
	}
	h := t.history()
	if b.Bytes > 0 && t.edges*16 > b.Bytes {
		return spec.Finding[objects.Lists]{Why: spec.OutOfMemory}
	}
	f, _ = judge.Decide[objects.Lists](h, b)
	return f
}

// translation finds the versions that transactions wrote and read.
type translation struct {
	ops      []transaction
	keys     map[int32]*keyVersions
	changes  []change       // sorted by operation
	by       map[cell]int32 // the change that has a value
	reads    []versionRead
	happened []bool // by operation
	edges    int64  // how many edges follow from the orders of the lists, at most
}

// change is everything that one operation wrote or appended to one key.
type change struct {
	op, key int32
	values  []int32
	end     int // for a list: the length of the longest read up to these values; 0 if it lacks them
	readers int64
}

type keyVersions struct {
	number  int32
	verb    objects.StepVerb // ReadKey until the key is changed
	latest  int32            // the last change that findChanges saw, or -1
	longest []int32          // for a list: the longest read
	last    int32            // the change with which longest ends, or -1
}

// versionRead says that an operation found a key as another one left it. change is -1 if
// the key was empty.
type versionRead struct{ op, key, change int32 }

// findChanges returns why the judge does not apply, or "".
func (t *translation) findChanges() string {
	for i := range t.ops {
		for _, s := range t.ops[i].In {
			k := t.keys[s.Key]
			if k == nil {
				k = &keyVersions{number: int32(len(t.keys)), latest: -1, last: -1}
				t.keys[s.Key] = k
			}
			if s.Verb == objects.ReadKey {
				continue
			}
			k.verb = cmp.Or(k.verb, s.Verb)
			if k.verb != s.Verb {
				return "a key is both a register and a list"
			}
			if s.Value == objects.Empty {
				return "the initial value is written again"
			}
			if _, twice := t.by[cell{s.Key, s.Value}]; twice {
				return "a value is set more than once"
			}
			if k.latest < 0 || t.changes[k.latest].op != int32(i) {
				k.latest, t.changes = int32(len(t.changes)), append(t.changes, change{op: int32(i), key: s.Key})
			}
			c := &t.changes[k.latest]
			c.values, t.by[cell{s.Key, s.Value}] = append(c.values, s.Value), k.latest
		}
	}
	return ""
}

// findReads returns false if some read is wrong in every order.
func (t *translation) findReads() bool {
	t.happened = make([]bool, len(t.ops))
	own := map[int32][]int32{} // by key: what the operation has written so far
	for i := range t.ops {
		o := &t.ops[i]
		t.happened[i] = t.happened[i] || !o.Crashed
		clear(own)
		for n, s := range o.In {
			if s.Verb != objects.ReadKey {
				own[s.Key] = append(own[s.Key], s.Value)
			} else if n < len(o.Out) && o.Out[n] != nil && !t.addRead(int32(i), s.Key, o.Out[n], own[s.Key]) {
				return false
			}
		}
	}
	return true
}

func (t *translation) addRead(op, key int32, seen, own []int32) bool {
	k := t.keys[key]
	if k.verb != objects.AppendToKey && len(own) > 0 {
		return slices.Equal(seen, own[len(own)-1:])
	}
	others := len(seen) - len(own)
	if others < 0 || !slices.Equal(seen[others:], own) {
		return false
	}
	seen = seen[:others]
	if others == 0 {
		t.reads = append(t.reads, versionRead{op, key, -1})
		return true
	}
	at, written := t.by[cell{key, seen[others-1]}]
	if !written {
		return false
	}
	c := &t.changes[at]
	t.reads, t.happened[c.op] = append(t.reads, versionRead{op, key, at}), true
	c.readers++
	if k.verb == objects.AppendToKey {
		return c.op != op && t.extend(key, seen) && c.end == others
	}
	return c.op != op && slices.Equal(seen, c.values[len(c.values)-1:])
}

// extend compares a list with the longest one. The rest must consist of whole changes.
func (t *translation) extend(key int32, list []int32) bool {
	k := t.keys[key]
	known := min(len(list), len(k.longest))
	if !slices.Equal(list[:known], k.longest[:known]) {
		return false
	}
	for known < len(list) {
		at, written := t.by[cell{key, list[known]}]
		if !written {
			return false
		}
		c := &t.changes[at]
		if c.end > 0 || !slices.Equal(c.values, list[known:min(known+len(c.values), len(list))]) {
			return false
		}
		known += len(c.values)
		c.end, t.happened[c.op], k.longest, k.last = known, true, list[:known], at
	}
	return true
}

// history returns the input of the judge. A crashed operation is left out if nobody saw it.
func (t *translation) history() *judge.History {
	var origin []int32
	for i, happened := range t.happened {
		if happened {
			origin = append(origin, int32(i))
		}
	}
	end := func(i int32) int64 {
		if t.ops[i].Crashed {
			return t.ops[i].Call
		}
		return t.ops[i].Return
	}
	slices.SortStableFunc(origin, func(a, b int32) int { return cmp.Compare(end(a), end(b)) })
	h, txn := new(judge.History), make([]int32, len(t.ops))
	h.Reset(len(t.keys), len(origin), len(t.changes), len(t.reads))
	for _, i := range origin {
		txn[i] = h.AddOp(i, t.ops[i].Call, t.ops[i].Return)
	}
	var counted []int32
	for at, c := range t.changes {
		if t.happened[c.op] {
			counted = append(counted, int32(at))
		}
	}
	slices.SortStableFunc(counted, func(a, b int32) int { return cmp.Compare(txn[t.changes[a].op], txn[t.changes[b].op]) })
	version := make([]int32, len(t.changes))
	for _, at := range counted {
		version[at] = h.AddWrite(txn[t.changes[at].op], t.keys[t.changes[at].key].number)
	}
	for _, at := range counted {
		if before := t.changeBefore(&t.changes[at]); before >= 0 {
			h.Order, t.edges = append(h.Order, decide.Pair{First: version[before], Second: version[at]}), t.edges+t.changes[before].readers
		}
	}
	for _, r := range t.reads {
		read := t.keys[r.key].number
		if r.change >= 0 {
			read = version[r.change]
		}
		h.AddRead(txn[r.op], read)
	}
	return h
}

// changeBefore returns the last change of a list that is known to come before c, or -1.
func (t *translation) changeBefore(c *change) int32 {
	k := t.keys[c.key]
	if c.end == 0 {
		return k.last
	}
	if start := c.end - len(c.values); start > 0 {
		return t.by[cell{c.key, k.longest[start-1]}]
	}
	return -1
}
