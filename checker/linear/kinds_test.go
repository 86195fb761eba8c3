package linear_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

// simpleObject is a simple implementation of an object. apply runs an operation
// of a process and returns the answer, in the form that a history has. ok is
// false if the object refuses the operation.
type simpleObject interface {
	next(r *rand.Rand, i int) (f, in string)
	apply(process int, f, in string) (out string, ok bool)
}

// box is a queue, a bag, a stack or a priority queue.
type box struct {
	put, take string
	held      []string
	pick      func(held []string) int
}

func (b *box) next(r *rand.Rand, i int) (string, string) {
	if r.IntN(2) == 0 {
		return b.put, fmt.Sprint(i)
	}
	return b.take, "null"
}

func (b *box) apply(_ int, f, in string) (string, bool) {
	if f == b.put {
		b.held = append(b.held, in)
		return in, true
	}
	if len(b.held) == 0 {
		return "null", true
	}
	at := b.pick(b.held)
	v := b.held[at]
	b.held = slices.Delete(b.held, at, at+1)
	return v, true
}

// pile is a list or a set.
type pile struct {
	add  string
	held []string
}

func (p *pile) next(r *rand.Rand, i int) (string, string) {
	if r.IntN(2) == 0 {
		return p.add, fmt.Sprint(i)
	}
	return "read", "null"
}

func (p *pile) apply(_ int, f, in string) (string, bool) {
	if f == p.add {
		p.held = append(p.held, in)
		return in, true
	}
	return "[" + strings.Join(p.held, ",") + "]", true
}

// members is a set. An element maps to true if it is in the set.
type members map[string]bool

func (m members) next(r *rand.Rand, _ int) (string, string) {
	return []string{"add", "remove", "contains"}[r.IntN(3)], fmt.Sprint(r.IntN(2))
}

func (m members) apply(_ int, f, in string) (string, bool) {
	was := m[in]
	if f != "contains" {
		m[in] = f == "add"
	}
	return fmt.Sprint(was != (f == "add")), true
}

// group is a set that can also return all its elements.
type group struct{ members }

func (g group) next(r *rand.Rand, i int) (string, string) {
	if r.IntN(3) == 0 {
		return "read", "null"
	}
	return g.members.next(r, i)
}

func (g group) apply(process int, f, in string) (string, bool) {
	if f != "read" {
		return g.members.apply(process, f, in)
	}
	var all []string
	for _, e := range []string{"1", "0"} {
		if g.members[e] {
			all = append(all, e)
		}
	}
	return "[" + strings.Join(all, ",") + "]", true
}

// tally is a register that holds a number.
type tally struct {
	n     int
	there bool
}

func (t *tally) next(r *rand.Rand, i int) (string, string) {
	return []string{"read", "add", "write"}[r.IntN(3)], fmt.Sprint(r.IntN(5))
}

func (t *tally) apply(_ int, f, in string) (string, bool) {
	n, _ := strconv.Atoi(in)
	switch f {
	case "write":
		t.n, t.there = n, true
		return in, true
	case "add":
		t.n, t.there = t.n+n, true
	}
	if !t.there {
		return "null", true
	}
	return fmt.Sprint(t.n), true
}

// stringKey is a key that holds a string.
type stringKey struct{ held string }

func (k *stringKey) next(r *rand.Rand, i int) (string, string) {
	piece := fmt.Sprintf("%q", string(rune('a'+i)))
	return []string{"get", "append", "append", "put", "get"}[r.IntN(5)], piece
}

func (k *stringKey) apply(_ int, f, in string) (string, bool) {
	switch f {
	case "get":
		return fmt.Sprintf("%q", k.held), true
	case "put":
		k.held = ""
	}
	k.held += strings.Trim(in, `"`)
	return in, true
}

// sum is a counter. Its adds may return the new value.
type sum struct {
	total   int
	returns bool
}

func (s *sum) next(r *rand.Rand, _ int) (string, string) {
	if r.IntN(2) == 0 {
		return "add", "1"
	}
	return "read", "null"
}

func (s *sum) apply(_ int, f, in string) (string, bool) {
	if f == "add" {
		s.total++
		if !s.returns {
			return in, true
		}
	}
	return fmt.Sprint(s.total), true
}

// lock is any of the locks, or a semaphore.
type lock struct {
	limit  int // how many acquires may be without a release
	owned  bool
	fenced bool
	held   []int
	token  int
}

