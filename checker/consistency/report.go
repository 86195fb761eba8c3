package consistency

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
	"github.com/capstan-dev/capstan/history"
)

// Report says which models a history refutes, and why.
type Report struct {
	// Refuted lists the refuted models that have a witness of their own, the
	// weakest first.
	Refuted []Refutation `json:"refuted"`
	// AlsoRefuted lists the refuted models that have no witness of their own.
	// Each of them implies a model in Refuted. The weakest model comes first.
	AlsoRefuted []string `json:"also_refuted"`
	// NotRefuted lists the models that were decided and are not refuted, the
	// strongest first.
	NotRefuted []string    `json:"not_refuted"`
	Undecided  []Undecided `json:"undecided"`
	// Strongest lists the models in NotRefuted that no other model in
	// NotRefuted implies.
	Strongest []string `json:"strongest"`

	Operations int `json:"operations"`
	Processes  int `json:"processes"`
	Keys       int `json:"keys"`
	// Ambiguous is the number of operations that do not show which write they saw:
	// their value was written several times, or they are failed compare-and-sets
	// that do not name it. LeftOut is the number of failed compare-and-sets that
	// prove nothing.
	Ambiguous int `json:"ambiguous"`
	LeftOut   int `json:"left_out"`

	// Sessions gives the violations of each session guarantee, if all of them
	// were counted. Nodes gives the violations of each node, as if all
	// operations through it came from one client.
	Sessions []Sessions `json:"sessions"`
	Nodes    []Node     `json:"nodes"`
}

// Refutation is a refuted model with the smallest witness that was found.
type Refutation struct {
	Model string `json:"model"`
	// Count is the number of operations that violate the model. If the
	// violations are not counted, Count is 1.
	Count int `json:"count"`
	// Key is the key of the operations in the witness, as JSON. Key is empty if
	// the history has no keys, or if the operations in the witness have
	// different keys.
	Key string `json:"key,omitempty"`
	// Events lists the indexes of the events in the witness, in ascending
	// order.
	Events []int  `json:"events"`
	Text   string `json:"text"`
}

// Undecided is a model that could not be decided, and the reason.
type Undecided struct {
	Model  string `json:"model"`
	Reason string `json:"reason"`
}

// Sessions counts the violations of one session guarantee. Processes and Nodes
// give the number of violations for each process and each node. A violation
// counts for the process and the node of the operation that shows the
// violation.
type Sessions struct {
	Model      string         `json:"model"`
	Violations int            `json:"violations"`
	Processes  map[string]int `json:"processes,omitempty"`
	Nodes      map[string]int `json:"nodes,omitempty"`
}

// Node counts the violations of one node, as if all operations through it came
// from one client. Concurrent operations have no order, so the node may have
// more violations than were counted.
type Node struct {
	Node           string `json:"node"`
	Operations     int    `json:"operations"`
	MonotonicReads int    `json:"monotonic_reads"`
	ReadYourWrites int    `json:"read_your_writes"`
}

type state uint8

const (
	open state = iota
	holds
	refuted
)

// classifier finds out which consistency models one history violates.
type classifier struct {
	ctx    context.Context
	o      Options
	keys   int
	init   []int32
	t      *trace
	states map[string]state
	why    map[string]string // by model: why it is undecided
	found  map[string]violation
	count  map[string]int
	tally  []*tally
	shared *viewSearch
	// unordered has the operations for which the search has found no order.
	unordered []step
}

// Classify decides all models for a history. Classify returns an error only if
// the history cannot be decoded.
func Classify(ctx context.Context, h *history.History, o Options) (Report, error) {
	return classify(ctx, h, o, briefPatience)
}

func classify(ctx context.Context, h *history.History, o Options, patience int) (Report, error) {
	in, err := FromHistory(h, o)
	if err != nil {
		return Report{}, err
	}
	c, err := decideModels(ctx, in.Ops, in.Init, o)
	if err != nil {
		return Report{}, err
	}
	if c.t.ambiguous+len(in.mismatches) > 0 && o.Linearizable != "valid" {
		c.resolve(in.steps(), patience)
	}
	return in.buildReport(c), nil
}

// decideModels decides all models. decideModels begins with the weak models,
// because they are quick to decide.
func decideModels(ctx context.Context, ops []Op, init []int32, o Options) (*classifier, error) {
	t, err := newTrace(ops, init)
	if err != nil {
		return nil, err
	}
	c := &classifier{
		ctx: ctx, o: o, keys: len(init), init: init, t: t,
		states: map[string]state{}, why: map[string]string{}, found: map[string]violation{}, count: map[string]int{},
	}
	switch o.Linearizable {
	case "valid":
		c.markHolds(Linearizable)
	case "invalid":
		c.states[Linearizable] = refuted
	}
	if t.thinAirRead >= 0 {
		c.refuteAll()
		return c, nil
	}
	s := judgeSessions(t, c.keys)
	for _, l := range []*tally{s.ryw, s.mr, s.mw} {
		c.addTally(l)
	}
	var core []int32
	if c.states[Sequential] == open {
		core = c.sequentialBriefly()
	}
	c.causalFamily(s)
	if c.states[Sequential] == open {
		c.sequentialThoroughly(core)
	}
	return c, nil
}

