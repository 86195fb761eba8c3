package lock

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

const (
	// workersPerLock is the number of workers that compete for each lock.
	workersPerLock = 5
	// holdsPerLock is the number of times that a lock is held before a fresh
	// lock replaces it. Fresh locks keep the lists short.
	holdsPerLock = 40
	// opsPerHold is the number of operations during one hold.
	opsPerHold = 4
	// maxThinkTime is the longest time between the operations `load` and
	// `save`. The constant `backoff` is the longest time between two attempts
	// to acquire a lock.
	maxThinkTime, backoff = 20 * time.Millisecond, 10 * time.Millisecond
	// On average, there is one pause for every holdsPerPause acquired locks.
	// pausesApart is the longest time without a pause, as a multiple of the
	// length of a pause.
	holdsPerPause, pausesApart = 20, 3
)

// holders generates the operations of the workers. Each worker
// acquires a lock, changes its list, and releases the lock. Then the worker
// begins again with any lock. If one of its operations did not succeed, the
// worker gives up its lock.
type holders struct {
	rng     *rand.Rand
	pause   time.Duration
	paused  time.Duration // when the last pause began
	perLock int
	slots   []slot // the locks in use
	keys    *int   // number of keys used so far
	element int    // the element that was added last to any list
	workers map[int]*worker
}

type slot struct{ key, holds int }

// worker holds the next operation of a worker, and the earliest time for it.
type worker struct {
	next  string
	at    time.Duration
	slot  int
	key   int
	owner string
	holds int
	Saved
}

func newHolders(p workloads.Params, pause time.Duration, keys *int) *holders {
	h := &holders{
		rng: rand.New(rand.NewPCG(p.Seed, 0)), pause: pause, keys: keys,
		perLock: max(1, cmp.Or(p.OpsPerKey/opsPerHold, holdsPerLock)), workers: map[int]*worker{},
	}
	for range max(1, p.Concurrency/workersPerLock) {
		h.slots = append(h.slots, slot{key: h.freshLock()})
	}
	return h
}

func (h *holders) freshLock() int {
	*h.keys++
	return *h.keys - 1
}

// Next prefers the workers that hold a lock, because other workers
// wait for these locks.
func (h *holders) Next(v gen.View) (gen.Step, gen.Status) {
	at, first := history.Forever, -1
	for _, id := range v.Free {
		w := h.workers[id]
		if w == nil {
			w = &worker{next: "acquire"}
			h.workers[id] = w
		}
		switch {
		case w.at > v.Now:
			at = min(at, w.at)
		case w.next != "acquire":
			return gen.Step{Op: h.nextOp(w, v.Processes[id]), Worker: id}, gen.Ready
		case first < 0:
			first = id
		}
	}
	if first >= 0 {
		return gen.Step{Op: h.nextOp(h.workers[first], v.Processes[first]), Worker: first}, gen.Ready
	}
	return gen.Step{At: at}, gen.Wait
}

func (h *holders) nextOp(w *worker, process int) gen.Op {
	var arg json.RawMessage
	switch w.next {
	case "acquire":
		w.slot = h.rng.IntN(len(h.slots))
		w.key = h.slots[w.slot].key
		w.holds++
		w.owner = fmt.Sprintf("p%d-%d", process, w.holds)
		arg = fmt.Appendf(nil, "%q", w.owner)
	case "release":
		arg = fmt.Appendf(nil, "%q", w.owner)
	case "save":
		h.element++
		w.List = append(w.List, h.element)
		arg = workloads.AppendInts([]byte(`{"list":`), w.List)
		if w.Token != 0 {
			arg = fmt.Appendf(arg, `,"token":%d`, w.Token)
		}
		arg = append(arg, '}')
	}
	return gen.Op{F: w.next, Value: gen.Keyed(w.key, arg)}
}

// Observe moves a worker to its next step.
func (h *holders) Observe(id int, e history.Event) {
	w := h.workers[id]
	if w == nil || e.Kind == history.Invoke {
		return
	}
	f := w.next
	w.next, w.at = "acquire", e.Time
	if e.Kind != history.OK {
		w.at += h.randomUpTo(backoff)
		return
	}
	_, v, _ := gen.SplitKeyed(e.Value) // without a key, v is empty, and cannot be decoded
	switch f {
	case "acquire":
		if err := json.Unmarshal(v, &w.Token); err == nil {
			w.next = "load"
			h.countHold(w.slot, w.key)
		}
	case "load":
		w.List = nil
		if err := json.Unmarshal(v, &w.List); err == nil {
			w.next = "save"
			w.List = slices.Clip(w.List)
			w.at += h.randomUpTo(maxThinkTime) + h.drawPause(e.Time)
		}
	case "save":
		w.next = "release"
	}
}

// countHold counts how often a lock was held. If this was often enough,
// countHold replaces the lock by a fresh one.
func (h *holders) countHold(at, key int) {
	s := &h.slots[at]
	if s.key != key {
		return // the lock was replaced in the meantime
	}
	s.holds++
	if s.holds >= h.perLock {
		*s = slot{key: h.freshLock()}
	}
}

func (h *holders) randomUpTo(d time.Duration) time.Duration {
	return time.Duration(h.rng.Int64N(int64(d)))
}

// drawPause returns how long a holder pauses.
func (h *holders) drawPause(now time.Duration) time.Duration {
	if h.pause == 0 || h.rng.IntN(holdsPerPause) > 0 && now-h.paused < pausesApart*h.pause {
		return 0
	}
	h.paused = now
	return h.pause
}
