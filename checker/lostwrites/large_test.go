package lostwrites_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/linear/ordered"
	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/lostwrites"
	"github.com/capstan-dev/capstan/history"
)

// simulateRegister returns a history of a linearizable register with n
// operations. There is a fault in the middle third, and a read through every
// node at the end.
func simulateRegister(r *rand.Rand, n int) (ops []regOp, fault [2]int64) {
	shape := spectest.Shape{Ops: n, Clients: 10, Crash: .02}
	once := func(r *rand.Rand, i int) register.In { // operations that never write a value twice
		switch r.IntN(4) {
		case 0:
			return register.In{Verb: register.Write, A: int32(i + 1)}
		case 1:
			return register.In{Verb: register.CAS, A: int32(max(0, i-r.IntN(10))), B: int32(i + 1)}
		}
		return register.In{}
	}
	for i, o := range spectest.Simulate(r, register.Model(0), once, shape) {
		ops = append(ops, regOp{o, nodes[i%3]})
	}
	return ops, addFinalReads(&ops)
}

// addFinalReads adds a final read of each node, which returns the value of the
// last completed operation. It returns the times of the fault.
func addFinalReads(ops *[]regOp) [2]int64 {
	end := int64(0)
	last := (*ops)[0].Op
	for _, o := range *ops {
		end = max(end, o.Call)
		if !o.Crashed {
			end = max(end, o.Return)
			last = o.Op
		}
	}
	for _, n := range nodes {
		end += 10
		o := spec.Op[register.In, register.Out]{Call: end, Return: end + 5}
		o.Out.V = last.Out.V
		if last.In.Verb == register.Write {
			o.Out.V = last.In.A
		}
		*ops = append(*ops, regOp{o, n})
	}
	return [2]int64{end / 3, 2 * end / 3}
}

// sequentialHistory returns a history of a register without concurrent
// operations. So each loss that a test adds is certain.
func sequentialHistory(r *rand.Rand, n int) (ops []regOp, fault [2]int64) {
	value := int32(0)
	for i := range n {
		o := spec.Op[register.In, register.Out]{Call: int64(10*i + 1), Return: int64(10*i + 6)}
		switch r.IntN(3) {
		case 0:
			value = int32(i + 1)
			o.In = register.In{Verb: register.Write, A: value}
		case 1:
			o.In = register.In{Verb: register.CAS, A: value, B: int32(i + 1)}
			o.Out.OK, value = true, int32(i+1)
		default:
			o.Out.V = value
		}
		ops = append(ops, regOp{o, nodes[i%3]})
	}
	end := int64(10 * n)
	for i, node := range nodes {
		at := end + 1 + int64(10*i)
		ops = append(ops, regOp{spec.Op[register.In, register.Out]{Call: at, Return: at + 5, Out: register.Out{V: value}}, node})
	}
	return ops, [2]int64{end / 3, 2 * end / 3}
}

func TestLinearizableRegistersLoseNothing(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 9))
		ops, fault := simulateRegister(r, 2000)
		ops = ops[:len(ops)-3]
		rep := measure(t, recordHistory(ops, registerCall, fault))
		if of(rep).any() || rep.All.Acknowledged < 400 {
			t.Fatalf("seed %d: %+v\n%+v", seed, rep.All, rep.Found)
		}
	}
}

func TestLinearizableSetsLoseNothing(t *testing.T) {
	for seed := range uint64(5) {
		r := rand.New(rand.NewPCG(seed, 15))
		in := func(r *rand.Rand, i int) ordered.SetIn { return ordered.SetIn{Add: r.IntN(4) > 0, V: int32(i)} }
		var ops []setOp
		for i, o := range spectest.Simulate(r, ordered.SetModel(), in, spectest.Shape{Ops: 2000, Clients: 10, Crash: .02}) {
			ops = append(ops, setOp{o, nodes[i%3]})
		}
		rep := measure(t, recordHistory(ops, setText, [2]int64{1e9, 2e9}))
		if of(rep).any() || rep.All.Acknowledged < 1000 || rep.All.Seen < 900 {
			t.Fatalf("seed %d: %+v\n%+v", seed, rep.All, rep.Found)
		}
	}
}

