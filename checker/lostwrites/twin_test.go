package lostwrites_test

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

const never = int64(spec.Never)

// twin computes the figures of a register directly from the definitions. It
// need not be fast.
type twin struct {
	ops              []regOp
	quiet, lastBegun int64
}

func (o *twin) writes(i int) (v int32, ok bool) {
	switch x := o.ops[i]; {
	case x.In.Verb == register.Write:
		return x.In.A, true
	case x.In.Verb == register.CAS && (x.Crashed || x.Out.OK):
		return x.In.B, true
	}
	return 0, false
}

// seenValue says which value an operation certainly returned or found.
func (o *twin) seenValue(i int) (v int32, ok bool) {
	switch x := o.ops[i]; {
	case x.Crashed:
	case x.In.Verb == register.Read:
		return x.Out.V, true
	case x.In.Verb == register.CAS && x.Out.OK:
		return x.In.A, true
	}
	return 0, false
}

func (o *twin) sets(v int32) (n int) {
	if v == 0 {
		n++
	}
	for i := range o.ops {
		if w, ok := o.writes(i); ok && w == v {
			n++
		}
	}
	return n
}

// firstEnd returns f(v), see the package comment of lostwrites.
func (o *twin) firstEnd(v int32) int64 {
	f := never
	if v == 0 {
		f = -1
	}
	for i, x := range o.ops {
		w, wrote := o.writes(i)
		s, saw := o.seenValue(i)
		if !x.Crashed && (wrote && w == v || saw && s == v) {
			f = min(f, x.Return)
		}
	}
	return f
}

func (o *twin) call(v int32) int64 {
	if v == 0 {
		return -1
	}
	for i, x := range o.ops {
		if w, ok := o.writes(i); ok && w == v {
			return x.Call
		}
	}
	return never
}

func (o *twin) ack(v int32) int64 {
	for i, x := range o.ops {
		if w, ok := o.writes(i); ok && w == v && !x.Crashed {
			return x.Return
		}
	}
	return never
}

func (o *twin) single(v int32) bool { return o.sets(v) == 1 && o.firstEnd(v) < never }

func (o *twin) older(u, v int32) bool {
	return u != v && o.single(u) && o.firstEnd(u) < o.call(v)
}

// finalValues returns the values of the final reads, and notes when the last one
// began. known reports whether the final state is known.
func (o *twin) finalValues() (values []int32, known bool) {
	last, names := map[string]regOp{}, map[string]bool{}
	for _, x := range o.ops {
		names[x.node] = true
		if x.Crashed || x.In.Verb != register.Read || x.Call <= o.quiet {
			continue
		}
		o.lastBegun = max(o.lastBegun, x.Call)
		if x.node == "" {
			values = append(values, x.Out.V)
		} else if y, ok := last[x.node]; !ok || y.Call <= x.Call {
			last[x.node] = x
		}
	}
	for _, x := range last {
		values = append(values, x.Out.V)
	}
	return values, len(values) > 0 && (names[""] || len(last) == len(names)) && !slices.ContainsFunc(values, func(v int32) bool { return !o.single(v) })
}

// passedOver reports whether one of the cas that led to y passed over v.
func (o *twin) passedOver(y, v int32) bool {
	passed := map[int32]bool{}
	found := false
	for !passed[y] {
		passed[y] = true
		w := slices.IndexFunc(o.ops, func(x regOp) bool { return x.In.Verb == register.CAS && (x.Crashed || x.Out.OK) && x.In.B == y })
		if w < 0 || !o.single(y) || !o.single(o.ops[w].In.A) {
			break
		}
		x := o.ops[w].In.A
		found = found || o.firstEnd(x) < o.call(v) && o.ack(v) < o.ops[w].Call
		y = x
	}
	return found && !passed[v]
}

// possiblyLost reports whether v was possibly lost: after the last operation
// that returned or found v, another operation should have returned or found it
// too, but did not.
func (o *twin) possiblyLost(v int32) bool {
	for i, x := range o.ops {
		u, ok := o.seenValue(i)
		if !ok || x.Call <= o.ack(v) || !o.older(u, v) || o.call(u) > x.Return {
			continue
		}
		must := true
		for j, y := range o.ops {
			if s, saw := o.seenValue(j); saw && s == v && y.Return >= x.Call {
				must = false
			}
		}
		if must && x.In.Verb == register.CAS {
			return true
		}
		for j, y := range o.ops {
			if w, wrote := o.writes(j); wrote && w != v {
				f := never
				if o.single(w) {
					f = o.firstEnd(w)
				} else if !y.Crashed {
					f = y.Return
				}
				must = must && (f < o.call(v) || y.Call > x.Return)
			}
		}
		if must {
			return true
		}
	}
	return false
}

