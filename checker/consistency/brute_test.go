package consistency

import (
	"math/rand/v2"
	"slices"
)

// brute decides the models for a small history directly from the definitions,
// by trying all orders.
type brute struct {
	ops    []Op
	init   []int32
	from   []int // the write that each operation read; -1: none, or the answer was not seen; -2: initial value; -3: thin air
	po, co [][]bool
	lost   bool // co is cyclic
	thin   bool
}

func newBrute(ops []Op, init []int32) *brute {
	b := &brute{init: init}
	b.ops = keepSeen(ops, init)
	n := len(b.ops)
	b.from, b.po, b.co = make([]int, n), square(n), square(n)
	for i, o := range b.ops {
		b.from[i] = -1
		if o.See != None && !o.Crashed {
			b.from[i] = b.source(o)
			b.thin = b.thin || b.from[i] == -3
		}
		for j, p := range b.ops {
			b.po[i][j] = o.Process == p.Process && o.Return < p.Call
		}
	}
	for i := range n {
		copy(b.co[i], b.po[i])
	}
	for i, w := range b.from {
		if w >= 0 {
			b.co[w][i] = true
		}
	}
	close3(b.co)
	for i := range n {
		b.lost = b.lost || b.co[i][i]
	}
	return b
}

func keepSeen(ops []Op, init []int32) []Op {
	keep := make([]bool, len(ops))
	for again := true; again; {
		again = false
		for i, o := range ops {
			k := !o.Crashed
			for j, r := range ops {
				k = k || j != i && keep[j] && r.See != None && r.See == o.Set && r.Key == o.Key && init[o.Key] != o.Set
			}
			again = again || k != keep[i]
			keep[i] = k
		}
	}
	var out []Op
	for i, o := range ops {
		if keep[i] {
			out = append(out, o)
		}
	}
	return out
}

func (b *brute) source(o Op) int {
	if o.See == b.init[o.Key] {
		return -2
	}
	for j, w := range b.ops {
		if w.Set == o.See && w.Key == o.Key {
			return j
		}
	}
	return -3
}

func square(n int) [][]bool {
	m := make([][]bool, n)
	for i := range m {
		m[i] = make([]bool, n)
	}
	return m
}

func close3(m [][]bool) {
	for k := range m {
		for i := range m {
			for j := range m {
				m[i][j] = m[i][j] || m[i][k] && m[k][j]
			}
		}
	}
}

// hasLegalOrder reports whether the operations in `use` have an order that
// agrees with `before`. In this order, each operation for which `legal` returns
// true must find the latest write.
func (b *brute) hasLegalOrder(use []bool, before [][]bool, legal func(i int) bool) bool {
	done := make([]bool, len(b.ops))
	now := slices.Repeat([]int{-2}, len(b.init))
	var try func() bool
	try = func() bool {
		all := true
		for i, o := range b.ops {
			if !use[i] || done[i] {
				continue
			}
			all = false
			ready := true
			for j := range b.ops {
				ready = ready && !(use[j] && !done[j] && before[j][i])
			}
			if !ready || b.from[i] != -1 && legal(i) && now[o.Key] != b.from[i] {
				continue
			}
			was := now[o.Key]
			done[i] = true
			if o.Set != None {
				now[o.Key] = i
			}
			if try() {
				return true
			}
			done[i], now[o.Key] = false, was
		}
		return all
	}
	return try()
}

func (b *brute) processes() [][]int {
	by := map[int32][]int{}
	for i, o := range b.ops {
		if !o.Crashed {
			by[o.Process] = append(by[o.Process], i)
		}
	}
	var out [][]int
	for _, p := range by {
		out = append(out, p)
	}
	return out
}

func (b *brute) sequential() bool {
	from := slices.Clone(b.from)
	defer func() { b.from = from }()
	b.from = slices.Clone(from)
	for i, o := range b.ops { // a crashed compare-and-set that took effect must have found its value
		if o.Crashed && o.See != None {
			b.from[i] = b.source(o)
			if b.from[i] == -3 {
				return false
			}
		}
	}
	return b.hasLegalOrder(slices.Repeat([]bool{true}, len(b.ops)), b.po, func(int) bool { return true })
}

func (b *brute) pastOf(i int) []bool {
	use := make([]bool, len(b.ops))
	for j := range b.ops {
		use[j] = j == i || b.co[j][i]
	}
	return use
}

func (b *brute) causal() bool {
	for r := range b.ops {
		if b.from[r] != -1 && !b.hasLegalOrder(b.pastOf(r), b.co, func(i int) bool { return i == r }) {
			return false
		}
	}
	return !b.lost
}

func (b *brute) memory() bool {
	if b.lost {
		return false
	}
	for _, p := range b.processes() {
		if !b.hasLegalOrder(b.pastOf(p[len(p)-1]), b.co, func(i int) bool { return slices.Contains(p, i) }) {
			return false
		}
	}
	return true
}

