package history

import (
	"errors"
	"math"
	"time"
)

// Stream calls `use` with each event, and keeps none of them in memory. The event and its
// value are valid only during the call. share is the part of the file that has been read,
// or 0 if this is not known yet. The events are those that Read returns, except that all
// times are 0 if the file has none.
//
// Stream returns false if `use` does, or if the file must be read as a whole: its events
// must be sorted or completed, or it has a mistake. Then call Read.
func (f *File) Stream(use func(e *Event, share float64) bool, ignore ...string) bool {
	format, err := f.format()
	if err != nil || f.Cut != nil {
		return false
	}
	b, fields := f.newBuilder(format, ignore), ignoreFields(ignore)
	b.stream = &stream{use: use}
	if b.names.describeCalls() || f.readEvents(b, format, fields) != nil {
		return false
	}
	f.Unused = fields.unused()
	return true
}

// stream describes the events that were passed on so far.
type stream struct {
	use     func(*Event, float64) bool
	events  int
	indexed bool
	named   bool // an invocation has a name that a completion without one would inherit
	index   int
	time    time.Duration
	share   float64
}

var errNoStream = errors.New("the file must be read as a whole")

// pass passes an event on, unless build would change it because of later events.
func (s *historyBuilder) pass(r *record) error {
	to, indexed := s.stream, r.has&fieldIndex != 0
	if to.events == 0 {
		to.indexed, to.index = indexed, -1
	}
	if !indexed {
		r.Index = to.events
	}
	if r.has&fieldTime == 0 || indexed && r.Time < to.time {
		r.Time = to.time
	}
	if r.has&fieldF == 0 {
		if to.named || !mayBeTransaction(&r.Event) {
			return errNoStream
		}
		r.F = "txn"
	} else if r.Kind == Invoke && r.F != "txn" && r.Process != Nemesis {
		to.named = true
	}
	if indexed != to.indexed || r.Index <= to.index || r.Index > math.MaxInt32 || r.Time < to.time ||
		r.has&fieldProcess == 0 || r.Process < Nemesis || r.key != nil || r.clock != "" {
		return errNoStream
	}
	if to.events%checkEvery == 0 {
		to.share = s.share()
		if s.checkLimits(to.events, 0, r.Line) != nil {
			return errNoStream
		}
	}
	to.events, to.index, to.time = to.events+1, r.Index, r.Time
	if !to.use(&r.Event, to.share) {
		return errNoStream
	}
	return nil
}
