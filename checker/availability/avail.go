// Package availability measures how many of the calls were answered, for each
// side of a partition, each operation and each phase. The package also measures
// how long no call was answered. The package uses only the history, and gives
// no verdict.
//
// The package uses these definitions:
//
//   - A call belongs to the phase in which it was invoked. The phase "before"
//     ends when the first fault begins. Each fault has a phase, which lasts as
//     long as the fault was in force. A phase "after" begins when the fault was
//     healed. The calls in between, while capstan was injecting or healing the
//     fault, count only in the totals, as "while faults change". A history
//     without faults has only the phase "run".
//   - The side of a call is the side of its node. If the fault is a partition,
//     the side is "majority", "minority" or "bridge". If the fault affects
//     single nodes, the side is "hit" or "others". If there is no such fault,
//     the side is "all".
//   - A call is answered if its outcome is ok, or if the system said that its
//     precondition does not hold (for example, a compare-and-set found another
//     value).
//   - If the outcome is fail for any other reason, the call was refused: the
//     client knows that the call had no effect. If the outcome is info, the
//     client does not know whether the call had an effect. The report has
//     separate numbers for answered calls, refused calls, and calls with the
//     outcome info.
//   - The report does not count operations that the system does not offer at
//     the chosen consistency level.
//
// Some nodes refuse calls by design. For example, a standby refuses writes. So
// to show the effect of a fault, the report compares the phase of the fault
// with the time before the first fault. This comparison counts only calls whose
// operation was sent to the same node in both phases. All clients of a run use
// the same consistency level. The report contains this level, so that the
// reports of several runs can be compared.
package availability

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/checker/phase"
	"github.com/capstan-dev/capstan/history"
)

// Options holds facts about the history that the history itself does not
// contain.
type Options struct {
	// Level is the consistency level of the clients' requests. Level is empty
	// if the requests used several levels.
	Level string
	// Load is the time when the clients stopped sending the workload. Later calls,
	// like capstan's final reads, do not count. 0 means that all calls count.
	Load time.Duration
}

// Report is the measured availability of a history.
type Report struct {
	// Level is the consistency level from the Options.
	Level  string  `json:"level,omitempty"`
	Phases []Phase `json:"phases"`
	// Totals lists the rates before, during and after the faults, and while
	// faults change.
	Totals []Rate `json:"totals"`
	// Rates gives an entry for each phase, side and operation.
	Rates    []Rate     `json:"rates"`
	Nodes    []NodeRate `json:"nodes"`
	Silences []Silence  `json:"silences"`
	// Outage is the longest silence of all clients together.
	Outage Silence `json:"outage"`
	// Recovery repeats the first answers of each node from package recovery, for
	// programs that look for them here.
	Recovery []Recovery `json:"recovery"`
	Latency  []Latency  `json:"latency"`
	// LatencyTotals gives the latencies of each operation before, during and
	// after the faults, for each side.
	LatencyTotals []Latency `json:"latency_totals"`
	// LatencyOverall gives the latency of each operation during the whole
	// history.
	LatencyOverall []Latency `json:"latency_overall"`
}

// These are the names of the phases in Totals. Changing covers the times when
// capstan was still injecting a fault, or was already healing it. Calls from these
// times say nothing about the fault.
const (
	Before   = phase.Before
	During   = phase.During
	Changing = "while faults change"
	After    = phase.After
	Whole    = phase.Whole
)

// Phase is a part of the history.
type Phase = phase.Phase

// StageAt returns the stage of a time within a phase. The stage is Changing if the
// fault of the phase was not in force yet, or no longer.
func StageAt(p Phase, t time.Duration) string {
	if p.Stage == During && (t < p.Start || t >= p.Stop) {
		return Changing
	}
	return p.Stage
}