// TestPlantedLosses changes the final reads so that they return an old value.
// Then all writes after that value are lost.
func TestPlantedLosses(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 10))
		ops, fault := sequentialHistory(r, 2000)
		n := len(ops) - 3
		from := n - 1 - r.IntN(500)
		old, lost := int32(-1), 0
		for i, o := range ops[:n] {
			wrote := o.In.Verb != register.Read
			switch {
			case wrote && (old < 0 || i < from):
				old = o.In.A
				if o.In.Verb == register.CAS {
					old = o.In.B
				}
				lost = 0
			case wrote:
				lost++
			}
		}
		for i := range nodes {
			ops[n+i].Out.V = old
		}
		rep := measure(t, recordHistory(ops, registerCall, fault))
		if rep.All.Lost != lost || rep.Unsettled != 0 {
			t.Fatalf("seed %d: planted %d lost writes, found %+v", seed, lost, rep.All)
		}
		if len(rep.Found) == 0 || !strings.Contains(rep.Found[0].Text, "is lost") {
			t.Fatalf("no witness: %+v", rep.Found)
		}
	}
}

// TestLossesAreAttributed checks a set on a node that is in the minority during
// a partition. The node loses everything that it acknowledged during this time.
func TestLossesAreAttributed(t *testing.T) {
	var ops []setOp
	var kept []int32
	fault := [2]int64{3000, 6000}
	lost := 0
	for i := range 1000 {
		at := int64(10*i + 1)
		o := setOp{spec.Op[ordered.SetIn, ordered.SetOut]{In: ordered.SetIn{Add: true, V: int32(i)}, Call: at, Return: at + 5}, nodes[i%3]}
		ops = append(ops, o)
		if o.node == "n1" && o.Return >= fault[0] && o.Return < fault[1] {
			lost++
			continue
		}
		kept = append(kept, int32(i))
	}
	for i, n := range nodes {
		at := int64(10_010 + 10*i)
		ops = append(ops, setOp{spec.Op[ordered.SetIn, ordered.SetOut]{Out: ordered.SetOut{Set: kept}, Call: at, Return: at + 5}, n})
	}
	rep := measure(t, recordHistory(ops, setText, fault))
	for _, g := range rep.Groups {
		want := 0
		switch g.Name {
		case "minority", "n1", "during faults", "fault 1 partition:one, minority":
			want = lost
		}
		if g.Lost != want {
			t.Errorf("%s %s: %d lost, want %d", g.By, g.Name, g.Lost, want)
		}
	}
	if rep.All.Lost != lost || len(rep.Found) != 10 || rep.Found[0].Side != "minority" {
		t.Errorf("%+v %+v", rep.All, rep.Found)
	}
}

func TestOtherHistories(t *testing.T) {
	for name, ops := range map[string][][2]string{
		"bank":    {{"transfer", "1"}, {"read", "{}"}},
		"counter": {{"add", "1"}, {"read", "1"}},
		"reads":   {{"read", "1"}},
		"none":    {},
	} {
		h := &history.History{}
		for i, o := range ops {
			for _, k := range []history.Kind{history.Invoke, history.OK} {
				h.Events = append(h.Events, history.Event{Index: len(h.Events), Time: 1, Process: i, Kind: k, F: o[0], Value: []byte(o[1])})
			}
		}
		if _, ok, err := lostwrites.Measure(t.Context(), h, lostwrites.Options{}); ok || err != nil {
			t.Errorf("%s: %v %v", name, ok, err)
		}
	}
}

func BenchmarkRegister(b *testing.B) {
	for _, n := range []int{1e3, 1e4, 1e5, 1e6} {
		ops, fault := simulateRegister(rand.New(rand.NewPCG(1, 1)), n)
		bench(b, n, recordHistory(ops, registerCall, fault))
	}
}

// BenchmarkSet adds n elements and reads them ten times.
func BenchmarkSet(b *testing.B) {
	for _, n := range []int{1e3, 1e4, 1e5, 1e6} {
		var ops []setOp
		var all []int32
		for i := range n {
			at := int64(10*i + 1)
			o := setOp{spec.Op[ordered.SetIn, ordered.SetOut]{Call: at, Return: at + 50}, nodes[i%3]}
			if i%(n/10) == n/10-1 {
				o.Out.Set = slices.Clone(all)
			} else {
				o.In = ordered.SetIn{Add: true, V: int32(i)}
				all = append(all, int32(i))
			}
			ops = append(ops, o)
		}
		bench(b, n, recordHistory(ops, setText, [2]int64{int64(3 * n), int64(6 * n)}))
	}
}

func bench(b *testing.B, n int, h *history.History) {
	b.Run(fmt.Sprintf("n=%d", n), func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, ok, err := lostwrites.Measure(b.Context(), h, lostwrites.Options{Init: []byte("0")}); !ok || err != nil {
				b.Fatal(ok, err)
			}
		}
	})
}
