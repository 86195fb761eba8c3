package txn_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer/wr"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/internal/transcript"
)

// orderedTxn is a transaction that reads and then writes some of the keys x and y. 0 means
// that it does not write the key, and -1 that it does not read the key.
type orderedTxn struct {
	read, write [2]int
	begin, end  int // positions in the history
	crashed     bool
}

// randomOrdered returns a random history, and an order of the values of each key.
func randomOrdered(r *rand.Rand) (all []orderedTxn, text string, orders map[string][]string) {
	n := 2 + r.IntN(4)
	at := r.Perm(2 * n)
	written := [2]int{}
	for i := range n {
		x := orderedTxn{begin: min(at[2*i], at[2*i+1]), end: max(at[2*i], at[2*i+1]), crashed: r.IntN(6) == 0}
		for k := range 2 {
			x.read[k] = -1
			if r.IntN(2) == 0 {
				written[k]++
				x.write[k] = written[k]
			}
		}
		all = append(all, x)
	}
	orders = map[string][]string{}
	for k, name := range []string{`"x"`, `"y"`} {
		for _, v := range r.Perm(written[k])[:r.IntN(written[k]+1)] {
			orders[name] = append(orders[name], fmt.Sprint(v+1))
		}
	}
	lines := make([]string, 2*n)
	for i := range all {
		x := &all[i]
		var asked, answered []string
		for k, name := range "xy" {
			if r.IntN(2) == 0 {
				x.read[k] = r.IntN(written[k] + 1)
				if x.read[k] == x.write[k] {
					x.read[k] = 0
				}
				asked = append(asked, fmt.Sprintf(`["r","%c",null]`, name))
				answered = append(answered, strings.Replace(fmt.Sprintf(`["r","%c",%d]`, name, x.read[k]), ",0]", ",null]", 1))
			}
			if x.write[k] > 0 {
				asked = append(asked, fmt.Sprintf(`["w","%c",%d]`, name, x.write[k]))
				answered = append(answered, asked[len(asked)-1])
			}
		}
		lines[x.begin] = fmt.Sprintf("%d invoke txn [%s]", i, strings.Join(asked, ","))
		lines[x.end] = fmt.Sprintf("%d ok txn [%s]", i, strings.Join(answered, ","))
		if x.crashed {
			lines[x.end] = fmt.Sprintf("%d info txn [%s]", i, strings.Join(asked, ","))
		}
	}
	return all, strings.Join(lines, "\n"), orders
}

// hasExecution reports whether the transactions can run one after the other. A crashed
// transaction may be left out, unless the database reported one of its versions.
func hasExecution(all []orderedTxn, orders map[string][]string, realtime bool) bool {
	var try func(done []int) bool
	try = func(done []int) bool {
		open := false
		for i, x := range all {
			if slices.Contains(done, i) {
				continue
			}
			open = open || !x.crashed || slices.Contains(orders[`"x"`], fmt.Sprint(x.write[0])) || slices.Contains(orders[`"y"`], fmt.Sprint(x.write[1]))
			late := realtime && slices.ContainsFunc(all, func(y orderedTxn) bool {
				return !y.crashed && y.end < x.begin && !slices.ContainsFunc(done, func(j int) bool { return all[j] == y })
			})
			if !late && follows(all, orders, done, x) && try(append(slices.Clone(done), i)) {
				return true
			}
		}
		return !open
	}
	return try(nil)
}

// follows reports whether x can run after the transactions in `done`.
func follows(all []orderedTxn, orders map[string][]string, done []int, x orderedTxn) bool {
	for k, name := range []string{`"x"`, `"y"`} {
		last := 0
		for _, j := range done {
			before, after := slices.Index(orders[name], fmt.Sprint(all[j].write[k])), slices.Index(orders[name], fmt.Sprint(x.write[k]))
			if before > after && after >= 0 {
				return false
			}
			if all[j].write[k] > 0 {
				last = all[j].write[k]
			}
		}
		if !x.crashed && x.read[k] >= 0 && x.read[k] != last {
			return false
		}
	}
	return true
}

// TestGivenOrders compares the verdicts with given orders of versions with brute force.
func TestGivenOrders(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	valid := 0
	count := testneeds.Count(t, "CAPSTAN_HISTORIES", 700)
	for range count {
		all, text, orders := randomOrdered(r)
		l, err := txnlog.FromHistory(transcript.Parse(t, text))
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		for _, model := range []string{"serializable", "strict-serializable"} {
			want := hasExecution(all, orders, model == "strict-serializable")
			out, err := txn.Check(context.Background(), l, func(l *txnlog.Log) (*infer.Inference, error) { return wr.Infer(l, wr.Options{Orders: orders}) }, model)
			if err != nil {
				continue // no transaction was acknowledged
			}
			if got := keepsModel(out, model); got != want {
				t.Fatalf("%s is kept: %v, want %v\n%s\n%v", model, got, want, text, orders)
			}
			if want {
				valid++
			}
		}
	}
	t.Logf("%d of %d valid", valid, 2*count)
	if valid < count/20 {
		t.Error("too few histories are valid")
	}
}
