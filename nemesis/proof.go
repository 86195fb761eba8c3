package nemesis

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
)

// reading is the result of the measurements for one fault. The
// prover compares the measured state with the merged state of all faults.
type reading struct {
	problems []string // measurements that contradict the desired state
	seen     []string
	links    []history.LinkProof
	// asked counts the questions to servers. The field `idle`
	// counts the questions that a server could not answer, because this server
	// was dead, or stopped by another fault.
	asked, idle int
	// hits contains the signs that the fault affected the system.
	// The field `misses` contains the signs that the fault did not affect the
	// system.
	hits, misses []string
	// masked is true if another fault hides the measured fault.
	masked bool
}

func (r *reading) addProblem(format string, args ...any) {
	r.problems = append(r.problems, fmt.Sprintf(format, args...))
}

func (r *reading) observe(format string, args ...any) {
	r.seen = append(r.seen, fmt.Sprintf(format, args...))
}

func (r *reading) proven() bool { return len(r.problems) == 0 }

// summarize lists what is wrong. If nothing is wrong, summarize lists what was
// observed.
func (r *reading) summarize() string {
	if !r.proven() {
		return strings.Join(r.problems, ", ")
	}
	return strings.Join(r.seen, ", ")
}

// baseline holds the measurements from before the injection of a fault.
type baseline struct {
	latency map[cluster.Link]usualLatency
	disks   map[string]cluster.DiskReport
	usage   map[string]cluster.Usage
	packets uint64 // number of packets of the system that had matched the rules of the links before
	// gone is true after the fault was removed.
	gone bool
}

// usualLatency is the latency of a link without faults. The minimum does not
// depend on the load of the machine.
type usualLatency struct{ least, median time.Duration }

// prover measures the links and nodes that one fault changes.
type prover struct {
	b    *Reconciler
	t    touched
	base *baseline
	// own is the state that this fault wanted at first. This first
	// state determines what the prover measures, and how exactly.
	own DesiredState
	// usual holds the latencies that the links have without the
	// fault, as measured now.
	usual map[cluster.Link]usualLatency
	reading
}

// askServer sends a question to a running server. If the server does not answer
// yet because it is still starting, askServer asks again. askServer returns
// false if the server is dead or stopped by another fault. Such a server cannot
// answer, and its other faults have no effect.
func (p *prover) askServer(ctx context.Context, node string, askServer func() error) (bool, error) {
	var err error
	p.reading.asked++
	for range askTries {
		if state := p.b.DesiredState().Procs[node]; state != Running {
			p.idle++
			p.observe("another fault keeps %s %s", node, state.ClusterState())
			return false, nil
		}
		err = askServer()
		if err == nil {
			return true, nil
		}
		if p.b.isDead(ctx, node) {
			p.idle++
			p.observe("%s has died", node)
			return false, nil
		}
		if p.b.rt.Sleep(ctx, askAgain) != nil {
			break
		}
	}
	return false, err
}

const (
	askTries = 3
	askAgain = 500 * time.Millisecond
)

// prove measures the links and nodes in t. `base` contains the
// measurements from before the fault. If it is nil, prove makes them now, and
// returns them. Each area is locked only during its own measurement.
func (b *Reconciler) prove(ctx context.Context, t touched, own DesiredState, base *baseline) (reading, *baseline, error) {
	p := &prover{b: b, t: t, base: base, own: own, usual: map[cluster.Link]usualLatency{}}
	first := base == nil
	if first {
		p.base = &baseline{latency: map[cluster.Link]usualLatency{}, disks: map[string]cluster.DiskReport{}, usage: map[string]cluster.Usage{}}
	}
	measures := [areas]func(context.Context, DesiredState, bool) error{p.proveLinks, p.proveProcs, p.proveClocks, p.proveDisks, p.proveLimits}
	for _, a := range t.areas() {
		held := []area{a}
		if err := b.lockAreas(ctx, held); err != nil {
			return p.reading, p.base, err
		}
		err := measures[a](ctx, b.DesiredState(), first)
		b.unlockAreas(held)
		if err != nil {
			return p.reading, p.base, err
		}
	}
	return p.reading, p.base, nil
}

// proveProcs checks the states of the server processes.
func (p *prover) proveProcs(ctx context.Context, all DesiredState, _ bool) error {
	for _, n := range p.t.procs {
		is, err := p.b.c.Procs.State(ctx, n)
		if err != nil {
			return fmt.Errorf("check the process of %s: %w", n, err)
		}
		p.reading.asked++
		want := all.Procs[n].ClusterState()
		switch {
		case is == cluster.Dead && want != is && (want != cluster.Running || all.mayKill(n)):
			p.idle++
			p.observe("%s has died", n)
			continue
		case is == cluster.Gone && want == cluster.Running:
			p.idle++
			p.observe("%s is gone: somebody else has removed it", n)
			continue
		case is != want:
			p.addProblem("%s is %s, should be %s", n, is, want)
		case is == p.own.Procs[n].ClusterState() && is != cluster.Running:
			p.addHit("the server of %s was %s", n, is)
		}
		if is == want && all.Procs[n].isFrozen() && p.own.Procs[n].isFrozen() && !p.base.gone {
			if err := p.checkSilence(ctx, n); err != nil {
				return err
			}
		}
		p.observe("%s is %s", n, is)
	}
	return nil
}