// isResurrected and twice consider only operations through nodes for which
// `through` returns true.
func (o *twin) isResurrected(v int32, through func(string) bool) bool {
	for i, x := range o.ops {
		for j, y := range o.ops {
			w, a := o.seenValue(i)
			u, b := o.seenValue(j)
			if a && b && u == v && x.Return < y.Call && through(x.node) && through(y.node) && o.single(w) && o.call(w) > o.firstEnd(v) {
				return true
			}
		}
	}
	return false
}

func (o *twin) isDuplicated(v int32, through func(string) bool) bool {
	for i, x := range o.ops {
		for j, y := range o.ops {
			for k, z := range o.ops {
				p, a := o.seenValue(i)
				q, b := o.seenValue(j)
				s, c := o.seenValue(k)
				if a && b && c && p == v && q != v && s == v && x.Return < y.Call && y.Return < z.Call &&
					through(x.node) && through(y.node) && through(z.node) {
					return true
				}
			}
		}
	}
	return false
}

// registerTwin computes the figures of one register directly from the
// definitions.
func registerTwin(ops []regOp, healed int64) (f figures) {
	o := &twin{ops: ops, quiet: healed}
	if healed == 0 {
		o.quiet = -1
	}
	values := map[int32]bool{0: true}
	for i, x := range ops {
		v, wrote := o.writes(i)
		if wrote {
			values[v] = true
			o.quiet = max(o.quiet, x.Call)
			if !x.Crashed {
				o.quiet = max(o.quiet, x.Return)
			}
		}
	}
	finals, known := o.finalValues()
	some := false
	for v := range values {
		if o.sets(v) != 1 {
			continue
		}
		if o.ack(v) < never {
			some = true
			o.count(v, finals, known, &f)
		}
		if o.single(v) {
			o.again(v, &f)
		}
	}
	f.unsettled = some && !known
	return f
}

func (o *twin) count(v int32, finals []int32, known bool, f *figures) {
	f.Counts.Acknowledged++
	seen, seenLater := false, false
	for i, x := range o.ops {
		if s, ok := o.seenValue(i); ok && s == v {
			seen, seenLater = true, seenLater || x.Return >= o.lastBegun
		}
	}
	add(seen, &f.Counts.Seen)
	older, same, returned := 0, true, slices.Contains(finals, v)
	for _, u := range finals {
		same = same && u == finals[0]
		if o.older(u, v) {
			older++
		}
	}
	switch {
	case known && older == len(finals) && !returned && !seenLater, known && same && o.passedOver(finals[0], v):
		f.Counts.Lost++
	case older > 0 && !returned, o.possiblyLost(v):
		f.Possible.Lost++
	}
}

func (o *twin) again(v int32, f *figures) {
	var isResurrected, isDuplicated bool
	named := o.ops[0].node != ""
	for _, n := range nodes {
		through := func(x string) bool { return x == n }
		b := named && o.isResurrected(v, through)
		isResurrected = isResurrected || b
		isDuplicated = isDuplicated || named && !b && o.isDuplicated(v, through)
	}
	eaten := 0
	for _, x := range o.ops {
		if x.In.Verb == register.CAS && x.In.A == v && (x.Crashed || x.Out.OK) && o.single(x.In.B) {
			eaten++
		}
	}
	all := func(string) bool { return true }
	add(isResurrected, &f.Counts.Resurrected)
	add(!isResurrected && o.isResurrected(v, all), &f.Possible.Resurrected)
	add(isDuplicated, &f.Counts.Duplicated)
	add(eaten > 1, &f.Counts.Forked)
	add(!isDuplicated && !o.isResurrected(v, all) && o.isDuplicated(v, all), &f.Possible.Duplicated)
}

func add(yes bool, to *int) {
	if yes {
		*to++
	}
}
