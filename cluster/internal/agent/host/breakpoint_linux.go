package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// attemptTime is how long a breakpoint waits for a thread. Then the agent looks for new
	// threads, and draws another function if it may.
	attemptTime = 150 * time.Millisecond
	// missWeight is how many turns a function loses if no thread came. Most of those are loops that never return.
	missWeight = 3
)

// breakpoints holds single threads of servers.
type breakpoints struct {
	programs programs
	list     func(container string) ([]stat, error)

	mu    sync.Mutex
	turns map[string]int // how often each function was drawn
	holds map[int]*hold
}

// hold is one request, from its arrival to its release.
type hold struct {
	container string
	release   context.CancelFunc
	done      chan struct{} // closed when nothing of the hold is left

	// These are guarded by breakpoints.mu.
	held         Held
	since, until time.Time
}

func newBreakpoints() *breakpoints {
	return &breakpoints{list: serverProcesses, turns: map[string]int{}, holds: map[int]*hold{}}
}

func (b *breakpoints) hold(ctx context.Context, want Breakpoint) (Held, error) {
	if err := checkBreakpoints(); err != nil {
		return Held{}, err
	}
	holding, release := context.WithCancel(ctx)
	h := &hold{container: want.Container, release: release, done: make(chan struct{})}
	b.mu.Lock()
	b.holds[want.ID] = h
	b.mu.Unlock()
	answer := make(chan error, 2)
	go func() {
		defer close(h.done)
		answer <- b.seek(holding, h, want, func() { answer <- nil })
	}()
	err := <-answer
	if held := b.describe(h); held.Thread != 0 {
		return held, nil
	}
	_, _ = b.release(ctx, HoldID{want.ID}) // it cannot fail
	return Held{}, err
}

// seek makes attempts until a thread arrives. Then it calls arrived, and returns when the hold is over.
func (b *breakpoints) seek(ctx context.Context, h *hold, want Breakpoint, arrived func()) (failed error) {
	rng := rand.New(rand.NewPCG(want.Seed, 0))
	var running map[string]int
	for end := time.Now().Add(time.Duration(want.Within)); time.Now().Before(end) && ctx.Err() == nil; {
		processes, err := b.list(want.Container)
		if err != nil {
			return err
		}
		threads := b.programs.threadsOf(processes)
		place := Held{Function: want.Function}
		if want.Function == "" && len(running) == 0 {
			running = runningFunctions(ctx, threads)
		}
		switch {
		case want.Function != "":
		case len(running) > 0:
			place = b.draw(running, rng)
		case !slices.ContainsFunc(threads, func(t thread) bool { return t.program.isGo }):
			place.Function = Anywhere
		}
		if len(threads) == 0 || place.Function == "" { // the server is dead, or is starting
			time.Sleep(drainEvery)
			continue
		}
		var caught bool
		trace(func(t *tracer) {
			failed = armAll(t, threads, place.Function, rng)
			attempt, cancel := context.WithTimeout(ctx, attemptTime)
			defer cancel()
			t.serveUntil(attempt, func() bool { return t.held != nil })
			caught = t.held != nil
			if caught {
				b.keep(ctx, t, h, place, arrived)
			}
		})
		if caught {
			return nil
		}
		if want.Function == "" {
			b.addTurns(place.Function, missWeight)
			delete(running, place.Function)
		}
	}
	return failed
}

