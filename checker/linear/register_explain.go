package linear

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// registerStep is an operation in a witness of a register.
type registerStep struct {
	shownOp
	finds, sets int32 // values, or noValue; a failed cas may have neither
}

const noValue = -1

func newRegisterStep(o *registerOp, s shownOp) *registerStep {
	r := &registerStep{s, noValue, noValue}
	if v, ok := requiredValue(o); ok {
		r.finds = v
	}
	if v, ok := register.WrittenValue(o); ok {
		r.sets = v
	}
	return r
}

// swaps reports whether the operation is a cas that certainly changed the value.
func (o *registerStep) swaps() bool {
	return o.finds != noValue && o.sets != noValue && o.finds != o.sets && !o.crashed
}

// registerDescriber explains a witness of a register. registerDescriber looks
// for patterns that have a common name, such as a stale read.
type registerDescriber struct {
	describer
	x       *registerObject
	ops     []*registerStep
	culprit *registerStep // the operation that completed the violation
	init    int32
	values  *jsonvalue.Names
	support []shownOp // further operations to show
}

func newRegisterDescriber(x *registerObject, c *candidate[register.In, register.Out], base describer, show []shownOp) *registerDescriber {
	t := &registerDescriber{describer: base, x: x}
	for i := range c.ops {
		t.ops = append(t.ops, newRegisterStep(&c.ops[i], show[i]))
		if t.culprit == nil || t.culprit.ret != c.culprit {
			t.culprit = t.ops[i]
		}
	}
	return t
}

// explainWitness explains the witness by the first pattern that fits. If no
// pattern fits, it returns "".
func (t *registerDescriber) explainWitness() string {
	patterns := []func() string{t.thinAir, t.explainFuture, t.twoCAS, t.explainStale, t.explainInversion, t.overlappingZones}
	if t.culprit.finds == noValue {
		patterns = []func() string{t.twoCAS, t.overlappingZones}
	}
	for _, shape := range patterns {
		if s := shape(); s != "" {
			return s
		}
	}
	return ""
}

