// Package gen contains the generators of operations. A generator returns the
// next operation when the harness asks for it. The harness gives the operation
// to a worker, and reports the resulting events to the generator. Generators
// use no clock, no sleep, no goroutine and no global random numbers.
package gen

import (
	"encoding/json"
	"time"

	"github.com/capstan-dev/capstan/history"
)

// Op is an operation to invoke: its name and its argument as JSON.
type Op struct {
	F     string
	Value json.RawMessage
}

// View contains the information that a source gets when it is asked for the
// next operation. The source must not keep or change the slices.
type View struct {
	// Now is the time since the start of the run.
	Now time.Duration
	// All lists the workers that the source may use, busy or not, in
	// ascending order.
	All []int
	// Free lists the workers of All that have no call in flight. The
	// worker that has been idle longest comes first.
	Free []int
	// Processes maps every worker of the run to its current process.
	Processes []int
}

// Status is the kind of answer that a source gives.
type Status uint8

const (
	// The status Ready means that the Step must be started now, on the worker
	// Step.Worker, which must be in View.Free. The source counts the Step as
	// started.
	Ready Status = iota
	// The status Wait means that there is no operation at this moment. Ask
	// again at the time Step.At, or after the next event if an event comes
	// earlier. If Step.At is history.Forever, ask again only after an event.
	Wait
	// The status Done means that the source has ended for good.
	Done
)

// Step is the operation to start, or the time to wait for.
type Step struct {
	Op
	Worker int
	// At is the time at which to ask again.
	At time.Duration
	// Due is the time at which a Ready step should have started, if
	// the source has a rate. 0 means that the source has no rate.
	Due time.Duration
}

// Source generates operations. Only one goroutine uses a source. The answers of
// a source depend only on its seed, and on the views and events that it
// received.
type Source interface {
	// Next returns the next operation, or how long to wait for it. Callers stop
	// after the answer Done. If Next is called again, it must return Done
	// again.
	Next(View) (Step, Status)
	// Observe receives every event of a client: the invocation of each
	// operation that Next has returned, and its completion. The parameter
	// `worker` is the worker that made the call.
	Observe(worker int, e history.Event)
}
