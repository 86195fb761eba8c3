package txn

// crossing generates transactions in pairs, in which each reads the key that the other writes. If a
// system overlooks one such conflict, both commit, and that is a cycle. Random transactions seldom
// show that, because a second conflict aborts them anyway.
type crossing struct {
	*pool
	// due has the second halves of pairs, by the number of transactions that come before them.
	due [][]Mop
}

// newCrossing lets the second half of a pair begin at any time while the first one runs.
func newCrossing(p *pool, concurrency int) *crossing {
	return &crossing{pool: p, due: make([][]Mop, max(1, concurrency))}
}

func (c *crossing) nextTxn() []Mop {
	mops := c.due[0]
	c.due = append(c.due[1:], nil)
	if mops != nil {
		return c.numbered(mops)
	}
	if c.rng.IntN(3) == 0 {
		return c.pool.nextTxn()
	}
	x, y := c.keys[c.drawPlace()], c.keys[c.drawPlace()]
	for x == y {
		y = c.keys[c.drawPlace()]
	}
	place := c.rng.IntN(len(c.due))
	for c.due[place] != nil { // the last place is always free
		place++
	}
	c.due[place] = c.half(y, x)
	return c.numbered(c.half(x, y))
}

func (c *crossing) half(read, written int) []Mop {
	mops := []Mop{{F: "r", Key: read}, {F: c.write, Key: written}}
	if c.rng.IntN(2) == 0 {
		mops[0], mops[1] = mops[1], mops[0]
	}
	return mops
}

func (c *crossing) numbered(mops []Mop) []Mop {
	for i, m := range mops {
		if m.F != "r" {
			mops[i] = c.writeTo(m.Key)
		}
	}
	return mops
}