// Counts holds the number of calls with each outcome.
type Counts struct {
	OK   int `json:"ok"`
	Fail int `json:"fail"`
	Info int `json:"info"`
	// Unmet is the number of failed calls that count as answered, because the
	// system said that their precondition does not hold.
	Unmet int `json:"unmet"`
}

// Total returns the number of calls.
func (c Counts) Total() int { return c.OK + c.Fail + c.Info }

// Answered returns the number of calls that were answered. Refused returns the
// number of calls that were refused.
func (c Counts) Answered() int { return c.OK + c.Unmet }
func (c Counts) Refused() int  { return c.Fail - c.Unmet }

// The method Add adds the calls of another Counts.
func (c *Counts) Add(o Counts) {
	c.OK, c.Fail, c.Info, c.Unmet = c.OK+o.OK, c.Fail+o.Fail, c.Info+o.Info, c.Unmet+o.Unmet
}

func (c *Counts) addCall(p history.Pair) {
	switch p.Outcome() {
	case history.OK:
		c.OK++
	case history.Fail:
		c.Fail++
		if p.Complete.Unmet() {
			c.Unmet++
		}
	default:
		c.Info++
	}
}

// Rate counts the calls of one phase, side and operation.
type Rate struct {
	Phase string `json:"phase"`
	Side  string `json:"side"`
	F     string `json:"f"`
	Counts
	// Compared is the number of calls that can be compared with the time before
	// the first fault, because their operation was sent to the same node then.
	// Usual estimates how many of these calls would have been answered without
	// the fault.
	Compared int     `json:"compared,omitempty"`
	Usual    float64 `json:"usual,omitempty"`
}

// UsualShare estimates the share of the compared calls that would have been
// answered without the fault, as a number from 0 to 1. If no call can be
// compared, the result is 1.
func (r Rate) UsualShare() float64 {
	if r.Compared == 0 {
		return 1
	}
	return r.Usual / float64(r.Compared)
}

// SideInFaults describes how one side answered during all faults together.
type SideInFaults struct {
	Rate
	// Lasted is the length of all faults in which clients called this side.
	// Silent is the part of this time in which the side gave no answer, see
	// Silence.Sum.
	Lasted, Silent time.Duration
}

// SilentShare returns the part of the faults' time in which the side gave no
// answer, as a number from 0 to 1. Clients avoid nodes that do not answer. So
// the share of answered calls can be high although the side was silent most of
// the time.
func (s SideInFaults) SilentShare() float64 { return float64(s.Silent) / float64(max(1, s.Lasted)) }

// DuringFaults describes how each side answered during all faults together. The
// sides are in the order of Totals.
func (r Report) DuringFaults() []SideInFaults {
	var sides []SideInFaults
	for _, t := range r.Totals {
		if t.Phase != During {
			continue
		}
		i := slices.IndexFunc(sides, func(s SideInFaults) bool { return s.Side == t.Side })
		if i < 0 {
			i = len(sides)
			sides = append(sides, SideInFaults{Rate: Rate{Phase: During, Side: t.Side}})
		}
		s := &sides[i]
		s.Add(t.Counts)
		s.Compared, s.Usual = s.Compared+t.Compared, s.Usual+t.Usual
	}
	for _, x := range r.Silences {
		side := slices.IndexFunc(sides, func(s SideInFaults) bool { return s.Side == x.Side })
		in := slices.IndexFunc(r.Phases, func(p Phase) bool { return p.Stage == During && p.Name == x.Phase })
		if side >= 0 && in >= 0 {
			sides[side].Lasted += r.Phases[in].Stop - r.Phases[in].Start
			sides[side].Silent += x.Sum
		}
	}
	return sides
}

// NodeRate counts the calls of one phase and node.
type NodeRate struct {
	Phase string `json:"phase"`
	Side  string `json:"side"`
	Node  string `json:"node"`
	Counts
}

