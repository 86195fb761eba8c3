package etcdreport

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/capstan-dev/capstan/linearize"
)

// findOrder searches for a linearization that agrees with the facts. It returns
// a conflict if there is none.
func (f *facts) findOrder(ctx context.Context, k *keys, memory int64) (*conflict, error) {
	ops := make([]linearize.Op[*operation, struct{}], len(f.ops))
	for i, o := range f.ops {
		ops[i].In, ops[i].Call, ops[i].Return = o, *o.Call, min(*o.Return, linearize.Never-1)
		if !o.answered() {
			ops[i].Return = linearize.Never
		}
	}
	res, err := linearize.Check(ctx, linearize.Model[store, *operation, struct{}]{
		Init: emptyStore(k), Step: store.step, Lost: f.lost(), Equal: store.equal,
		Hash:     func(s store) uint64 { return s.hash ^ uint64(s.revision) },
		ReadOnly: func(o *operation, _ struct{}) bool { return o.Input.Range != nil || o.Input.Txn != nil && !o.writes() },
		Order: func(o *operation, _ struct{}) int64 {
			if o.Output.Revision < 1 {
				return math.MaxInt64
			}
			return o.Output.Revision
		},
	}, ops, linearize.WithMemory(memory))
	if err != nil || res.OK {
		return nil, err
	}
	return f.explain(res, emptyStore(k)), nil
}

// lost returns the effect of an operation without an answer. It can only make a
// revision that nobody else has made, and only as reads and watches saw it.
func (f *facts) lost() func(store, *operation) []store {
	at := map[int64][]change{}
	for _, c := range f.changes {
		if f.maker[c.revision] == nil {
			at[c.revision] = append(at[c.revision], c)
		}
	}
	made := map[*operation]int64{}
	for p, c := range f.seen {
		made[f.putters[p][0]] = c.revision
	}
	return func(s store, o *operation) []store {
		if o.Input.Txn != nil && (f.maker[s.revision+1] != nil || made[o] != 0 && made[o] != s.revision+1) {
			return nil
		}
		next, _ := s.apply(&o.Input)
		differs := func(c change) bool {
			e := next.get(c.key)
			if c.gone {
				return e != nil || s.get(c.key) == nil
			}
			return e == nil || e.revision != c.revision || !c.blind && e.value != c.value
		}
		if next.revision > s.revision && slices.ContainsFunc(at[next.revision], differs) {
			return nil
		}
		return []store{next}
	}
}

// explain says what etcd should have answered to the operation at which the
// search was stuck, at the place of the order that fits its revision.
func (f *facts) explain(res linearize.Result, s store) *conflict {
	stuck := f.ops[res.Witness[len(res.Witness)-1]]
	before := stuck.Output.Revision
	if stuck.writes() {
		before--
	}
	var last *operation
	for _, i := range res.Order {
		next, _ := s.apply(&f.ops[i].Input)
		if next.revision > s.revision && before > 0 && next.revision > before {
			break
		} else if next.revision > s.revision {
			last = f.ops[i]
		}
		s = next
	}
	c := &conflict{kind: "nonlinearizable", sources: []source{{op: stuck}}}
	after := "at the beginning"
	if last != nil {
		after, c.sources = fmt.Sprintf("after B has made revision %d", s.revision), append(c.sources, source{op: last})
	}
	if next, want := s.apply(&stuck.Input); s.revision < before {
		c.orphan = true
		c.text = fmt.Sprintf("no order explains A, which needs revision %d: %s, no request of this report can make the next revision", before, after)
	} else {
		c.text = fmt.Sprintf("no order explains A: %s, its answer would be %s, at revision %d", after, want.text(&stuck.Input), next.revision)
	}
	for _, i := range res.Witness {
		if o := f.ops[i]; o != stuck && o != last && len(c.sources) < mostShown {
			c.sources = append(c.sources, source{op: o})
		}
	}
	return c
}
