// Package sequential is the workload of registers that one process writes one
// after another. Other processes read these registers in reverse order, as in
// Jepsen's sequential.
package sequential

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
	"github.com/capstan-dev/capstan/workloads/register"
)

const (
	// subkeys is the number of subkeys in each group.
	subkeys = 5
	// scannedGroups is the number of the newest groups that workers scan.
	scannedGroups = 6
)

// New returns the workload for one run.
func New() workloads.Workload { return &workload{} }

type workload struct{ groups int }

func (*workload) Name() string { return "sequential" }

func (*workload) Doc() string {
	return "one process writes registers in order, others read them in reverse order; whoever sees a later one must also see the earlier ones"
}

// Operations implements workloads.Workload.
func (*workload) Operations() []string { return []string{"put", "scan"} }

func (w *workload) Source(p workloads.Params) gen.Source {
	return &putters{rng: rand.New(rand.NewPCG(p.Seed, 0)), groups: &w.groups, workers: map[int]*putter{}}
}

// Final lets every worker scan the newest groups.
func (w *workload) Final(workloads.Params) gen.Source {
	var scans []gen.Op
	for g := max(0, w.groups-scannedGroups); g < w.groups; g++ {
		scans = append(scans, scanOp(g))
	}
	return gen.Synchronize(gen.AskWorkers(0, scans...))
}

func scanOp(group int) gen.Op { return gen.Op{F: "scan", Value: gen.Keyed(group, nil)} }

// putters lets each worker put the subkeys of its own group. Between
// two puts, workers scan the groups of other workers.
type putters struct {
	rng     *rand.Rand
	groups  *int // number of groups begun so far
	workers map[int]*putter
}

// putter holds a worker's group and the next subkey to put.
type putter struct{ group, next int }

func (s *putters) Next(v gen.View) (gen.Step, gen.Status) {
	if len(v.Free) == 0 {
		return gen.Step{At: history.Forever}, gen.Wait
	}
	id := v.Free[0]
	if *s.groups > 0 && s.rng.IntN(2) == 0 {
		g := *s.groups - 1 - s.rng.IntN(min(scannedGroups, *s.groups))
		return gen.Step{Op: scanOp(g), Worker: id}, gen.Ready
	}
	w := s.workers[id]
	if w == nil {
		w = &putter{group: *s.groups}
		s.workers[id] = w
		*s.groups++
	}
	return gen.Step{Op: gen.Op{F: "put", Value: gen.Keyed(w.group, strconv.AppendInt(nil, int64(w.next), 10))}, Worker: id}, gen.Ready
}

// Observe continues with the next subkey when the previous one is acknowledged.
// If a put was not acknowledged, the worker continues with a new group.
func (s *putters) Observe(id int, e history.Event) {
	w := s.workers[id]
	if w == nil || e.F != "put" || e.Kind == history.Invoke {
		return
	}
	w.next++
	if e.Kind != history.OK || w.next == subkeys {
		delete(s.workers, id)
	}
}

// NewClient accepts only connections that implement register.Store.
func (*workload) NewClient(conn io.Closer) (workloads.Client, error) {
	s, err := workloads.StoreOf[register.Store](conn, "read and write of registers")
	return client{s}, err
}

func (*workload) Checks() ([]checker.Checker, error) { return []checker.Checker{NewChecker()}, nil }

type client struct{ store register.Store }

func (c client) Invoke(ctx context.Context, op gen.Op) (json.RawMessage, error) {
	group, arg, err := gen.SplitKeyed(op.Value)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", history.ErrNotApplied, err)
	}
	switch op.F {
	case "put":
		n, err := workloads.DecodeArg[int](op.F, arg)
		if err != nil {
			return nil, err
		}
		return nil, c.store.Write(ctx, subkeys*group+n, 1)
	case "scan":
		b := []byte{'['}
		for n := subkeys - 1; n >= 0; n-- {
			v, ok, err := c.store.Read(ctx, subkeys*group+n)
			if err != nil {
				return nil, fmt.Errorf("read subkey %d: %w", n, err)
			}
			if ok {
				b = strconv.AppendInt(b, int64(v), 10)
			} else {
				b = append(b, "null"...)
			}
			if n > 0 {
				b = append(b, ',')
			}
		}
		return gen.Keyed(group, append(b, ']')), nil
	}
	return nil, workloads.UnknownOp("sequential", op)
}
