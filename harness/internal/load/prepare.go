package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads"
)

const (
	// prepareTimeout limits all attempts together. prepareCall limits one
	// attempt.
	prepareTimeout, prepareCall = 20 * time.Second, 5 * time.Second
	prepareEvery                = 250 * time.Millisecond
	// prepareQuiet is the time in which replicas can copy the new data.
	prepareQuiet = time.Second
	// preparer is the process number of the first connection of Prepare. This
	// number is far greater than the numbers of the clients.
	preparer = 1 << 30
)

// Prepare lets a workloads.Preparer create its data on the first node that accepts it.
func Prepare(ctx context.Context, sys targets.System, w workloads.Workload) error {
	p, ok := w.(workloads.Preparer)
	if !ok {
		return nil
	}
	rt := RuntimeOf(sys.Cluster())
	a := attempts{rt: rt, sys: sys, prepare: p.Prepare}
	limit, cancel := rt.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	// The calls run in a task of the runtime. Meanwhile, this goroutine waits,
	// because virtual time passes only while it waits.
	var err error
	var done atomic.Bool
	rt.Go(func() {
		err = a.run(limit)
		done.Store(true)
		rt.Wake()
	})
	for !done.Load() {
		rt.Wait(context.WithoutCancel(ctx), history.Forever)
	}
	if err != nil {
		return fmt.Errorf("prepare workload %s: %w", w.Name(), err)
	}
	if err := sys.Ready(ctx); err != nil {
		return fmt.Errorf("wait for the system after preparing workload %s: %w", w.Name(), err)
	}
	return rt.Sleep(ctx, prepareQuiet)
}

// TryConnection returns the error of the first node, if no node accepts a connection.
func TryConnection(ctx context.Context, rt cluster.Runtime, sys targets.System) (first error) {
	a := attempts{rt, sys, func(context.Context, io.Closer) error { return nil }}
	for i, node := range sys.Cluster().ServingNodes() {
		err := a.prepareOn(ctx, node, preparer+i)
		if err == nil {
			return nil
		}
		first = cmp.Or(first, fmt.Errorf("%s: %w", node, err))
	}
	return first
}

type attempts struct {
	rt      cluster.Runtime
	sys     targets.System
	prepare func(context.Context, io.Closer) error
}

// run tries all nodes, one after the other, and repeats this until a node
// succeeds or the context ends.
func (a attempts) run(ctx context.Context) error {
	for {
		var errs []error
		for i, node := range a.nodes(ctx) {
			err := a.prepareOn(ctx, node, preparer+i)
			if err == nil {
				return nil
			}
			errs = append(errs, fmt.Errorf("%s: %w", node, err))
		}
		if err := a.rt.Sleep(ctx, prepareEvery); err != nil {
			return errors.Join(errs...)
		}
	}
}

// nodes returns the nodes that clients connect to, primaries first.
func (a attempts) nodes(ctx context.Context) []string {
	cl := a.sys.Cluster()
	served := cl.ServingNodes()
	if cl.Primaries == nil {
		return served
	}
	ask, cancel := a.rt.WithTimeout(ctx, prepareCall)
	defer cancel()
	primaries, err := cl.Primaries(ask)
	if err != nil {
		return served // in their usual order
	}
	isPrimary := func(n string) bool { return slices.Contains(primaries, n) }
	first := slices.DeleteFunc(slices.Clone(served), func(n string) bool { return !isPrimary(n) })
	return append(first, slices.DeleteFunc(slices.Clone(served), isPrimary)...)
}

func (a attempts) prepareOn(ctx context.Context, node string, process int) error {
	ctx, cancel := a.rt.WithTimeout(ctx, prepareCall)
	defer cancel()
	conn, err := a.sys.Open(ctx, node, process)
	if err != nil {
		return fmt.Errorf("open connection: %w", err)
	}
	return errors.Join(a.prepare(ctx, conn), conn.Close())
}
