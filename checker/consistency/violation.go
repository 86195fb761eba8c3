package consistency

import (
	"fmt"
	"slices"
)

// violation is a witness that refutes a model.
type violation struct {
	model string
	// accused is the operation that shows the violation, for example the read
	// that returned an old value.
	accused int32
	// ops lists the operations of the witness, in ascending order.
	ops []int32
	// template is the text of the witness. {3} stands for operation 3.
	template string
}

func newViolation(model string, accused int32, ops []int32, say string, args ...any) violation {
	ops = slices.DeleteFunc(slices.Clone(ops), func(i int32) bool { return i < 0 })
	slices.Sort(ops)
	return violation{model, accused, slices.Compact(ops), fmt.Sprintf(say, args...)}
}

// tally counts the violations of a model and keeps the smallest witness.
type tally struct {
	model  string
	count  int
	best   violation
	byProc map[int32]int
	byNode map[int32]int
}

func newTally(model string) *tally {
	return &tally{model: model, byProc: map[int32]int{}, byNode: map[int32]int{}}
}

// add counts a violation. size is the smallest number of operations that the
// witness can have. The function `make` builds the witness. add calls this
// function only if this witness can be the smallest one so far.
func (l *tally) add(t *trace, accused int32, size int, make func() violation) {
	l.count++
	l.byProc[t.ops[accused].Process]++
	l.byNode[t.ops[accused].Node]++
	if l.count == 1 || size < len(l.best.ops) {
		v := make()
		if l.count == 1 || len(v.ops) < len(l.best.ops) {
			l.best = v
		}
	}
}

// sessionOps returns the operations of a chain that the client of the process
// observed. If the chain is a crashed write in the middle of a process,
// sessionOps returns nil, because the client got no answer.
func (t *trace) sessionOps(c int) []int32 {
	if t.branch[c] >= 0 {
		return nil
	}
	return t.chains[c]
}

// lastReads gives the last read of each key by one process within the current
// piece.
type lastReads struct {
	piece   []int32 // by key: the piece of its last read
	read    []int32 // by key: the last read
	pieceOf []int32 // by write: the piece in which it was last read
	first   []int32 // by write: its first read in that piece
}

func newLastReads(t *trace, keys int) *lastReads {
	return &lastReads{make([]int32, keys), make([]int32, keys), make([]int32, len(t.ops)), make([]int32, len(t.ops))}
}

// lastRead returns the last read of a key in a piece, or -1 if there is none.
func (l *lastReads) lastRead(piece, key int32) int32 {
	if l.piece[key] != piece {
		return -1
	}
	return l.read[key]
}

// firstOf returns the first read of a write in a piece, or -1 if there is none.
func (l *lastReads) firstOf(piece, w int32) int32 {
	if l.pieceOf[w] != piece {
		return -1
	}
	return l.first[w]
}

func (l *lastReads) add(t *trace, piece, r int32) {
	key, w := t.ops[r].Key, t.writerOf[r]
	l.piece[key], l.read[key] = piece, r
	if w >= 0 && l.pieceOf[w] != piece {
		l.pieceOf[w], l.first[w] = piece, r
	}
}

// withObservers returns the operations and, for each crashed write among them,
// an operation that saw its value.
func (t *trace) withObservers(ops []int32) []int32 {
	all := slices.Clone(ops)
	for n := 0; n < len(all); n++ {
		w := all[n]
		if !t.ops[w].Crashed || slices.ContainsFunc(all, func(i int32) bool { return i != w && t.writerOf[i] == w }) {
			continue
		}
		for by, from := range t.writerOf {
			if from == w && int32(by) != w {
				all = append(all, int32(by))
				break
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
