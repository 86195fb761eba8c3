package verdict

import (
	"context"
	"math"
	"runtime"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/internal/search"
)

// decide decides one part, and also returns the search that ended last. `shared`
// means that other parts wait for the processor.
func decide[S any](ctx context.Context, p Part[S], shared bool) (Verdict, *search.Search[S], error) {
	for relaxed := relax(p.Ops); ; relaxed = p.Ops {
		if ctx.Err() != nil {
			return Verdict{}, nil, context.Cause(ctx)
		}
		s, outcome := race(p.guided(relaxed), p.Problem, shared)
		var v Verdict
		var err error
		switch {
		case outcome == search.Legal:
			path, complete := p.complete(s)
			if !complete {
				continue
			}
			v.Order, err = p.replay(s.Start(), path)
			if err == nil {
				v.Legal = true
				return v, s, nil
			}
		case outcome == search.OutOfBytes:
			err = ErrMemory
		case p.Doubt != nil:
			err = p.Doubt()
		}
		// A step that saw the end of the context may have said no for that reason.
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		v.Illegal = err == nil
		if p.Trails {
			v.Order = s.Furthest()
		}
		return v, s, err
	}
}

// guided returns the problem for these operations, with the hint of the order.
func (p Part[S]) guided(ops []search.Op) search.Problem[S] {
	q := p.Problem
	q.Ops = ops
	if p.Order != nil {
		q.Prefer, q.Guided = func(op, _ int32) int64 { return p.Order[op] }, true
	}
	return q
}

// relax marks as crashed the completed operations that linger: they last until
// the end, and longer than any other. That is how a history for porcupine shows
// a lost answer. If the history is illegal this way, it was illegal before.
func relax(ops []search.Op) []search.Op {
	lastCall, longest := int64(math.MinInt64), uint64(0)
	for _, o := range ops {
		lastCall = max(lastCall, o.Call)
	}
	for _, o := range ops {
		if !o.Crashed && o.Return < lastCall {
			longest = max(longest, uint64(o.Return-o.Call))
		}
	}
	relaxed := ops
	for i, o := range ops {
		if !o.Crashed && (o.Return == math.MaxInt64 || o.Return >= lastCall && longest > 0 && uint64(lastCall-o.Call) > longest) {
			if &relaxed[0] == &ops[0] {
				relaxed = slices.Clone(ops)
			}
			relaxed[i].Crashed = true
		}
	}
	return relaxed
}

const (
	slice     = 512 // steps between two looks at the clock
	patience  = 20 * time.Millisecond
	rivalPart = 16
)

// race runs the search for `first`. No order of trying suits all histories. So
// while this search makes no progress, a rival gets a part of the time. It tries
// the operations of `second` in the order of their calls.
func race[S any](first, second search.Problem[S], shared bool) (*search.Search[S], search.Outcome) {
	s := search.New(first)
	var rival *search.Search[S]
	credit, yielded := -patience, int64(0)
	for began := time.Now(); ; {
		before := s.Progress()
		if outcome := s.Run(slice); outcome != search.Paused {
			return s, outcome
		}
		now := time.Now()
		if s.Progress() == before {
			credit += now.Sub(began) / rivalPart
		}
		for began = now; credit > 0; began = now {
			if rival == nil {
				second.Prefer = func(op, _ int32) int64 { return second.Ops[op].Call }
				rival = search.New(second)
			}
			if outcome := rival.Run(1); outcome == search.Legal || outcome == search.Illegal {
				return rival, outcome
			} else if outcome != search.Paused {
				return s, outcome
			}
			now = time.Now()
			credit -= now.Sub(began)
		}
		if shared && s.Steps()-yielded >= slice {
			runtime.Gosched()
			began, yielded = time.Now(), s.Steps()
		}
	}
}
