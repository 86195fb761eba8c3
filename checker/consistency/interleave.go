package consistency

import (
	"cmp"
	"context"
	"errors"
	"slices"
)

// step is an operation that need not show which write it saw.
type step struct {
	Op
	unequal bool // it found another value than See
}

// accepts reports whether the step can happen while its register has a value.
func (s *step) accepts(value int32) bool { return s.See == None || (s.See == value) != s.unequal }

var errNoOrder = errors.New("no order explains the answers")

// interleaving searches for a sequential order of steps: it takes the next operation of
// some process, and goes back if no process can go on.
//
// A read is taken as soon as its answer is right, which loses no order. So only writes are
// choices. A crashed write is taken only directly before an operation that needs it.
type interleaving struct {
	steps     []step    // with keys and values numbered from 0, so that no two keys share a value
	processes [][]int32 // the answered steps of each process
	crashed   []crash
	start     []int32 // by key: its initial value
	values    int

	next    []int32 // by process: how many of its steps are taken
	taken   []bool  // by step
	left    int     // answered steps that are not taken
	now     []int32 // by key: its value
	readers []int32 // by value: the answered steps that still must find it
	writers []int32 // by value: the steps that can still write it
	trail   []move
	state   fingerprint
}

// crash is a crashed write. It can happen once its process has taken `after` steps.
type crash struct{ step, process, after int32 }

// move is a step that was taken, with the value that its key had before.
type move struct{ step, before int32 }

// fingerprint is the XOR of the hashes of the steps that are taken, and of the current
// values. With 128 bits, two states of one search practically never share it.
type fingerprint [2]uint64

func (f *fingerprint) toggle(n int) {
	mix := func(x uint64) uint64 { // splitmix64
		x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
		x = (x ^ x>>27) * 0x94d049bb133111eb
		return x ^ x>>31
	}
	x := uint64(n+1) * 0x9e3779b97f4a7c15
	f[0] ^= mix(x)
	f[1] ^= mix(x ^ 0xd1b54a32d192ed03)
}

// numbering gives numbers from 0 to things, in the order in which it meets them.
type numbering[T comparable] map[T]int32

func (n numbering[T]) of(thing T) (number int32, isNew bool) {
	number, known := n[thing]
	if !known {
		number = int32(len(n))
		n[thing] = number
	}
	return number, !known
}

// newInterleaving prepares a search. The steps are sorted by Call.
func newInterleaving(steps []step, init []int32) *interleaving {
	s := &interleaving{steps: slices.Clone(steps)}
	keys, processes, values := numbering[int32]{}, numbering[int32]{}, numbering[keyValue]{}
	for i := range s.steps {
		o, key := &s.steps[i], steps[i].Key
		valueOf := func(v int32) int32 {
			if v != None {
				v, _ = values.of(keyValue{key, v})
			}
			return v
		}
		var isNew bool
		o.Key, isNew = keys.of(key)
		if isNew {
			s.start = append(s.start, valueOf(init[key]))
		}
		o.Process, isNew = processes.of(o.Process)
		if isNew {
			s.processes = append(s.processes, nil)
		}
		o.See, o.Set = valueOf(o.See), valueOf(o.Set)
		if o.Crashed {
			s.crashed = append(s.crashed, crash{int32(i), o.Process, int32(len(s.processes[o.Process]))})
		} else {
			s.processes[o.Process] = append(s.processes[o.Process], int32(i))
		}
	}
	s.values = len(values)
	return s
}

// find returns the positions of the steps that happen, in a sequential order. The error is
// errNoOrder if there is none, and errSearch if the patience ran out.
//
// Most systems keep their writes close to real time. So the first attempts let a write
// overtake only operations that ended shortly before it. The last attempt has no such lead.
func (s *interleaving) find(ctx context.Context, patience int, memory int64) (order []int32, err error) {
	span := s.steps[len(s.steps)-1].Call - s.steps[0].Call
	for lead := int64(0); lead < span; lead = max(4*lead, 1+4*span/int64(len(s.steps))) {
		order, err = s.attempt(ctx, lead, patience, memory)
		if err == nil || ctx.Err() != nil {
			return order, err
		}
	}
	return s.attempt(ctx, span, patience, memory)
}

// choice is a place where the search can take one of several writes.
type choice struct {
	trail int // the length of the trail
	tried int
}

// attempt is a depth-first search. It gives up after `patience` dead ends in a row that
// did not get further than an earlier one.
func (s *interleaving) attempt(ctx context.Context, lead int64, patience int, memory int64) ([]int32, error) {
	const bytesEach = 48 // of a dead end in the map
	s.reset()
	s.takeReads()
	dead := map[fingerprint]bool{}
	choices := []choice{{trail: len(s.trail)}}
	fewest, stalled := s.left, 0
	var writes []int32
	for turn := 0; s.left > 0; turn++ {
		switch {
		case len(choices) == 0:
			return nil, errNoOrder
		case turn%256 == 0 && ctx.Err() != nil:
			return nil, ctx.Err()
		case stalled > patience:
			return nil, errSearch
		case int64(len(dead))*bytesEach > memory:
			return nil, errSearchMemory
		}
		c := &choices[len(choices)-1]
		s.undoTo(c.trail)
		writes = s.possibleWrites(writes[:0], lead)
		if c.tried == len(writes) {
			if !s.followsCrash() { // after a crash, not all writes were tried
				dead[s.state] = true
			}
			choices = choices[:len(choices)-1]
			stalled++
			continue
		}
		s.take(writes[c.tried])
		c.tried++
		s.takeReads()
		if s.left < fewest {
			fewest, stalled = s.left, 0
		}
		if !dead[s.state] {
			choices = append(choices, choice{trail: len(s.trail)})
		}
	}
	order := make([]int32, len(s.trail))
	for i, m := range s.trail {
		order[i] = m.step
	}
	return order, nil
}