// Silence is the longest time during which calls were made but none was
// answered. The silence begins with the first invocation after an answer, and
// ends with the next answer. If there is no next answer, the silence ends with
// the last call or with the phase.
type Silence struct {
	Phase  string        `json:"phase"`
	Side   string        `json:"side"`
	From   time.Duration `json:"from_ns"`
	Length time.Duration `json:"length_ns"`
	// Sum is the total length of all silences of at least one second. Shorter
	// silences are left out, because each call begins with one.
	Sum time.Duration `json:"sum_ns"`
}

// minSilence is the length of the shortest silence that Silence.Sum includes.
const minSilence = time.Second

// Recovery is the time from the heal of a fault to the first answer of each node.
// The time is negative if the node did not answer before the next fault or the
// end of the history.
type Recovery struct {
	Fault int                      `json:"fault"`
	Name  string                   `json:"name"`
	Nodes map[string]time.Duration `json:"nodes_ns"`
}

// Latency is the latency of the ok calls of one operation in one phase. The
// latency comes from HdrHistograms with three significant digits.
type Latency struct {
	Phase string `json:"phase"`
	// Side is empty if the entry covers all sides.
	Side string `json:"side,omitempty"`
	F    string `json:"f"`
	N    int    `json:"n"`
	// Quantiles holds the response times. If the run has a fixed rate of
	// operations, the response time begins when the call was due. So the
	// response time includes the time during which the call waited for a free
	// client (no coordinated omission). Without a fixed rate, the response time
	// begins with the invocation.
	Quantiles
	// Service holds the times from the invocation to the completion.
	Service Quantiles `json:"service"`
}

// Quantiles holds the percentiles of a latency.
type Quantiles struct {
	P50  time.Duration `json:"p50_ns"`
	P90  time.Duration `json:"p90_ns"`
	P99  time.Duration `json:"p99_ns"`
	P999 time.Duration `json:"p999_ns"`
	Max  time.Duration `json:"max_ns"`
}

// Measure returns the report for a history, see MeasureAt.
func Measure(h *history.History) (Report, error) {
	return MeasureAt(context.Background(), h, Options{})
}

// MeasureAt returns the report for a history, in O(n log n) time. MeasureAt
// returns the errors of history.Pairs and of the context. MeasureAt also
// returns an error if the history has no invocations, because the report needs
// the times of the invocations.
func MeasureAt(ctx context.Context, h *history.History, o Options) (Report, error) {
	if history.CompletionOnly(h) {
		return Report{}, fmt.Errorf("measure availability: the history has no invocations")
	}
	pairs, err := history.Pairs(h)
	if err != nil {
		return Report{}, fmt.Errorf("measure availability: %w", err)
	}
	end := cmp.Or(o.Load, math.MaxInt64)
	pairs = slices.DeleteFunc(pairs, func(p history.Pair) bool {
		return p.Invoke.Time > end || p.Complete != nil && p.Complete.NotOffered()
	})
	m := newMeter(h, pairs)
	m.end = end
	for i, p := range pairs {
		if i%4096 == 0 && ctx.Err() != nil {
			return Report{}, ctx.Err()
		}
		m.countCall(p)
	}
	r := m.report(pairs)
	r.Level = o.Level
	return r, nil
}

type meter struct {
	*phase.Timeline
	end     time.Duration      // of the load; answers that come later end no silence
	usual   map[nodeOp]float64 // by operation and node: the share of calls that were answered before the first fault
	rates   map[callScope]*rateCounts
	totals  map[callScope]*rateCounts // by stage and side
	nodes   map[NodeRate]*Counts
	latency map[callScope]*latencySamples
	overall map[callScope]*latencySamples // by stage and side
}

type nodeOp struct{ node, f string }

type rateCounts struct {
	Counts
	compared int
	usual    float64
}

