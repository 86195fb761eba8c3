// Package linear checks whether a history is linearizable, key by key. A key is
// linearizable if its operations have a linearization: an order that explains
// all answers and agrees with real time.
//
// Every verdict comes with a proof. A violation is proven by a witness, which
// is a small part of the history that has no linearization. If there is no
// violation, the proof is a linearization. An independent function has verified
// this linearization.
//
// An ok operation took effect once, between its invocation and its completion.
// A failed operation did not happen. An info operation took effect once at any
// time after its invocation, or never. Operation A comes before operation B if
// and only if A's completion comes before B's invocation in the history, as in
// Knossos.
//
// Most kinds of objects have a special decider, which is fast. For registers, lists
// and other objects whose answers name versions, it is the judge of transactions. A
// special decider accepts only histories that meet a condition, for example that no
// value was written twice. Otherwise, a general search decides. This search can take exponential
// time, so it has a budget. porcupine gives a second opinion on every witness,
// and on as many keys as it can in a fixed number of steps. If two deciders disagree,
// the verdict is unknown.
package linear

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/suggest"
)

// Options says what the values in a history mean, and limits the check.
type Options struct {
	// Init is the initial value of a register, as JSON. If Init is empty, the
	// register has no value at first.
	Init json.RawMessage
	// The option Nil says what a read of null means. NilAbsent: the read found
	// no value. NilWildcard: the read gives no information, as in Knossos. If
	// Nil is empty, NilWildcard applies if there is an initial value Init, and
	// NilAbsent if there is none.
	Nil string
	// FailedCAS says what a failed compare-and-set proves. FailedDrop: nothing.
	// FailedMismatch: if it reached a node, it found another value than the one
	// that it compares with. If FailedCAS is empty, the call must show a mismatch:
	// by the error history.ErrUnmet, by the answer false, or by the value that it
	// found, alone or as [old, new, found].
	FailedCAS string
	// The option Without lists the steps of the check to skip, see Steps.
	Without []string
	// Timeout limits the search for violations. If Timeout is 0, only the
	// context limits the search. When the time is over, the checker may need 5
	// s more to make the violations smaller.
	Timeout time.Duration
	// Memory is the approximate limit for the memory of the deciders, in bytes.
	// 0 means 2 GiB.
	Memory int64
	// Certificates receives a Certificate for each linearizable key. Each
	// certificate is one line of JSON. Certificates may be nil.
	Certificates io.Writer
}

// These are the values of Options.Nil and Options.FailedCAS.
const (
	NilAbsent      = "absent"
	NilWildcard    = "wildcard"
	FailedDrop     = "drop"
	FailedMismatch = "mismatch"
)

// These are the steps that Options.Without can skip.
const (
	StepDrop     = "drop"     // ignore crashed operations whose effect no client can have seen
	StepTruncate = "truncate" // treat a crashed operation as completed when the first operation that saw its effect returned
	StepSpecial  = "special"  // use the special decider for the kind of object
	StepSearch   = "search"   // use the search, which can decide every kind of object
	StepSecond   = "second"   // ask porcupine for a second opinion on the keys
)

// Steps returns the names that Options.Without accepts.
func Steps() []string { return []string{StepDrop, StepTruncate, StepSpecial, StepSearch, StepSecond} }

const (
	defaultMemory = 2 << 30
	maxWitnesses  = 5  // number of violations that are explained in full
	maxLocated    = 20 // number of keys for which the earliest violation is found
	shrinkTime    = 5 * time.Second
	firstSteps    = 1 << 21 // steps of a search in the first round
	callBytes     = 80      // approximate memory of a decoded call
)

// Models returns the names of models that New accepts. If Knossos, Jepsen or
// elle-cli have the same model, they also use the same name for it.
func Models() []string {
	var names []string
	for _, k := range modelKinds() {
		names = append(names, k.name)
	}
	return names
}

// Describe returns a description of a model, which fits on one line.
func Describe(model string) string {
	for _, k := range modelKinds() {
		if k.name == model {
			return k.doc
		}
	}
	return ""
}