func (l *lock) next(r *rand.Rand, _ int) (string, string) {
	return []string{"acquire", "release"}[r.IntN(2)], "null"
}

func (l *lock) apply(process int, f, _ string) (string, bool) {
	if f == "release" {
		at := slices.Index(l.held, process)
		if at < 0 && l.owned || len(l.held) == 0 {
			return "", false
		}
		l.held = slices.Delete(l.held, max(at, 0), max(at, 0)+1)
		return "null", true
	}
	if len(l.held) == l.limit || l.owned && len(l.held) > 0 && l.held[0] != process {
		return "", false
	}
	if len(l.held) == 0 {
		l.token++
	}
	l.held = append(l.held, process)
	if l.fenced {
		return fmt.Sprint(l.token), true
	}
	return "null", true
}

// cells gives a register or a list for each key.
type cells struct {
	held    map[string]string
	verb    string // the verb that changes a key in a transaction; "" if the operations are maps
	version int
}

func (c *cells) next(r *rand.Rand, i int) (string, string) {
	key := []string{`"x"`, `"y"`}[r.IntN(2)]
	switch {
	case c.verb == "version":
		return []string{"write", "read"}[i%2], []string{fmt.Sprint(i), "null"}[i%2]
	case c.verb == "":
		switch r.IntN(4) {
		case 0:
			return "delete", key
		case 1:
			return "put", fmt.Sprintf("[%s,%d]", key, i)
		}
		return "get", key
	}
	var steps []string
	for n := range 1 + r.IntN(2) {
		if r.IntN(3) > 0 {
			steps = append(steps, fmt.Sprintf(`["r",%s,null]`, key))
		} else {
			steps = append(steps, fmt.Sprintf(`["%s",%s,%d]`, c.verb, key, 10*i+n))
		}
		key = `"y"`
	}
	return "txn", "[" + strings.Join(steps, ",") + "]"
}

func (c *cells) get(key string) string { return cmp.Or(c.held[key], "null") }

func (c *cells) apply(_ int, f, in string) (string, bool) {
	switch f {
	case "write":
		c.version++
		c.held["v"] = fmt.Sprintf("[%d,%s]", c.version, in)
		return c.held["v"], true
	case "read":
		return c.get("v"), true
	case "put":
		var kv []json.RawMessage
		_ = json.Unmarshal([]byte(in), &kv)
		c.held[string(kv[0])] = string(kv[1])
		return in, true
	case "delete":
		delete(c.held, in)
		return in, true
	case "get":
		return c.get(in), true
	}
	return c.steps(in), true
}

func (c *cells) steps(in string) string {
	var steps [][]json.RawMessage
	_ = json.Unmarshal([]byte(in), &steps)
	for _, s := range steps {
		key, v := string(s[1]), string(s[2])
		switch string(s[0]) {
		case `"r"`:
			s[2] = json.RawMessage(c.get(key))
		case `"w"`:
			c.held[key] = v
		case `"append"`:
			c.held[key] = strings.Replace(strings.TrimSuffix(cmp.Or(c.held[key], "[]"), "]")+","+v+"]", "[,", "[", 1)
		}
	}
	b, _ := json.Marshal(steps)
	return string(b)
}

// simpleObjects returns, for each model, a function that makes a simple object.
func simpleObjects() map[string]func() simpleObject {
	first := func(held []string) int { return 0 }
	least := func(held []string) int {
		return slices.Index(held, slices.MinFunc(held, func(a, b string) int {
			return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
		}))
	}
	keys := func(verb string) func() simpleObject {
		return func() simpleObject { return &cells{held: map[string]string{}, verb: verb} }
	}
	return map[string]func() simpleObject{
		"fifo-queue": func() simpleObject { return &box{"enqueue", "dequeue", nil, first} },
		"unordered-queue": func() simpleObject {
			return &box{"enqueue", "dequeue", nil, func(h []string) int { return len(h) / 2 }}
		},
		"stack":                  func() simpleObject { return &box{"push", "pop", nil, func(h []string) int { return len(h) - 1 }} },
		"priority-queue":         func() simpleObject { return &box{"insert", "delete-min", nil, least} },
		"list":                   func() simpleObject { return &pile{add: "append"} },
		"grow-set":               func() simpleObject { return &pile{add: "add"} },
		"counter":                func() simpleObject { return &sum{} },
		"add-and-get":            func() simpleObject { return &sum{returns: true} },
		"mutex":                  func() simpleObject { return &lock{limit: 1} },
		"owner-aware-mutex":      func() simpleObject { return &lock{limit: 1, owned: true} },
		"reentrant-mutex":        func() simpleObject { return &lock{limit: 9, owned: true} },
		"fenced-mutex":           func() simpleObject { return &lock{limit: 1, owned: true, fenced: true} },
		"reentrant-fenced-mutex": func() simpleObject { return &lock{limit: 9, owned: true, fenced: true} },
		"semaphore":              func() simpleObject { return &lock{limit: 2} },
		"add-remove-set":         func() simpleObject { return members{} },
		"add-remove-set, read":   func() simpleObject { return group{members{}} },
		"number":                 func() simpleObject { return &tally{} },
		"kv":                     func() simpleObject { return &stringKey{} },
		"versioned-register":     keys("version"),
		"multi-register":         keys("w"),
		"txn":                    keys("append"),
	}
}

