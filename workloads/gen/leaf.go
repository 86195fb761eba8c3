package gen

import (
	"github.com/capstan-dev/capstan/history"
)

// waitForEvent returns the answer of a source that can continue only after an
// event.
func waitForEvent() (Step, Status) { return Step{At: history.Forever}, Wait }

// funcSource is an endless source that gets each operation from a function.
type funcSource func() Op

// Func returns an endless source that calls f for each operation. The worker
// that has been idle longest gets the operation.
func Func(f func() Op) Source { return funcSource(f) }

func (f funcSource) Next(v View) (Step, Status) {
	if len(v.Free) == 0 {
		return waitForEvent()
	}
	return Step{Op: f(), Worker: v.Free[0]}, Ready
}

func (funcSource) Observe(int, history.Event) {}

// Repeat returns an endless source of one operation.
func Repeat(op Op) Source { return Func(func() Op { return op }) }

// Once returns the source of a single operation.
func Once(op Op) Source { return Limit(1, Repeat(op)) }

// AskWorkers lets each of the first n workers invoke all operations, one after
// the other. If `n` is 0, all workers invoke the operations. A worker repeats
// an operation until it gets an answer. The worker gives up after the operation
// was refused maxRefusals times. Worker w is connected to node w mod the number
// of nodes, so the first n workers reach n nodes.
func AskWorkers(n int, ops ...Op) Source {
	return &workerTasks{n: n, ops: ops, of: map[int]*workerTask{}}
}

const maxRefusals = 3

type workerTasks struct {
	n   int
	ops []Op
	of  map[int]*workerTask // by worker
}

// workerTask is the progress of one worker.
type workerTask struct {
	next, refused int
	flying        bool
}

func (a *workerTasks) Next(v View) (Step, Status) {
	mine := v.All
	if a.n > 0 {
		mine = mine[:min(a.n, len(mine))]
	}
	done := true
	for _, w := range mine {
		if a.of[w] == nil {
			a.of[w] = &workerTask{}
		}
		done = done && a.of[w].next == len(a.ops)
	}
	if done {
		return Step{}, Done
	}
	for _, w := range v.Free {
		if e := a.of[w]; e != nil && !e.flying && e.next < len(a.ops) {
			e.flying = true
			return Step{Op: a.ops[e.next], Worker: w}, Ready
		}
	}
	return waitForEvent()
}

func (a *workerTasks) Observe(w int, end history.Event) {
	e := a.of[w]
	if e == nil || !e.flying || end.Kind == history.Invoke {
		return
	}
	e.flying = false
	if end.Kind == history.Fail && end.Refusal != history.NotConnected {
		e.refused++
	}
	if end.Answered() || end.NotOffered() || e.refused == maxRefusals {
		e.next, e.refused = e.next+1, 0
	}
}
