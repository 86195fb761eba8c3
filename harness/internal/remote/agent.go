package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness/internal/load"
	"github.com/capstan-dev/capstan/harness/internal/stall"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/clientpod"
	"github.com/capstan-dev/capstan/internal/task"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads"
)

// maxUnfetched is how many bytes of events may wait for the harness before no more
// operations start.
const maxUnfetched = 16 << 20

// Resolve finds the target and the workload of a plan, as the harness did.
type Resolve func(plan.Plan) (Resolved, error)

// Resolved is a plan with all its defaults, and what it names.
type Resolved struct {
	Plan     plan.Plan
	Target   targets.Target
	Spec     targets.Spec
	Workload workloads.Workload
}

// Serve is the program in a pod. It answers the requests of Clients until the input ends.
func Serve(resolve Resolve, rt cluster.Runtime, in io.Reader, out, log io.Writer) error {
	return agent.Serve(in, out, agent.Config{Parts: []agent.Part{&podAgent{resolve: resolve, rt: rt}}, Log: log})
}

// podAgent is the program in a pod of the clients. Its exchanges do not overlap.
type podAgent struct {
	resolve Resolve
	rt      cluster.Runtime
	folder  string
	setup   load.Setup
	others  otherPods
	// These are nil until the first exchange.
	timeline *load.Timeline
	clients  *load.Local

	drive        int // the number of the latest one
	stop, cancel context.CancelFunc
	driving      sync.WaitGroup

	mu        sync.Mutex
	addresses map[string]netip.Addr
	events    []history.Event
	size      int // of the events, roughly
	pauses    [][2]time.Duration
	finished  int
}

// Verbs implements agent.Part.
func (a *podAgent) Verbs() map[string]agent.Verb {
	return map[string]agent.Verb{
		verbSetUp: agent.Handle(a.setUp), verbExchange: agent.Handle(a.exchange),
		verbSchedstat: agent.Handle(func(context.Context, agent.None) ([2]time.Duration, error) {
			s := stall.OwnSchedstat()
			return [2]time.Duration{s.Ran, s.Waited}, nil
		}),
	}
}

// Heal implements agent.Part. Clients cause no faults.
func (*podAgent) Heal() error { return nil }

// Close implements agent.Part.
func (a *podAgent) Close() error {
	a.driving.Wait()
	if a.clients != nil {
		a.clients.Close()
	}
	return os.RemoveAll(a.folder)
}

// setUp builds the clients. ctx ends with the input of the agent.
func (a *podAgent) setUp(ctx context.Context, s podSetup) (listening netip.AddrPort, err error) {
	if own := programVersion(); s.Program != own {
		return listening, fmt.Errorf("the image of the agents has %s, and this is %s; `capstan images agent` builds the image of a capstan", own, s.Program)
	}
	a.setAddresses(s.Addresses)
	sys, err := a.takeOver(ctx, s)
	if err != nil {
		return listening, err
	}
	// The connections may need something that only the machine of the harness has.
	if err := load.TryConnection(ctx, a.rt, sys); err != nil {
		return listening, err
	}
	if s.Listen.IsValid() {
		return a.listen(ctx, s.Listen, s.Token)
	}
	a.others, err = dialOthers(ctx, s.Others, s.Token)
	return listening, err
}