// randomHistoryOf returns a random history of an object, with overlapping calls.
// Some calls crash, the answers of some calls are exchanged, and some calls are
// removed.
func randomHistoryOf(r *rand.Rand, make func() simpleObject) *history.History {
	o := make()
	n, clients := 3+r.IntN(9), 1+r.IntN(3)
	h := &history.History{}
	free := slices.Repeat([]int{0}, clients)
	var answered []int
	type event struct {
		at int
		e  history.Event
	}
	var events []event
	at := 0
	for i := range n {
		c := r.IntN(clients)
		at = max(at+r.IntN(3), free[c]+1)
		f, in := o.next(r, i)
		process := c
		out, ok := o.apply(process, f, in)
		if !ok {
			continue
		}
		begin, over := max(free[c]+1, at-r.IntN(4)), at+r.IntN(4)
		free[c] = over
		e := history.Event{Process: process, F: f, Value: raw(in)}
		events = append(events, event{begin, e})
		if r.IntN(8) == 0 {
			e.Kind = history.Info
		} else {
			e.Kind, e.Value = history.OK, raw(out)
			answered = append(answered, len(events))
		}
		events = append(events, event{over, e})
	}
	for len(answered) > 1 && r.IntN(3) > 0 {
		a, b := answered[r.IntN(len(answered))], answered[r.IntN(len(answered))]
		in := func(i int) string { return string(events[i-1].e.Value) }
		x, y := &events[a].e, &events[b].e
		told := string(x.Value) == "null" || string(x.Value) != in(a) // the completion has more than the argument
		if told && x.F == y.F && x.F != "write" && (x.F != "txn" || in(a) == in(b)) {
			x.Value, y.Value = y.Value, x.Value
		}
	}
	if len(answered) > 0 && r.IntN(3) == 0 { // remove the call
		at := answered[r.IntN(len(answered))]
		events = slices.Delete(events, at-1, at+1)
	}
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	for i, x := range events {
		x.e.Index, x.e.Time = i, time.Duration(x.at)*time.Millisecond
		h.Events = append(h.Events, x.e)
	}
	return h
}

