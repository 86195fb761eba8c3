package search

// takeCrashed takes the crashed operation k, counted from 0.
func (s *Search[S]) takeCrashed(k int32) {
	s.crashed.remove(k)
	s.used[s.class[k]]++
	if u := s.subsets; u == nil {
		s.taken.toggle(s.n + k)
	} else {
		u.sets = append(u.sets, set{u.current, k})
		u.current = int32(len(u.sets) - 1)
		u.byOp[k] = u.current
	}
}

func (s *Search[S]) restoreCrashed(k int32) {
	s.crashed.restore(k)
	s.used[s.class[k]]--
	if u := s.subsets; u == nil {
		s.taken.toggle(s.n + k)
	} else {
		u.current, u.byOp[k] = u.sets[u.current].rest, 0
	}
}

// subsets keeps the crashed operations of configurations out of their keys. An
// entry of the memo then also covers the configurations that have used up more
// crashed operations to get to the same place.
type subsets struct {
	sets    []set   // number 0 is the empty set
	current int32   // the set of the trail
	byOp    []int32 // the set that the operation completed in the trail, or 0
	ofEntry []int32 // by entry of the memo
}

// set is a crashed operation, added to the set with the number `rest`.
type set struct{ rest, op int32 }

func (u *subsets) covers(entry uint32) bool {
	for n := u.ofEntry[entry]; n != 0 && u.byOp[u.sets[n].op] != n; n = u.sets[n].rest {
		if u.byOp[u.sets[n].op] == 0 {
			return false
		}
	}
	return true
}

func (s *Search[S]) followsCrashed() bool { return len(s.trail) > 0 && s.trail[len(s.trail)-1] >= s.n }

// isRedundant reports whether the search can skip operation o in the current
// configuration. The search can skip o only if the last operation taken is a
// crashed operation c. `next` is the state after c and o.
//
// There are two reasons to skip o:
//
//   - If the search takes o without c, it also reaches the state `next`. So c
//     is superfluous. The search need not find linearizations with superfluous
//     crashed operations, because there is always one without them.
//   - o is completed, and the order o, c also leads to the state `next`. Then
//     it is enough to try this other order.
//
// So the search takes a crashed operation only if a completed operation
// directly after it needs the effect of the crashed operation. Several crashed
// operations can come in a row. If a read needs the effect, the read is the
// last operation taken, so isRedundant returns false. The second reason does not
// apply if o crashed. If both operations crashed, the search might skip each of
// the two orders because it expects to try the other one.
//
// The memo skips configurations too. But if there is a linearization, the
// search still finds one. To prove this, suppose that the search fails,
// although it visited a configuration from which the remaining operations have
// a legal order. There may be several such configurations. Take those with the
// fewest crashed operations, counting both the operations taken and the
// operations in the legal order. Of these configurations, take one with the
// fewest remaining operations. Let x be the first operation in the legal order
// of its remaining operations.
//
// The search skipped x, because otherwise it would have visited a configuration
// with fewer remaining operations. The first reason for skipping did not apply,
// because the order has as few crashed operations as possible. So the second
// reason applied: x is completed, and can move to a place before the crashed
// operations that were taken last, as far as isRedundant allows. The search
// tried x at that earlier place. After x, it tried the crashed operations that
// x had moved past, because none of them is superfluous. So the search did
// visit a configuration with fewer remaining operations, which is a
// contradiction.
func (s *Search[S]) isRedundant(o int32, next S) bool {
	if !s.followsCrashed() {
		return false
	}
	s.steps++
	if s.leadsTo(next, len(s.frames)-2, nil, o) {
		return true
	}
	if o >= s.n {
		return false
	}
	without := s.buffer
	for _, state := range without {
		s.buffer = s.p.Step(s.buffer, state, s.at[s.trail[len(s.trail)-1]])
	}
	return s.contains(s.buffer[len(without):], next) || !s.p.Trusted && s.isWasteful(o, next, 2)
}

// longestRow is the number of crashed operations that isWasteful looks back.
const longestRow = 8

// isWasteful reports whether operation o also leads to `next` if one of the
// crashed operations directly before it is left out. It tries those that are at
// least `back` places before o. This matters if a state is a set of possible
// states: each crashed operation adds some, and o removes them again.
func (s *Search[S]) isWasteful(o int32, next S, back int) bool {
	for n := 1; n <= min(longestRow, len(s.trail)) && s.trail[len(s.trail)-n] >= s.n; n++ {
		if n < back {
			continue
		}
		s.steps += int64(n)
		if s.leadsTo(next, len(s.frames)-1-n, s.trail[len(s.trail)-n+1:], o) {
			return true
		}
	}
	return false
}

// leadsTo reports whether the operations of a row, and then o, can lead from the
// state of a frame to `next`. It leaves all that they lead to in s.buffer.
func (s *Search[S]) leadsTo(next S, frame int, row []int32, o int32) bool {
	state := s.frames[frame].state
	for _, c := range row {
		s.buffer = s.p.Step(s.buffer[:0], state, s.at[c])
		if len(s.buffer) > 0 {
			state = s.buffer[0]
		}
	}
	s.buffer = s.p.Step(s.buffer[:0], state, s.at[o])
	return s.contains(s.buffer, next)
}

func (s *Search[S]) contains(states []S, want S) bool {
	for _, state := range states {
		if s.p.Equal(state, want) {
			return true
		}
	}
	return false
}
