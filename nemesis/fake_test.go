package nemesis_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
)

// runtime is the clock of a synctest bubble.
type runtime struct{ start time.Time }

func (r runtime) Now() time.Duration { return time.Since(r.start) }
func (runtime) Go(f func())          { go f() }
func (runtime) Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
func (runtime) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, d)
}
func (runtime) Wait(context.Context, time.Duration) {}
func (runtime) Wake()                               {}

// world is a simulated cluster. It applies every fault and measures it truly.
// If lie is true, its measurements show no fault at all.
type world struct {
	stuckRate int64 // limits the links that should be free

	mu    sync.Mutex
	nodes []string
	start time.Time
	rng   *rand.Rand
	lie   bool
	err   error // returned by every action
	blind error // returned by every measurement
	// calls counts the calls of all methods. The call with the number lost does nothing,
	// and returns errLost. The field lostChange tells whether this call was to change the
	// cluster; if not, it was a measurement.
	calls, lost int
	lostChange  bool
	// lapses is how many of the next disk changes report that the host agent had
	// healed all disks by itself.
	lapses int

	links    cluster.LinkState
	procs    map[string]cluster.State
	clocks   map[string]cluster.Skew
	since    map[string]time.Duration
	disks    map[string]cluster.Disk
	limits   map[string]cluster.Limits
	members  []string
	primary  string
	resets   int
	idle     bool          // the system sends and writes nothing
	canaries int           // sent since the links were changed
	noisy    int           // how many of the next measurements show the delays of a busy machine
	slow     time.Duration // how long it takes to set a clock
	crashes  int
	log      []string
}

func newWorld(n int) (*cluster.Cluster, *world) {
	w := &world{start: time.Now(), rng: rand.New(rand.NewPCG(1, 2)), procs: map[string]cluster.State{}, clocks: map[string]cluster.Skew{},
		since: map[string]time.Duration{}, disks: map[string]cluster.Disk{}, limits: map[string]cluster.Limits{}}
	roles := map[string]string{}
	for i := range n {
		name := fmt.Sprintf("n%d", i+1)
		w.nodes = append(w.nodes, name)
		w.procs[name] = cluster.Running
		roles[name] = []string{"store", "store", "witness"}[i%3]
	}
	w.members = slices.Clone(w.nodes)
	w.primary = w.nodes[min(1, n-1)]
	return &cluster.Cluster{Nodes: w.nodes, Roles: roles, Net: fakeNet{w}, Procs: fakeProcs{w}, Clocks: fakeClocks{w}, Disks: fakeDisks{w}, Limits: fakeLimits{w},
		Primaries: func(context.Context) ([]string, error) {
			w.mu.Lock()
			defer w.mu.Unlock()
			if w.isLost(false) {
				return nil, errLost
			}
			return []string{w.primary}, nil
		},
		Members: &cluster.Members{
			List: func(context.Context) ([]string, error) {
				w.mu.Lock()
				defer w.mu.Unlock()
				if w.isLost(false) {
					return nil, errLost
				}
				if w.lie {
					return w.nodes, nil
				}
				return w.members, nil
			},
			Remove: func(_ context.Context, n string) error {
				w.mu.Lock()
				defer w.mu.Unlock()
				if w.isLost(true) {
					return errLost
				}
				w.members = slices.DeleteFunc(slices.Clone(w.members), func(m string) bool { return m == n })
				return w.err
			},
			Add: func(_ context.Context, n string) error {
				w.mu.Lock()
				defer w.mu.Unlock()
				if w.isLost(true) {
					return errLost
				}
				w.members = append(w.members, n)
				return w.err
			},
			Transfer: func(_ context.Context, to string) error {
				w.mu.Lock()
				defer w.mu.Unlock()
				if w.isLost(true) {
					return errLost
				}
				w.primary = to
				return w.err
			},
			Upgrade: func(context.Context, string, string) error { return w.err },
		}}, w
}

var errLost = errors.New("the agent did not answer")

// lose lets the call with a number fail.
func (w *world) lose(call int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lost, w.lostChange = call, false
}