// draw chooses among the running functions that had the fewest turns. Those that are often on a stack come
// first: they begin the large steps of the server's work, and the others are inside of one such step.
func (b *breakpoints) draw(running map[string]int, rng *rand.Rand) Held {
	names, luck := slices.Sorted(maps.Keys(running)), map[string]float64{}
	for _, name := range names {
		luck[name] = rng.ExpFloat64() / float64(running[name])
		if carriesMessages.MatchString(name) {
			luck[name] *= 100
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	name := slices.MinFunc(names, func(x, y string) int { return cmp.Or(b.turns[x]-b.turns[y], cmp.Compare(luck[x], luck[y])) })
	b.turns[name]++
	return Held{Function: name, Among: len(names)}
}

// carriesMessages matches functions in Go packages for the network. To hold them is much like a delay.
var carriesMessages = regexp.MustCompile(`(http|rpc|transport)[^/.]*\.[^/]*$`)

func (b *breakpoints) addTurns(name string, n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.turns[name] += n
}

// armAll returns an error if no thread got the breakpoint.
func armAll(t *tracer, threads []thread, name string, rng *rand.Rand) error {
	starts := map[*program][]uint64{}
	var failed error
	armed := false
	for _, th := range threads {
		if _, known := starts[th.program]; !known {
			starts[th.program] = th.program.starts(name)
		}
		var events []unix.PerfEventAttr
		for _, start := range starts[th.program][:min(len(starts[th.program]), debugRegisters)] {
			events = append(events, atAddress(start+th.shift))
		}
		if name == Anywhere {
			events = []unix.PerfEventAttr{afterWork(sampleEvery/2 + time.Duration(rng.Int64N(int64(2*sampleEvery))))}
		}
		if len(events) == 0 {
			continue
		}
		err := t.arm(th, events)
		armed = armed || err == nil
		if !errors.Is(err, unix.ESRCH) {
			failed = cmp.Or(failed, err)
		}
	}
	switch {
	case armed:
		return nil
	case name != Anywhere && !slices.ContainsFunc(threads, func(th thread) bool { return len(starts[th.program]) > 0 }):
		return fmt.Errorf("the server has no function %s; want a name like package.Type.Method, a symbol of its executable, or %s",
			name, Anywhere)
	}
	return failed
}

// keep holds the thread that has arrived, until ctx or the thread ends.
func (b *breakpoints) keep(ctx context.Context, t *tracer, h *hold, place Held, arrived func()) {
	place.Thread, place.Process = t.held.tid, t.held.process
	b.mu.Lock()
	h.held, h.since = place, time.Now()
	b.mu.Unlock()
	arrived()
	hasEnded := func() bool { return t.tracees[place.Thread] == nil }
	t.serveUntil(ctx, hasEnded)
	b.mu.Lock()
	defer b.mu.Unlock()
	h.until, h.held.Ended = time.Now(), hasEnded()
}

// describe asks the kernel whether the thread is still stopped.
func (b *breakpoints) describe(h *hold) Held {
	b.mu.Lock()
	defer b.mu.Unlock()
	held := h.held
	if held.Thread == 0 {
		return held
	}
	state := stateOf(held.Thread)
	held.For = int64(cmp.Or(h.until, time.Now()).Sub(h.since))
	held.Stopped = state == 't'
	held.Ended = held.Ended || state == 'X' || state == 'Z' || !held.Stopped && h.until.IsZero() // only SIGKILL wakes it
	return held
}

func (b *breakpoints) find(id HoldID) *hold {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.holds[id.ID]
}

func (b *breakpoints) check(_ context.Context, id HoldID) (Held, error) {
	if h := b.find(id); h != nil {
		return b.describe(h), nil
	}
	return Held{}, nil
}

func (b *breakpoints) release(_ context.Context, id HoldID) (Held, error) {
	h := b.find(id)
	if h == nil {
		return Held{}, nil
	}
	h.release()
	<-h.done
	held := b.describe(h)
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.holds, id.ID)
	return held, nil
}

// releaseAll releases the threads of a container, or of all if it is "". The holds can still be asked for.
func (b *breakpoints) releaseAll(_ context.Context, c Container) (struct{}, error) {
	b.mu.Lock()
	holds := slices.Collect(maps.Values(b.holds))
	b.mu.Unlock()
	for _, h := range holds {
		if c.Container == "" || c.Container == h.container {
			h.release()
			<-h.done
		}
	}
	return struct{}{}, nil
}
