package search

import "math"

// maxCompared is the maximum number of earlier operations with which findTwins
// compares each operation.
const maxCompared = 64

// findTwins finds completed operations that overlap and do the same. In every
// linearization, two such twins can change places. So the search need only try
// the twin that returned first. Twins get the same number in s.kind, and other
// operations have 0. If there are no twins, s.kind stays nil.
func (s *Search[S]) findTwins() {
	if s.p.Twins == nil {
		return
	}
	next := int32(1)
	var open []int32
	for i := range s.n {
		if s.p.Trusted && s.reads[i] || s.op(i).Optional {
			continue
		}
		kept := open[:0]
		twin := none
		for _, j := range open {
			if s.op(j).Return < s.op(i).Call {
				continue
			}
			kept = append(kept, j)
			if twin == none && s.p.Twins(s.at[j], s.at[i]) {
				twin = j
			}
		}
		open = kept
		if len(open) < maxCompared {
			open = append(open, i)
		}
		if twin == none {
			continue
		}
		if s.kind == nil {
			s.kind = make([]int32, s.n)
		}
		if s.kind[twin] == 0 {
			s.kind[twin] = next
			next++
		}
		s.kind[i] = s.kind[twin]
	}
}

// hasEarlierTwin reports whether a remaining twin of operation i returned before
// i. `end` is the end of the window. The twin must not leave the reads of the trail
// less room than i does, see doubtReads.
func (s *Search[S]) hasEarlierTwin(i, end int32) bool {
	if s.kind == nil || s.kind[i] == 0 {
		return false
	}
	latest := int64(math.MaxInt64)
	if n := len(s.spans); n > 0 {
		latest = max(s.spans[n-1].call, s.op(i).Call)
	}
	for j := s.calls.first(); j < end; j = s.calls.next[j] {
		if s.kind[j] == s.kind[i] && s.rank[j] < s.rank[i] && s.op(j).Call <= latest {
			return true
		}
	}
	return false
}

// findCrashedTwins groups crashed operations that do the same into classes. If
// the search can take an operation of a class, it can also take any operation
// of this class that was called earlier. So the search takes the operations of
// a class in the order of their calls.
func (s *Search[S]) findCrashedTwins() {
	crashed := s.at[s.n:]
	s.class, s.turn = make([]int32, len(crashed)), make([]int32, len(crashed))
	first := map[any]int{} // the first operation of each class
	for k, op := range crashed {
		var name any
		if s.p.Twins != nil {
			name = s.p.Class(op)
		}
		if f, ok := first[name]; ok && name != nil && s.p.Twins(crashed[f], op) {
			s.class[k] = s.class[f]
			s.turn[k] = s.used[s.class[f]]
			s.used[s.class[f]]++
			continue
		}
		first[name] = k
		s.class[k] = int32(len(s.used))
		s.used = append(s.used, 1)
	}
	clear(s.used)
}
