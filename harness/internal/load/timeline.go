package load

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
)

// Timeline is the history of a run while it grows: its clock, its journal, and what
// has happened so far. Clients and nemesis share one, and may use it from any task.
type Timeline struct {
	Runtime cluster.Runtime
	// Origin is the time of the runtime at which the clock of the history shows zero.
	Origin time.Duration
	// Faults is the number of faults that are active now.
	Faults atomic.Int32
	// Invoked, Infos and OKs count the events of clients.
	Invoked, Infos, OKs atomic.Int64
	// JudgeUpTo is the rate of calls above which the early judge stops, so that the clients keep
	// the processors. 0 means no limit.
	JudgeUpTo float64

	journal history.Recorder
	judge   *early.Judge
	watch   func(history.Event)
	outrun  atomic.Bool // see JudgeUpTo

	mu  sync.Mutex
	err error
}

// NewTimeline begins a history now. judge and watch get each event, and may be nil.
func NewTimeline(rt cluster.Runtime, journal history.Recorder, judge *early.Judge, watch func(history.Event)) *Timeline {
	return &Timeline{Runtime: rt, Origin: rt.Now(), journal: journal, judge: judge, watch: watch}
}

// Now returns the time on the clock of the history.
func (t *Timeline) Now() time.Duration { return t.Runtime.Now() - t.Origin }

// Record appends an event. If the journal fails, Err says so from then on.
func (t *Timeline) Record(e history.Event) {
	switch {
	case e.Process == history.Nemesis:
	case e.Kind == history.Invoke:
		t.Invoked.Add(1)
	case e.Kind == history.Info:
		t.Infos.Add(1)
	case e.Kind == history.OK:
		t.OKs.Add(1)
	}
	if err := t.journal.Append(e); err != nil {
		t.mu.Lock()
		t.err = errors.Join(t.err, fmt.Errorf("record event: %w", err))
		t.mu.Unlock()
		t.Runtime.Wake()
	}
	if t.judge != nil && !t.outranJudge(e.Time) {
		t.judge.Add(e)
	}
	if t.watch != nil {
		t.watch(e)
	}
}

// outranJudge stays true, because a history with a gap would look invalid.
func (t *Timeline) outranJudge(now time.Duration) bool {
	if t.JudgeUpTo > 0 && !t.outrun.Load() && float64(t.Invoked.Load()) > t.JudgeUpTo*(1+now.Seconds()) {
		t.outrun.Store(true)
	}
	return t.outrun.Load()
}

// Flush writes the journal out. If that fails, so does the next Record.
func (t *Timeline) Flush() { _ = t.journal.Flush() }

// Err returns why events could not be recorded.
func (t *Timeline) Err() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}