// counted returns the number of calls, and whether the one that failed would have
// changed something.
func (w *world) counted() (calls int, changed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.calls, w.lostChange
}

// isLost reports whether this call is the one that does nothing.
func (w *world) isLost(change bool) bool {
	w.calls++
	w.lostChange = w.lostChange || change && w.calls == w.lost
	return w.calls == w.lost
}

func (w *world) say(format string, args ...any) error {
	w.log = append(w.log, fmt.Sprintf(format, args...))
	return w.err
}

func (w *world) now() time.Duration { return time.Since(w.start) }

// whole returns an error that lists everything that is not in its original
// state.
func (w *world) whole() error {
	var errs []error
	if len(w.links.Cut) > 0 || len(w.links.Shape) > 0 {
		errs = append(errs, fmt.Errorf("links: %v", w.links))
	}
	for _, n := range w.nodes {
		if w.procs[n] != cluster.Running || w.clocks[n] != (cluster.Skew{}) || w.disks[n] != (cluster.Disk{}) || w.limits[n] != (cluster.Limits{}) {
			errs = append(errs, fmt.Errorf("%s: %v %v %v %v", n, w.procs[n], w.clocks[n], w.disks[n], w.limits[n]))
		}
	}
	if got := slices.Sorted(slices.Values(w.members)); !slices.Equal(got, w.nodes) {
		errs = append(errs, fmt.Errorf("members %v", got))
	}
	return errors.Join(errs...)
}

type fakeNet struct{ w *world }

func (f fakeNet) Supports(cluster.LinkState) error { return nil }
func (f fakeNet) Apply(_ context.Context, s cluster.LinkState) error {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(true) {
		return errLost
	}
	f.w.links, f.w.canaries = s, 0
	return f.w.err
}
func (f fakeNet) Probe(context.Context) (cluster.Reach, error) {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(false) {
		return nil, errLost
	}
	f.w.canaries++
	r := cluster.Reach{}
	for _, a := range append([]string{cluster.Clients}, f.w.nodes...) {
		for _, b := range append([]string{cluster.Clients}, f.w.nodes...) {
			if a != b {
				l := cluster.Link{From: a, To: b}
				r[l] = f.w.links.Cut[l] == cluster.Open || f.w.lie
			}
		}
	}
	return r, f.w.blind
}
func (f fakeNet) Measure(_ context.Context, links []cluster.Link, count int, over time.Duration) (map[cluster.Link]cluster.Quality, error) {
	time.Sleep(over)
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(false) {
		return nil, errLost
	}
	f.w.canaries += count
	all := map[cluster.Link]cluster.Quality{}
	for _, l := range links {
		s := f.w.links.Shape[l]
		if f.w.lie {
			s = cluster.Shape{}
		}
		q := f.w.quality(s, count)
		if rate := cmp.Or(s.Rate, f.w.stuckRate); rate > 0 && over == 0 {
			q.P50 += time.Duration(count) * 4320 * time.Second / time.Duration(2*rate)
		}
		all[l] = q
	}
	f.w.noisy--
	if f.w.noisy >= 0 {
		for l, q := range all {
			q.P50, q.P99, q.Max = q.P50+20*time.Millisecond, q.P99+90*time.Millisecond, q.Max+90*time.Millisecond
			all[l] = q
		}
	}
	return all, f.w.blind
}
func (w *world) quality(s cluster.Shape, count int) cluster.Quality {
	hit := func(p float64) int {
		if w.rng.Float64() < p {
			return 1
		}
		return 0
	}
	q := cluster.Quality{Sent: count, Min: time.Millisecond + max(0, s.Delay-s.Jitter), P50: time.Millisecond + s.Delay, P99: time.Millisecond + s.Delay + s.Jitter, Max: time.Millisecond + s.Delay + s.Jitter}
	for range count {
		if hit(s.Loss) == 1 || !s.Disguise && hit(s.Corrupt) == 1 {
			continue
		}
		q.Arrived++
		q.Duplicates += hit(s.Duplicate)
		q.Reordered += hit(s.Reorder)
		if s.Disguise {
			q.Corrupted += hit(s.Corrupt)
		}
	}
	return q
}
func (f fakeNet) Counters(context.Context) (map[cluster.Link]uint64, error) {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(false) {
		return nil, errLost
	}
	c := map[cluster.Link]uint64{}
	for _, l := range append(slices.Collect(maps.Keys(f.w.links.Shape)), slices.Collect(maps.Keys(f.w.links.Cut))...) {
		if !f.w.lie {
			c[l] = uint64(f.w.canaries + f.w.sent())
		}
	}
	return c, f.w.blind
}
func (f fakeNet) Reset(context.Context, []cluster.Link) error { f.w.resets++; return f.w.err }

