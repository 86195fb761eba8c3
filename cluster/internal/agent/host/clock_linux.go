package host

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/bits"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// watchEvery is the interval at which the agent looks for new processes of
// containers with shifted clocks. A forked process has its parent's clock, but
// a process that calls exec has the true clock again.
const watchEvery = 50 * time.Millisecond

// settleRounds is the maximum number of rounds in which the processes of a
// container are listed. One round is not enough if new processes start in the
// meantime.
const settleRounds = 20

// rule is the formula by which a process computes its wall clock from the true
// time t, with all values in nanoseconds: t + offset + (t - base) * rate /
// 2^32.
type rule struct{ base, offset, rate int64 }

func (r rule) isTrue() bool { return r.offset == 0 && r.rate == 0 }

// apply returns the time that a process reads at the true time t. apply gives
// exactly the same result as the code that is injected into the process.
func (r rule) apply(t int64) int64 {
	since := t - r.base
	high, low := bits.Mul64(uint64(since), uint64(r.rate))
	if since < 0 { // the injected code multiplies without signs
		high -= uint64(r.rate)
	}
	if r.rate < 0 {
		high -= uint64(since)
	}
	return t + r.offset + int64(high<<32|low>>32)
}

// clocks shifts the clocks of containers.
type clocks struct {
	library func() (*library, error)

	mu        sync.Mutex // held while clocks are changed
	want      map[string]rule
	processes processTable
	watching  bool
}

func newClocks() *clocks {
	return &clocks{library: sync.OnceValues(readLibrary), want: map[string]rule{}, processes: processTable{}}
}

func trueTime() (int64, error) {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_REALTIME, &ts); err != nil {
		return 0, fmt.Errorf("read the clock: %w", err)
	}
	return ts.Nano(), nil
}

func (c *clocks) setSkew(_ context.Context, s Skew) (Skewed, error) {
	now, err := trueTime()
	if err != nil {
		return Skewed{}, err
	}
	r := rule{base: s.Base, offset: s.Offset, rate: int64(math.Round(s.Drift * (1 << 32)))}
	if err := r.check(now); err != nil {
		return Skewed{}, err
	}
	if !canPatch {
		return Skewed{}, errors.New("clocks cannot be shifted on this kind of processor")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.want[s.Container] = r
	n, err := c.apply(true, s.Container)
	if r.isTrue() && err == nil {
		delete(c.want, s.Container)
	}
	if len(c.want) > 0 && !c.watching {
		c.watching = true
		go c.watchProcesses()
	}
	return Skewed{n[s.Container]}, err
}

// check returns an error if the shifted clock leaves the years 1970 to 2262,
// now or within a day. Other times cannot be computed.
func (r rule) check(now int64) error {
	const day = int64(24 * time.Hour)
	for _, t := range []int64{now, now + day} {
		if at := float64(t) + float64(r.offset) + float64(t-r.base)*float64(r.rate)/(1<<32); at < 0 || at > math.MaxInt64 {
			return errors.New("the clock would leave the years 1970 to 2262")
		}
	}
	return nil
}

// apply gives all processes of the containers their wanted clocks, and returns
// how many processes each container has. If some containers are named, the others are left alone, so that their
// errors block nothing. The caller holds c.mu.
func (c *clocks) apply(thorough bool, only ...string) (map[string]int, error) {
	lib, err := c.library()
	if err != nil {
		return nil, err
	}
	containers := slices.Collect(maps.Keys(c.want))
	for range settleRounds {
		if err := c.processes.updateTable(containers, time.Now(), thorough); err != nil {
			return nil, err
		}
		count, changed := map[string]int{}, false
		var errs []error
		for pid, p := range c.processes {
			if p.container == "" || only != nil && !slices.Contains(only, p.container) {
				continue
			}
			did, err := c.adjustProcess(lib, pid, p)
			if err != nil && hasEnded(pid) {
				continue
			}
			changed = changed || did
			count[p.container]++
			errs = append(errs, err)
		}
		if err := errors.Join(errs...); err != nil || !changed {
			return count, err
		}
		// A process may have forked just before its clock was changed. So list
		// the processes again.
	}
	return nil, errors.New("processes are made faster than their clocks are changed")
}

// adjustProcess changes the clock of one process if necessary. Before a change,
// adjustProcess checks that the pid still belongs to the container. Otherwise
// adjustProcess could change the clock of an unrelated process.
func (c *clocks) adjustProcess(lib *library, pid int, p *processRecord) (changed bool, err error) {
	want := c.want[p.container]
	if p.clock != 0 && !want.isTrue() && lib.hasClock(pid, p.clock, want) {
		return false, nil
	}
	if !belongsTo(pid, p.container) {
		p.container = ""
		return false, nil
	}
	p.clock, changed, err = lib.setClock(pid, want)
	return changed, err
}

// hasEnded returns true if a process has ended, or is a zombie.
func hasEnded(pid int) bool {
	s, err := statOf(pid)
	return err != nil || s.state == 'Z' || s.state == 'X'
}

// watchProcesses finds new processes, and gives each of them the clock of its
// container.
func (c *clocks) watchProcesses() {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for range tick.C {
		c.mu.Lock()
		if len(c.want) == 0 {
			c.watching = false
			c.mu.Unlock()
			return
		}
		if _, err := c.apply(false); err != nil {
			fmt.Fprintf(os.Stderr, "clocks: %v\n", err)
		}
		c.mu.Unlock()
	}
}

// heal resets all clocks to the true time.
func (c *clocks) heal() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.want {
		c.want[id] = rule{}
	}
	if len(c.want) == 0 {
		return nil
	}
	_, err := c.apply(true)
	if err == nil {
		clear(c.want)
	}
	return err
}

// readClock returns the current offset of the clock that the container's server
// process reads.
func (c *clocks) readClock(_ context.Context, id Container) (Clock, error) {
	c.mu.Lock() // do not read a clock while it is being changed
	defer c.mu.Unlock()
	lib, err := c.library()
	if err != nil {
		return Clock{}, err
	}
	s, err := findServer(id)
	if err != nil {
		return Clock{}, err
	}
	if s.pid == 0 {
		return Clock{}, fmt.Errorf("container %.12s has no process", id.Container)
	}
	offset, isTrue, err := lib.readClock(s.pid)
	if err != nil {
		return Clock{}, fmt.Errorf("read the clock of process %d (%s): %w", s.pid, s.name, err)
	}
	return Clock{Process: describe(s), Offset: offset, True: isTrue}, nil
}