const (
	// exactClock is the precision with which a clock can be set and read. In
	// addition, the time that the question takes makes the result less exact.
	exactClock = 2 * time.Millisecond
	// clockTries is the maximum number of times that a clock is read until it
	// shows the expected time. A new process needs a moment after its start
	// until it uses the changed clock. On a loaded machine, an answer may take
	// longer than the fault's offset.
	clockTries = 5
)

// proveClocks asks the nodes for their time.
func (p *prover) proveClocks(ctx context.Context, _ DesiredState, _ bool) error {
	for _, n := range p.t.clocks {
		var wrong string
		for try := range clockTries {
			var told cluster.ClockReading
			ok, err := p.askServer(ctx, n, func() (err error) {
				told, err = p.b.c.Clocks.Offset(ctx, n)
				return err
			})
			if err != nil {
				return fmt.Errorf("ask %s for its time: %w", n, err)
			}
			if !ok {
				wrong = ""
				break
			}
			wrong = p.checkClock(n, told)
			if wrong == "" || try < clockTries-1 && p.b.rt.Sleep(ctx, askAgain/2) != nil {
				break
			}
		}
		if wrong != "" {
			p.addProblem("%s", wrong)
		}
	}
	return nil
}

// checkClock describes what is wrong with a clock. If the clock is right,
// checkClock returns an empty text. The time that the question took must be
// short enough to distinguish the true time from the fault's offset.
func (p *prover) checkClock(n string, told cluster.ClockReading) string {
	want, late := p.b.expectedClock(n)
	got, want := told.Offset.Round(time.Microsecond), want.Round(time.Microsecond)
	nearest := max(min(got, max(want, want-late)), min(want, want-late))
	tolerance := told.Within + exactClock
	for _, offset := range []time.Duration{nearest, p.own.Clocks[n].Offset} {
		if offset != 0 && tolerance > max(offset.Abs()/2, exactClock) {
			return fmt.Sprintf("%s answers too slowly: its time is only known within %v", n, tolerance.Round(time.Microsecond))
		}
	}
	if (got - nearest).Abs() > tolerance {
		return fmt.Sprintf("%s is %v off, should be %v", n, got, want)
	}
	if told.System {
		p.observe("%s says that it is %v off, %v wanted", n, got, want)
	} else {
		p.observe("the server process of %s reads a clock that is %v off, %v wanted", n, got, want)
	}
	if told.System && nearest.Abs() > tolerance {
		p.addHit("%s itself reported a time that was %v off", n, got)
	}
	return ""
}

// These limits determine how often a disk with random errors is tested. There
// must be so many tests that each kind of error almost certainly occurs.
// expectedErrors is the expected number of errors. maxProbes is the maximum
// number of tests.
const (
	expectedErrors = 16
	maxProbes      = 200
)

// proveDisks writes, syncs and reads a small file on each disk.
func (p *prover) proveDisks(ctx context.Context, all DesiredState, first bool) error {
	for _, n := range p.t.disks {
		want := all.Disks[n]
		probes := 1
		if rate := combineRates(combineRates(want.ReadErrors, want.WriteErrors), want.SyncErrors); rate > 0 {
			probes = min(maxProbes, int(expectedErrors/rate)+1)
		}
		// Repeat a probe that fails or has an unexpected result. The server may
		// have died, and its disk is then no longer mounted. It is also
		// possible that other programs make the disk slow.
		for try := 1; ; try++ {
			last, made, err := p.probeDisk(ctx, n, probes)
			if err != nil && try < askTries && p.b.rt.Sleep(ctx, askAgain) == nil {
				continue
			}
			if err != nil {
				return err
			}
			wrong, seen := len(p.problems), len(p.seen)
			p.checkDisk(n, want, last, made)
			if len(p.problems) > wrong && try < askTries && p.b.rt.Sleep(ctx, askAgain) == nil {
				p.problems, p.seen = p.problems[:wrong], p.seen[:seen]
				continue
			}
			if first {
				p.base.disks[n] = last
			} else {
				p.noteDiskHits(n, last)
			}
			break
		}
	}
	return nil
}

