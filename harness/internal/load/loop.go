// Package load sends the operations of a workload to a system, and records each call.
//
// One task asks the generator for operations and gives them to the workers. A run in
// the simulator uses the same code, but its cluster has a Runtime with virtual time.
package load

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// Loop schedules the operations of a run. Loop asks a source for operations,
// gives them to its workers, and reports the resulting events to the source.
// Each worker has at most one call in flight.
//
// Each worker acts as one process, which is connected to one node. The process
// retires after a call with an unknown outcome, or when its worker moves to
// another node. Then the worker continues as a new process with a new
// connection. The number of the new process is the old number plus Concurrency.
//
// harness.Loop is an alias, so all that this type exports is promised to users.
type Loop struct {
	Runtime cluster.Runtime
	// Nodes are the nodes that the workers connect to. See workerNodes.
	Nodes       []string
	Concurrency int
	// OpTimeout is the time after which the context of a call ends, and the
	// outcome of the call is unknown. If the client does not return within one
	// more second, the loop no longer waits for it.
	OpTimeout time.Duration
	// Rest is the time that a worker waits after a refused call, if its node
	// refuses most calls.
	Rest    time.Duration
	Open    func(ctx context.Context, node string, process int) (io.Closer, error)
	Bind    func(io.Closer) (workloads.Client, error)
	Journal history.Recorder
	// Watch, if set, is called with every event, from any task.
	Watch func(history.Event)
	// Judge, if set, judges the history while it grows.
	Judge *early.Judge

	timeline *Timeline
	// ownsTimeline is false if others record there, too.
	ownsTimeline bool

	workers   []worker
	places    *workerNodes
	all, free []int
	processes []int
	inFlight  int

	mu        sync.Mutex
	delivered []*call
}

type worker struct {
	call   *call
	client *Conn
	// slow is the number of attempts to connect that ran out of time while no
	// fault was in force. Each of them makes the next attempt longer, until a
	// connection opens within the time of a call.
	slow int
}

// grace is the time that a client has to return after its context has ended.
const grace = time.Second

// A new connection can take seconds on a busy machine. If a client always gave up
// after the same short time, it would never connect.
const (
	connectFactor  = 3 // how much longer the next attempt may take
	maxSlowConnect = 2 // how often the time is made longer
)

// connectTimeout returns the time limit for opening a connection of a worker.
// During a fault, the time limit stays short, so that the client notices soon
// when the fault ends.
func (l *Loop) connectTimeout(w *worker) time.Duration {
	limit := l.OpTimeout
	if l.timeline.Faults.Load() == 0 {
		for range min(w.slow, maxSlowConnect) {
			limit *= connectFactor
		}
	}
	return limit
}

// Start sets the clock of the history to zero. Call Start before all other
// methods.
func (l *Loop) Start() {
	l.startOn(NewTimeline(l.Runtime, l.Journal, l.Judge, l.Watch))
	l.ownsTimeline = true
}

func (l *Loop) startOn(t *Timeline) {
	l.timeline = t
	l.workers = make([]worker, l.Concurrency)
	l.places = newWorkerNodes(l.Nodes, l.Concurrency, &l.timeline.Faults)
	for w := range l.Concurrency {
		l.all = append(l.all, w)
		l.free = append(l.free, w)
		l.processes = append(l.processes, w)
	}
}

// Now returns the time since Start.
func (l *Loop) Now() time.Duration { return l.timeline.Now() }

// Drive performs the operations of src until src is done and no call is in
// flight. When the context `stop` ends, Drive starts no more operations and
// waits for the calls in flight. When `ctx` ends, Drive also cancels these
// calls. Drive returns an error if the journal could not be written.
func (l *Loop) Drive(ctx, stop context.Context, src gen.Source) error {
	if l.ownsTimeline { // the caller may have changed these fields since Start
		l.timeline.journal, l.timeline.judge, l.timeline.watch = l.Journal, l.Judge, l.Watch
	}
	done := false
	for {
		l.collectCalls(src)
		done = done || stop.Err() != nil || ctx.Err() != nil || l.timeline.Err() != nil
		if done && l.inFlight == 0 {
			return l.timeline.Err()
		}
		step, st := gen.Step{At: history.Forever}, gen.Wait
		if !done {
			step, st = src.Next(gen.View{Now: l.Now(), All: l.all, Free: l.free, Processes: l.processes})
		}
		switch st {
		case gen.Ready:
			l.dispatch(ctx, src, step)
		case gen.Done:
			done = true
		case gen.Wait:
			l.waitForEvent(ctx, stop, step.At)
		}
	}
}

