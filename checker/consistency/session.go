package consistency

import "sort"

// sessions decides the models read-your-writes, monotonic-reads and
// monotonic-writes. The package comment explains pieces. A new piece begins
// when the process reads a value, then another value of the same key, and then
// the first value again. Each process begins as if it had just read the initial
// value of each key.
type sessions struct {
	t    *trace
	last *lastReads
	// piece is the number of the current piece, from 1. `of` gives the number
	// of the piece of each read, and 0 for other operations.
	piece int32
	of    []int32

	ryw, mr, mw *tally

	ownPiece, own []int32    // by key: own is the last write of a chain, ownPiece is 1 + the number of the chain
	all           *lastReads // the reads of the current process, from its first operation on
	seen          seenWrites
	back          readProgress
}

func judgeSessions(t *trace, keys int) *sessions {
	s := &sessions{
		t: t, last: newLastReads(t, keys), of: make([]int32, len(t.ops)),
		ryw: newTally(ReadYourWrites), mr: newTally(MonotonicReads), mw: newTally(MonotonicWrites),
		ownPiece: make([]int32, keys), own: make([]int32, keys), all: newLastReads(t, keys),
		seen: seenWrites{stamp: make([]int32, len(t.chains)), grown: make([][]growth, len(t.chains))},
		back: readProgress{lastReads: newLastReads(t, keys), stamp: make([]int32, len(t.writes.ops)), by: make([]int32, len(t.writes.ops)), upto: make([]int32, len(t.writes.ops))},
	}
	for c := range t.chains {
		s.piece++
		s.back.piece++
		for _, i := range t.sessionOps(c) {
			if t.isRead(i) && t.writerOf[i] != thinAir {
				s.checkReadYourWrites(i, int32(c)+1)
				s.checkMonotonicReads(i)
				s.checkPiece(i)
				s.all.add(t, int32(c)+1, i)
			}
			if t.writer(i) && !t.ops[i].Crashed {
				key := t.ops[i].Key
				s.ownPiece[key], s.own[key] = int32(c)+1, i
			}
		}
	}
	return s
}

// checkReadYourWrites counts a violation if read r returned a value that its
// process had already replaced. A write of the process replaces three kinds of
// values: the initial value, the values of its earlier writes, and the values
// that it had read before.
func (s *sessions) checkReadYourWrites(r, stamp int32) {
	t, key := s.t, s.t.ops[r].Key
	if s.ownPiece[key] != stamp {
		return
	}
	own, w := s.own[key], s.t.writerOf[r]
	if w == initial {
		s.ryw.add(t, r, 2, func() violation {
			return newViolation(ReadYourWrites, r, []int32{own, r},
				"{%d} was acknowledged, but its later {.%d} returned the initial value", own, r)
		})
		return
	}
	if w < 0 || w == own {
		return
	}
	if t.chain[w] == t.chain[r] && t.pos[w] < t.pos[own] {
		s.ryw.add(t, r, 3, func() violation {
			return newViolation(ReadYourWrites, r, []int32{w, own, r},
				"{%d} came before its {.%d}, which was acknowledged; its later {.%d} returned the older value", w, own, r)
		})
		return
	}
	if t.chain[w] == t.chain[r] || t.madeAfter(w, own) {
		return // w is not older than the last write of the process
	}
	if seen := s.all.firstOf(stamp, w); seen >= 0 && t.pos[seen] <= t.pos[own] {
		s.ryw.add(t, r, 4, func() violation {
			if seen == own {
				return newViolation(ReadYourWrites, r, []int32{w, own, r},
					"{%d} replaced the value of {%d} and was acknowledged; its later {.%d} returned the replaced value", own, w, r)
			}
			return newViolation(ReadYourWrites, r, []int32{w, seen, own, r},
				"{%d} returned the value of {%d}; its {.%d} replaced that value and was acknowledged; its later {.%d} returned the replaced value", seen, w, own, r)
		})
	}
}

