package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/clientpod"
	"github.com/capstan-dev/capstan/internal/task"
	"github.com/capstan-dev/capstan/plan"
)

// maxUnfetched is how many bytes of events may wait for the harness before no more
// operations start.
const maxUnfetched = 16 << 20

// ServeClients makes the calls of a run on Kubernetes, in a pod near the nodes.
// It answers the requests of the harness until the input ends.
func (c Catalog) ServeClients(in io.Reader, out, log io.Writer) error {
	return c.serveClients(RealTime(), in, out, log)
}

func (c Catalog) serveClients(rt cluster.Runtime, in io.Reader, out, log io.Writer) error {
	return agent.Serve(in, out, agent.Config{Parts: []agent.Part{&podAgent{catalog: c, rt: rt}}, Log: log})
}

// podAgent is the program in a pod of the clients. Its exchanges do not overlap.
type podAgent struct {
	catalog Catalog
	rt      cluster.Runtime
	folder  string
	config  Config
	others  otherPods
	clients *localClients // nil until the first exchange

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
		verbSchedule: agent.Handle(func(context.Context, agent.None) ([2]time.Duration, error) {
			s := ownSchedstat()
			return [2]time.Duration{s.ran, s.waited}, nil
		}),
	}
}

// Heal implements agent.Part. Clients cause no faults.
func (*podAgent) Heal() error { return nil }

// Close implements agent.Part.
func (a *podAgent) Close() error {
	a.driving.Wait()
	if a.clients != nil {
		a.clients.loop.Close()
	}
	return os.RemoveAll(a.folder)
}

// setUp builds the clients. ctx ends with the input of the agent.
func (a *podAgent) setUp(ctx context.Context, s podSetup) (listening netip.AddrPort, err error) {
	if own := programVersion(); s.Program != own {
		return listening, fmt.Errorf("the image of the agents has %s, and this is %s; `capstan images agent` builds the image of a capstan", own, s.Program)
	}
	a.setAddresses(s.Addresses)
	a.config, err = a.takeOver(ctx, s)
	if err != nil {
		return listening, err
	}
	if err := a.tryConnection(ctx); err != nil {
		return listening, err
	}
	if s.Listen.IsValid() {
		return a.listen(ctx, s.Listen, s.Token)
	}
	a.others, err = dialOthers(ctx, s.Others, s.Token)
	return listening, err
}

// takeOver builds the system and the workload from the plan, as the harness did.
func (a *podAgent) takeOver(ctx context.Context, s podSetup) (c Config, err error) {
	inMemory := "/dev/shm" // every pod has it
	if !exists(inMemory) {
		inMemory = os.TempDir()
	}
	a.folder, err = os.MkdirTemp(inMemory, "capstan")
	if err != nil {
		return c, err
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
		return c, err
	}
	e, err := a.catalog.Resolve(p)
	if err != nil {
		return c, err
	}
	spec := e.Spec("", slog.New(slog.DiscardHandler))
	spec.Place, spec.Handover = s.Place, &clientpod.Handover{Nodes: s.Nodes, Serving: s.Serving, State: s.State, Folder: a.folder, IP: func(node string) netip.Addr { return a.addressesNow()[node] }}
	sys, err := e.Target.Start(ctx, spec)
	return Config{Plan: e.Plan, System: sys, Workload: e.Workload, Journal: a}, err
}

// tryConnection finds out whether the connections need anything that only the
// machine of the harness has.
func (a *podAgent) tryConnection(ctx context.Context) (first error) {
	for i, node := range a.config.System.Cluster().ServingNodes() {
		err := attempts{a.rt, a.config.System, func(context.Context, io.Closer) error { return nil }}.prepareOn(ctx, node, preparer+i)
		if err == nil {
			return nil
		}
		first = cmp.Or(first, fmt.Errorf("%s: %w", node, err))
	}
	return first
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
	a.clients.loop.faults.Store(o.Faults)
	a.obey(ctx, o.Drive)
	a.mu.Lock()
	events := a.events
	r.Pauses, r.Finished = a.pauses, a.finished
	a.events, a.size, a.pauses = nil, 0, nil
	a.mu.Unlock()
	if lost := a.others.lost(); lost != nil {
		r.Lost = lost.Error()
	}
	r.Now = a.clients.loop.Now()
	r.Events, err = encodeEvents(events)
	return r, err
}

func (a *podAgent) startLoop(ctx context.Context) {
	loop := newLoop(a.config, a.rt)
	a.others.share(loop, a.addressesNow)
	loop.Start()
	a.clients = newLocalClients(a.config, loop)
	go watchPauses(ctx, realClocks{time.Now()}, func(p pause) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.pauses = append(a.pauses, [2]time.Duration{p.stopped, p.suspended})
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
				_ = a.clients.runLoad(ctx, stop, d.Limit, func() bool { return a.awaitRoom(stop) && a.others.lost() == nil })
			} else if stop.Err() == nil {
				_ = a.clients.runFinal(stop, d.Limit, func() {})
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