// New returns the checker for a model, which must be one of Models or Aliases.
// The name of the checker is "linearizable".
func New(model string, o Options) (checker.Checker, error) {
	all := modelKinds()
	if name, ok := Aliases()[model]; ok {
		model = name
	}
	at := slices.IndexFunc(all, func(k modelKind) bool { return k.name == model })
	if at < 0 {
		return nil, fmt.Errorf("unknown model %q%s; there are: %s", model, suggest.Hint(model, Models()), strings.Join(Models(), ", "))
	}
	if len(o.Init) > 0 && !all[at].valued {
		return nil, fmt.Errorf("model %s has no initial value to set", model)
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	if o.Memory <= 0 {
		o.Memory = defaultMemory
	}
	return &linear{kind: all[at], o: o}, nil
}

func (o Options) validate() error {
	if len(o.Init) > 0 && !json.Valid(o.Init) {
		return fmt.Errorf("initial value %.40q is not JSON", o.Init)
	}
	for _, c := range []struct {
		what, value string
		of          []string
	}{
		{"the meaning of a read of nil", o.Nil, []string{"", NilAbsent, NilWildcard}},
		{"the meaning of a failed cas", o.FailedCAS, []string{"", FailedDrop, FailedMismatch}},
	} {
		if !slices.Contains(c.of, c.value) {
			return fmt.Errorf("%s cannot be %q%s; it can be: %s", c.what, c.value, suggest.Hint(c.value, c.of[1:]), strings.Join(c.of[1:], ", "))
		}
	}
	for _, s := range o.Without {
		if !slices.Contains(Steps(), s) {
			return fmt.Errorf("unknown step %q%s; there are: %s", s, suggest.Hint(s, Steps()), strings.Join(Steps(), ", "))
		}
	}
	return nil
}

func (o Options) skipsStep(step string) bool { return slices.Contains(o.Without, step) }

type linear struct {
	kind modelKind
	o    Options
}

// Name returns "linearizable".
func (*linear) Name() string { return "linearizable" }

// Lasting returns true: no later operation can explain a violation.
func (*linear) Lasting() bool { return true }

// keyResult is the result of the check for one key.
type keyResult struct {
	key    int // index in history.Table.Keys
	name   string
	counts counts
	decision
	reason string // set if undecided
}

// Check decides every key separately. Check decides several keys at the same
// time, and begins with the small ones.
func (l *linear) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	switch {
	case len(h.Events) == 0:
		return checker.Result{Verdict: checker.Unknown, Reason: "the history is empty"}, nil
	case history.CompletionOnly(h):
		return checker.Result{Verdict: checker.Unknown, Reason: "the history has completions only: without invocations, concurrent operations cannot be recognized"}, nil
	}
	t, err := history.NewTable(h)
	if err != nil {
		return checker.Result{}, err
	}
	r := &keyDecider{l: l, table: t, results: make([]keyResult, len(t.Keys))}
	var done func()
	r.stop, done = stopAfter(ctx, l.o.Timeout)
	r.decideAll()
	if !l.o.skipsStep(StepSecond) && !r.unreadable.Load() {
		r.askPorcupine()
	}
	done()
	if r.unreadable.Load() {
		return checker.Result{}, l.firstDecodeError(t)
	}
	if err := r.unwritten.Load(); err != nil {
		return checker.Result{}, fmt.Errorf("write certificates: %w", *err)
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		for i := range r.results {
			if r.results[i].why == spec.OutOfTime {
				r.results[i].reason = "interrupted before it was decided"
			}
		}
	}
	stop, done := stopAfter(ctx, shrinkTime)
	defer done()
	return l.result(stop, h, t, r.results)
}

// stopAfter returns a flag that becomes true when the context ends, or after
// the time d, if d is not 0. The caller must call `done` at the end.
func stopAfter(ctx context.Context, d time.Duration) (stop *atomic.Bool, done func()) {
	cancel := func() {}
	if d > 0 {
		ctx, cancel = context.WithTimeout(ctx, d)
	}
	stop = new(atomic.Bool)
	unhook := context.AfterFunc(ctx, func() { stop.Store(true) })
	return stop, func() { unhook(); cancel() }
}

// keyDecider holds the data that all keys share while they are decided. Each
// key gets the same budget.
type keyDecider struct {
	l       *linear
	table   *history.Table
	stop    *atomic.Bool
	steps   int64
	results []keyResult

	unreadable atomic.Bool // the values of some key cannot be decoded
	mu         sync.Mutex  // guards the writer of certificates
	unwritten  atomic.Pointer[error]
}