func (b *brute) pram() bool {
	for _, p := range b.processes() {
		use := make([]bool, len(b.ops))
		for i, o := range b.ops {
			use[i] = o.Set != None || slices.Contains(p, i)
		}
		if !b.hasLegalOrder(use, b.po, func(i int) bool { return slices.Contains(p, i) }) {
			return false
		}
	}
	return true
}

// allowsConvergence reports whether causal-convergence allows the history. It
// tries all orders of the operations that agree with the causal order.
func (b *brute) allowsConvergence() bool {
	if b.lost {
		return false
	}
	n := len(b.ops)
	var order []int
	done := make([]bool, n)
	var try func() bool
	try = func() bool {
		if len(order) == n {
			return true
		}
		for i, o := range b.ops {
			ready := !done[i]
			for j := range n {
				ready = ready && (done[j] || !b.co[j][i])
			}
			if !ready {
				continue
			}
			last := -2
			for _, j := range order {
				if b.co[j][i] && b.ops[j].Set != None && b.ops[j].Key == o.Key {
					last = j
				}
			}
			if b.from[i] != -1 && b.from[i] != last {
				continue
			}
			done[i] = true
			order = append(order, i)
			if try() {
				return true
			}
			order = order[:len(order)-1]
			done[i] = false
		}
		return false
	}
	return try()
}

// hasWriteOrder reports whether the writes of each key have an order that
// agrees with `before`. In this order, each of the reads must return the last
// of the writes that it sees.
func (b *brute) hasWriteOrder(reads []int, sees func(r int) []bool, before [][]bool) bool {
	for key := range b.init {
		var writes []int
		for i, o := range b.ops {
			if o.Set != None && int(o.Key) == key {
				writes = append(writes, i)
			}
		}
		ok := false
		permute(writes, 0, func(order []int) bool {
			for i := range order {
				for j := range i {
					if before[order[i]][order[j]] {
						return false
					}
				}
			}
			for _, r := range reads {
				last := -2
				v := sees(r)
				for _, w := range order {
					if v[w] {
						last = w
					}
				}
				if int(b.ops[r].Key) == key && last != b.from[r] {
					return false
				}
			}
			ok = true
			return true
		})
		if !ok {
			return false
		}
	}
	return true
}

func permute(a []int, k int, f func([]int) bool) bool {
	if k == len(a) {
		return f(a)
	}
	for i := k; i < len(a); i++ {
		a[k], a[i] = a[i], a[k]
		if permute(a, k+1, f) {
			return true
		}
		a[k], a[i] = a[i], a[k]
	}
	return false
}

func (b *brute) readsOf(p []int) []int {
	return slices.DeleteFunc(slices.Clone(p), func(i int) bool { return b.from[i] == -1 })
}

func (b *brute) readYourWrites() bool {
	for _, p := range b.processes() {
		own := square(len(b.ops))
		for i := range b.ops {
			for j := range b.ops {
				own[i][j] = b.po[i][j] && b.ops[i].Process == b.ops[p[0]].Process
			}
		}
		for _, r := range b.readsOf(p) { // what the process read before it wrote is older
			for _, i := range p {
				if w := b.from[r]; w >= 0 && w != i && !b.po[i][w] && b.ops[i].Set != None && (i == r || b.po[r][i]) {
					own[w][i] = true
				}
			}
		}
		ok := b.hasWriteOrder(b.readsOf(p), func(r int) []bool {
			v := make([]bool, len(b.ops))
			for i, o := range b.ops {
				v[i] = o.Set != None && b.po[i][r]
			}
			if b.from[r] >= 0 {
				v[b.from[r]] = true
			}
			return v
		}, own)
		if !ok {
			return false
		}
	}
	return true
}

// decidePiece decides one piece of a process. brings gives, for each write, the
// writes that become visible together with it.
func (b *brute) decidePiece(piece []int, brings, before [][]bool) bool {
	return b.hasWriteOrder(piece, func(r int) []bool {
		v := make([]bool, len(b.ops))
		for _, e := range piece {
			if w := b.from[e]; w >= 0 {
				v[w] = true
				for i := range b.ops {
					v[i] = v[i] || brings[i][w]
				}
			}
			if e == r {
				break
			}
		}
		return v
	}, before)
}

// splitReads divides the reads of a process into pieces.
func (b *brute) splitReads(p []int) (pieces [][]int) {
	none := square(len(b.ops))
	for _, r := range b.readsOf(p) {
		if n := len(pieces); n > 0 && b.decidePiece(append(slices.Clone(pieces[n-1]), r), none, none) {
			pieces[n-1] = append(pieces[n-1], r)
		} else {
			pieces = append(pieces, []int{r})
		}
	}
	return pieces
}