// TestKindsWithAndWithoutSpecialDecider checks that the special decider, the
// search and porcupine agree on each kind of object. Each verdict must come
// with a proof.
func TestKindsWithAndWithoutSpecialDecider(t *testing.T) {
	rounds := spectest.Histories(t) / 30
	for object, make := range simpleObjects() {
		name, _, _ := strings.Cut(object, ",")
		init := ""
		if name == "semaphore" {
			init = "2"
		}
		bad, open := 0, 0
		for seed := range rounds {
			h := randomHistoryOf(rand.New(rand.NewPCG(uint64(seed), 9)), make)
			if len(h.Events) == 0 {
				continue
			}
			a := check(t, name, linear.Options{Init: raw(init)}, h)
			b := check(t, name, linear.Options{Init: raw(init), Without: []string{linear.StepSpecial, linear.StepSecond}}, h)
			if strings.Contains(a.Reason+b.Reason, "defect") || strings.Contains(a.Reason, "panicked") || a.Verdict != b.Verdict && a.Verdict != checker.Unknown {
				t.Fatalf("%s seed %d: %s (%s) and %s (%s)\n%s", name, seed, a.Verdict, a.Reason, b.Verdict, b.Reason, show(h))
			}
			if a.Verdict == checker.Unknown {
				open++
				if !strings.Contains(a.Reason, "no acknowledged") {
					t.Fatalf("%s seed %d: %s\n%s", name, seed, a.Reason, show(h))
				}
				continue
			}
			if a.Verdict == checker.Invalid {
				bad++
				confirmWitnesses(t, name, init, h, a)
				continue
			}
			rng := rand.New(rand.NewPCG(uint64(seed), 10))
			for law, other := range map[string]*history.History{"forgotten": forgetCompletion(rng, h), "delayed": delayCompletion(rng, h)} {
				if got := check(t, name, linear.Options{Init: raw(init)}, other); got.Verdict == checker.Invalid {
					t.Fatalf("%s seed %d: valid, but with a completion %s it is invalid: %s\n%s\nbefore\n%s", name, seed, law, got.Reason, show(other), show(h))
				}
			}
		}
		t.Logf("%s: %d of %d invalid", name, bad, rounds)
		if bad < rounds/40 || bad > rounds*9/10 || open > rounds/5 {
			t.Errorf("%s: %d of %d invalid, %d unknown: too one-sided", name, bad, rounds, open)
		}
	}
}

// forgetCompletion returns the history without the completion of one call,
// whose outcome is then unknown.
func forgetCompletion(r *rand.Rand, h *history.History) *history.History {
	out := &history.History{Events: slices.Clone(h.Events)}
	if e := &out.Events[r.IntN(len(out.Events))]; e.Kind == history.OK {
		e.Kind, e.Value = history.Info, raw("null")
	}
	return out
}

// delayCompletion returns the history with one completion moved after the next
// event.
func delayCompletion(r *rand.Rand, h *history.History) *history.History {
	out := &history.History{Events: slices.Clone(h.Events)}
	at := r.IntN(len(out.Events))
	if at+1 == len(out.Events) || out.Events[at].Kind == history.Invoke || out.Events[at+1].Process == out.Events[at].Process {
		return out
	}
	a, b := &out.Events[at], &out.Events[at+1]
	*a, *b = *b, *a
	a.Index, b.Index = at, at+1
	a.Time, b.Time = b.Time, a.Time
	return out
}

// confirmWitnesses checks that each witness is illegal, if it is a history of
// its own.
func confirmWitnesses(t *testing.T, model, init string, h *history.History, res checker.Result) {
	t.Helper()
	for _, a := range res.Anomalies {
		sub := &history.History{}
		for _, i := range a.Events {
			sub.Events = append(sub.Events, h.Events[i])
		}
		if got := check(t, model, linear.Options{Init: raw(init), Without: []string{linear.StepSpecial}}, sub); got.Verdict != checker.Invalid || a.Text == "" {
			t.Fatalf("%s: the witness is %s: %s\n%s\nof\n%s", model, got.Verdict, a.Text, show(sub), show(h))
		}
	}
}

// TestKindsWithLargeNumbers replaces the values by numbers of any size. The
// verdict must stay the same if the object only compares values.
func TestKindsWithLargeNumbers(t *testing.T) {
	digits := regexp.MustCompile(`\d+`)
	for _, name := range []string{"fifo-queue", "unordered-queue", "stack", "list", "grow-set", "multi-register"} {
		make := simpleObjects()[name]
		for seed := range testneeds.Size(150, 500) {
			r := rand.New(rand.NewPCG(uint64(seed), 11))
			h := randomHistoryOf(r, make)
			large := &history.History{Events: slices.Clone(h.Events)}
			names := map[string]string{}
			for i := range large.Events {
				e := &large.Events[i]
				e.Value = raw(digits.ReplaceAllStringFunc(string(e.Value), func(old string) string {
					if names[old] == "" { // near a border, and different from all others
						names[old] = strings.TrimLeft(fmt.Sprintf("%d%03d", uint64(1)<<r.IntN(64)-uint64(r.IntN(2)), len(names)), "0") + "1"
					}
					return names[old]
				}))
			}
			a, b := check(t, name, linear.Options{}, h), check(t, name, linear.Options{}, large)
			if a.Verdict != b.Verdict {
				t.Fatalf("%s seed %d: %s (%s), with large numbers %s (%s)\n%s", name, seed, a.Verdict, a.Reason, b.Verdict, b.Reason, show(large))
			}
		}
	}
}