// readProgress records what a process has read. When a read goes back to an
// older value, the record begins again. In each list of writes, all writes
// before the position `upto` are older than a value that the process has read.
type readProgress struct {
	*lastReads
	piece     int32
	stamp, by []int32 // by list of writes: the piece to which upto belongs, and the read that set it
	upto      []int32 // by list of writes: the writes before this position are older than a value that was read
}

// checkMonotonicReads counts a violation if read r returned an older value than
// an earlier read of its process. A value is older in two cases. In the first
// case, the process had read this value, and then another value of the key. In
// the second case, the process had read a later write by the writer of this
// value.
func (s *sessions) checkMonotonicReads(r int32) {
	t, b := s.t, &s.back
	key, w := t.ops[r].Key, t.writerOf[r]
	before := b.lastRead(b.piece, key)
	if before >= 0 && t.writerOf[before] != w && s.countWentBack(r, before, w) {
		b.piece++
	}
	b.add(t, b.piece, r)
	if w < 0 {
		return
	}
	b.advance(t.writes.indexOf(key, t.chain[w]), t.pos[w], r)
	if from := t.branch[t.chain[w]]; from >= 0 { // a crashed write is newer than what its process had done before
		b.advance(t.writes.indexOf(key, t.chain[from]), t.pos[from]+1, r)
	}
}

func (b *readProgress) advance(list, upto, by int32) {
	if list >= 0 && (b.stamp[list] != b.piece || b.upto[list] < upto) {
		b.stamp[list], b.upto[list], b.by[list] = b.piece, upto, by
	}
}

// countWentBack reports whether read r went back to an older value, and counts
// the violation. `before` is the previous read of the key, which returned
// another value. w is the write whose value r returned.
func (s *sessions) countWentBack(r, before, w int32) bool {
	t, b := s.t, &s.back
	if w == initial {
		s.mr.add(t, r, 3, func() violation {
			return newViolation(MonotonicReads, r, []int32{t.writerOf[before], before, r},
				"{%d} returned the value of {%d}; its later {.%d} returned the initial value again", before, t.writerOf[before], r)
		})
		return true
	}
	if list := t.writes.indexOf(t.ops[r].Key, t.chain[w]); b.stamp[list] == b.piece && t.pos[w] < b.upto[list] {
		s.mr.add(t, r, 4, func() violation {
			by := b.by[list]
			return newViolation(MonotonicReads, r, []int32{w, t.writerOf[by], by, r},
				"{%d} came before its {.%d}, whose value {%d} returned; after that, {%d} returned the older value", w, t.writerOf[by], by, r)
		})
		return true
	}
	first := b.firstOf(b.piece, w)
	if first < 0 {
		return false
	}
	s.mr.add(t, r, 5, func() violation {
		if t.writerOf[before] < 0 {
			return newViolation(MonotonicReads, r, []int32{w, first, before, r},
				"{%d} returned the value of {%d}; its later {.%d} returned the initial value, and its {.%d} the written value again", first, w, before, r)
		}
		return newViolation(MonotonicReads, r, []int32{w, t.writerOf[before], first, before, r},
			"{%d} returned the value of {%d}; then its {.%d} returned the newer value of {%d}; then its {.%d} returned the first value again", first, w, before, t.writerOf[before], r)
	})
	return true
}

// checkPiece begins a new piece if r went back to an older value. If r did not
// go back, checkPiece checks monotonic-writes.
func (s *sessions) checkPiece(r int32) {
	t := s.t
	w := t.writerOf[r]
	before := s.last.lastRead(s.piece, t.ops[r].Key)
	if before >= 0 && t.writerOf[before] != w && (w == initial || s.last.firstOf(s.piece, w) >= 0) {
		s.piece++
	} else {
		s.checkMonotonicWrites(r, before, w)
	}
	s.of[r] = s.piece
	s.last.add(t, s.piece, r)
	if w >= 0 {
		s.seen.observe(t, s.piece, w, r)
	}
}

