package queue

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/queue"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// Options say what the system promises.
type Options struct {
	// Once forbids that an element comes out again after its acknowledgement.
	Once bool
}

// New returns the workload for one run.
func New(o Options) workloads.Workload { return workload{o} }

type workload struct{ o Options }

func (workload) Name() string { return "queue" }

func (workload) Doc() string {
	return "enqueue unique elements, dequeue and acknowledge them, and drain the queues; none may be lost or overtaken"
}

// Operations implements workloads.Workload.
func (workload) Operations() []string { return []string{"enqueue", "dequeue", "acknowledge", "drain"} }

// Source enqueues the elements 1, 2, 3 and so on, and dequeues. It acknowledges
// most of the elements that come out.
func (workload) Source(p workloads.Params) gen.Source {
	return &source{rng: rand.New(rand.NewPCG(p.Seed, 0)), holds: holds{}}
}

// Final drains each queue, until the store proves that it is empty.
func (workload) Final(workloads.Params) gen.Source { return &final{holds: holds{}} }

// NewClient accepts only connections that implement Store.
func (workload) NewClient(conn io.Closer) (workloads.Client, error) {
	s, err := workloads.StoreOf[Store](conn, "enqueue and dequeue of a queue")
	return client{s}, err
}

func (w workload) Checks() ([]checker.Checker, error) {
	return []checker.Checker{queue.NewAcknowledged(queue.Options{Once: w.o.Once})}, nil
}

type client struct{ store Store }

var errNotEmpty = fmt.Errorf("%w: no element came out, but the queue is not empty", history.ErrUnmet)

func (c client) Invoke(ctx context.Context, op gen.Op) (json.RawMessage, error) {
	arg, err := workloads.DecodeArg[[2]int](op.F, op.Value)
	if err != nil {
		return nil, err
	}
	switch key := arg[0]; op.F {
	case "enqueue":
		return nil, c.store.Enqueue(ctx, key, arg[1])
	case "acknowledge":
		return nil, c.store.Acknowledge(ctx, key, arg[1])
	case "dequeue", "drain":
		element, ok, err := c.store.Dequeue(ctx, key)
		switch {
		case err == nil && ok:
			return gen.Keyed(key, strconv.AppendInt(nil, int64(element), 10)), nil
		case err == nil && op.F == "drain":
			ok, err = c.store.Empty(ctx, key)
			if err == nil && !ok {
				err = errNotEmpty
			}
		}
		return nil, err
	}
	return nil, workloads.UnknownOp("queue", op)
}
