package register

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
)

var operationNumber = regexp.MustCompile(`\d+`)

// explain says why the part is illegal. The text refers to operations by their
// positions in the whole history. It has no other numbers.
func (p *part) explain(whole []Op) string {
	v := p.probe(spec.Budget{})
	text := ""
	for c := range v.proofs() {
		text = c.Explanation
		break
	}
	if text == "" {
		text = v.describeOpaque(whole)
	}
	return operationNumber.ReplaceAllStringFunc(text, func(digits string) string {
		i, _ := strconv.Atoi(digits)
		return strconv.Itoa(int(p.ids[i]))
	})
}

func (t *translation) describeWrong(i int32) string {
	switch {
	case failedOnMatch(&t.ops[i]):
		return fmt.Sprintf("{%d} failed, although it found the value that it compares with", i)
	case t.steps[i].writes:
		return fmt.Sprintf("{%d} succeeded, although nobody had written the value that it compares with", i)
	}
	return fmt.Sprintf("{%d} returned a value that nobody had written", i)
}

// describeValue describes a version by the operation that set it.
func (t *translation) describeValue(version int32) string {
	if i := t.setterOf(version); i != none {
		return fmt.Sprintf("the value that {%d} set", i)
	}
	return "the initial value"
}

// describeRole says what operation i did with the value that it used.
func (t *translation) describeRole(i int32) string {
	switch {
	case t.steps[i].writes:
		return "set it"
	case t.ops[i].In.Verb == CAS:
		return "found it"
	}
	return "returned it"
}

// describePeriod says how long the register held the values of a stretch.
func (t *translation) describePeriod(s decide.Stretch) string {
	text, x, y := t.describeValue(s.Oldest), t.opOf(s.Ended), t.opOf(s.Began)
	if s.Oldest != s.Newest {
		text += ", and the values made from it up to " + t.describeValue(s.Newest) + ","
	}
	switch x {
	case none:
		return fmt.Sprintf("%s must have been there until {%d} began, which %s", text, y, t.describeRole(y))
	case y:
		return fmt.Sprintf("%s must have been there at {%d}", text, x)
	}
	return fmt.Sprintf("%s must have been there from the return of {%d} to the call of {%d} {%d<%d} later", text, x, y, x, y)
}

func (t *translation) describeClash(c decide.Clash) string {
	x, y := t.opOf(c.A.Ended), t.opOf(c.A.Began)
	switch {
	case c.Kind == decide.Fork:
		return fmt.Sprintf("both {%d} and {%d} found %s and replaced it; it was set once, so only one of them can have", x, y, t.describeValue(c.A.Oldest))
	case c.Kind == decide.Circle:
		return listOps(spec.Pick(t.Ops, c.Writers(c.A))) + " each replaced the value that the one before set, and the first replaced the value of the last: none of them can have been the first"
	case c.Kind == decide.Overlap:
		return t.describeOverlap(c.A, c.B)
	case c.Kind == decide.Enclosed:
		return t.describeEnclosed(c.A, c.B)
	case c.A.Oldest == c.A.Newest:
		return fmt.Sprintf("{%d} returned {%d<%d} before {%d} began, yet it saw the value that only {%d} set", x, x, y, y, y)
	}
	return fmt.Sprintf("{%d} returned {%d<%d} before {%d} began, and %s was made from %s; so the latter was gone by then, yet {%d} %s",
		x, x, y, y, t.describeValue(c.A.Newest), t.describeValue(c.A.Oldest), y, t.describeRole(y))
}

func (t *translation) describeOverlap(a, b decide.Stretch) string {
	from, to := a.Ended, a.Began // the later end, and the earlier beginning
	if from == decide.None || b.Ended != decide.None && t.Returns[b.Ended] > t.Returns[from] {
		from = b.Ended
	}
	if t.Calls[b.Began] < t.Calls[to] {
		to = b.Began
	}
	return fmt.Sprintf("%s, and %s; these times overlap by {%d<%d}, but a register holds one value at a time",
		t.describePeriod(a), t.describePeriod(b), t.Ops[from], t.Ops[to])
}

