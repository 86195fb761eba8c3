package predicate

// noTxn is a number that no transaction has. infer.None cannot be used for
// this, because it already stands for a missing writer.
const noTxn = -2

// clue shows which version of a key a predicate read must have seen, if the
// read did not return the key. This version is the only one that does not match
// the predicate. If all versions match, the read missed the key, and version is
// nil.
//
// For example, a key had the values 1 and 2, and a read of all values below 2
// did not return it. So the read saw the value 2.
type clue struct {
	key     int32
	version *version
}

// clues stores the clues for each predicate, see clue. With these
// clues, the check of a predicate read need not look at all keys.
type clues struct {
	*Universe
	cluesOf map[test][]clue
	// A family is a group of predicates that differ only in the value or the
	// remainder, for example all [mod 2 r]. Each value satisfies at most one
	// predicate of a family. `sorted` lists the families whose clues are
	// already in cluesOf.
	sorted map[test]bool
	// `constant` lists the keys with a single version. These keys never
	// changed.
	constant []clue
	// `complete` lists the predicates whose clues include a constant key.
	complete map[test]bool
}

func (u *Universe) clues() *clues {
	c := &clues{Universe: u, cluesOf: map[test][]clue{}, sorted: map[test]bool{}, complete: map[test]bool{}}
	for k := range u.keys {
		if all := u.keys[k].installed; len(all) == 1 && all[0].alive {
			c.constant = append(c.constant, clue{int32(k), all[0]})
		}
	}
	return c
}

// forTest returns the clues for a predicate. A key that never changed and does
// not match the predicate shows only that the read came after init. So one of
// these keys is enough, and the result omits the others.
func (c *clues) forTest(t test) []clue {
	if c.complete[t] {
		return c.cluesOf[t]
	}
	c.complete[t] = true
	if family := (test{f: t.f, m: t.m}); !c.sorted[family] {
		c.sorted[family] = true
		for k := range c.keys {
			c.addFamily(family, int32(k))
		}
	}
	for _, k := range c.constant {
		if !c.matches(t, k.version) {
			c.cluesOf[t] = append(c.cluesOf[t], k)
			break
		}
	}
	return c.cluesOf[t]
}

// addFamily adds the clues that a key gives for a family of predicates. A key
// gives a clue for a predicate only if at most one of its versions does not
// match the predicate. So the first or the second version of the key must match
// the predicate.
func (c *clues) addFamily(family test, k int32) {
	all := c.keys[k].installed
	last := test{}
	for _, v := range all[:min(2, len(all))] {
		t, ok := family.variantFor(c.Log.FormatValue(v.value))
		if !v.alive || !ok || t == last {
			continue
		}
		last = t
		if v, several := c.onlyMismatch(noTxn, k, t); !several {
			c.cluesOf[t] = append(c.cluesOf[t], clue{k, v})
		}
	}
}

// onlyMismatch returns the only version of a key that does not match a
// predicate, or nil. `several` means that there is more than one. Versions by
// transaction t do not count.
func (u *Universe) onlyMismatch(t, k int32, by test) (v *version, several bool) {
	return onlyVersion(t, u.keys[k].installed, func(v *version) bool { return !u.matches(by, v) })
}

func (u *Universe) matches(t test, v *version) bool {
	return v.alive && t.matchesValue(u.Log.FormatValue(v.value))
}