// relaxedNote returns a note about each cas in the witness that counts only as
// a write. The contradiction does not depend on the value that this cas found.
// So the witness does not contain the operation that set this value.
func (t *registerDescriber) relaxedNote() string {
	var names []string
	for _, o := range t.ops {
		if old, _, ok := history.SplitPair(o.in); ok && o.pair.Invoke.F == "cas" && o.finds == noValue && o.sets != noValue && !t.isSet(jsonvalue.Canonical(old)) {
			names = append(names, describeCall(&o.shownOp))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(" For %s, only the new value matters here, not the value it found.", strings.Join(names, " and "))
}

// isSet reports whether a value is the initial value, or whether an operation
// in the witness set it.
func (t *registerDescriber) isSet(value string) bool {
	return t.value(t.init) == value || slices.ContainsFunc(t.ops, func(o *registerStep) bool { return o.sets != noValue && t.value(o.sets) == value })
}

func (t *registerDescriber) value(v int32) string { return t.values.Text(v) }

// describeRead returns text like "read (process 8 on n3) returned 12 at 1.5 s". For a
// cas, the text has "found" instead of "returned".
func (t *registerDescriber) describeRead(o *registerStep) string {
	return fmt.Sprintf("%s %s %s at %s", describeCaller(&o.shownOp), o.verb("found"), t.value(o.finds), t.returned(&o.shownOp))
}

// verb returns "returned" for a read, and `other` for a cas.
func (o *registerStep) verb(other string) string {
	if o.pair.Invoke.F == "read" {
		return "returned"
	}
	return other
}

// findSetters returns the operations in the witness that set v. A witness
// contains all operations that set a value which it mentions (see
// object.needs). So no other operation in the history set v.
func (t *registerDescriber) findSetters(v int32) []*registerStep {
	return slices.DeleteFunc(slices.Clone(t.ops), func(o *registerStep) bool { return o.sets != v })
}

// allSetters returns all operations on the key that set v.
func (t *registerDescriber) allSetters(v int32) []int32 {
	return spec.Where(t.x.ops, func(o *registerOp) bool { set, ok := register.WrittenValue(o); return ok && set == v })
}

// timesHeld returns how often the register can have held a value that has n setters.
func (t *registerDescriber) timesHeld(v int32, n int) int {
	if v == t.init {
		n++
	}
	return n
}

// thinAir explains a read of a value that nobody wrote.
func (t *registerDescriber) thinAir() string {
	o, v := t.culprit, t.culprit.finds
	if v == t.init || len(t.allSetters(v)) > 0 {
		return ""
	}
	s := fmt.Sprintf("%s, but nothing ever wrote %s.", t.describeRead(o), t.value(v))
	k := t.x.calls
	for n := range k.Len(k.key) {
		c := k.callAt(n)
		if !c.failed() || c.Invoke == o.pair.Invoke {
			continue
		}
		in, _, _, _ := k.decodeRegisterCall(c, t.values, true) // it was decoded before
		if tried, writes := register.WrittenValue(&registerOp{In: in, Crashed: true}); writes && tried == v {
			writer := showCall(c)
			t.support = append(t.support, writer)
			return s + fmt.Sprintf(" Its writer, %s, failed at event %d, so it certainly did not happen.", describeCaller(&writer), c.Complete.Index)
		}
	}
	return s
}

// explainFuture explains a read of a value that was written only later.
func (t *registerDescriber) explainFuture() string {
	o, setters := t.culprit, t.allSetters(t.culprit.finds)
	if o.finds == t.init || t.x.ops[setters[0]].Call < o.ret {
		return ""
	}
	first := t.x.showOp(setters[0], t.x.ops[setters[0]])
	t.support = append(t.support, first)
	return fmt.Sprintf("%s, yet %s, which was the first to write %s, began only at %s.", t.describeRead(o), describeCaller(&first), t.value(o.finds), t.began(&first))
}

// twoCAS explains two cas operations that replaced the same value, although the
// register held this value only once.
func (t *registerDescriber) twoCAS() string {
	for i, a := range t.ops {
		for _, b := range t.ops[i+1:] {
			if a.swaps() && b.swaps() && a.finds == b.finds && t.timesHeld(a.finds, len(t.allSetters(a.finds))) == 1 {
				return fmt.Sprintf("%s and %s both succeeded, at %s and %s, but the value was %s only once: whichever came first replaced it.",
					describeCaller(&a.shownOp), describeCaller(&b.shownOp), t.returned(&a.shownOp), t.returned(&b.shownOp), t.value(a.finds))
			}
		}
	}
	return ""
}

// describeOlder names the value that the culprit found, and says why it is older than
// the value that `overwriter` set. It returns "" if this is unknown.
func (t *registerDescriber) describeOlder(overwriter *registerStep) string {
	v := t.culprit.finds
	setters, how := t.findSetters(v), "overwritten"
	switch {
	case overwriter.finds == v && t.timesHeld(v, len(setters)) == 1:
		how = "replaced"
	case v == t.init && len(setters) == 0:
		return t.value(v) + ", the initial value."
	case v == t.init, slices.ContainsFunc(setters, func(s *registerStep) bool { return s.call < t.culprit.ret && !s.endsBefore(&overwriter.shownOp) }):
		return ""
	}
	return fmt.Sprintf("%s, which %s had %s.", t.value(v), describeCall(&overwriter.shownOp), how)
}

// explainStale explains a read that did not see a write, although the write had
// returned before the read began.
func (t *registerDescriber) explainStale() string {
	r := t.culprit
	for _, w := range t.ops {
		if older := t.describeOlder(w); older != "" && w.sets != noValue && w.sets != r.finds && w.endsBefore(&r.shownOp) {
			return fmt.Sprintf("%s was acknowledged at %s, %s %s began at %s, yet that %s %s %s", describeCaller(&w.shownOp), t.returned(&w.shownOp),
				t.gap(w, r, "before"), describeCaller(&r.shownOp), t.began(&r.shownOp), r.pair.Invoke.F, r.verb("still found"), older)
		}
	}
	return ""
}

// explainInversion explains a read that returned an old value, although another
// read had already returned the new value.
func (t *registerDescriber) explainInversion() string {
	late := t.culprit
	for _, r := range t.ops {
		setters := t.findSetters(r.finds)
		if r.finds == noValue || r.finds == late.finds || !r.endsBefore(&late.shownOp) || len(setters) != 1 {
			continue
		}
		if older := t.describeOlder(setters[0]); older != "" {
			return fmt.Sprintf("%s, so %s had taken effect by then; %s, which began at %s, %s, went back to %s",
				t.describeRead(r), describeCaller(&setters[0].shownOp), describeCaller(&late.shownOp), t.began(&late.shownOp), t.gap(r, late, "later"), older)
		}
	}
	return ""
}

// gap returns text like "2.7 ms before", with the time from the completion of a to the
// invocation of b.
func (t *registerDescriber) gap(a, b *registerStep, word string) string {
	return strings.TrimSpace(t.timeBetween(&a.shownOp, &b.shownOp) + " " + word)
}

// zone is the time during which the register certainly held a value, according
// to the witness. The register held the value at some moment before the
// operation `first` returned, and at some moment after the operation `last`
// began. If a cas replaced a value by another one, both values are in the same
// zone.
type zone struct {
	values      []string
	first, last *registerStep // first is nil for the initial value
	ops         int
}

func (z *zone) start() int64 {
	if z.first == nil {
		return -1
	}
	return z.first.ret
}

// isForward reports whether the register held the value during the whole time
// from the return of first to the call of last.
func (z *zone) isForward() bool { return z.start() < z.last.call }

// overlappingZones explains two values that the register must have held at the
// same time. If there are only reads and writes, and no value was written
// twice, overlappingZones can explain every violation.
func (t *registerDescriber) overlappingZones() string {
	order := t.valueZones()
	for _, a := range order {
		for _, b := range order {
			if a == b || !a.isForward() {
				continue
			}
			switch {
			case b.isForward() && max(a.start(), b.start()) < min(a.last.call, b.last.call):
				return t.describePresence(a) + " But " + t.describePresence(b) + " It cannot have been both."
			case !b.isForward() && a.start() < b.last.call && b.start() < a.last.call:
				return t.describePresence(a) + " Yet " + t.describeInterval(b) + ", so the value must have been " + b.String() + " in between."
			}
		}
	}
	return ""
}

// valueZones returns the zones of the values in the witness, or nil if a value was set
// several times. A failed cas that does not tell what it found belongs to no zone.
func (t *registerDescriber) valueZones() (order []*zone) {
	byValue := map[int32]*zone{}
	for _, o := range t.ops {
		for _, v := range []int32{o.finds, o.sets} {
			if v != noValue && t.timesHeld(v, len(t.findSetters(v))) > 1 {
				return nil
			}
			if v != noValue && byValue[v] == nil {
				byValue[v] = &zone{values: []string{t.value(v)}}
				order = append(order, byValue[v])
			}
		}
		if z, next := byValue[o.finds], byValue[o.sets]; z != nil && next != nil && z != next {
			z.values = append(z.values, next.values...)
			order = slices.DeleteFunc(order, func(x *zone) bool { return x == next })
			for v := range byValue {
				if byValue[v] == next {
					byValue[v] = z
				}
			}
		}
	}
	for _, o := range t.ops {
		z := cmp.Or(byValue[o.finds], byValue[o.sets])
		if z == nil {
			continue
		}
		z.ops++
		if z.ops == 1 || o.ret < z.first.ret {
			z.first = o
		}
		if z.ops == 1 || o.call > z.last.call {
			z.last = o
		}
	}
	if z := byValue[t.init]; z != nil {
		z.first = nil
	}
	return order
}

// String returns the values of a zone, like "12" or "12, then 13".
func (z *zone) String() string { return strings.Join(z.values, ", then ") }

func (t *registerDescriber) describePresence(z *zone) string {
	s := "the value was " + z.String()
	if len(z.values) > 1 {
		s += ", each made from the one before with nothing in between,"
	}
	if z.first == nil {
		s += " from the beginning"
	} else {
		s += fmt.Sprintf(" by %s, when %s returned", t.returned(&z.first.shownOp), describeCaller(&z.first.shownOp))
	}
	return s + fmt.Sprintf(", and still at %s, when %s began.", t.began(&z.last.shownOp), t.describeReader(z.last))
}

// describeReader returns text like "a read (process 8 on n3) of 12".
func (t *registerDescriber) describeReader(o *registerStep) string {
	if o.sets != noValue {
		return describeCaller(&o.shownOp)
	}
	return fmt.Sprintf("a %s of %s", describeCaller(&o.shownOp), t.value(o.finds))
}

func (t *registerDescriber) describeInterval(z *zone) string {
	if z.ops == 1 {
		return fmt.Sprintf("%s ran within that time, from %s to %s", describeCaller(&z.last.shownOp), t.began(&z.last.shownOp), t.returned(&z.last.shownOp))
	}
	return fmt.Sprintf("%s began at %s and %s returned at %s, both within that time", describeCaller(&z.last.shownOp), t.began(&z.last.shownOp), describeCaller(&z.first.shownOp), t.returned(&z.first.shownOp))
}