// refuteAll refutes all models, because a read returned a value that nobody
// wrote. To do this, refuteAll refutes the weakest models, the session
// guarantees. All other models imply the session guarantees.
func (c *classifier) refuteAll() {
	for _, m := range listGuarantees() {
		c.markRefuted(newViolation(m, c.t.thinAirRead, []int32{c.t.thinAirRead}, "{%d} returned a value that nobody wrote", c.t.thinAirRead), 1)
	}
}

// markHolds marks a model, and all models that it implies, as not refuted.
func (c *classifier) markHolds(model string) {
	if c.states[model] == open {
		c.states[model] = holds
	}
	for _, m := range impliedModels(model) {
		c.markHolds(m)
	}
}

// markRefuted marks a model, and all models that imply it, as refuted.
func (c *classifier) markRefuted(v violation, count int) {
	v.ops = c.t.withObservers(v.ops)
	c.found[v.model], c.count[v.model] = v, count
	c.refuteFrom(v.model)
}

// refuteFrom marks a model and all stronger ones as refuted.
func (c *classifier) refuteFrom(model string) {
	for _, m := range append(Models(), Linearizable) {
		if Implies(m, model) {
			c.states[m] = refuted
		}
	}
}

func (c *classifier) addTally(l *tally) {
	c.tally = append(c.tally, l)
	if l.count > 0 {
		c.markRefuted(l.best, l.count)
		return
	}
	c.markHolds(l.model)
}

func (c *classifier) recordDecision(model string, bad *violation, err error) {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		c.why[model] = "the time ran out"
	case err != nil:
		c.why[model] = err.Error()
	case bad != nil:
		c.markRefuted(*bad, 1)
	default:
		c.markHolds(model)
	}
}

// sharedView returns the viewSearch that all models use. It has no clocks if they would
// exceed the memory limit, and otherwise overwrites those of the causal order.
func (c *classifier) sharedView() *viewSearch {
	if c.shared == nil {
		c.shared = &viewSearch{t: c.t, cursor: newWriteCursor(c.t), c: clocks{t: c.t, k: len(c.t.chains)}}
		if size := int64(len(c.t.ops)) * int64(len(c.t.chains)); 4*size <= cmp.Or(c.o.Memory, defaultMemory) {
			c.shared.c.at = make([]int32, size)
		}
	}
	return c.shared
}

// causalFamily decides the causal models and pram, unless a stronger model has
// already decided them.
func (c *classifier) causalFamily(s *sessions) {
	undecided := func(models ...string) bool {
		return slices.ContainsFunc(models, func(m string) bool { return c.states[m] == open })
	}
	ask := func(model string, m decide.Model, e effort) (order, core []int32) {
		if !undecided(model) {
			return nil, nil
		}
		order, core, err := c.t.ask(c.ctx, c.t.asTransactions(c.keys, m), m, e)
		if core == nil {
			c.recordDecision(model, nil, err)
		}
		return order, core
	}
	order, divergent := ask(CausalConvergence, decide.Causal, thorough)
	_, acausal := ask(Causal, decide.WeakCausal, brief)
	if undecided(Causal, CausalConvergence, CausalMemory, WritesFollowReads) {
		c.judgeByClocks(s, order, undecided)
	}
	if divergent != nil && undecided(CausalConvergence) {
		c.recordCore(CausalConvergence, divergent, nil)
	}
	if acausal != nil && undecided(Causal) {
		c.recordCore(Causal, acausal, nil)
	}
	if undecided(PRAM) {
		bad, err := judgePRAM(c.ctx, c.t, c.keys, c.sharedView())
		c.recordDecision(PRAM, bad, err)
	}
}

