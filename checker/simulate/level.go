package simulate

import (
	"math/rand/v2"
	"slices"

	"github.com/capstan-dev/capstan/checker/isolation"
)

// level describes how a database implements one isolation level.
type level struct {
	name string
	view viewing
	// lag means that views may omit recent commits. `session` means that a view
	// must still contain the commits that the same process has seen or made.
	lag, session bool
	conflict     conflict
}

// viewing says which commits the reads of a transaction see. The package
// comment explains views.
type viewing uint8

const (
	prefixes viewing = iota // each transaction sees one prefix of the commits
	causal                  // each transaction sees one causally closed set
	atomic                  // each transaction sees one set of whole transactions
	growing                 // like atomic, but the set grows from read to read
	eachRead                // each read sees its own prefix
	dirty                   // reads have no views: they see the current values, even uncommitted ones
)

// A conflict is a reason why a transaction must not be committed.
type conflict uint8

const (
	// appendMoved: the transaction read a list after it had appended to it. The
	// read showed the position of the new element. This position is wrong now,
	// because another transaction has appended to the list since then.
	appendMoved conflict = iota
	// writeConflict: the transaction wrote a key, but did not see the latest
	// version of this key.
	writeConflict
	// timestampConflict: the transaction cannot have happened at its timestamp.
	// At this time, one of the reads would have returned another value. Or the
	// transaction wrote a key that another transaction with a later timestamp
	// has already read or written.
	timestampConflict
)

func levels() []level {
	return []level{
		{"strict-serializable", prefixes, false, false, timestampConflict},
		{"strong-session-serializable", prefixes, true, true, timestampConflict},
		{"serializable", prefixes, true, false, timestampConflict},
		{"repeatable-read", prefixes, true, false, timestampConflict},
		{"strong-snapshot-isolation", prefixes, false, false, writeConflict},
		{"strong-session-snapshot-isolation", prefixes, true, true, writeConflict},
		{"snapshot-isolation", prefixes, true, false, writeConflict},
		{"parallel-snapshot-isolation", causal, true, false, writeConflict},
		{"prefix", prefixes, true, false, appendMoved},
		{isolation.StrongSessionCausal, causal, true, true, appendMoved},
		{"causal-cerone", causal, true, false, appendMoved},
		{"update-atomic", atomic, true, false, writeConflict},
		{isolation.StrongSessionReadAtomic, atomic, true, true, appendMoved},
		{"read-atomic", atomic, true, false, appendMoved},
		{"monotonic-atomic-view", growing, true, false, appendMoved},
		{"read-committed", eachRead, true, false, appendMoved},
		{"read-uncommitted", dirty, false, false, appendMoved},
	}
}

// Levels returns the names of the isolation levels, strongest first.
func Levels() []string {
	var names []string
	for _, l := range levels() {
		names = append(names, l.name)
	}
	return names
}

// LevelName returns the full name of a level. name may be an abbreviation.
func LevelName(name string) string { return isolation.Friendly(isolation.Unabbreviated(name)) }

func levelNamed(name string) (level, bool) {
	for _, l := range levels() {
		if l.name == name {
			return l, true
		}
	}
	return level{}, false
}

// database runs transactions at one level.
type database struct {
	level
	store
	lockTable
	rng   *rand.Rand
	clock int64 // number of timestamps used so far
}

// maxLag is the maximum number of commits that a view may omit.
const maxLag = 24

// attempt is one try to run a transaction.
type attempt struct {
	view view
	// `known` holds the commits that the process has seen or made. At some
	// levels, the next view must contain these commits.
	known view
	mops  []Mop
	// fresh is true if the last attempt failed because of a conflict. Then the
	// new attempt sees all commits.
	fresh bool
	// `held` lists the keys that the attempt has locked.
	held []int32
}

// chooseView chooses the commits that the attempt sees.
func (d *database) chooseView(a *attempt) {
	if d.conflict == timestampConflict {
		a.view = view{prefix: d.chooseTimestamp(a)}
		return
	}
	a.view = d.drawView(a.fresh)
	if d.session {
		a.view = a.view.joinViews(a.known)
	}
}

// stamp returns a timestamp for a time. Its lowest 24 bits make it unique.
func (d *database) stamp(at int64) int64 { return at<<24 | d.clock&(1<<24-1) }

// chooseTimestamp returns the current time or, at some levels, a random earlier
// time.
func (d *database) chooseTimestamp(a *attempt) int64 {
	d.clock++
	at := d.clock
	if d.lag && !a.fresh {
		at = max(at-d.rng.Int64N(maxLag), 1)
	}
	if d.session && d.stamp(at) <= a.known.prefix {
		at = d.clock
	}
	return d.stamp(at)
}