func (t *translation) describeEnclosed(a, b decide.Stretch) string {
	x, y, w := t.opOf(a.Ended), t.opOf(a.Began), t.setterOf(b.Oldest)
	plain := a.Oldest == a.Newest && b.Ended == b.Began && t.opOf(b.Ended) == w && !t.steps[y].writes
	switch {
	case plain && x == none:
		return fmt.Sprintf("{%d} returned {%d<%d} before {%d} began, so the initial value was overwritten by then; yet {%d} %s",
			w, w, y, y, y, t.describeRole(y))
	case plain && t.setterOf(a.Oldest) == x:
		return fmt.Sprintf("{%d} returned {%d<%d} before {%d} began, so the value of {%d} was overwritten when {%d} returned; yet {%d}, which began {%d<%d} later, %s",
			x, x, w, w, x, w, y, w, y, t.describeRole(y))
	}
	began, from, to := "", t.opOf(b.Began), t.opOf(b.Ended)
	if x != none {
		began = fmt.Sprintf("{%d} began {%d<%d} after {%d} had returned and ", from, x, from, x)
	}
	return fmt.Sprintf("%s; yet %s{%d} returned {%d<%d} before {%d} began, so that %s was there in between",
		t.describePeriod(a), began, to, to, y, y, t.describeValue(b.Oldest))
}

// describeOpaque explains why no order is legal for the opaque operations of a part
// of the whole history.
func (t *translation) describeOpaque(whole []Op) string {
	writers := spec.Where(t.ops, sets)
	if len(t.opaque) > 1 {
		return fmt.Sprintf("each of %s failed, so each needs a time between its call and its return when the register did not hold what it compares with; no order of %s gives that to all of them%s",
			listOps(t.opaque), listOps(writers), t.describeFinds())
	}
	failed := t.opaque[0]
	setter, began, expected := t.steps[failed].source, "", 0
	if setter >= 0 {
		expected = 1
		if t.ops[setter].Return < t.ops[failed].Call {
			began = fmt.Sprintf(", although it began {%d<%d} after {%d} had returned", setter, failed, setter)
		}
	}
	text := fmt.Sprintf("{%d} failed%s, so something else than %s must have been there at some time between its call and its return, and ", failed, began, describeSet(setter))
	switch others := slices.DeleteFunc(writers, func(i int32) bool { return i == setter }); {
	case len(others) > 0:
		text += "none of " + listOps(others) + " can have come in between"
	case len(spec.Where(whole, sets)) > expected:
		text += "no other write can have come in between"
	default:
		text += "nothing else was ever written"
	}
	return text + t.describeFinds()
}

// describeFinds says which values the other operations found, and when. Without
// these facts, a reader could find an order in which the opaque operations are legal.
func (t *translation) describeFinds() string {
	var finds []string
	for i, s := range t.steps {
		if _, opaque := RequiredValue(&t.ops[i]); opaque || s.source == none {
			continue
		}
		when, o := "", &t.ops[i]
		for _, failed := range t.opaque {
			if f := &t.ops[failed]; f.Return < o.Call {
				when = fmt.Sprintf(", which began {%d<%d} after {%d} had returned,", failed, i, failed)
			} else if when == "" && o.Return < f.Call {
				when = fmt.Sprintf(", which returned {%d<%d} before {%d} began,", i, failed, failed)
			}
		}
		verb := "found"
		if o.Crashed {
			verb = "can only have replaced"
		}
		finds = append(finds, fmt.Sprintf("{%d}%s %s %s", i, when, verb, describeSet(s.source)))
	}
	if finds == nil {
		return ""
	}
	return ", given that " + strings.Join(finds, ", and that ")
}

func sets(o *Op) bool {
	_, ok := WrittenValue(o)
	return ok
}

func describeSet(setter int32) string {
	if setter < 0 {
		return "the initial value"
	}
	return fmt.Sprintf("what {%d} set", setter)
}

func listOps(ids []int32) string {
	names := make([]string, len(ids))
	for n, i := range ids {
		names[n] = fmt.Sprintf("{%d}", i)
	}
	return strings.Join(names, ", ")
}
