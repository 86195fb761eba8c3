package lostwrites_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/lostwrites"
	"github.com/capstan-dev/capstan/history"
)

// op is an operation. Each operation has its own process.
type op[In, Out any] struct {
	spec.Op[In, Out]
	node string
}

type (
	regOp = op[register.In, register.Out]
)

// recordHistory returns the history of some operations. text returns the name,
// the argument and the result of an operation, and whether it failed. The fault
// lasts from fault[0] to fault[1]. If both are 0, there is none.
func recordHistory[In, Out any](ops []op[In, Out], text func(spec.Op[In, Out]) (f, in, out string, fail bool), fault [2]int64) *history.History {
	h := &history.History{}
	for i, o := range ops {
		f, in, out, fail := text(o.Op)
		e := history.Event{Time: time.Duration(o.Call), Process: i, Node: o.node, F: f, Value: []byte(in)}
		h.Events = append(h.Events, e)
		if o.Crashed {
			continue
		}
		e.Kind, e.Time, e.Value = history.OK, time.Duration(o.Return), []byte(out)
		if fail {
			e.Kind = history.Fail
			e.Explain(history.ErrUnmet)
		}
		h.Events = append(h.Events, e)
	}
	if fault[1] > 0 {
		d, _ := json.Marshal(history.FaultDetail{ID: 1, Fault: "partition:one", Proven: true,
			Sides: map[string]string{"n1": "minority", "n2": "majority", "n3": "majority"}})
		for i, f := range []string{"start-partition", "stop-partition"} {
			for _, k := range []history.Kind{history.Invoke, history.Info} {
				h.Events = append(h.Events, history.Event{Time: time.Duration(fault[i]), Process: history.Nemesis, Kind: k, F: f, Value: d})
			}
		}
	}
	slices.SortStableFunc(h.Events, func(a, b history.Event) int {
		return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(min(a.Kind, 1), min(b.Kind, 1)))
	})
	for i := range h.Events {
		h.Events[i].Index = i
	}
	return h
}

func registerCall(o spec.Op[register.In, register.Out]) (f, in, out string, fail bool) {
	switch o.In.Verb {
	case register.Read:
		return "read", "null", fmt.Sprint(o.Out.V), false
	case register.Write:
		in = fmt.Sprint(o.In.A)
		return "write", in, in, false
	}
	in = fmt.Sprintf("[%d,%d]", o.In.A, o.In.B)
	return "cas", in, in, !o.Out.OK
}

var registers = spectest.Subject[int32, register.In, register.Out]{
	Model: register.Model(0),
	In: func(r *rand.Rand, i int) register.In {
		switch r.IntN(5) {
		case 0, 1:
			v := int32(i + 1)
			if r.IntN(20) == 0 {
				v = int32(1 + r.IntN(i+1))
			}
			return register.In{Verb: register.Write, A: v}
		case 2:
			return register.In{Verb: register.CAS, A: int32(r.IntN(i + 1)), B: int32(i + 1)}
		}
		return register.In{}
	},
	Mutate: func(r *rand.Rand, in register.In, out register.Out) register.Out {
		if in.Verb == register.Read {
			out.V = int32(r.IntN(12))
		} else if in.Verb == register.CAS {
			out.OK = !out.OK
		}
		return out
	},
}

var nodes = []string{"n1", "n2", "n3"}

// assignNodes gives each operation a node. In some histories, it adds a final
// read of each node.
func assignNodes[In, Out any](r *rand.Rand, ops []spec.Op[In, Out], answer func() Out) ([]op[In, Out], [2]int64) {
	var out []op[In, Out]
	end := int64(0)
	for _, o := range ops {
		out = append(out, op[In, Out]{o, nodes[r.IntN(3)]})
		end = max(end, o.Call)
		if !o.Crashed {
			end = max(end, o.Return)
		}
	}
	var fault [2]int64
	if r.IntN(2) == 0 {
		fault[0] = 1 + r.Int64N(end+1)
		fault[1] = fault[0] + r.Int64N(end+1)
	}
	if r.IntN(3) > 0 {
		begin := max(end, fault[1]) + 1
		first := answer()
		for _, n := range nodes[r.IntN(5)/4:] {
			o := op[In, Out]{spec.Op[In, Out]{Out: first, Call: begin, Return: begin + r.Int64N(3)}, n}
			if r.IntN(3) == 0 {
				o.Out = answer()
			}
			out = append(out, o)
			begin += r.Int64N(3)
		}
	}
	if r.IntN(5) == 0 {
		for i := range out {
			out[i].node = ""
		}
	}
	return out, fault
}

func plain[In, Out any](ops []op[In, Out]) []spec.Op[In, Out] {
	var out []spec.Op[In, Out]
	for _, o := range ops {
		out = append(out, o.Op)
	}
	return out
}