func (b *brute) monotonicReads() bool {
	none := square(len(b.ops))
	for _, p := range b.processes() {
		if !b.decidePiece(b.readsOf(p), none, b.writesInOrder()) {
			return false
		}
	}
	return true
}

// readsWhole reports whether the reads of every process form a single piece.
func (b *brute) readsWhole() bool {
	return !slices.ContainsFunc(b.processes(), func(p []int) bool { return len(b.splitReads(p)) > 1 })
}

func (b *brute) writesInOrder() [][]bool {
	before := square(len(b.ops))
	for i := range b.ops {
		for j := range b.ops {
			before[i][j] = b.po[i][j] && b.ops[i].Set != None && b.ops[j].Set != None
		}
	}
	return before
}

func (b *brute) eachPiece(f func(piece []int) bool) bool {
	for _, p := range b.processes() {
		for _, piece := range b.splitReads(p) {
			if !f(piece) {
				return false
			}
		}
	}
	return true
}

func (b *brute) monotonicWrites() bool {
	before := b.writesInOrder()
	return b.eachPiece(func(piece []int) bool { return b.decidePiece(piece, before, before) })
}

func (b *brute) writesFollowReads() bool {
	d := square(len(b.ops))
	for r, w := range b.from {
		for j, o := range b.ops {
			if w >= 0 && o.Set != None && (b.po[r][j] || r == j) {
				d[w][j] = true
			}
		}
	}
	close3(d)
	for i := range d {
		if d[i][i] {
			return false
		}
	}
	return b.eachPiece(func(piece []int) bool { return b.decidePiece(piece, d, d) })
}

func (b *brute) allows(model string) bool {
	switch {
	case b.thin:
		return false
	case model == Sequential:
		return b.sequential()
	case model == CausalMemory:
		return b.memory()
	case model == CausalConvergence:
		return b.allowsConvergence()
	case model == Causal:
		return b.causal()
	case model == PRAM:
		return b.pram()
	case model == ReadYourWrites:
		return b.readYourWrites()
	case model == MonotonicReads:
		return b.monotonicReads()
	case model == MonotonicWrites:
		return b.monotonicWrites()
	}
	return b.writesFollowReads()
}

// randomOps returns a history of 2 to 10 operations, with up to 3 processes and
// 3 keys. A process may continue after a crash. Each process reads from its own
// replica, which receives writes late and mostly in order. In half of the
// histories, a replica keeps the value that was written last, whatever arrives.
// At the end, the answers of some reads are changed.
func randomOps(r *rand.Rand) ([]Op, []int32) {
	keys, procs := 1+r.IntN(3), 1+r.IntN(3)
	latest := r.IntN(2) == 0
	init := slices.Repeat([]int32{0}, keys)
	crash := []float64{0, 0, .15, .3}[r.IntN(4)]
	order := r.Float64() // how often a replica first receives the oldest write
	change := r.Float64() * .5
	var ops []Op
	written := make([][]int32, keys)
	type replica struct {
		now  []int32
		left []int // operations that the replica has not received
	}
	reps := make([]replica, procs)
	for p := range reps {
		reps[p].now = slices.Clone(init)
	}
	n := 2 + r.IntN(9)
	clock := int64(0)
	free := make([]int64, procs)
	for i := range n {
		p, key := r.IntN(procs), int32(r.IntN(keys))
		rep := &reps[p]
		for len(rep.left) > 0 && r.IntN(3) > 0 {
			at := 0
			if r.Float64() > order {
				at = r.IntN(len(rep.left))
			}
			o := ops[rep.left[at]]
			if !latest || rep.now[o.Key] < o.Set {
				rep.now[o.Key] = o.Set
			}
			rep.left = slices.Delete(rep.left, at, at+1)
		}
		clock++
		call := max(clock, free[p])
		o := Op{Process: int32(p), Key: key, See: None, Set: None, Call: call, Return: call + int64(r.IntN(2)), Note: int32(i)}
		free[p] = o.Return + 1
		clock = call
		verb := r.IntN(8)
		if verb < 4 || verb == 7 {
			o.See = rep.now[key]
			if r.Float64() < change && len(written[key]) > 0 {
				o.See = append(written[key], 0)[r.IntN(len(written[key])+1)]
			}
			if r.IntN(200) == 0 {
				o.See = 1 + int32(r.IntN(n))
			}
		}
		if verb >= 4 {
			o.Set = int32(i) + 1
			written[key] = append(written[key], o.Set)
			rep.now[key] = o.Set
			for q := range reps {
				if q != p {
					reps[q].left = append(reps[q].left, i)
				}
			}
		}
		if r.Float64() < crash {
			o.Crashed, o.Return = true, Never
		}
		ops = append(ops, o)
	}
	slices.SortStableFunc(ops, func(a, b Op) int { return int(a.Call - b.Call) })
	return ops, init
}
