package register

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/checker/regular"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

const (
	// opsPerKey is the number of operations for each key, unless the plan sets it.
	// The search for a linearization takes at least quadratic time in this number.
	opsPerKey = 200
	// processesPerWorker limits how many processes may crash on a key before
	// the group continues with another key. In the worst case, each open call
	// doubles the time of the search.
	processesPerWorker = 3
)

// New returns the workload for one run. claim is the consistency model that the
// system promises, or empty.
func New(claim string, opts linear.Options) workloads.Workload {
	return &workload{claim: claim, opts: opts}
}

type workload struct {
	claim string
	opts  linear.Options
	// keys is the number of keys that the source has used so far.
	keys int
	// plain is true if the system has no compare-and-set at its
	// consistency levels. The client finds this out during the run.
	plain bool
}

func (*workload) Name() string { return "register" }

func (*workload) Doc() string {
	return "read, write and compare-and-set of independent registers with unique values; linearizability per key"
}

// Operations implements workloads.Workload.
func (*workload) Operations() []string { return []string{"read", "write", "cas"} }

// minGroup is the minimum number of workers that share a key, even if the system has only one or
// two nodes. With fewer workers, the calls on a key of a fast system would hardly ever overlap.
const minGroup = 6

// Source lets a group of workers share each key. If there are enough workers, a
// group has two workers for each node. Both sides of every partition then use
// the same key.
func (w *workload) Source(p workloads.Params) gen.Source {
	group := min(p.Concurrency, max(minGroup, 2*p.Nodes))
	limit := cmp.Or(p.OpsPerKey, opsPerKey)
	return gen.ConcurrentKeys(group, 0, func(key int) gen.Source {
		w.keys = max(w.keys, key+1)
		rng := rand.New(rand.NewPCG(p.Seed, uint64(key)))
		return gen.ProcessLimit(processesPerWorker*group, gen.Limit(limit, newKey(w, rng)))
	})
}

// Final reads every key once through every node.
func (w *workload) Final(p workloads.Params) gen.Source {
	var reads []gen.Op
	for key := range w.keys {
		reads = append(reads, gen.Op{F: "read", Value: gen.Keyed(key, nil)})
	}
	return gen.AskWorkers(p.Nodes, reads...)
}

// keySource generates the operations of one register. Half of the operations
// are reads, and half are writes and compare-and-sets. Each value is written at
// most once. A compare-and-set expects the last value that a client saw.
type keySource struct {
	w          *workload
	rng        *rand.Rand
	next, seen int
	gen.Source
}

func newKey(w *workload, rng *rand.Rand) gen.Source {
	k := &keySource{w: w, rng: rng}
	k.Source = gen.Func(k.nextOp)
	return k
}

func (k *keySource) nextOp() gen.Op {
	switch x := k.rng.IntN(4); {
	case x < 2:
		return gen.Op{F: "read", Value: json.RawMessage("null")}
	case x == 2 || k.seen == 0 || k.w.plain:
		k.next++
		return gen.Op{F: "write", Value: strconv.AppendInt(nil, int64(k.next), 10)}
	}
	k.next++
	return gen.Op{F: "cas", Value: workloads.AppendInts(make([]byte, 0, 16), []int{k.seen, k.next})}
}

func (k *keySource) Observe(_ int, e history.Event) {
	if e.NotOffered() {
		k.w.plain = true
	}
	if e.Kind != history.OK {
		return
	}
	value := e.Value
	if e.F == "cas" {
		_, value, _ = history.SplitPair(value)
	}
	if v, err := strconv.Atoi(string(value)); err == nil {
		k.seen = v
	}
}

// NewClient accepts only connections that implement Store.
func (*workload) NewClient(conn io.Closer) (workloads.Client, error) {
	s, err := workloads.StoreOf[Store](conn, "read, write and cas of registers")
	return client{s}, err
}

// Checks returns the check of linearizability. If the system promises a weaker
// model, there is also a check of this promise.
func (w *workload) Checks() ([]checker.Checker, error) {
	c, err := linear.New("cas-register", w.opts)
	if err != nil {
		return nil, fmt.Errorf("make checker: %w", err)
	}
	switch {
	case w.claim == "regular":
		return []checker.Checker{regular.New(), c}, nil
	case slices.Contains(consistency.Models(), w.claim):
		promised, err := consistency.New(w.claim, consistency.Options{Memory: w.opts.Memory})
		return []checker.Checker{promised, c}, err
	}
	return []checker.Checker{c}, nil
}

type client struct{ store Store }

// unmetAnswer returns the answer of a compare-and-set that found another value. If
// the system reported that value, the answer is [key, [old, new, found]].
func unmetAnswer(key int, v [2]int, s Swap) (json.RawMessage, error) {
	err := unmetError(v[0])
	switch {
	case !s.Known:
		return nil, err
	case s.Absent:
		return gen.Keyed(key, fmt.Appendf(nil, "[%d,%d,null]", v[0], v[1])), err
	}
	return gen.Keyed(key, workloads.AppendInts(make([]byte, 0, 32), []int{v[0], v[1], s.Value})), err
}

// unmetError is the value that a compare-and-set did not find. It is too frequent for fmt.Errorf.
type unmetError int

func (e unmetError) Error() string {
	return history.ErrUnmet.Error() + ": the value is not " + strconv.Itoa(int(e))
}

func (unmetError) Unwrap() error { return history.ErrUnmet }

func (c client) Invoke(ctx context.Context, op gen.Op) (json.RawMessage, error) {
	key, arg, err := gen.SplitKeyed(op.Value)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", history.ErrNotApplied, err)
	}
	switch op.F {
	case "read":
		v, ok, err := c.store.Read(ctx, key)
		if err != nil || !ok {
			return gen.Keyed(key, nil), err
		}
		return gen.Keyed(key, strconv.AppendInt(make([]byte, 0, 20), int64(v), 10)), nil
	case "write":
		v, err := workloads.DecodeArg[int](op.F, arg)
		if err != nil {
			return nil, err
		}
		return nil, c.store.Write(ctx, key, v)
	case "cas":
		v, err := workloads.DecodeArg[[2]int](op.F, arg)
		if err != nil {
			return nil, err
		}
		swap, err := c.store.CAS(ctx, key, v[0], v[1])
		if err != nil || swap.Done {
			return nil, err
		}
		return unmetAnswer(key, v, swap)
	}
	return nil, workloads.UnknownOp("register", op)
}
