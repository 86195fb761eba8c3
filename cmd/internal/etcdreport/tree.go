package etcdreport

// entry is what etcd holds for a key.
type entry struct {
	value                    value
	revision, version, lease int64
}

// tree holds entries for the keys with the numbers from 0 to some size. It is
// never modified. A changed tree shares all but one path with the old one, and an
// empty tree is nil.
type tree struct {
	low, high *tree
	entry     *entry // of a leaf
	count     int64
}

func (t *tree) len() int64 {
	if t == nil {
		return 0
	}
	return t.count
}

func (t *tree) get(size, key int) *entry {
	for t != nil && size > 1 {
		if half := size / 2; key < half {
			t, size = t.low, half
		} else {
			t, size, key = t.high, size-half, key-half
		}
	}
	if t == nil {
		return nil
	}
	return t.entry
}

// with returns the tree with another entry for a key. nil deletes the key.
func (t *tree) with(size, key int, e *entry) *tree {
	var next tree
	if t != nil {
		next = *t
	}
	switch half := size / 2; {
	case size == 1 && e == nil:
		return nil
	case size == 1:
		return &tree{entry: e, count: 1}
	case key < half:
		next.low = next.low.with(half, key, e)
	default:
		next.high = next.high.with(size-half, key-half, e)
	}
	next.count = next.low.len() + next.high.len()
	if next.count == 0 {
		return nil
	}
	return &next
}

// below returns the number of entries whose keys are less than this one.
func (t *tree) below(size, key int) int64 {
	switch half := size / 2; {
	case t == nil || key <= 0:
		return 0
	case key >= size:
		return t.count
	default:
		return t.low.below(half, key) + t.high.below(size-half, key-half)
	}
}

// walk visits the entries from key `from` to just before `to`, until visit returns
// false. The keys of this tree begin at `first`.
func (t *tree) walk(first, size, from, to int, visit func(key int, e *entry) bool) bool {
	switch half := size / 2; {
	case t == nil || first >= to || first+size <= from:
		return true
	case size == 1:
		return visit(first, t.entry)
	default:
		return t.low.walk(first, half, from, to, visit) && t.high.walk(first+half, size-half, from, to, visit)
	}
}

func (t *tree) equal(u *tree) bool {
	switch {
	case t == u:
		return true
	case t.len() != u.len():
		return false
	case t.entry != nil:
		return *t.entry == *u.entry
	}
	return t.low.equal(u.low) && t.high.equal(u.high)
}