func (s *interleaving) reset() {
	s.next, s.taken = make([]int32, len(s.processes)), make([]bool, len(s.steps))
	s.readers, s.writers = make([]int32, s.values), make([]int32, s.values)
	s.now, s.trail, s.state, s.left = slices.Clone(s.start), nil, fingerprint{}, 0
	for i := range s.steps {
		s.countOpen(&s.steps[i], 1)
	}
}

// countOpen adds a step to the counts of those that are not taken, or removes it.
func (s *interleaving) countOpen(o *step, change int32) {
	if o.Set != None {
		s.writers[o.Set] += change
	}
	if o.Crashed {
		return
	}
	s.left += int(change)
	if o.See != None && !o.unequal {
		s.readers[o.See] += change
	}
}

func (s *interleaving) take(i int32) {
	o := &s.steps[i]
	s.trail = append(s.trail, move{i, s.now[o.Key]})
	s.taken[i] = true
	s.state.toggle(s.values + int(i))
	s.countOpen(o, -1)
	if !o.Crashed {
		s.next[o.Process]++
	}
	if o.Set != None {
		s.store(o.Key, o.Set)
	}
}

func (s *interleaving) undoTo(length int) {
	for _, m := range slices.Backward(s.trail[length:]) {
		o := &s.steps[m.step]
		s.taken[m.step] = false
		s.state.toggle(s.values + int(m.step))
		s.countOpen(o, 1)
		if !o.Crashed {
			s.next[o.Process]--
		}
		s.store(o.Key, m.before)
	}
	s.trail = s.trail[:length]
}

func (s *interleaving) store(key, value int32) {
	s.state.toggle(int(s.now[key]))
	s.state.toggle(int(value))
	s.now[key] = value
}

// heads yields the next step of each process that has one.
func (s *interleaving) heads(yield func(int32) bool) {
	for p, steps := range s.processes {
		if int(s.next[p]) < len(steps) && !yield(steps[s.next[p]]) {
			return
		}
	}
}

func (s *interleaving) takeReads() {
	for p, steps := range s.processes {
		for _, i := range steps[s.next[p]:] {
			if o := &s.steps[i]; o.Set != None || !o.accepts(s.now[o.Key]) {
				break
			}
			s.take(i)
		}
	}
}

// followsCrash reports whether the last step is a crashed write, which nobody has seen yet.
func (s *interleaving) followsCrash() bool {
	return len(s.trail) > 0 && s.steps[s.trail[len(s.trail)-1].step].Crashed
}

// possibleWrites appends the writes that can come next: the answered ones in the order
// of their answers, then the crashed ones.
func (s *interleaving) possibleWrites(writes []int32, lead int64) []int32 {
	due := int64(Never)
	for i := range s.heads {
		due = min(due, s.steps[i].Return)
	}
	possible := func(i int32) bool { return s.steps[i].Call-lead <= due && s.canWrite(&s.steps[i]) }
	for i := range s.heads {
		if possible(i) {
			writes = append(writes, i)
		}
	}
	slices.SortFunc(writes, func(a, b int32) int { return cmp.Compare(s.steps[a].Return, s.steps[b].Return) })
	answered := len(writes)
	for _, c := range s.crashed {
		o := &s.steps[c.step]
		twin := func(i int32) bool { return s.steps[i].See == o.See && s.steps[i].Set == o.Set }
		if s.ready(c) && possible(c.step) && !slices.ContainsFunc(writes[answered:], twin) && s.awaited(o) {
			writes = append(writes, c.step)
		}
	}
	return writes
}

func (s *interleaving) ready(c crash) bool { return !s.taken[c.step] && s.next[c.process] >= c.after }

// canWrite reports whether a step is a write that fits now, and destroys no value that
// is still needed.
func (s *interleaving) canWrite(o *step) bool {
	now := s.now[o.Key]
	if o.Set == None || !o.accepts(now) {
		return false
	}
	if s.followsCrash() && (o.See == None || o.Key != s.steps[s.trail[len(s.trail)-1].step].Key) {
		return false
	}
	others := s.readers[now]
	if o.See != None && !o.Crashed {
		others--
	}
	return others == 0 || s.writers[now] > 0
}

// awaited reports whether a crashed write lets another step go on.
func (s *interleaving) awaited(write *step) bool {
	waits := func(i int32) bool {
		o := &s.steps[i]
		return o.Key == write.Key && !o.accepts(s.now[o.Key]) && o.accepts(write.Set)
	}
	for i := range s.heads {
		if waits(i) {
			return true
		}
	}
	return slices.ContainsFunc(s.crashed, func(c crash) bool { return s.ready(c) && waits(c.step) })
}
