package lostwrites_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/internal/linear/ordered"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads/set"
)

type setOp = op[ordered.SetIn, ordered.SetOut]

func setText(o spec.Op[ordered.SetIn, ordered.SetOut]) (f, in, out string, fail bool) {
	if o.In.Add {
		return "add", fmt.Sprint(o.In.V), fmt.Sprint(o.In.V), false
	}
	return "read", "null", strings.ReplaceAll(fmt.Sprint(o.Out.Set), " ", ","), false
}

func someSet(r *rand.Rand, set []int32) []int32 {
	set = slices.Clone(set)
	if len(set) > 0 && r.IntN(2) == 0 {
		return slices.Delete(set, 0, 1+r.IntN(len(set)))
	}
	return append(set, int32(r.IntN(9)))
}

var sets = spectest.Subject[[]int32, ordered.SetIn, ordered.SetOut]{
	Model: ordered.SetModel(),
	In: func(r *rand.Rand, i int) ordered.SetIn {
		return ordered.SetIn{Add: r.IntN(2) == 0, V: int32(r.IntN(i + 1))}
	},
	Mutate: func(r *rand.Rand, in ordered.SetIn, out ordered.SetOut) ordered.SetOut {
		if !in.Add {
			out.Set = someSet(r, out.Set)
		}
		return out
	},
}

func randomSets(r *rand.Rand) ([]setOp, [2]int64) {
	small := sets.Random(r)
	for i := range small {
		if small[i].In.Add {
			small[i].Out = ordered.SetOut{}
		}
	}
	var most []int32
	for _, o := range small {
		if len(o.Out.Set) > len(most) {
			most = o.Out.Set
		}
	}
	return assignNodes(r, small, func() ordered.SetOut {
		if r.IntN(2) == 0 {
			return ordered.SetOut{Set: most}
		}
		return ordered.SetOut{Set: someSet(r, most)}
	})
}

// setTwin computes the figures of one set directly from the definitions.
func setTwin(ops []setOp, healed int64) (f figures) {
	quiet := healed - 1 // a read may begin at the time of the heal
	ack, elements := map[int32]int64{}, map[int32]bool{}
	for _, x := range ops {
		for _, v := range x.Out.Set {
			elements[v] = true
		}
		if !x.In.Add {
			continue
		}
		if !x.Crashed {
			quiet = max(quiet, x.Return)
			ack[x.In.V], elements[x.In.V] = 1, true
		}
	}
	finals, last, known := lastReads(ops, quiet)
	for v := range elements {
		lost := known && !slices.ContainsFunc(ops, func(x setOp) bool { return isRead(x) && x.Return >= last && slices.Contains(x.Out.Set, v) })
		in := 0
		for _, set := range finals {
			add(slices.Contains(set, v), &in)
		}
		if ack[v] > 0 {
			f.Counts.Acknowledged++
			add(slices.ContainsFunc(ops, func(x setOp) bool { return slices.Contains(x.Out.Set, v) }), &f.Counts.Seen)
			add(lost && in == 0, &f.Counts.Lost)
			add(len(finals) > 0 && in < len(finals) && !(lost && in == 0), &f.Possible.Lost)
		}
		add(slices.ContainsFunc(ops, func(x setOp) bool {
			first := slices.Index(x.Out.Set, v)
			return first >= 0 && slices.Contains(x.Out.Set[first+1:], v)
		}), &f.Counts.Duplicated)
		isResurrected := false
		for _, n := range nodes {
			isResurrected = isResurrected || cameBack(ops, v, func(x string) bool { return x == n })
		}
		add(isResurrected, &f.Counts.Resurrected)
		add(!isResurrected && cameBack(ops, v, func(string) bool { return true }), &f.Possible.Resurrected)
	}
	f.unsettled = len(ack) > 0 && !known
	return f
}

func isRead(o setOp) bool { return !o.In.Add && !o.Crashed }

func lastReads(ops []setOp, quiet int64) (finals [][]int32, begun int64, known bool) {
	last, names := map[string]setOp{}, map[string]bool{}
	for i, x := range ops {
		names[x.node] = true
		// Of two invocations at the same time, the one that is recorded first is the earlier one.
		addsLater := slices.ContainsFunc(ops[:i], func(y setOp) bool { return y.In.Add && y.Call > x.Call }) ||
			slices.ContainsFunc(ops[i:], func(y setOp) bool { return y.In.Add && y.Call >= x.Call })
		if !isRead(x) || x.Call <= quiet || addsLater {
			continue
		}
		begun = max(begun, x.Call)
		if x.node == "" {
			finals = append(finals, x.Out.Set)
			continue
		}
		if y, ok := last[x.node]; !ok || y.Call <= x.Call {
			last[x.node] = x
		}
	}
	for _, x := range last {
		finals = append(finals, x.Out.Set)
	}
	return finals, begun, len(finals) > 0 && (names[""] || len(last) == len(names))
}