// drawView returns a random view that the level allows. If fresh is true, the
// view has all commits.
func (d *database) drawView(fresh bool) view {
	now := d.lastCommit()
	if fresh || !d.lag {
		return view{prefix: now}
	}
	v := view{prefix: max(now-d.rng.Int64N(maxLag), 0)}
	if d.view == prefixes || d.view == eachRead {
		return v
	}
	coins := d.rng.Uint64()
	for at := v.prefix + 1; at <= now; at++ {
		bit := at - v.prefix - 1
		if coins>>bit&1 == 1 && v.containsView(d.needs[at-1]) {
			v.extra |= 1 << bit
		}
	}
	return v
}

// runOp runs one micro-operation. runOp returns false if the transaction must
// wait for a lock.
func (d *database) runOp(a *attempt, i int) bool {
	switch {
	case d.view == dirty:
		return d.lockTable.runOp(&d.store, a, &a.mops[i])
	case a.mops[i].Write:
		return true
	case d.view == growing:
		a.view = a.view.joinViews(d.drawView(a.fresh))
	case d.view == eachRead:
		a.view = d.drawView(a.fresh)
	}
	d.fillRead(a.mops, i, a.view)
	return true
}

// tryCommit returns false if there is a conflict. Then the transaction must not
// be committed.
func (d *database) tryCommit(a *attempt) bool {
	switch d.conflict {
	case timestampConflict:
		return d.commitAt(a)
	case writeConflict:
		if !d.sawWhatItWrites(a) {
			return false
		}
	case appendMoved:
		if d.view == dirty {
			d.lockTable.commit(a)
			return true
		}
		if d.ownReadIsWrong(a.mops) {
			return false
		}
	}
	if !hasWrites(a.mops) {
		a.known = a.known.joinViews(a.view)
		return true
	}
	at := d.lastCommit() + 1
	d.needs = append(d.needs, d.requiredView(a))
	d.addVersions(a.mops, at)
	a.known = a.known.joinViews(a.view)
	switch {
	case d.view == prefixes:
		a.known = a.known.joinViews(view{prefix: at})
	case d.session:
		a.known = a.known.joinViews(singleCommit(at)).joinViews(d.needs[at-1])
	}
	return true
}

func hasWrites(mops []Mop) bool {
	return slices.ContainsFunc(mops, func(m Mop) bool { return m.Write })
}

func (d *database) sawWhatItWrites(a *attempt) bool {
	return !slices.ContainsFunc(a.mops, func(m Mop) bool { return m.Write && !a.view.contains(d.itemOf(m.Key).lastVersion().at) })
}

// ownReadIsWrong reports whether the transaction has the conflict appendMoved.
func (d *database) ownReadIsWrong(mops []Mop) bool {
	return d.lists && slices.ContainsFunc(mops, func(m Mop) bool { return m.own && m.saw != d.itemOf(m.Key).lastVersion().end })
}

// requiredView returns the earlier commits on which this attempt depends. If a
// later transaction sees the commit of the attempt, it must also see these
// earlier commits.
func (d *database) requiredView(a *attempt) view {
	var v view
	if d.view == causal {
		v = a.view
	}
	if !d.lists || d.view == prefixes || d.view == eachRead {
		return v
	}
	for _, m := range a.mops {
		if !m.Write {
			continue
		}
		if before := d.itemOf(m.Key).lastVersion().at; before > 0 {
			v = v.joinViews(singleCommit(before)).joinViews(d.needs[before-1])
		}
	}
	return v
}

// commitAt commits a transaction at the timestamp of its view. If the
// transaction cannot have happened at this timestamp, commitAt tries the
// current time.
func (d *database) commitAt(a *attempt) bool {
	at := a.view.prefix
	if hasWrites(a.mops) && !d.fitsTimestamp(a, at) {
		d.clock++
		at = d.stamp(d.clock)
	}
	if !d.fitsTimestamp(a, at) {
		return false
	}
	for _, m := range a.mops {
		if it := d.itemOf(m.Key); !m.Write {
			it.read = max(it.read, at)
		}
	}
	d.addVersions(a.mops, at)
	a.known.prefix = max(a.known.prefix, at)
	return true
}

// fitsTimestamp reports whether a transaction can have happened at a timestamp.
func (d *database) fitsTimestamp(a *attempt, at int64) bool {
	for _, m := range a.mops {
		it := d.itemOf(m.Key)
		switch {
		case m.Write:
			if it.lastVersion().at > at || it.read > at {
				return false
			}
		case it.versionIn(view{prefix: at}).end != m.saw:
			return false
		}
	}
	return true
}