// waitForEvent waits until an event occurs, the given time is reached, or a
// call times out.
func (l *Loop) waitForEvent(ctx, stop context.Context, at time.Duration) {
	for _, w := range l.workers {
		if w.call != nil {
			at = min(at, w.call.due)
		}
	}
	if at != history.Forever {
		at += l.timeline.Origin
	}
	if stop.Err() != nil {
		stop = context.WithoutCancel(ctx)
	}
	l.Runtime.Wait(stop, at)
	for w := range l.workers {
		if c := l.workers[w].call; c != nil && l.Now() >= c.due {
			l.abandonCall(c)
		}
	}
}

// dispatch gives a step to its worker.
func (l *Loop) dispatch(ctx context.Context, src gen.Source, step gen.Step) {
	i := slices.Index(l.free, step.Worker)
	if i < 0 {
		panic(fmt.Sprintf("harness: source gave an operation to worker %d, which is not free", step.Worker))
	}
	l.free = slices.Delete(l.free, i, i+1)
	w := &l.workers[step.Worker]
	c := &call{
		op: step.Op, worker: step.Worker, process: l.processes[step.Worker],
		node: l.places.node(step.Worker), client: w.client, meant: step.Due,
		refusing: l.places.refuses[l.places.at[step.Worker]], connect: l.connectTimeout(w),
	}
	c.due = l.Now() + c.connect + l.OpTimeout + grace
	w.call = c
	l.inFlight++
	e := c.event(l.Now(), history.Invoke)
	src.Observe(c.worker, e)
	l.Runtime.Go(func() { l.performCall(ctx, c) })
}

// collectCalls takes the finished calls from the workers.
func (l *Loop) collectCalls(src gen.Source) {
	l.mu.Lock()
	delivered := l.delivered
	l.delivered = nil
	l.mu.Unlock()
	for _, c := range delivered {
		w := &l.workers[c.worker]
		if w.call != c {
			continue // the call was abandoned, and has returned now
		}
		w.call, w.client = nil, c.client
		switch {
		case c.opening == 0: // the call did not need a new connection
		case c.opening < l.OpTimeout:
			w.slow = 0
		case c.opening >= c.connect && l.timeline.Faults.Load() == 0:
			w.slow++
		}
		l.inFlight--
		moves := l.places.recordOutcome(c.worker, &c.end)
		if moves && w.client != nil {
			w.client.closeLater(l.Runtime)
			w.client = nil
		}
		if moves || c.end.Kind == history.Info {
			l.processes[c.worker] += l.Concurrency
		}
		l.free = append(l.free, c.worker)
		src.Observe(c.worker, c.end)
	}
}

func (l *Loop) deliver(c *call) {
	l.mu.Lock()
	l.delivered = append(l.delivered, c)
	l.mu.Unlock()
	l.Runtime.Wake()
}

// Reconnect sends every worker back to its home node, and makes it open a new
// connection for its next call. Otherwise an idle worker would not notice that
// the server of its connection had died. No call may be in flight.
func (l *Loop) Reconnect() {
	for _, w := range l.places.reset() {
		l.processes[w] += l.Concurrency
	}
	for i := range l.workers {
		if w := &l.workers[i]; w.call == nil && w.client != nil {
			w.client.closeLater(l.Runtime)
			w.client = nil
		}
	}
}

// Close ends the connections of idle workers.
func (l *Loop) Close() {
	for i := range l.workers {
		if cl := l.workers[i].client; cl != nil {
			_ = cl.Close() // the run is over, nobody waits for the answer
			l.workers[i].client = nil
		}
	}
}