func show[In, Out any](ops []op[In, Out]) string {
	text := ""
	for i, o := range ops {
		text += fmt.Sprintf("%3d %s %s", i, o.node, spectest.Format([]spec.Op[In, Out]{o.Op})[3:])
	}
	return text
}

// figures holds what the twins compute: the sums over all groups, and whether
// the final state is unknown.
type figures struct {
	Counts    lostwrites.Counts
	Possible  lostwrites.Possible
	unsettled bool
}

func of(r lostwrites.Report) figures {
	return figures{r.All.Counts, r.All.Possible, r.Unsettled > 0}
}

func (f figures) any() bool {
	return f.Counts.Lost+f.Counts.Resurrected+f.Counts.Duplicated+f.Counts.Forked+f.Possible.Lost+f.Possible.Resurrected+f.Possible.Duplicated > 0
}

func (f *figures) total(x figures) {
	f.Counts.Acknowledged += x.Counts.Acknowledged
	f.Counts.Seen += x.Counts.Seen
	f.Counts.Lost += x.Counts.Lost
	f.Counts.Resurrected += x.Counts.Resurrected
	f.Counts.Duplicated += x.Counts.Duplicated
	f.Counts.Forked += x.Counts.Forked
	f.Possible.Lost += x.Possible.Lost
	f.Possible.Resurrected += x.Possible.Resurrected
	f.Possible.Duplicated += x.Possible.Duplicated
}

func measure(t *testing.T, h *history.History) lostwrites.Report {
	t.Helper()
	r, ok, err := lostwrites.Measure(t.Context(), h, lostwrites.Options{Init: []byte("0")})
	if err != nil {
		t.Fatal(err)
	}
	if !ok {
		r.All = lostwrites.Group{}
	}
	return r
}

// checkSums checks that the figures of all groups with the same property add up
// to those of all writes.
func checkSums(t *testing.T, r lostwrites.Report) {
	t.Helper()
	by := map[string]int{}
	for _, g := range r.Groups {
		if g.By != lostwrites.ByNode || g.Name != "" {
			by[g.By] += g.Acknowledged
		}
		if g.Lost+g.Possible.Lost > g.Acknowledged || g.Seen > g.Acknowledged {
			t.Fatalf("group %+v", g)
		}
	}
	if by[lostwrites.ByPhase] != r.All.Acknowledged || by[lostwrites.BySide] != by[lostwrites.ByFault] {
		t.Fatalf("groups do not add up: %v of %+v", by, r.All)
	}
}

// TestRegisterTwin compares the figures with those that twin computes from the
// definitions. If the history is linearizable, all of them must be 0.
func TestRegisterTwin(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var all figures
	legal, unsettled := 0, 0
	for i := range spectest.Histories(t) {
		small := registers.Random(r)
		ops, fault := assignNodes(r, small, func() register.Out { return register.Out{V: int32(r.IntN(len(small) + 1))} })
		rep := measure(t, recordHistory(ops, registerCall, fault))
		got, want := of(rep), registerTwin(ops, fault[1])
		if rep.Object == "" {
			continue
		}
		if got != want {
			t.Fatalf("history %d: got %+v, want %+v:\n%s fault %v\n%+v", i, got, want, show(ops), fault, rep.Found)
		}
		if spectest.Brute(registers.Model, plain(ops)) {
			legal++
			if got.any() {
				t.Fatalf("history %d is linearizable, but %+v:\n%s%+v", i, got, show(ops), rep.Found)
			}
		}
		if rep.Unsettled > 0 {
			unsettled++
		}
		checkSums(t, rep)
		all.total(got)
	}
	t.Logf("%d linearizable, %d unsettled, %+v", legal, unsettled, all)
	if n := spectest.Histories(t); legal < n/10 || min(unsettled, all.Counts.Lost, all.Possible.Lost, all.Counts.Resurrected, all.Possible.Resurrected, all.Counts.Forked, all.Counts.Duplicated, all.Possible.Duplicated) < n/500 {
		t.Error("the generator does not reach everything")
	}
}

// TestRegisterWitnesses checks that the operations of each witness are not
// linearizable, even without the others.
func TestRegisterWitnesses(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	found := map[string]int{}
	for range spectest.Histories(t) / 5 {
		small := registers.Random(r)
		ops, fault := assignNodes(r, small, func() register.Out { return register.Out{V: int32(r.IntN(len(small) + 1))} })
		h := recordHistory(ops, registerCall, fault)
		for _, f := range measure(t, h).Found {
			found[f.Kind]++
			in := map[int]bool{}
			for _, e := range f.Events {
				in[h.Events[e].Process] = true
			}
			var part []spec.Op[register.In, register.Out]
			for p, o := range ops {
				if in[p] {
					part = append(part, o.Op)
				}
			}
			if f.Text == "" || spectest.Brute(registers.Model, part) {
				t.Fatalf("the witness is linearizable: %+v\n%s", f, show(ops))
			}
		}
	}
	t.Log(found)
	if len(found) != 4 {
		t.Error("not every kind was found")
	}
}
