package consistency

import (
	"context"
	"slices"
)

// follower decides writes-follow-reads. The package comment explains pieces and
// visible writes. Within a piece, two kinds of writes are visible: those that
// the process read, and everything that had been read in the causal past of
// these writes. There are two kinds of violations:
//
//   - A write was visible, but a read returned another value. A later read then
//     returned the value of that write.
//   - A read returned a value although a newer write was visible. A write is
//     newer than a value if the value had been read in the causal past of the
//     write.
type follower struct {
	c      *causality
	s      *sessions
	tally  *tally
	known  []int32      // the causal past of the writes that were read in this piece, as a clock
	behind [][]int32    // by key: the causal past of the visible writes to the key, as a clock
	stamp  []int32      // by key: the piece to which `any` and `behind` belong
	at     []int32      // by list of reads: the values of the reads before this index are visible
	atOf   []int32      // by list of reads: the piece to which `at` belongs
	since  []visibility // by write
	any    []int32      // by key: a visible write
	first  [][]int32    // by write: the first operation of each chain that read its value
	work   int64        // number of clock entries merged so far
	asked  int64        // the value of work when the time was last checked
}

// visibility says to which read of a piece a write was visible first.
type visibility struct {
	piece, at int32 // at: the position of this first read
}

// judgeFollows returns the violations of writes-follow-reads. If judgeFollows
// returns an error, the tally has the violations that were found before the
// error.
func judgeFollows(ctx context.Context, c *causality, s *sessions, keys int) (*tally, error) {
	t := c.t
	f := &follower{
		c: c, s: s, tally: newTally(WritesFollowReads), known: make([]int32, c.k),
		behind: make([][]int32, keys), stamp: make([]int32, keys), any: make([]int32, keys),
		at: make([]int32, len(t.reads.ops)), atOf: make([]int32, len(t.reads.ops)),
		since: make([]visibility, len(t.ops)), first: firstReaders(t),
	}
	l := newLastReads(t, keys)
	piece := int32(0)
	for i := range t.chains {
		for n, r := range t.sessionOps(i) {
			if err := f.checkLimits(ctx, n); err != nil {
				return f.tally, err
			}
			if s.of[r] == 0 {
				continue
			}
			if s.of[r] != piece {
				piece = s.of[r]
				clear(f.known)
			}
			f.checkRead(r, piece, l.lastRead(piece, t.ops[r].Key))
			l.add(t, piece, r)
		}
	}
	return f.tally, nil
}

// If there is a violation, judgeFollows stops counting after it has merged
// maxCounting clock entries.
const maxCounting = 1 << 31

// checkLimits returns an error if the time is up, or if it takes too long to
// count the violations. Counting is slow if reads go back to older values again
// and again. The model is already refuted then, so an exact count is not worth
// the effort.
func (f *follower) checkLimits(ctx context.Context, n int) error {
	if f.tally.count > 0 && f.work > maxCounting {
		return errWork
	}
	if n&255 == 0 || f.work-f.asked > 1<<24 {
		f.asked = f.work
		return ctx.Err()
	}
	return nil
}

// firstReaders returns, for each write, the first operation of each chain that
// read its value.
func firstReaders(t *trace) [][]int32 {
	first := make([][]int32, len(t.ops))
	for _, all := range t.reads.ops {
		for _, r := range all {
			w := t.writerOf[r]
			if n := len(first[w]); n == 0 || t.chain[first[w][n-1]] != t.chain[r] {
				first[w] = append(first[w], r)
			}
		}
	}
	return first
}

// checkRead checks whether read r shows a violation. `before` is the previous
// read of the same key in the piece, or -1.
func (f *follower) checkRead(r, piece, before int32) {
	t := f.c.t
	key, w := t.ops[r].Key, t.writerOf[r]
	if w >= 0 {
		f.mergePast(f.known, w)
	}
	if f.stamp[key] != piece {
		f.stamp[key], f.any[key] = piece, -1
		if f.behind[key] == nil {
			f.behind[key] = make([]int32, f.c.k)
		}
		clear(f.behind[key])
	}
	f.markFurtherWrites(key, piece, t.pos[r])
	if w == initial {
		if gone := f.any[key]; gone >= 0 {
			f.tally.add(t, r, f.c.g.smallestWitness(4), func() violation { return f.staleReadViolation(r, gone, piece) })
		}
		return
	}
	f.markVisible(key, w, piece, t.pos[r])
	if before >= 0 && t.writerOf[before] != w && f.since[w].at <= t.pos[before] {
		f.tally.add(t, r, f.c.g.smallestWitness(6), func() violation { return f.reappearedViolation(r, before, piece) })
		return
	}
	for _, reader := range f.first[w] {
		if t.pos[reader] < f.behind[key][t.chain[reader]] {
			f.tally.add(t, r, f.c.g.smallestWitness(5), func() violation { return f.staleReadViolation(r, f.visibleSuccessor(key, w, piece), piece) })
			return
		}
	}
}

