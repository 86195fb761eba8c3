package simulate

// store holds the committed versions of all keys.
type store struct {
	lists bool
	keys  []item
	// `needs` lists, for each commit, the earlier commits on which it depends.
	// Every view that contains the commit must also contain these earlier
	// commits. If views are causally closed, a commit depends on all commits
	// that its transaction saw. A commit that appends to a list also depends on
	// the commits of all earlier elements.
	needs []view
}

// item holds the versions of one key: all values in their order, and the commit
// of each version.
type item struct {
	values   []int32
	versions []version
	// read is the latest timestamp at which the key was read.
	read int64
}

type version struct {
	at  int64
	end int32 // the version is values[:end] for lists, values[end-1] for registers
}

// itemOf returns the item of a key. If the key has no item, itemOf adds one.
func (s *store) itemOf(key int32) *item {
	for int(key) >= len(s.keys) {
		s.keys = append(s.keys, item{})
	}
	return &s.keys[key]
}

func (s *store) lastCommit() int64 { return int64(len(s.needs)) }

// versionIn returns the latest version of a key in a view.
func (it *item) versionIn(v view) version {
	for i := len(it.versions) - 1; i >= 0; i-- {
		if v.contains(it.versions[i].at) {
			return it.versions[i]
		}
	}
	return version{}
}

func (it *item) lastVersion() version {
	if len(it.versions) == 0 {
		return version{}
	}
	return it.versions[len(it.versions)-1]
}

// fillRead sets the result of the i-th micro-operation, which is a read. The
// result is the version in the view, changed by the transaction's own writes.
func (s *store) fillRead(mops []Mop, i int, v view) {
	m := &mops[i]
	it := s.itemOf(m.Key)
	end := it.versionIn(v).end
	m.saw, m.own = end, false
	if s.lists {
		m.List = it.values[:end:end] // an append copies it
	} else {
		m.Value = 0
		if end > 0 {
			m.Value = it.values[end-1]
		}
	}
	for _, w := range mops[:i] {
		if !w.Write || w.Key != m.Key {
			continue
		}
		m.own = true
		if s.lists {
			m.List = append(m.List, w.Value)
		} else {
			m.Value = w.Value
		}
	}
}

// lastWrite reports whether micro-operation i is the last one that writes its
// key.
func lastWrite(mops []Mop, i int) bool {
	for _, m := range mops[i+1:] {
		if m.Write && m.Key == mops[i].Key {
			return false
		}
	}
	return mops[i].Write
}

// addVersions adds a version for each key that a transaction wrote.
func (s *store) addVersions(mops []Mop, at int64) {
	for i, m := range mops {
		if !m.Write || !s.lists && !lastWrite(mops, i) {
			continue
		}
		it := s.itemOf(m.Key)
		it.values = append(it.values, m.Value)
		if lastWrite(mops, i) {
			it.versions = append(it.versions, version{at, int32(len(it.values))})
		}
	}
}