func newMeter(h *history.History, pairs []history.Pair) *meter {
	m := &meter{Timeline: phase.Divide(h), usual: map[nodeOp]float64{}, rates: map[callScope]*rateCounts{}, totals: map[callScope]*rateCounts{},
		nodes: map[NodeRate]*Counts{}, latency: map[callScope]*latencySamples{}, overall: map[callScope]*latencySamples{}}
	if len(m.Windows) == 0 {
		return m
	}
	before := map[nodeOp]*Counts{}
	for _, p := range pairs {
		if p.Invoke.Time < m.Phases[0].To {
			findOrAdd(before, nodeOp{p.Invoke.Node, p.F()}).addCall(p)
		}
	}
	for k, c := range before {
		m.usual[k] = float64(c.Answered()) / float64(c.Total())
	}
	return m
}

// findOrAdd looks up a key in a map. If the map does not have the key yet,
// findOrAdd adds it with a zero value.
func findOrAdd[K comparable, V any](m map[K]*V, k K) *V {
	v := m[k]
	if v == nil {
		v = new(V)
		m[k] = v
	}
	return v
}

// push is like append, but leaves less garbage behind when a list gets very long.
func push[T any](list []T, x T) []T {
	if len(list) == cap(list) {
		list = append(make([]T, 0, 2*len(list)+8), list...)
	}
	return append(list, x)
}

func (m *meter) countCall(p history.Pair) {
	i := m.PhaseAt(p.Invoke.Time)
	in, node, f := m.Phases[i], p.Invoke.Node, p.F()
	side, stage := m.SideOf(i, node), StageAt(in, p.Invoke.Time)
	counts := []*rateCounts{findOrAdd(m.totals, callScope{stage, side, f})}
	if p.Outcome() == history.OK {
		findOrAdd(m.overall, callScope{stage, side, f}).record(p)
	}
	if stage == in.Stage {
		counts = append(counts, findOrAdd(m.rates, callScope{in.Name, side, f}))
		if node != "" {
			findOrAdd(m.nodes, NodeRate{Phase: in.Name, Side: side, Node: node}).addCall(p)
		}
		if p.Outcome() == history.OK {
			findOrAdd(m.latency, callScope{in.Name, "", f}).record(p)
		}
	}
	usual, known := m.usual[nodeOp{node, f}]
	for _, c := range counts {
		c.addCall(p)
		if known && in.Fault > 0 {
			c.compared++
			c.usual += usual
		}
	}
}

func (m *meter) report(pairs []history.Pair) Report {
	order := map[string]int{Whole: -5, Before: -4, During: -3, Changing: -2, After: -1}
	for i, p := range m.Phases {
		if _, ok := order[p.Name]; !ok {
			order[p.Name] = i
		}
	}
	byPhase := func(a, b string) int { return cmp.Compare(order[a], order[b]) }
	r := Report{Phases: m.Phases, Rates: []Rate{}, Totals: []Rate{}, Nodes: []NodeRate{}, Recovery: []Recovery{}}
	for _, list := range []struct {
		from map[callScope]*rateCounts
		to   *[]Rate
	}{{m.rates, &r.Rates}, {m.totals, &r.Totals}} {
		for k, c := range list.from {
			*list.to = append(*list.to, Rate{k.phase, k.side, k.f, c.Counts, c.compared, math.Round(10*c.usual) / 10})
		}
		slices.SortFunc(*list.to, func(a, b Rate) int {
			return cmp.Or(byPhase(a.Phase, b.Phase), cmp.Compare(a.Side, b.Side), cmp.Compare(a.F, b.F))
		})
	}
	for k, c := range m.nodes {
		k.Counts = *c
		r.Nodes = append(r.Nodes, k)
	}
	slices.SortFunc(r.Nodes, func(a, b NodeRate) int {
		return cmp.Or(byPhase(a.Phase, b.Phase), cmp.Compare(a.Node, b.Node))
	})
	r.Latency, r.LatencyTotals = latencyRows(m.latency, byPhase), latencyRows(m.overall, byPhase)
	whole := map[callScope]*latencySamples{}
	for k, c := range m.overall {
		all := findOrAdd(whole, callScope{Whole, "", k.f})
		all.response, all.service = append(all.response, c.response...), append(all.service, c.service...)
	}
	r.LatencyOverall = latencyRows(whole, byPhase)
	r.Silences = m.longestSilences(pairs)
	r.Outage = m.longestOutage(pairs)
	return r
}