// markFurtherWrites marks further writes to a key as visible. A write is marked
// if its value was read in the causal past of the piece's earlier reads.
func (f *follower) markFurtherWrites(key, piece, at int32) {
	t := f.c.t
	from, to := t.reads.rangeOf(key)
	for l := from; l < to; l++ {
		upto := f.known[t.reads.chain[l]]
		if upto == 0 {
			continue
		}
		if f.atOf[l] != piece {
			f.atOf[l], f.at[l] = piece, 0
		}
		all := t.reads.ops[l]
		for int(f.at[l]) < len(all) && t.pos[all[f.at[l]]] < upto {
			f.markVisible(key, t.writerOf[all[f.at[l]]], piece, at)
			f.at[l]++
			f.work += 8 // about as much work as merging this many clock entries
		}
	}
}

func (f *follower) markVisible(key, w, piece, at int32) {
	if f.since[w].piece != piece {
		f.since[w] = visibility{piece, at}
		f.any[key] = w
		f.mergePast(f.behind[key], w)
	}
}

// mergePast adds a write and its causal past to the clock `into`.
func (f *follower) mergePast(into []int32, w int32) {
	t := f.c.t
	f.work += int64(len(into))
	if into[t.chain[w]] <= t.pos[w] { // a clock that has a write also has its past
		mergeClock(into, f.c.clockOf(w))
		into[t.chain[w]] = t.pos[w] + 1
	}
}

// visibleSuccessor returns a visible write whose process had read w before this
// write.
func (f *follower) visibleSuccessor(key, w, piece int32) int32 {
	t := f.c.t
	from, to := t.writes.rangeOf(key)
	for l := from; l < to; l++ {
		for _, other := range t.writes.ops[l] {
			if other != w && f.since[other].piece == piece && f.hadRead(other, w) {
				return other
			}
		}
	}
	return -1
}

func (f *follower) hadRead(other, w int32) bool {
	return slices.ContainsFunc(f.first[w], func(r int32) bool { return r == other || f.c.comesBefore(r, other) })
}

// visibilityPath returns a path that shows why a write was visible to r within
// the piece. There are two possible reasons: the process had read the write w,
// or it had read another write by a process that had read w before.
func (f *follower) visibilityPath(w, r, piece int32) []edge {
	t := f.c.t
	for _, by := range t.chains[t.chain[r]][:t.pos[r]+1] {
		if f.s.of[by] != piece || t.writerOf[by] < 0 {
			continue
		}
		var way []edge
		if t.writerOf[by] != w {
			way = f.readPath(t.writerOf[by], w)
			if way == nil {
				continue
			}
		}
		way = append(way, edge{t.writerOf[by], by, -1, readFrom})
		if by != r {
			way = append(way, edge{by, r, -1, program})
		}
		return way
	}
	return nil
}

// readPath returns a path from w to `other` whose first step is a read of w.
func (f *follower) readPath(other, w int32) []edge {
	if !f.hadRead(other, w) {
		return nil
	}
	g := f.c.g
	return g.findPath(w, other, func(n int32) bool { return g.Edges[n].from != w || g.Edges[n].kind == readFrom })
}

// staleReadViolation describes a read r that returned an old value, although
// the write `newerWrite` was visible.
func (f *follower) staleReadViolation(r, newerWrite, piece int32) violation {
	w := f.c.t.writerOf[r]
	second := f.visibilityPath(newerWrite, r, piece)
	ops := append(opsOnPath(second), r, w)
	if w < 0 {
		return newViolation(WritesFollowReads, r, ops, "%s, which still returned the initial value", describePath(second))
	}
	first := f.readPath(newerWrite, w)
	return newViolation(WritesFollowReads, r, append(ops, opsOnPath(first)...), "%s; %s, which returned the older value", describePath(first), describePath(second))
}

// reappearedViolation describes a read r that returned the value of a write
// which had been visible before. Although this write was visible, the earlier
// read `before` had returned another value.
func (f *follower) reappearedViolation(r, before, piece int32) violation {
	t := f.c.t
	w := t.writerOf[r]
	way := f.visibilityPath(w, before, piece)
	return newViolation(WritesFollowReads, r, append(opsOnPath(way), r, before, t.writerOf[before], w),
		"%s, which returned another value; its later {.%d} returned the value that was visible before", describePath(way), r)
}
