// Package versions defines when a value of a register is certainly older than
// another one. Stale reads, lost writes and regular registers are all judged by this order.
//
// A value is visible from the time when the first operation that wrote, returned or
// found it ended. A value u is older than v if u was visible before the write of v
// was invoked. Then v replaced u, or a value that had replaced u, in every possible
// order of concurrent operations. This holds only for values that were written once.
// The initial value counts as written.
package versions

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sort"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

const never = history.Forever

// Register holds the values of one key. Operations are numbered as in history.Table.
type Register struct {
	Names        *jsonvalue.Names
	Versions     []Version     // by the number of the value
	Observations []Observation // sorted by Begin
	Writes       []Write       // all that may have taken effect
}

// Version holds the known facts about one value. A time is history.Forever if that
// never happened.
type Version struct {
	Call, VisibleAt time.Duration // when its write was invoked, and when it became visible
	Sets            int32         // number of operations that wrote it
	From            int32         // the value that its write replaced, if that was a cas; else -1
}

// Initial returns the version with which a register begins.
func Initial() Version { return Version{Call: -1, VisibleAt: -1, Sets: 1, From: -1} }

// Observation is a read of a value, or a cas that found it.
type Observation struct {
	Value, Op  int32
	Begin, End time.Duration
	CAS        bool
}

// Write is a write or cas of a value.
type Write struct{ Value, Op int32 }

// IsSingle reports whether a value was written only once, and certainly took effect.
func (v *Version) IsSingle() bool { return v.Sets == 1 && v.VisibleAt < never }

// OlderThan is defined in the package comment.
func (v *Version) OlderThan(w *Version) bool { return v.IsSingle() && v.VisibleAt < w.Call }

// Read returns the register of a key with the operations read, write and cas. It is
// incomplete if the context ends.
func Read(ctx context.Context, t *history.Table, key int, init json.RawMessage, ignoreNilReads bool) *Register {
	half := t.Len(key)/2 + 16
	r := &Register{Names: jsonvalue.NamesFor(half), Versions: make([]Version, 0, half), Observations: make([]Observation, 0, half), Writes: make([]Write, 0, half)}
	first := r.numberOf(init)
	r.Versions[first] = Initial()
	for op := range int32(t.Len(key)) {
		if op%4096 == 0 && ctx.Err() != nil {
			break
		}
		p := t.Pair(key, int(op))
		switch ok := p.Outcome() == history.OK; {
		case p.Outcome() == history.Fail:
		case p.F() == "write":
			r.addWrite(r.numberOf(t.Value(key, p.Invoke)), -1, op, p)
		case p.F() == "cas":
			if old, new, pair := history.SplitPair(t.Value(key, p.Invoke)); pair {
				to := r.numberOf(new)
				from := r.numberOf(old)
				r.addWrite(to, from, op, p)
				if ok {
					r.addObservation(from, op, p)
				}
			}
		case ok:
			if n := r.numberOf(t.Value(key, p.Complete)); n != 0 || !ignoreNilReads {
				r.addObservation(n, op, p)
			}
		}
	}
	return r
}

func (r *Register) numberOf(v json.RawMessage) int32 {
	n := r.Names.NumberOf(v)
	for int(n) >= len(r.Versions) {
		r.Versions = append(r.Versions, Version{Call: never, VisibleAt: never, From: -1})
	}
	return n
}

func (r *Register) addWrite(n, from, op int32, p history.Pair) {
	v := &r.Versions[n]
	v.Sets, v.Call, v.From = v.Sets+1, min(v.Call, p.Invoke.Time), from
	if p.Outcome() == history.OK {
		v.VisibleAt = min(v.VisibleAt, p.Complete.Time)
	}
	r.Writes = append(r.Writes, Write{n, op})
}

func (r *Register) addObservation(n, op int32, p history.Pair) {
	r.Versions[n].VisibleAt = min(r.Versions[n].VisibleAt, p.Complete.Time)
	r.Observations = append(r.Observations, Observation{n, op, p.Invoke.Time, p.Complete.Time, p.F() == "cas"})
}

// ReplacedAt returns, for each value, when the first value that it is older than
// became visible. A read of the value is stale if it is invoked after this time.
func (r *Register) ReplacedAt() []time.Duration {
	later := slices.DeleteFunc(slices.Clone(r.Versions), func(v Version) bool { return v.Sets != 1 })
	slices.SortFunc(later, func(a, b Version) int { return cmp.Compare(a.Call, b.Call) })
	for i := len(later) - 2; i >= 0; i-- {
		later[i].VisibleAt = min(later[i].VisibleAt, later[i+1].VisibleAt)
	}
	times := slices.Repeat([]time.Duration{never}, len(r.Versions))
	for n := range r.Versions {
		if at := sort.Search(len(later), func(i int) bool { return r.Versions[n].OlderThan(&later[i]) }); at < len(later) {
			times[n] = later[at].VisibleAt
		}
	}
	return times
}
