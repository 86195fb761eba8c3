package monotonic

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
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

const (
	// poolSize is the number of keys in use at a time. incsPerKey is the number
	// of increments of a key before a fresh key replaces it.
	poolSize, incsPerKey = 4, 100
)

// New returns the workload for one run. model is the isolation model that its
// histories must satisfy. An empty model means strict-serializable.
func New(model string) workloads.Workload { return &workload{model: model} }

type workload struct {
	model string
	keys  int // number of keys that the source has used so far
}

func (*workload) Name() string { return "monotonic" }

func (*workload) Doc() string {
	return "increment registers and read several, in transactions; the numbers tell the order of the transactions"
}

// Operations implements workloads.Workload.
func (*workload) Operations() []string { return []string{"inc", "read"} }

// Transactional implements workloads.Transactional.
func (*workload) Transactional() {}

// Source generates operations. Half of the operations are increments, and half
// are reads.
func (w *workload) Source(p workloads.Params) gen.Source {
	rng := rand.New(rand.NewPCG(p.Seed, 0))
	perKey := cmp.Or(p.OpsPerKey, incsPerKey)
	var pool, incs [poolSize]int
	for i := range pool {
		pool[i] = i
	}
	w.keys = poolSize
	return gen.Func(func() gen.Op {
		if rng.IntN(2) == 0 {
			some := rng.Perm(poolSize)[:1+rng.IntN(poolSize)]
			keys := make([]int, len(some))
			for i, at := range some {
				keys[i] = pool[at]
			}
			return readOp(keys)
		}
		at := rng.IntN(poolSize)
		op := gen.Op{F: "inc", Value: gen.Keyed(pool[at], nil)}
		incs[at]++
		if incs[at] >= perKey {
			pool[at], incs[at] = w.keys, 0
			w.keys++
		}
		return op
	})
}

// Final lets every worker read all keys in one transaction.
func (w *workload) Final(workloads.Params) gen.Source {
	keys := make([]int, w.keys)
	for i := range keys {
		keys[i] = i
	}
	return gen.Synchronize(gen.AskWorkers(0, readOp(keys)))
}

func readOp(keys []int) gen.Op {
	slices.Sort(keys)
	return gen.Op{F: "read", Value: encode(keys, nil)}
}

// encode writes {"key": value, ...}. All values are null if `values` is nil.
func encode(keys, values []int) json.RawMessage {
	b := []byte{'{'}
	for i, k := range keys {
		if i > 0 {
			b = append(b, ',')
		}
		b = fmt.Appendf(b, `"%d":`, k)
		if values == nil {
			b = append(b, "null"...)
		} else {
			b = strconv.AppendInt(b, int64(values[i]), 10)
		}
	}
	return append(b, '}')
}

// NewClient accepts only connections that implement Store.
func (*workload) NewClient(conn io.Closer) (workloads.Client, error) {
	s, err := workloads.StoreOf[Store](conn, "transactions that increment registers and read them")
	return client{s}, err
}

func (w *workload) Checks() ([]checker.Checker, error) {
	c, err := NewChecker(w.model)
	return []checker.Checker{c}, err
}

type client struct{ store Store }

func (c client) Invoke(ctx context.Context, op gen.Op) (json.RawMessage, error) {
	switch op.F {
	case "inc":
		key, _, err := gen.SplitKeyed(op.Value)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", history.ErrNotApplied, err)
		}
		v, err := c.store.Increment(ctx, key)
		if err != nil {
			return nil, err
		}
		return gen.Keyed(key, strconv.AppendInt(nil, int64(v), 10)), nil
	case "read":
		return c.readKeys(ctx, op)
	}
	return nil, workloads.UnknownOp("monotonic", op)
}

func (c client) readKeys(ctx context.Context, op gen.Op) (json.RawMessage, error) {
	asked, err := workloads.DecodeArg[map[int]*int](op.F, op.Value)
	if err != nil {
		return nil, err
	}
	var keys []int
	for k := range asked {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	values, err := c.store.ReadMany(ctx, keys)
	if err != nil {
		return nil, err
	}
	if len(values) != len(keys) {
		return nil, fmt.Errorf("a read of %d keys returned %d values", len(keys), len(values))
	}
	return encode(keys, values), nil
}