func cameBack(ops []setOp, v int32, through func(string) bool) bool {
	for _, x := range ops {
		for _, y := range ops {
			for _, z := range ops {
				if isRead(x) && isRead(y) && isRead(z) && through(x.node) && through(y.node) && through(z.node) && x.Return < y.Call && y.Return < z.Call &&
					slices.Contains(x.Out.Set, v) && !slices.Contains(y.Out.Set, v) && slices.Contains(z.Out.Set, v) {
					return true
				}
			}
		}
	}
	return false
}

func TestSetTwin(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	var all figures
	legal, unsettled := 0, 0
	for i := range spectest.Histories(t) {
		ops, fault := randomSets(r)
		rep := measure(t, recordHistory(ops, setText, fault))
		if rep.Object == "" {
			continue
		}
		got, want := of(rep), setTwin(ops, fault[1])
		if got != want {
			t.Fatalf("history %d: got %+v, want %+v:\n%s fault %v\n%+v", i, got, want, show(ops), fault, rep.Found)
		}
		if spectest.Brute(sets.Model, plain(ops)) {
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
	if n := spectest.Histories(t); legal < n/10 || min(unsettled, all.Counts.Lost, all.Possible.Lost, all.Counts.Resurrected, all.Possible.Resurrected, all.Counts.Duplicated) < n/500 {
		t.Error("the generator does not reach everything")
	}
}

// TestSetAgreesWithItsCheck compares the count of lost elements with that of the verdict,
// which also has elements that were only read.
func TestSetAgreesWithItsCheck(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	some := 0
	for range spectest.Histories(t) {
		ops, fault := randomSets(r)
		h := recordHistory(ops, setText, fault)
		shareProcesses(h)
		rep, res := measure(t, h), checker.Run(t.Context(), set.NewChecker(set.Options{}), h)
		want := 0
		if m := lostElements.FindStringSubmatch(res.Reason); m != nil {
			want, _ = strconv.Atoi(cmp.Or(m[2], m[1]))
			some++
		}
		if got := of(rep).Counts.Lost; rep.Object != "" && got != want {
			t.Fatalf("%d lost, but the check says: %s\n%s fault %v", got, res.Reason, show(ops), fault)
		}
	}
	if some < spectest.Histories(t)/50 {
		t.Errorf("only %d histories lost an element", some)
	}
}

// shareProcesses gives each call the lowest process that is free, so that processes read
// several times.
func shareProcesses(h *history.History) {
	var busy []int // by new process: the old one, or -1
	for i := range h.Events {
		e := &h.Events[i]
		switch old := e.Process; {
		case old == history.Nemesis:
		case e.Kind == history.Invoke:
			busy = append(busy, -1)
			e.Process = slices.Index(busy, -1)
			busy[e.Process] = old
		default:
			e.Process = slices.Index(busy, old)
			busy[e.Process] = -1
		}
	}
}

var lostElements = regexp.MustCompile(`^(\d+) lost elements?(?: \((\d+) acknowledged)?`)

func TestSetWitnesses(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	found := map[string]int{}
	for range spectest.Histories(t) / 5 {
		ops, fault := randomSets(r)
		h := recordHistory(ops, setText, fault)
		for _, f := range measure(t, h).Found {
			found[f.Kind]++
			// The events of a witness are only reads, so add the adds here.
			part := withAdds(ops, h, f.Events)
			if f.Text == "" || spectest.Brute(sets.Model, part) {
				t.Fatalf("the witness is linearizable: %+v\n%s", f, show(ops))
			}
		}
	}
	t.Log(found)
	if len(found) != 3 {
		t.Error("not every kind was found")
	}
}

func withAdds(ops []setOp, h *history.History, events []int) []spec.Op[ordered.SetIn, ordered.SetOut] {
	in := map[int]bool{}
	for _, e := range events {
		in[h.Events[e].Process] = true
	}
	var part []spec.Op[ordered.SetIn, ordered.SetOut]
	for p, o := range ops {
		if in[p] || o.In.Add {
			part = append(part, o.Op)
		}
	}
	return part
}
