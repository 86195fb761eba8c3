package consistency

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// hasOrder tries all orders of some steps, and all choices of the crashed ones.
func hasOrder(steps []step, now []int32, done []bool) bool {
	finished := true
	for i, o := range steps {
		if done[i] {
			continue
		}
		finished = finished && o.Crashed
		ready := o.See == None || (now[o.Key] == o.See) != o.unequal
		for j, before := range steps[:i] {
			ready = ready && (done[j] || before.Crashed || before.Process != o.Process)
		}
		if !ready {
			continue
		}
		was := now[o.Key]
		done[i] = true
		if o.Set != None {
			now[o.Key] = o.Set
		}
		found := hasOrder(steps, now, done)
		done[i], now[o.Key] = false, was
		if found {
			return true
		}
	}
	return finished
}

// resolveSteps classifies steps, whose registers begin with 0.
func resolveSteps(t testing.TB, steps []step, keys int) *classifier {
	t.Helper()
	var ops []Op
	for _, o := range steps {
		if !o.unequal {
			ops = append(ops, o.Op)
		}
	}
	c, err := decideModels(t.Context(), ops, make([]int32, keys), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if c.t.ambiguous > 0 || len(ops) < len(steps) {
		c.resolve(steps, 1<<16)
	}
	return c
}

func TestAmbiguousReadsAgainstAllOrders(t *testing.T) {
	r := rand.New(rand.NewPCG(38, 1))
	verdicts, searched := map[state]int{}, 0
	for range 6000 {
		keys, processes := 1+r.IntN(2), 1+r.IntN(3)
		steps := make([]step, 2+r.IntN(8))
		for i := range steps {
			o := step{Op: Op{Process: r.Int32N(int32(processes)), Key: r.Int32N(int32(keys)), See: None, Set: None}}
			o.Call, o.Return = int64(2*i), int64(2*i+1)
			verb := r.IntN(7)
			if verb < 4 {
				o.See, o.unequal = r.Int32N(3), verb == 0
			}
			if verb >= 3 {
				o.Set = r.Int32N(3)
			}
			if o.Set != None && r.IntN(4) == 0 {
				o.Crashed, o.Return = true, Never
			}
			steps[i] = o
		}
		want := refuted
		if hasOrder(steps, make([]int32, keys), make([]bool, len(steps))) {
			want = holds
		}
		c := resolveSteps(t, steps, keys)
		if c.states[Sequential] != want {
			t.Fatalf("sequential has the state %d (%s), want %d: %+v", c.states[Sequential], c.why[Sequential], want, steps)
		}
		verdicts[want]++
		if c.unordered == nil {
			continue
		}
		searched++
		if hasOrder(c.unordered, make([]int32, keys), make([]bool, len(c.unordered))) {
			t.Fatalf("the witness %+v has an order, want none", c.unordered)
		}
	}
	if verdicts[holds] < 1000 || verdicts[refuted] < 1000 || searched < 300 {
		t.Errorf("got the states %v and %d witnesses of the search, want many of each", verdicts, searched)
	}
}

// laggingRegisters returns a sequential history that is not linearizable. Clients read from
// replicas that lag. Calls overlap, some crash, and a failed cas does not say what it found.
func laggingRegisters(r *rand.Rand, n, clients, keys, values int) []step {
	var steps []step
	states := [][]int32{make([]int32, keys)}
	seen, process, free := make([]int, clients), ranks.Upto(clients), make([]int64, clients)
	for now := int64(100); len(steps) < n; now += 10 {
		c := r.IntN(clients)
		if free[c] >= now {
			continue
		}
		o := step{Op: Op{Process: process[c], Key: r.Int32N(int32(keys)), See: None, Set: None}}
		o.Call, o.Return = max(free[c]+1, now-r.Int64N(30)), now+1+r.Int64N(30)
		free[c] = o.Return
		newest := len(states) - 1
		switch verb := r.IntN(4); {
		case verb < 2:
			seen[c] = max(seen[c], newest-r.IntN(6))
			o.See = states[seen[c]][o.Key]
		case verb == 2:
			o.Set = 1 + r.Int32N(int32(values))
		default:
			seen[c] = newest
			o.See = 1 + r.Int32N(int32(values))
			o.unequal = o.See != states[newest][o.Key]
			if !o.unequal {
				o.Set = 1 + r.Int32N(int32(values))
			}
		}
		if o.Set != None && r.IntN(30) == 0 {
			o.Crashed, o.Return = true, Never
			process[c] += int32(clients)
		}
		if o.Set != None && (!o.Crashed || r.IntN(2) == 0) {
			states = append(states, slices.Clone(states[newest]))
			states[newest+1][o.Key], seen[c] = o.Set, newest+1
		}
		steps = append(steps, o)
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.Call, b.Call) })
	return steps
}

func TestLaggingReplicasAreSequential(t *testing.T) {
	for _, c := range []struct{ n, clients, keys, values int }{
		{200, 5, 1, 5}, {3000, 10, 1, 5}, {3000, 5, 1, 100}, {1000, 5, 3, 5}, {3000, 10, 8, 5}, {3000, 10, 1, 1e6},
	} {
		for seed := range uint64(3) {
			steps := laggingRegisters(rand.New(rand.NewPCG(seed, 2)), c.n, c.clients, c.keys, c.values)
			if got := resolveSteps(t, steps, c.keys); got.states[Sequential] != holds {
				t.Errorf("%+v, seed %d: sequential has the state %d (%s), want that it holds", c, seed, got.states[Sequential], got.why[Sequential])
			}
		}
	}
}

// TestViolationAmongManyRepeatedValues has far too many orders to try them all.
func TestViolationAmongManyRepeatedValues(t *testing.T) {
	steps := laggingRegisters(rand.New(rand.NewPCG(1, 2)), 2000, 10, 1, 5)
	const writer, reader, rare = 1000, 1001, 7
	for _, o := range []Op{
		{Process: writer, See: None, Set: rare}, {Process: writer, See: None, Set: rare},
		{Process: reader, See: rare, Set: None}, {Process: reader, See: 1, Set: None},
		{Process: reader, See: rare, Set: None}, {Process: reader, See: None, Set: 2}, {Process: reader, See: rare, Set: None},
	} {
		o.Call = steps[len(steps)-1].Call + 100
		o.Return = o.Call + 1
		steps = append(steps, step{Op: o})
	}
	c := resolveSteps(t, steps, 1)
	if c.states[Sequential] != refuted || !slices.ContainsFunc(c.unordered, func(o step) bool { return o.Set == rare }) {
		t.Errorf("sequential has the state %d (%s), want a witness with the two writes of %d", c.states[Sequential], c.why[Sequential], rare)
	}
	if len(c.unordered) > 7 {
		t.Errorf("the witness has %d operations, want at most 7", len(c.unordered))
	}
}

func BenchmarkRepeatedValues(b *testing.B) {
	for _, n := range []int{1e3, 1e4, 1e5} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			steps := laggingRegisters(rand.New(rand.NewPCG(1, 2)), n, 10, 1, 5)
			for b.Loop() {
				resolveSteps(b, steps, 1)
			}
		})
	}
}