// probeDisk probes a disk until a probe fails, but at most the given number of
// times. It returns the last report, and how many probes it made.
func (p *prover) probeDisk(ctx context.Context, n string, most int) (last cluster.DiskReport, made int, err error) {
	for ; made < most && last.Err == ""; made++ {
		last, err = p.b.c.Disks.Probe(ctx, n)
		if err != nil {
			return last, made, fmt.Errorf("probe the disk of %s: %w", n, err)
		}
	}
	return last, made, nil
}

func (p *prover) checkDisk(n string, want cluster.Disk, r cluster.DiskReport, probes int) {
	took := fmt.Sprintf("write %v, sync %v, read %v", r.Write.Round(time.Microsecond), r.Sync.Round(time.Microsecond), r.Read.Round(time.Microsecond))
	said := cmp.Or(r.Err, "no error")
	expect := func(what string) {
		if !strings.Contains(strings.ToLower(r.Err), what) {
			p.addProblem("the disk of %s should fail with %q, it answered: %s", n, what, said)
		}
	}
	chance := want.ReadErrors > 0 || want.WriteErrors > 0 || want.SyncErrors > 0
	switch {
	case want.ReadOnly:
		expect("read-only")
	case want.Full:
		expect("no space")
	case chance:
		expect("input/output error")
	case r.Err != "":
		p.addProblem("the disk of %s should work, it answered: %s", n, said)
	}
	if want.Delay > 0 && !want.ReadOnly && !want.Full && !chance && max(r.Write, r.Sync) < want.Delay*9/10 {
		p.addProblem("the disk of %s should take %v longer, it took: %s", n, want.Delay, took)
	}
	if usual, known := p.base.disks[n]; known && want == (cluster.Disk{}) && r.Write+r.Sync > 3*(usual.Write+usual.Sync)+100*time.Millisecond {
		p.addProblem("the disk of %s is still slow: %s", n, took)
	}
	if chance {
		p.observe("disk of %s: %s at probe %d", n, said, probes)
		return
	}
	p.observe("disk of %s: %s (%s)", n, said, took)
}

// proveLimits reads the limits that are in force on the nodes, and the
// resources that the nodes use.
func (p *prover) proveLimits(ctx context.Context, all DesiredState, first bool) error {
	for _, n := range p.t.limit {
		var u cluster.Usage
		ok, err := p.askServer(ctx, n, func() (err error) {
			u, err = p.b.c.Limits.Usage(ctx, n)
			return err
		})
		if err != nil {
			return fmt.Errorf("measure what %s uses: %w", n, err)
		}
		if first {
			p.base.usage[n] = u
		} else if ok {
			p.noteLimitHits(n, u)
		}
		if ok {
			p.checkLimits(n, all.Limits[n], u, first)
		}
	}
	return nil
}

func (p *prover) checkLimits(n string, want cluster.Limits, u cluster.Usage, first bool) {
	p.b.mu.Lock()
	usual, known := p.b.usualUsage[n]
	if first && !known && want == (cluster.Limits{}) {
		usual, known = u, true
		p.b.usualUsage[n] = u
	}
	p.b.mu.Unlock()
	cpu := want.CPU
	if cpu == 0 {
		cpu = usual.CPULimit
	}
	switch {
	case !known && want == (cluster.Limits{}): // the server did not run before, so its usual limits are not known
	case !known && want.CPU == 0: // for memory it is enough that any limit is in force
		if u.MemoryLimit <= 0 {
			p.addProblem("%s has no memory limit", n)
		}
	case u.CPULimit < cpu*0.95 || u.CPULimit > cpu*1.05:
		p.addProblem("%s may use %.2f CPUs, should be %.2f", n, u.CPULimit, cpu)
	case want.CPU > 0 && u.CPU > want.CPU*1.25+0.05:
		p.addProblem("%s uses %.2f CPUs despite its limit of %.2f", n, u.CPU, want.CPU)
	case want.Headroom > 0 && (u.MemoryLimit <= 0 || usual.MemoryLimit > 0 && u.MemoryLimit >= usual.MemoryLimit):
		p.addProblem("%s has no tighter memory limit than before", n)
	case want.Headroom == 0 && known && u.MemoryLimit != usual.MemoryLimit:
		p.addProblem("%s has a memory limit of %d bytes, should be %d", n, u.MemoryLimit, usual.MemoryLimit)
	}
	p.observe("%s uses %.2f CPUs of %s (throttled in %.0f %% of the periods) and %.1f MiB of %s", n, u.CPU,
		formatLimit(u.CPULimit > 0, "%.2f", u.CPULimit), 100*u.Throttled,
		float64(u.Memory)/(1<<20), formatLimit(u.MemoryLimit > 0, "%.1f MiB", float64(u.MemoryLimit)/(1<<20)))
}

func formatLimit(is bool, format string, v float64) string {
	if !is {
		return "any number"
	}
	return fmt.Sprintf(format, v)
}
