// Package verdict turns searches into verdicts. It runs the parts of a history
// side by side, watches time and memory, replays each linearization, and shrinks
// the proof of a violation.
package verdict

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/internal/search"
)

// Settings apply to all parts of a history.
type Settings struct {
	Memory int64 // bytes by which the heap may grow; 0 means any
	// Every means that an illegal part does not stop the other parts.
	Every bool
	// Partials asks for Verdict.Partials.
	Partials bool
	// Effort is the number of steps of the model that a witness is worth, in
	// addition to the cost of the search. If it is 0, no witness is made.
	Effort int64
}

// Part is a history that is independent of all other parts.
type Part[S any] struct {
	search.Problem[S]
	// Order, if set, has the hint of each operation.
	Order []int64
	// Doubt, if set, returns an error if Step may have left out states.
	Doubt func() error
}

// Verdict is the result for one part. If it is neither Legal nor Illegal, there
// is no verdict.
type Verdict struct {
	Legal, Illegal bool
	// Order is a linearization, or else the legal order that got furthest.
	Order          []int32
	Partials       [][]int32
	Witness, Given []int32
}

// Panic is a panic in a function of the model.
type Panic struct {
	Value any
	Stack []byte
}

func (p *Panic) Error() string { return fmt.Sprintf("the model panicked: %v\n\n%s", p.Value, p.Stack) }

// Catch runs f, and returns its panic as an error.
func Catch(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = &Panic{p, debug.Stack()}
		}
	}()
	return f()
}

var errDecided = errors.New("another part is illegal")

// Parts decides n parts at the same time, because a hard part must not hide an
// easy violation. The context that `part` gets ends when the search is to stop.
// Parts returns the part that was found illegal first, or -1. The error is the
// reason why some part has no verdict, unless that is only the illegal part.
func Parts[S any](ctx context.Context, n int, part func(context.Context, int) Part[S], o Settings) (all []Verdict, illegal int, err error) {
	ctx, exhaust := context.WithCancelCause(ctx)
	defer exhaust(nil)
	if o.Memory > 0 {
		go watchHeap(ctx, heapBytes(), o.Memory, exhaust)
	}
	running, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := stopFlag(running)

	all, illegal = make([]Verdict, n), -1
	var mu sync.Mutex
	var proof *search.Search[S]
	one := func(i int) {
		failure := errors.New("the model ended its goroutine")
		var last *search.Search[S]
		defer func() {
			mu.Lock()
			defer mu.Unlock()
			if all[i].Illegal && illegal < 0 {
				illegal, proof = i, last
				if !o.Every {
					cancel(errDecided)
				}
			}
			if failure != nil && !errors.Is(failure, errDecided) && err == nil {
				err = failure
			}
			if errors.As(failure, new(*Panic)) {
				cancel(failure)
			}
		}()
		failure = Catch(func() (err error) {
			p := part(running, i)
			p.Budget, p.Trails = search.Budget{Stop: stop, Bytes: o.Memory}, o.Partials || o.Effort > 0
			all[i], last, err = decide(running, p, n > 1)
			if o.Partials && all[i].Legal {
				all[i].Partials = [][]int32{all[i].Order}
			} else if o.Partials && last != nil {
				all[i].Partials = last.Partials()
			}
			return err
		})
	}
	sideBySide(n, one)
	if illegal >= 0 && o.Effort > 0 {
		all[illegal].Witness, all[illegal].Given = shrink(ctx, func() Part[S] { return part(ctx, illegal) }, proof, o.Effort)
	}
	return all, illegal, err
}

func stopFlag(ctx context.Context) *atomic.Bool {
	stop := new(atomic.Bool)
	context.AfterFunc(ctx, func() { stop.Store(true) })
	return stop
}

// sideBySide calls f for each number below n. Most parts take less time than the
// start of a goroutine, so only those that still wait after a moment get their own.
func sideBySide(n int, f func(int)) {
	if n == 1 {
		f(0)
		return
	}
	var next atomic.Int64
	var wg sync.WaitGroup
	wg.Add(n)
	work := func() {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			func() {
				defer wg.Done()
				f(i)
			}()
		}
	}
	defer time.AfterFunc(time.Millisecond, func() {
		for range int64(n) - next.Load() {
			go work()
		}
	}).Stop()
	go work()
	wg.Wait()
}
