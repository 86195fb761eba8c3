package decide

// scheduler finds an order of the vertices from which the search can begin.
// This order is an execution, or nearly one. The scheduler takes the order in
// which the transactions were completed, and makes two changes. A transaction
// comes after all transactions that must come before it. A transaction that
// overwrites a version also comes after the readers of this version.
type scheduler struct {
	*problem
	in      rows    // by vertex: its predecessors
	current []int32 // by key: the latest version that was placed
	next    []int32 // by key: the first version that has not been placed
	visited []int32 // by version: how many of its readers were placed, or wait for others
	seen    []bool  // by vertex: it was placed, or waits for others
	by      []int32
	depth   int // number of vertices that wait
}

// maxDepth is the maximum number of vertices that may wait for others at the
// same time. If there are more, the scheduler places some vertices later, where
// they are in the wrong order. These errors are allowed, because the search
// corrects the order.
const maxDepth = 100_000

// maxCompared is the maximum number of versions with which placeEarlier compares one.
const maxCompared = 256

// scheduleAll returns all vertices in the order that the scheduler finds.
func (p *problem) scheduleAll(in rows) []int32 {
	s := &scheduler{problem: p, in: in, current: make([]int32, p.Keys), next: make([]int32, p.Keys), seen: make([]bool, p.vertices), by: make([]int32, 0, p.vertices)}
	s.visited = make([]int32, len(p.Versions))
	for v := range p.Versions {
		if p.Versions[v].Writer == None {
			s.current[p.Versions[v].Key] = int32(v)
		}
	}
	for t := range int32(p.Txns) {
		s.placeVertex(s.endOf(t))
	}
	for v := range int32(p.vertices) {
		s.placeVertex(v)
	}
	return s.by
}

func (s *scheduler) placeVertex(v int32) {
	if s.seen[v] || s.depth == maxDepth {
		return
	}
	s.seen[v] = true
	s.depth++
	defer func() { s.depth-- }()
	for _, u := range s.in.Row(v) {
		s.placeVertex(u)
	}
	t := s.txnOf(v)
	if t == None || v != s.endOf(t) {
		s.by = append(s.by, v)
		return
	}
	for _, w := range s.writes.Row(t) {
		s.placeEarlier(w)
	}
	for _, w := range s.writes.Row(t) {
		old := s.current[s.Versions[w].Key]
		for readers, n := s.readers.Row(old), &s.visited[old]; int(*n) < len(readers); {
			*n++
			s.placeVertex(s.beginOf(readers[*n-1]))
		}
	}
	s.by = append(s.by, v)
	for _, w := range s.writes.Row(t) {
		s.current[s.Versions[w].Key] = w
	}
}

// placeEarlier places the writers of versions that seem to be older than
// version v of the same key. It considers only versions that were not placed
// yet, and whose writers have a lower number than the last reader of v.
func (s *scheduler) placeEarlier(v int32) {
	key := s.Versions[v].Key
	versions, next := s.versions.Row(key), &s.next[key]
	for int(*next) < len(versions) && s.seen[s.endOf(s.Versions[versions[*next]].Writer)] {
		*next++
	}
	last := s.lastReader(v)
	for _, w := range versions[*next:min(int(*next)+maxCompared, len(versions))] {
		if s.Versions[w].Writer > last {
			return
		}
		if s.seemsBefore(w, v) {
			s.placeVertex(s.endOf(s.Versions[w].Writer))
		}
	}
}

// seemsBefore reports whether version v seems to be older than w. If real time
// does not show their order, it chooses the order in which the transactions
// have to move less.
func (s *scheduler) seemsBefore(v, w int32) bool {
	a, b := s.Versions[v].Writer, s.Versions[w].Writer
	if s.EndedBefore != nil && s.EndedBefore[a] > b {
		return false
	}
	return s.lastReader(v)-b < s.lastReader(w)-a
}

// lastReader returns the last transaction that reads a version and was not
// placed yet. If there is no such transaction, it returns the writer of the
// version.
func (s *scheduler) lastReader(v int32) int32 {
	last := s.Versions[v].Writer
	for _, r := range s.readers.Row(v) {
		if !s.seen[s.beginOf(r)] {
			last = max(last, r)
		}
	}
	return last
}