// takeOver builds the system and the workload from the plan, as the harness did.
func (a *podAgent) takeOver(ctx context.Context, s podSetup) (sys targets.System, err error) {
	inMemory := "/dev/shm" // every pod has it
	if _, err := os.Stat(inMemory); err != nil {
		inMemory = os.TempDir()
	}
	a.folder, err = os.MkdirTemp(inMemory, "capstan")
	if err != nil {
		return nil, err
	}
	p, err := plan.Parse("plan.yaml", s.Plan, plan.Default())
	if err == nil && plan.IsFileName(p.Target) {
		file := filepath.Join(a.folder, "system.yaml")
		if _, topology := plan.SplitTarget(p.Target); topology != "" {
			p.Target = file + "/" + topology
		} else {
			p.Target = file
		}
		err = os.WriteFile(file, s.File, 0o600)
	}
	if err != nil {
		return nil, err
	}
	e, err := a.resolve(p)
	if err != nil {
		return nil, err
	}
	e.Spec.Place = s.Place
	e.Spec.Handover = &clientpod.Handover{
		Nodes: s.Nodes, Serving: s.Serving, State: s.State, Folder: a.folder,
		IP: func(node string) netip.Addr { return a.addressesNow()[node] },
	}
	sys, err = e.Target.Start(ctx, e.Spec)
	if err != nil {
		return nil, err
	}
	a.setup = load.NewSetup(e.Plan, sys, e.Workload)
	return sys, nil
}

func (a *podAgent) setAddresses(all map[string]netip.Addr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.addresses = all
}

func (a *podAgent) addressesNow() map[string]netip.Addr {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.addresses
}

func (a *podAgent) exchange(ctx context.Context, o podOrders) (r podReport, err error) {
	if a.clients == nil {
		a.startLoop(ctx)
	}
	a.setAddresses(o.Addresses)
	a.timeline.Faults.Store(o.Faults)
	a.obey(ctx, o.Drive)
	a.mu.Lock()
	events := a.events
	r.Pauses, r.Finished = a.pauses, a.finished
	a.events, a.size, a.pauses = nil, 0, nil
	a.mu.Unlock()
	if lost := a.others.lost(); lost != nil {
		r.Lost = lost.Error()
	}
	r.Now = a.timeline.Now()
	r.Events, err = encodeEvents(events)
	return r, err
}

func (a *podAgent) startLoop(ctx context.Context) {
	a.timeline = load.NewTimeline(a.rt, a, nil, nil)
	a.clients = load.NewLocal(a.others.share(a.setup, a.addressesNow), a.timeline)
	go stall.WatchPauses(ctx, func(p stall.Pause) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.pauses = append(a.pauses, [2]time.Duration{p.Stopped, p.Suspended})
	})
}

// obey starts a new drive, and passes the end of the harness's contexts on.
func (a *podAgent) obey(ctx context.Context, d podDrive) {
	if d.Number > a.drive {
		ctx, cancel := context.WithCancel(ctx)
		stop, end := context.WithCancel(ctx)
		a.drive, a.stop, a.cancel = d.Number, end, cancel
		if d.Stop {
			end()
		}
		a.driving.Go(func() {
			defer cancel()
			// The only error would be one of Append.
			if !d.Final {
				_ = a.clients.RunLoad(ctx, stop, d.Limit, func() bool { return a.awaitRoom(stop) && a.others.lost() == nil })
			} else if stop.Err() == nil {
				_ = a.clients.RunFinal(stop, d.Limit, func() {})
			}
			a.mu.Lock()
			defer a.mu.Unlock()
			a.finished = d.Number
		})
	}
	if d.Stop {
		a.stop()
	}
	if d.Cancel {
		a.cancel()
	}
}

// awaitRoom waits while the harness is far behind. It returns false if ctx ends first.
func (a *podAgent) awaitRoom(ctx context.Context) bool {
	for {
		a.mu.Lock()
		full := a.size > maxUnfetched
		a.mu.Unlock()
		if !full {
			return true
		}
		if task.Sleep(ctx, time.Millisecond) != nil {
			return false
		}
	}
}

// Append implements history.Recorder.
func (a *podAgent) Append(e history.Event) error {
	const fixedSize = 128
	a.mu.Lock()
	defer a.mu.Unlock()
	a.events, a.size = append(a.events, e), a.size+fixedSize+len(e.Value)+len(e.Err)
	return nil
}

// Flush implements history.Recorder.
func (*podAgent) Flush() error { return errors.ErrUnsupported }