// decideAll decides all keys in rounds. In each round, every undecided key gets
// a larger budget. So a hard key cannot use up the time of the other keys.
func (r *keyDecider) decideAll() {
	order := r.shortestFirst()
	for _, r.steps = range [...]int64{firstSteps, 1 << 25, 0} {
		r.decideKeys(order)
		order = slices.DeleteFunc(order, func(i int) bool { return r.results[i].why != spec.OutOfSteps })
	}
}

func (r *keyDecider) shortestFirst() []int {
	order := make([]int, len(r.results))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(r.table.Len(a), r.table.Len(b)) })
	return order
}

func (r *keyDecider) decideKeys(order []int) {
	workers := max(min(runtime.GOMAXPROCS(0), len(order)), 1)
	next := make(chan int)
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			var s spare
			for i := range next {
				r.results[i] = r.decideKey(i, r.l.o.Memory/int64(workers), &s)
			}
		})
	}
	for _, i := range order {
		next <- i
	}
	close(next)
	all.Wait()
}

// decideKey decides one key. decideKey runs in its own goroutine, so it must
// not panic. decideKey keeps the decoded operations of the key in memory only
// while it runs. So the operations of all keys are never in memory at the same
// time.
func (r *keyDecider) decideKey(key int, memory int64, s *spare) (res keyResult) {
	name := r.table.Keys[key]
	res = keyResult{key: key, name: name}
	defer func() {
		if p := recover(); p != nil {
			res.decision = decision{outcome: spec.Undecided}
			res.reason = fmt.Sprintf("the check panicked: %v", p)
		}
	}()
	if need := int64(r.table.Len(key)) * callBytes; need > memory {
		res.decision, res.counts.calls = decision{why: spec.OutOfMemory}, r.table.Len(key)
		res.reason = r.l.undecidedReason(res.why)
		return res
	}
	p, counts, err := r.l.openKey(r.table, key, s)
	res.counts = counts
	if err != nil {
		r.unreadable.Store(true)
		r.stop.Store(true)
		return res
	}
	memory -= int64(r.table.Len(key)) * callBytes
	res.decision = p.decide(spec.Budget{Stop: r.stop, Bytes: memory, Steps: r.steps})
	if res.outcome == spec.Undecided {
		res.reason = r.l.undecidedReason(res.why)
		if res.specialWhy != "" {
			res.reason += " (" + res.specialWhy + ")"
		}
	}
	if res.outcome == spec.Legal && r.l.o.Certificates != nil {
		r.writeCertificate(p, res)
	}
	res.order = nil
	return res
}

// firstDecodeError decodes the keys in their order and returns the first error.
// So the result does not depend on which goroutine ended first.
func (l *linear) firstDecodeError(t *history.Table) error {
	for key := range t.Keys {
		if _, _, err := l.openKey(t, key, new(spare)); err != nil {
			return err
		}
	}
	return errors.New("decode operations: an error occurred once but not again")
}

// undecidedReason returns the text that a report gives for the verdict
// "unknown". `why` is the reason that a decider gave.
func (l *linear) undecidedReason(why string) string {
	switch why {
	case spec.OutOfTime:
		if l.o.Timeout > 0 {
			return fmt.Sprintf("not decided within %v", l.o.Timeout)
		}
		return "not decided before the deadline"
	case spec.OutOfMemory:
		return "not decided within " + formatBytes(l.o.Memory) + " of memory"
	}
	return why
}

// formatBytes returns a number of bytes as text, for example "512 MiB".
func formatBytes(n int64) string {
	switch {
	case n >= 1<<20:
		return fmt.Sprintf("%d MiB", n>>20)
	case n >= 1<<10:
		return fmt.Sprintf("%d KiB", n>>10)
	}
	return fmt.Sprintf("%d bytes", n)
}

// openKey decodes the operations of one key.
func (l *linear) openKey(t *history.Table, key int, s *spare) (problem, counts, error) {
	k := &keyCalls{Table: t, key: key, o: l.o, model: l.kind.name, spare: s}
	p, err := l.kind.open(k)
	return p, k.counts, err
}
