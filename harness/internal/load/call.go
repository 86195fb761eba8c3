package load

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// call is one operation in progress. A call belongs to the worker's task until
// the task delivers it. mu is needed because the loop may abandon the call in
// the meantime.
type call struct {
	op      gen.Op
	worker  int
	process int
	node    string
	client  *Conn
	due     time.Duration // when the loop stops waiting for the call
	meant   time.Duration // when the call should have started, see gen.Step.Due
	// refusing is true if the node refused most of its last calls.
	refusing bool
	connect  time.Duration // time limit for opening a connection
	opening  time.Duration // how long that took, or 0 if there was a connection

	mu        sync.Mutex
	began     time.Duration
	invoked   bool
	completed bool
	end       history.Event
}

// performCall makes one call, in the task of the worker.
func (l *Loop) performCall(ctx context.Context, limits *timeouts, c *call) {
	if c.client == nil {
		c.began = l.Now()
		cl, err := l.open(ctx, c)
		c.opening = l.Now() - c.began
		if err != nil {
			// Nothing was sent: the call certainly did not happen.
			l.begin(c, c.began)
			l.completeCall(c, history.Fail, c.op.Value, "", err)
			// A node that refuses connections would otherwise be asked
			// thousands of times a second.
			_ = l.Runtime.Sleep(ctx, min(100*time.Millisecond, l.OpTimeout)) // waking up early does no harm
			return
		}
		c.client = cl
	}
	opCtx, cancel := limits.next()
	defer cancel()
	if !l.begin(c, l.Now()) {
		c.client.closeLater(l.Runtime)
		return
	}
	value, err := c.client.Invoke(opCtx, c.op)
	kind := Outcome(err)
	if value == nil || kind == history.Info {
		value = c.op.Value
	}
	ours := l.completeCall(c, kind, value, c.client.Sent(), err)
	if c.refusing && kind == history.Fail {
		_ = l.Runtime.Sleep(ctx, min(l.Rest, l.OpTimeout)) // waking up early does no harm
	}
	if !ours || kind == history.Info || c.client.IsBroken() {
		c.client.closeLater(l.Runtime)
		c.client = nil
	}
}

// open connects a worker. If the driver panics, open returns an error.
func (l *Loop) open(ctx context.Context, c *call) (cl *Conn, err error) {
	ctx, cancel := l.Runtime.WithTimeout(ctx, c.connect)
	defer cancel()
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w to %s: panic: %v", history.ErrNotConnected, c.node, p)
		}
	}()
	conn, err := l.Open(ctx, c.node, c.process)
	if err != nil {
		return nil, fmt.Errorf("%w to %s: %w", history.ErrNotConnected, c.node, err)
	}
	return Bind(conn, l.Bind)
}

// begin records the invocation, unless the call was already abandoned.
func (l *Loop) begin(c *call, at time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.completed {
		return false
	}
	c.invoked = true
	e := c.event(at, history.Invoke)
	e.Due = c.meant
	l.timeline.Record(e)
	return true
}

// completeCall records how the call ended, unless the loop has already recorded
// it.
func (l *Loop) completeCall(c *call, kind history.Kind, value json.RawMessage, sql string, err error) bool {
	at := l.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.completed {
		return false
	}
	c.completed = true
	c.end = c.event(at, kind)
	c.end.Value, c.end.SQL = value, sql
	if err != nil {
		c.end.Explain(err)
	}
	l.timeline.Record(c.end)
	return true
}

// abandonCall records an unknown outcome for a call whose client did not return
// in time.
func (l *Loop) abandonCall(c *call) {
	c.mu.Lock()
	if !c.completed {
		if !c.invoked {
			l.timeline.Record(c.event(c.began, history.Invoke))
		}
		c.completed = true
		c.end = c.event(l.Now(), history.Info)
		c.end.Err = "the client did not return at its deadline"
		l.timeline.Record(c.end)
	}
	c.mu.Unlock()
	// The task of the abandoned call keeps the old record. The loop continues
	// with a copy of the record that has no connection.
	fresh := &call{op: c.op, worker: c.worker, process: c.process, node: c.node, completed: true, end: c.end}
	l.workers[c.worker].call = fresh
	l.delivered = append(l.delivered, fresh)
	l.Runtime.Wake()
}

func (c *call) event(at time.Duration, kind history.Kind) history.Event {
	return history.Event{Time: at, Process: c.process, Kind: kind, F: c.op.F, Node: c.node, Value: c.op.Value}
}
