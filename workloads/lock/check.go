package lock

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
)

// Saved is the argument of a save: the new list, and the fencing token.
type Saved struct {
	List  []int `json:"list"`
	Token int64 `json:"token,omitempty"`
}

type save struct {
	history.Pair
	Saved
	load *history.Event // the invocation of the load whose list the save changed; nil if unknown
}

// addedElement returns the element that the save added. ok is false if the list
// is empty.
func (s *save) addedElement() (int, bool) {
	if len(s.List) == 0 {
		return 0, false
	}
	return s.List[len(s.List)-1], true
}

// listRead is a read of the list without the lock.
type listRead struct {
	history.Pair
	list []int
}

// hold is the time in which a client certainly believed that it had a lock:
// from the completion of acquire to the invocation of its last operation.
type hold struct {
	acquire history.Pair
	token   int64
	last    *history.Event // the invocation of the holder's last operation that may have taken effect
	lastAct *history.Event // the last such invocation that is not a release; nil if there is none
	load    *history.Event // the invocation of the holder's last ok load
	acted   bool           // at least one operation on the protected list is ok
	before  history.Event  // the event before the holder's longest idle time
	idle    time.Duration
	latest  time.Duration // time of the holder's last event
}

// lastActAfter returns the operation that proves that a client still had the
// lock when another client got it. This is the client's last use of the list
// or, if that was too early, the client's last operation of any kind.
func (h *hold) lastActAfter(other *hold) *history.Event {
	if h.lastAct != nil && h.lastAct.Index > other.grantIndex() {
		return h.lastAct
	}
	return h.last
}

func (h *hold) grantIndex() int { return h.acquire.Complete.Index }
func (h *hold) lastIndex() int  { return h.last.Index }

// lockHistory contains the operations on one lock.
type lockHistory struct {
	key      string
	acquires []history.Pair // sorted by invocation
	holds    []*hold        // sorted by the invocation of acquire
	saves    []save         // sorted by invocation
	looks    []listRead
}

// readLocks splits a history into one history for each lock.
func readLocks(ctx context.Context, h *history.History) ([]lockHistory, error) {
	if err := history.CheckKeys(h); err != nil {
		return nil, err
	}
	var out []lockHistory
	for _, k := range history.SplitKeys(h) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		l, err := readLock(k)
		if err != nil {
			return nil, err
		}
		out = append(out, l)
	}
	return out, nil
}

func readLock(k history.KeyHistory) (lockHistory, error) {
	l := lockHistory{key: k.Key}
	pairs, err := history.Pairs(k.History)
	if err != nil {
		return l, err
	}
	current := map[int]*hold{} // by process
	for _, p := range pairs {
		if p.Invoke == nil {
			return l, fmt.Errorf("event %d has no invocation: nothing tells who held the lock when", p.Complete.Index)
		}
		if err := l.addCall(p, current); err != nil {
			return l, err
		}
	}
	return l, nil
}

func (l *lockHistory) addCall(p history.Pair, current map[int]*hold) error {
	switch p.F() {
	case "acquire":
		l.acquires = append(l.acquires, p)
		delete(current, p.Process())
		if p.Outcome() != history.OK {
			return nil
		}
		h := &hold{acquire: p, last: p.Complete, before: *p.Complete, latest: p.Complete.Time}
		if err := decode(p.Complete, &h.token); err != nil {
			return err
		}
		l.holds = append(l.holds, h)
		current[p.Process()] = h
		return nil
	case "look":
		if p.Outcome() != history.OK {
			return nil
		}
		r := listRead{Pair: p}
		l.looks = append(l.looks, r)
		return decode(p.Complete, &l.looks[len(l.looks)-1].list)
	case "save":
		s := save{Pair: p}
		if h := current[p.Process()]; h != nil {
			s.load = h.load
		}
		if err := decode(p.Invoke, &s.Saved); err != nil {
			return err
		}
		l.saves = append(l.saves, s)
	case "load", "release":
	default:
		return fmt.Errorf("event %d has f %q, want acquire, load, save, release or look", p.Invoke.Index, p.F())
	}
	if h := current[p.Process()]; h != nil {
		h.addAct(p)
		if p.F() == "release" || p.Outcome() == history.Fail {
			delete(current, p.Process())
		}
	}
	return nil
}

// addAct records an operation of the holder. A failed operation proves nothing,
// unless the store itself refused it.
func (h *hold) addAct(p history.Pair) {
	if p.Outcome() == history.Fail && !p.Complete.Unmet() {
		return
	}
	if idle := p.Invoke.Time - h.latest; idle > h.idle {
		h.idle = idle
		h.before.Time = h.latest
	}
	h.last, h.latest = p.Invoke, p.Invoke.Time
	if p.Complete != nil {
		h.latest = p.Complete.Time
	}
	if p.F() != "release" {
		h.lastAct = p.Invoke
	}
	if p.F() == "load" && p.Outcome() == history.OK {
		h.load = p.Invoke
	}
	h.acted = h.acted || p.F() != "release" && p.Outcome() == history.OK
}

func decode(e *history.Event, to any) error {
	if err := json.Unmarshal(e.Value, to); err != nil {
		return fmt.Errorf("event %d (%s %s): decode the value %.60s: %w", e.Index, e.Kind, e.F, e.Value, err)
	}
	return nil
}

// finds is a list of the anomalies of several locks.
type finds struct{ checker.Finds }

// addToLock adds an anomaly of one lock.
func (f *finds) addToLock(key, kind string, text func() string, events ...*history.Event) {
	n := len(f.Anomalies)
	f.Add(kind, text, events...)
	if len(f.Anomalies) > n {
		f.Anomalies[n].Key = key
	}
}