// sent returns how many packets or writes the system has made: one each
// millisecond.
func (w *world) sent() int {
	if w.idle {
		return 0
	}
	return int(w.now()/time.Millisecond) + 1
}

type fakeProcs struct{ w *world }

func (f fakeProcs) become(n string, s cluster.State, from ...cluster.State) error {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(true) {
		return errLost
	}
	if !slices.Contains(from, f.w.procs[n]) && f.w.procs[n] != s {
		return fmt.Errorf("%s is %s and cannot become %s", n, f.w.procs[n], s)
	}
	f.w.procs[n] = s
	return f.w.say("%s %s", n, s)
}

func (f fakeProcs) Kill(_ context.Context, n string) error {
	return f.become(n, cluster.Dead, cluster.Running, cluster.Paused, cluster.Suspended)
}
func (f fakeProcs) Stop(_ context.Context, n string) error {
	return f.become(n, cluster.Dead, cluster.Running)
}
func (f fakeProcs) Start(_ context.Context, n string) error {
	return f.become(n, cluster.Running, cluster.Dead)
}
func (f fakeProcs) Pause(_ context.Context, n string) error {
	return f.become(n, cluster.Paused, cluster.Running)
}
func (f fakeProcs) Resume(_ context.Context, n string) error {
	return f.become(n, cluster.Running, cluster.Paused)
}
func (f fakeProcs) Suspend(_ context.Context, n string) error {
	return f.become(n, cluster.Suspended, cluster.Running)
}
func (f fakeProcs) Continue(_ context.Context, n string) error {
	return f.become(n, cluster.Running, cluster.Suspended)
}
func (f fakeProcs) State(_ context.Context, n string) (cluster.State, error) {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(false) {
		return "", errLost
	}
	if f.w.lie {
		return cluster.Running, f.w.blind
	}
	return f.w.procs[n], f.w.blind
}

type fakeClocks struct{ w *world }

func (f fakeClocks) Skew(_ context.Context, n string, s cluster.Skew) error {
	time.Sleep(f.w.slow)
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(true) {
		return errLost
	}
	f.w.clocks[n], f.w.since[n] = s, f.w.now()
	return f.w.err
}
func (f fakeClocks) Offset(_ context.Context, n string) (cluster.ClockReading, error) {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(false) {
		return cluster.ClockReading{}, errLost
	}
	if f.w.lie {
		return cluster.ClockReading{System: true}, nil
	}
	s := f.w.clocks[n]
	return cluster.ClockReading{Offset: s.Offset + time.Duration(s.Drift*float64(f.w.now()-f.w.since[n])), System: true}, f.w.blind
}

type fakeDisks struct{ w *world }