func latencyRows(of map[callScope]*latencySamples, byPhase func(a, b string) int) []Latency {
	out, h := []Latency{}, newHistogram()
	for k, c := range of {
		out = append(out, c.latency(k, h))
	}
	slices.SortFunc(out, func(a, b Latency) int {
		return cmp.Or(byPhase(a.Phase, b.Phase), cmp.Compare(a.Side, b.Side), cmp.Compare(a.F, b.F))
	})
	return out
}

// longestSilences returns the longest silence of each phase and side.
func (m *meter) longestSilences(pairs []history.Pair) []Silence {
	type scope struct {
		phase int
		side  string
	}
	moments, ends := map[scope][]moment{}, map[scope]time.Duration{}
	for _, p := range pairs {
		i := m.PhaseAt(p.Invoke.Time)
		in := m.Phases[i]
		if StageAt(in, p.Invoke.Time) != in.Stage {
			continue
		}
		s := scope{i, m.SideOf(i, p.Invoke.Node)}
		moments[s] = push(moments[s], moment{at: p.Invoke.Time})
		end := min(in.To, m.end)
		if in.Stage == During {
			end = min(in.Stop, m.end)
		}
		if p.Complete != nil && p.Complete.Time <= end {
			end = p.Complete.Time
			if p.Answered() {
				moments[s] = push(moments[s], moment{end, true})
			}
		}
		ends[s] = max(ends[s], end)
	}
	out := []Silence{}
	scopes := slices.SortedFunc(maps.Keys(moments), func(a, b scope) int {
		return cmp.Or(cmp.Compare(a.phase, b.phase), cmp.Compare(a.side, b.side))
	})
	for _, s := range scopes {
		longest := findSilence(moments[s], ends[s])
		longest.Phase, longest.Side = m.Phases[s.phase].Name, s.side
		out = append(out, longest)
	}
	return out
}

// longestOutage returns the longest silence of all clients together.
func (m *meter) longestOutage(pairs []history.Pair) Silence {
	if len(pairs) == 0 {
		return Silence{} // nothing was measured
	}
	moments := make([]moment, 0, 2*len(pairs))
	end := time.Duration(0)
	for _, p := range pairs {
		moments = append(moments, moment{at: p.Invoke.Time})
		end = max(end, p.Invoke.Time)
		if p.Complete != nil {
			end = max(end, min(p.Complete.Time, m.end))
			if p.Answered() && p.Complete.Time <= m.end {
				moments = append(moments, moment{p.Complete.Time, true})
			}
		}
	}
	longest := findSilence(moments, end)
	longest.Phase = Whole
	return longest
}

// moment is the time of an invocation or an answer.
type moment struct {
	at time.Duration
	ok bool // the moment is an answer
}

// findSilence returns the longest time without an answer, with the field Sum
// set. findSilence sorts `moments`. `end` is the time of the last event.
func findSilence(moments []moment, end time.Duration) (longest Silence) {
	slices.SortStableFunc(moments, func(a, b moment) int { return cmp.Compare(a.at, b.at) })
	from := time.Duration(-1)
	note := func(to time.Duration) {
		if from < 0 {
			return
		}
		d := to - from
		if d >= minSilence {
			longest.Sum += d
		}
		if d > longest.Length {
			longest.From, longest.Length = from, d
		}
	}
	for _, x := range moments {
		switch {
		case x.ok:
			note(x.at)
			from = -1
		case from < 0:
			from = x.at
		}
	}
	note(end)
	return longest
}
