// Package load sends the operations of a workload to a system, and records each call.
//
// One task at a time asks the generator for operations and gives them to the workers. A run
// in the simulator uses the same code, but its cluster has a Runtime with virtual time.
package load

import (
	"context"
	"fmt"
	"io"
	"runtime/debug"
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

	// mu protects the following fields and the source, while Drive runs.
	mu        sync.Mutex
	workers   []worker
	places    *workerNodes
	all, free []int
	processes []int
	inFlight  int
	delivered []*call
}

// drive is the state of one call of Loop.Drive.
type drive struct {
	ctx, stop context.Context
	src       gen.Source
	// done is true when no more operations start.
	done bool
	// askAt is when the source wants to be asked again, and wakeAt is when Drive wakes up by itself.
	askAt, wakeAt time.Duration
	// panicked is a panic of the source in the task of a worker. It belongs to the caller of
	// Drive, who may have faults to heal.
	panicked error
}

type worker struct {
	call   *call
	spare  *call // finished, so that its memory can be used again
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
	d := &drive{ctx: ctx, stop: stop, src: src}
	l.mu.Lock()
	defer l.mu.Unlock()
	defer func() { d.done = true }() // after a panic, the workers must not go on
	for {
		if d.panicked != nil {
			panic(d.panicked)
		}
		for c := l.nextCall(d); c != nil; c = l.nextCall(d) {
			l.startTask(d, c)
		}
		if d.done && l.inFlight == 0 {
			return l.timeline.Err()
		}
		l.waitForEvent(d)
	}
}

// nextCall tells the source of the finished calls, and returns the call that must start
// now, or nil.
func (l *Loop) nextCall(d *drive) *call {
	l.collectCalls(d.src)
	d.askAt = history.Forever
	d.done = d.done || d.stop.Err() != nil || d.ctx.Err() != nil || l.timeline.Err() != nil
	if d.done {
		return nil
	}
	now := l.Now()
	step, st := d.src.Next(gen.View{Now: now, All: l.all, Free: l.free, Processes: l.processes})
	switch st {
	case gen.Ready:
		return l.dispatch(d.src, step, now)
	case gen.Done:
		d.done = true
	case gen.Wait:
		d.askAt = step.At
	}
	return nil
}

// startTask makes a call in a new task, and then those that the task gets by itself.
func (l *Loop) startTask(d *drive, c *call) {
	l.Runtime.Go(func() {
		limits := &timeouts{runtime: l.Runtime, parent: d.ctx, limit: l.OpTimeout}
		defer limits.close()
		for c != nil {
			l.performCall(d.ctx, limits, c)
			c = l.deliver(d, c)
		}
	})
}

// deliver hands a finished call over, and returns the next call of the same task, or nil.
//
// In real time, the task asks the source itself: waking Drive and starting a task would cost
// more than a call of a fast server. In virtual time, that would change the history of a seed.
func (l *Loop) deliver(d *drive, finished *call) (next *call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer func() {
		if p := recover(); p != nil {
			d.done, d.panicked = true, fmt.Errorf("%v\n%s", p, debug.Stack())
			l.Runtime.Wake()
		}
	}()
	l.delivered = append(l.delivered, finished)
	abandoned := l.workers[finished.worker].call != finished // then d may have ended long ago
	if isRealTime(l.Runtime) && !abandoned {
		next = l.nextCall(d)
	}
	// Drive is needed if another worker could start, or if it would sleep too long.
	if next == nil || len(l.free) > 0 || next.due < d.wakeAt {
		l.Runtime.Wake()
	}
	return next
}

// waitForEvent waits until an event occurs, the source wants to be asked, or a
// call times out. Meanwhile, it does not hold mu.
func (l *Loop) waitForEvent(d *drive) {
	at := d.askAt
	for _, w := range l.workers {
		if w.call != nil {
			at = min(at, w.call.due)
		}
	}
	d.wakeAt = at
	if at != history.Forever {
		at += l.timeline.Origin
	}
	stop := d.stop
	if stop.Err() != nil {
		stop = context.WithoutCancel(d.ctx)
	}
	l.waitUnlocked(stop, at)
	for w := range l.workers {
		if c := l.workers[w].call; c != nil && l.Now() >= c.due {
			l.abandonCall(c)
		}
	}
}

func (l *Loop) waitUnlocked(ctx context.Context, until time.Duration) {
	l.mu.Unlock()
	defer l.mu.Lock()
	l.Runtime.Wait(ctx, until)
}

// dispatch gives a step to its worker.
func (l *Loop) dispatch(src gen.Source, step gen.Step, now time.Duration) *call {
	i := slices.Index(l.free, step.Worker)
	if i < 0 {
		panic(fmt.Sprintf("harness: source gave an operation to worker %d, which is not free", step.Worker))
	}
	l.free = slices.Delete(l.free, i, i+1)
	w := &l.workers[step.Worker]
	c := w.spare
	if c == nil {
		c = new(call)
	}
	*c = call{
		op: step.Op, worker: step.Worker, process: l.processes[step.Worker],
		node: l.places.node(step.Worker), client: w.client, meant: step.Due,
		refusing: l.places.refuses[l.places.at[step.Worker]], connect: l.connectTimeout(w),
	}
	c.due = now + c.connect + l.OpTimeout + grace
	w.call, w.spare = c, nil
	l.inFlight++
	src.Observe(c.worker, c.event(now, history.Invoke))
	return c
}

// collectCalls takes the finished calls from the workers.
func (l *Loop) collectCalls(src gen.Source) {
	delivered := l.delivered
	l.delivered = delivered[:0]
	for _, c := range delivered {
		w := &l.workers[c.worker]
		if w.call != c {
			continue // the call was abandoned, and has returned now
		}
		w.call, w.spare, w.client = nil, c, c.client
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