func (f fakeDisks) Supports(cluster.Disk) error { return nil }
func (f fakeDisks) Apply(_ context.Context, n string, d cluster.Disk) error {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(true) {
		return errLost
	}
	f.w.lapses--
	if f.w.lapses >= 0 {
		clear(f.w.disks)
		f.w.disks[n] = d
		return fmt.Errorf("apply: %w", cluster.ErrLapsed)
	}
	f.w.disks[n] = d
	return f.w.err
}
func (f fakeDisks) CrashLoses() error { return nil }
func (f fakeDisks) Crash(_ context.Context, n string) error {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(true) {
		return errLost
	}
	f.w.crashes++
	f.w.procs[n] = cluster.Dead
	return f.w.err
}
func (f fakeDisks) Damage(context.Context, string, cluster.Damage) ([]string, error) {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(true) {
		return nil, errLost
	}
	if f.w.lie {
		return nil, nil
	}
	return []string{"wal/1: bit 7 flipped"}, f.w.err
}
func (f fakeDisks) Probe(_ context.Context, n string) (cluster.DiskReport, error) {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(false) {
		return cluster.DiskReport{}, errLost
	}
	d := f.w.disks[n]
	if f.w.lie {
		d = cluster.Disk{}
	}
	r := cluster.DiskReport{Write: time.Millisecond + d.Delay, Sync: time.Millisecond + d.Delay, Read: d.Delay}
	r.Met = map[cluster.DiskFault]int64{}
	for _, what := range []cluster.DiskFault{cluster.NoSpace, cluster.ReadOnly, cluster.IOError, cluster.Slow} {
		r.Met[what] = int64(f.w.sent())
	}
	switch {
	case d.ReadOnly:
		r.Err = "open: read-only file system"
	case d.Full:
		r.Err = "write: no space left on device"
	case f.w.rng.Float64() < d.ReadErrors+d.WriteErrors+d.SyncErrors:
		r.Err = "sync: input/output error"
	}
	return r, f.w.blind
}

type fakeLimits struct{ w *world }

func (f fakeLimits) Limit(_ context.Context, n string, l cluster.Limits) error {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(true) {
		return errLost
	}
	f.w.limits[n] = l
	return f.w.err
}
func (f fakeLimits) Usage(_ context.Context, n string) (cluster.Usage, error) {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	if f.w.isLost(false) {
		return cluster.Usage{}, errLost
	}
	l := f.w.limits[n]
	u := cluster.Usage{CPU: 0.05, Memory: 100 << 20, CPULimit: 2, MemoryLimit: 1 << 30}
	if l.CPU > 0 && !f.w.lie {
		u.CPULimit = l.CPU
	}
	if l.Headroom > 0 && !f.w.lie {
		u.MemoryLimit = u.Memory + l.Headroom
	}
	return u, f.w.blind
}

// kinds returns all kinds of faults that capstan offers.
func kinds() []nemesis.Kind {
	return []nemesis.Kind{
		nemesis.Partition(), nemesis.Isolate(), nemesis.Clients(),
		nemesis.Delay(), nemesis.Loss(), nemesis.Duplicate(), nemesis.Reorder(), nemesis.Corrupt(), nemesis.Rate(),
		nemesis.Kill(), nemesis.Stop(), nemesis.Pause(), nemesis.Suspend(), nemesis.Crash(), nemesis.Storm(), nemesis.Rolling(), nemesis.Rekill(),
		nemesis.Clock(), nemesis.Jump(), nemesis.Strobe(), nemesis.Drift(),
		nemesis.DiskFull(), nemesis.DiskReadOnly(), nemesis.DiskSlow(), nemesis.DiskError(), nemesis.DiskDamage(),
		nemesis.CPU(), nemesis.Memory(),
		nemesis.Remove(), nemesis.Replace(), nemesis.Transfer(), nemesis.Upgrade(), nemesis.Mix(),
	}
}

func parse(t *testing.T, s string) nemesis.Fault {
	t.Helper()
	f, err := nemesis.Parse(kinds(), s)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// stage returns a nemesis for a new cluster without faults.
func stage(t *testing.T, nodes int, seed uint64) (*nemesis.Nemesis, *cluster.Cluster, *world) {
	t.Helper()
	c, w := newWorld(nodes)
	return nemesis.New(c, runtime{time.Now()}, seed), c, w
}

func start(t *testing.T, n *nemesis.Nemesis, text string) history.FaultDetail {
	t.Helper()
	d, err := n.Start(t.Context(), n.Number(), parse(t, text))
	if err != nil {
		t.Fatalf("start %s: %v", text, err)
	}
	return d
}