// checkMonotonicWrites counts a violation if read r returned an old value,
// although a newer write was visible. If a process saw a write, the earlier
// writes of the same writer are visible too.
func (s *sessions) checkMonotonicWrites(r, before, w int32) {
	t, key := s.t, s.t.ops[r].Key
	from, to := t.writes.rangeOf(key)
	if w == initial {
		for l := from; l < to; l++ {
			first := t.writes.ops[l][0]
			if by := s.seen.seenBy(s.piece, first, t); by >= 0 {
				s.mw.add(t, r, 4, func() violation { return s.missingWriteViolation(r, first, by) })
				return
			}
		}
		return
	}
	if later := t.nextWriteOnKey(w); later >= 0 {
		if by := s.seen.seenBy(s.piece, later, t); by >= 0 {
			s.mw.add(t, r, 5, func() violation { return s.missingWriteViolation(r, later, by) })
			return
		}
	}
	if before < 0 || t.writerOf[before] == w || s.last.firstOf(s.piece, w) >= 0 {
		return
	}
	if by := s.seen.seenBy(s.piece, w, t); by >= 0 && t.pos[by] <= t.pos[before] {
		s.mw.add(t, r, 6, func() violation {
			seen := t.writerOf[by]
			return newViolation(MonotonicWrites, r, []int32{w, seen, by, t.writerOf[before], before, r},
				"{%d} returned the value of {%d}, which came after its {.%d}, so that write was visible too; then {%d} returned another value, and {%d} returned the visible one", by, seen, w, before, r)
		})
	}
}

// missingWriteViolation describes a read r that returned an old value, although
// the write `newerWrite` was visible. The newer write was visible because of
// the earlier read `by`. This read had returned the value of the newer write,
// or of a later write by the same process.
func (s *sessions) missingWriteViolation(r, newerWrite, by int32) violation {
	t := s.t
	seen, w := t.writerOf[by], t.writerOf[r]
	found := "the initial value"
	if w >= 0 {
		found = "the older value, which the writer had already replaced"
	}
	if seen == newerWrite {
		return newViolation(MonotonicWrites, r, []int32{w, newerWrite, by, r},
			"{%d} returned the value of {%d}; its later {.%d} returned %s", by, newerWrite, r, found)
	}
	return newViolation(MonotonicWrites, r, []int32{w, newerWrite, seen, by, r},
		"{%d} returned the value of {%d}, which came after its {.%d}; but after that, {%d} returned %s", by, seen, newerWrite, r, found)
}

// nextWriteOnKey returns the next write of the same chain to the key of w, or
// -1.
func (t *trace) nextWriteOnKey(w int32) int32 {
	all := t.writes.ops[t.writes.indexOf(t.ops[w].Key, t.chain[w])]
	at := sort.Search(len(all), func(n int) bool { return t.pos[all[n]] > t.pos[w] })
	if at == len(all) {
		return -1
	}
	return all[at]
}

// seenWrites holds the writes that are visible in the current piece. In each
// chain, the visible writes are all writes up to the latest one that the
// process has read.
type seenWrites struct {
	stamp []int32
	grown [][]growth
}

// growth records that a read made further operations of a chain
// visible.
type growth struct {
	upto int32 // number of operations of the chain that are visible since then
	by   int32 // the read that made them visible
}

func (s *seenWrites) observe(t *trace, piece, w, by int32) {
	s.extend(piece, t.chain[w], t.pos[w]+1, by)
	if b := t.branch[t.chain[w]]; b >= 0 {
		s.extend(piece, t.chain[b], t.pos[b]+1, by)
	}
}

func (s *seenWrites) extend(piece, chain, upto, by int32) {
	if s.stamp[chain] != piece {
		s.stamp[chain], s.grown[chain] = piece, s.grown[chain][:0]
	}
	g := s.grown[chain]
	if len(g) == 0 || g[len(g)-1].upto < upto {
		s.grown[chain] = append(g, growth{upto, by})
	}
}

// seenBy returns the read that made a write visible, or -1 if the write is not
// visible.
func (s *seenWrites) seenBy(piece, w int32, t *trace) int32 {
	c := t.chain[w]
	if s.stamp[c] != piece {
		return -1
	}
	g := s.grown[c]
	at := sort.Search(len(g), func(i int) bool { return g[i].upto > t.pos[w] })
	if at == len(g) {
		return -1
	}
	return g[at].by
}