// judgeByClocks decides the models that the judge of transactions does not have or
// gave up. For those that it refuted, judgeByClocks counts the violations and finds the
// best witness. order is nil, or the judge's order for causal-convergence.
func (c *classifier) judgeByClocks(s *sessions, order []int32, undecided func(...string) bool) {
	clocks := c.sharedView().c
	if clocks.at == nil {
		for _, m := range []string{Causal, CausalMemory, WritesFollowReads} {
			c.why[m] = errMemory.Error()
		}
		return
	}
	k, err := judgeCausal(c.ctx, clocks)
	switch {
	case err != nil:
		for _, m := range []string{Causal, CausalConvergence, CausalMemory, WritesFollowReads} {
			c.recordDecision(m, nil, err)
		}
		return
	case k.order == nil:
		c.addTally(k.causal)
		v := k.causal.best
		v.model = WritesFollowReads
		c.markRefuted(v, 1)
		return
	}
	c.addTally(k.causal)
	if order == nil {
		order = k.order
	}
	if undecided(CausalConvergence) {
		bad, err := k.refuteConvergence(c.ctx)
		c.recordDecision(CausalConvergence, bad, err)
	}
	if undecided(WritesFollowReads) {
		l, err := judgeFollows(c.ctx, k, s, c.keys)
		switch {
		case err == nil:
			c.addTally(l)
		case l.count > 0: // refuted, but not all violations were counted
			c.recordDecision(WritesFollowReads, &l.best, nil)
		default:
			c.recordDecision(WritesFollowReads, nil, err)
		}
	}
	if undecided(CausalMemory) {
		bad, err := judgeMemory(c.ctx, k, order, c.keys, c.sharedView())
		c.recordDecision(CausalMemory, bad, err)
	}
}

// buildReport returns the Report. buildReport explains each witness in words.
func (in *Input) buildReport(c *classifier) Report {
	r := Report{
		Refuted: []Refutation{}, AlsoRefuted: []string{}, NotRefuted: []string{}, Undecided: []Undecided{}, Strongest: []string{},
		Operations: len(in.Ops) + len(in.mismatches), Keys: len(in.keys), Ambiguous: c.t.ambiguous + len(in.mismatches), LeftOut: in.LeftOut,
	}
	processes := map[int32]bool{}
	for i := range in.Ops {
		processes[in.Ops[i].Process] = true
	}
	for _, m := range in.mismatches {
		processes[m.Process] = true
	}
	r.Processes = len(processes)
	names := Models()
	if c.o.Linearizable != "" {
		names = append([]string{Linearizable}, names...)
	}
	for _, m := range slices.Backward(names) {
		v, own := c.found[m]
		switch {
		case own:
			r.Refuted = append(r.Refuted, in.refutation(c.t, c.t.shrinkWitness(v, in.Init), c.count[m]))
		case m == Sequential && c.unordered != nil:
			t, v := withoutOrder(c.unordered)
			r.Refuted = append(r.Refuted, in.refutation(t, v, 1))
		case c.states[m] == refuted:
			r.AlsoRefuted = append(r.AlsoRefuted, m)
		}
	}
	for _, m := range names {
		switch c.states[m] {
		case holds:
			r.NotRefuted = append(r.NotRefuted, m)
		case open:
			r.Undecided = append(r.Undecided, Undecided{m, cmp.Or(c.why[m], "not decided")})
		}
	}
	for _, m := range r.NotRefuted {
		if !slices.ContainsFunc(r.Strongest, func(s string) bool { return Implies(s, m) }) {
			r.Strongest = append(r.Strongest, m)
		}
	}
	r.Sessions = in.countSessions(c)
	r.Nodes = in.judgeNodes(c.t)
	return r
}

func (in *Input) refutation(t *trace, v violation, count int) Refutation {
	if t.ops[v.accused].See == impossible {
		v.template = fmt.Sprintf("{%d} failed, although it found the expected value", v.accused)
	}
	return Refutation{v.model, count, in.commonKey(t, v.ops), in.eventIndexes(t, v.ops), in.renderWitness(t, v)}
}

// listGuarantees returns the session guarantees, whose violations are counted.
func listGuarantees() []string {
	return []string{ReadYourWrites, MonotonicReads, MonotonicWrites, WritesFollowReads}
}

func (in *Input) countSessions(c *classifier) []Sessions {
	all := []Sessions{}
	for _, m := range listGuarantees() {
		at := slices.IndexFunc(c.tally, func(l *tally) bool { return l.model == m })
		if at < 0 && c.states[m] != holds {
			continue
		}
		s := Sessions{Model: m, Processes: map[string]int{}, Nodes: map[string]int{}}
		if at >= 0 {
			l := c.tally[at]
			s.Violations = l.count
			for p, n := range l.byProc {
				s.Processes[fmt.Sprint(p)] = n
			}
			for n, count := range l.byNode {
				if name := in.nodes[n]; name != "" {
					s.Nodes[name] += count
				}
			}
		}
		all = append(all, s)
	}
	return all
}

// eventIndexes returns the indexes of the invocations and completions of some
// operations.
func (in *Input) eventIndexes(t *trace, ops []int32) []int {
	var all []int
	for _, i := range ops {
		for _, at := range in.Calls[t.ops[i].Note] {
			if at >= 0 {
				all = append(all, in.h.Events[at].Index)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// commonKey returns the key of some operations, or "" if they have different
// keys.
func (in *Input) commonKey(t *trace, ops []int32) string {
	if slices.ContainsFunc(ops, func(i int32) bool { return t.ops[i].Key != t.ops[ops[0]].Key }) {
		return ""
	}
	return in.keys[t.ops[ops[0]].Key]
}
