package remote

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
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
)

const (
	// exchangeEvery is how often the harness fetches events and compares the clocks.
	exchangeEvery = 20 * time.Millisecond
	setUpTimeout  = time.Minute
	// answerTimeout is how long a pod may take to tell its times, or to end its calls.
	answerTimeout = 5 * time.Second
)

// Clients are clients in pods, as the harness sees them.
type Clients struct {
	pods     clientpod.Pods
	agents   []*agent.Pipe
	machines []string
	clock    podClock
	times    [2]time.Duration // see Schedstat

	timeline  *load.Timeline
	pause     func(stall.Pause)
	open      map[int]history.Event // invocations, by process
	exchanged chan struct{}         // closed after the last exchange

	mu       sync.Mutex
	drive    podDrive
	finished int
	lost     error
}

// Run is what the pods must know about a run.
type Run struct {
	Plan plan.Plan
	// Place is targets.Spec.Place. File and State are the result of clientpod.Stateful.
	Place       string
	File, State []byte
}

// Start starts the clients in the client pods of a cluster.
func Start(ctx context.Context, c *cluster.Cluster, r Run, log *slog.Logger) (*Clients, error) {
	r.Plan.Faults = nil
	return start(ctx, c.ClientPods, podSetup{
		Program: programVersion(), Plan: r.Plan.YAML(), Place: r.Place, File: r.File, State: r.State, Token: rand.Text(),
		Nodes: c.Nodes, Serving: c.ServingNodes(), Addresses: c.ClientPods.Addresses(),
	}, log)
}

func start(ctx context.Context, pods clientpod.Pods, setup podSetup, log *slog.Logger) (*Clients, error) {
	ctx, cancel := context.WithTimeout(ctx, setUpTimeout)
	defer cancel()
	all, err := pods.StartAgents(ctx)
	if err != nil {
		return nil, err
	}
	p := &Clients{pods: pods, open: map[int]history.Event{}, exchanged: make(chan struct{}, 1)}
	var others []int
	for i, process := range all {
		p.agents, p.machines = append(p.agents, pipeOver(process, "the pod on "+process.Machine, log)), append(p.machines, process.Machine)
		if i > 0 {
			others = append(others, i)
		}
	}
	listening := make([]netip.AddrPort, len(all))
	err = task.Each(others, func(i int) error {
		setup := setup
		setup.Listen = all[i].Listen
		return p.agents[i].Call(ctx, verbSetUp, setup, &listening[i])
	})
	setup.Others = listening[1:]
	if err == nil {
		err = p.agents[0].Call(ctx, verbSetUp, setup, nil)
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

func pipeOver(conn net.Conn, name string, log *slog.Logger) *agent.Pipe {
	return agent.NewPipe(name, conn, func(stdout, stderr io.Writer) error {
		_, err := io.Copy(stdout, conn)
		if err != nil && err.Error() != io.EOF.Error() {
			fmt.Fprint(stderr, err)
		}
		return err
	}, log)
}

// Close ends the agents.
func (p *Clients) Close() {
	for _, a := range p.agents {
		a.Close()
	}
}

// Machines returns the machine of each pod.
func (p *Clients) Machines() []string { return slices.Clone(p.machines) }

// Schedstat returns the latest schedstat that the first pod has told.
func (p *Clients) Schedstat() stall.Schedstat {
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	_ = p.agents[0].Call(ctx, verbSchedstat, agent.None{}, &p.times) // the exchanges notice a loss
	return stall.Schedstat{Ran: p.times[0], Waited: p.times[1]}
}

// Follow sets the clock of the history to zero. Then it records the events of the
// pods in the timeline, until `end` is called.
func (p *Clients) Follow(timeline *load.Timeline, pause func(stall.Pause)) (end func()) {
	p.timeline, p.pause = timeline, pause
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer close(p.exchanged)
		err := p.exchange(ctx)
		for ; err == nil && task.Sleep(ctx, exchangeEvery) == nil; err = p.exchange(ctx) {
			select {
			case p.exchanged <- struct{}{}:
			default:
			}
		}
		if ctx.Err() == nil {
			p.noteLoss(err)
			p.endOpenCalls()
		}
	}()
	<-p.exchanged // the times of faults need the clock
	return func() {
		cancel()
		for range p.exchanged {
		}
	}
}

func (p *Clients) exchange(ctx context.Context) error {
	p.mu.Lock()
	drive := p.drive
	p.mu.Unlock()
	orders := podOrders{Addresses: p.pods.Addresses(), Faults: p.timeline.Faults.Load(), Drive: drive}
	var report podReport
	sent := p.timeline.Now()
	if err := p.agents[0].Call(ctx, verbExchange, orders, &report); err != nil {
		return err
	}
	p.clock.note(sent, report.Now, p.timeline.Now())
	events, err := decodeEvents(report.Events)
	if err != nil {
		return fmt.Errorf("decode its events: %w", err)
	}
	for _, e := range events {
		if e.Kind == history.Invoke {
			p.open[e.Process] = e
		} else {
			delete(p.open, e.Process)
		}
		p.timeline.Record(e)
	}
	for _, gap := range report.Pauses {
		p.pause(stall.Pause{Stopped: gap[0], Suspended: gap[1]})
	}
	if report.Lost != "" {
		p.noteLoss(errors.New(report.Lost))
	}
	for _, a := range p.agents[1:] {
		p.noteLoss(a.GoneError())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.finished = report.Finished
	return nil
}

func (p *Clients) noteLoss(why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lost == nil && why != nil {
		p.lost = fmt.Errorf("%w: %w", load.ErrClientsLost, why)
	}
}

func (p *Clients) endOpenCalls() {
	_, most := p.Ahead()
	at := p.timeline.Now() + most
	for _, process := range slices.Sorted(maps.Keys(p.open)) {
		e := p.open[process]
		e.Time, e.Due, e.Kind, e.Err = max(e.Time, at), 0, history.Info, "the pod of the client was lost"
		p.timeline.Record(e)
	}
}

// await lets the first pod drive, and waits until all events of this are recorded.
func (p *Clients) await(ctx, stop context.Context, d podDrive, goOn func() bool) error {
	d.Number = p.drive.Number + 1 // only this goroutine changes the field
	waiting, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if task.Sleep(waiting, answerTimeout) == nil {
			p.agents[0].Abandon(errors.New("it did not end its calls"))
		}
	})()
	for more := true; ; _, more = <-p.exchanged {
		d.Stop, d.Cancel = d.Stop || !goOn() || stop.Err() != nil || p.timeline.Err() != nil, ctx.Err() != nil
		p.mu.Lock()
		d.Stop = d.Stop || p.lost != nil
		p.drive = d
		finished, lost := p.finished == d.Number, p.lost
		p.mu.Unlock()
		if finished || !more {
			return cmp.Or(lost, p.timeline.Err())
		}
	}
}

// RunLoad returns when all events of the load are recorded here.
func (p *Clients) RunLoad(ctx, stop context.Context, limit time.Duration, goOn func() bool) error {
	return p.await(ctx, stop, podDrive{Limit: limit}, goOn)
}

// RunFinal announces the final reads when the first of them arrives.
func (p *Clients) RunFinal(ctx context.Context, limit time.Duration, announce func()) error {
	before, once := p.timeline.Invoked.Load(), sync.OnceFunc(announce)
	return p.await(ctx, ctx, podDrive{Limit: limit, Final: true}, func() bool {
		if p.timeline.Invoked.Load() > before {
			once()
		}
		return true
	})
}

// Ahead compares the clock of the first pod with that of the timeline.
func (p *Clients) Ahead() (least, most time.Duration) { return p.clock.ahead(p.timeline.Now()) }
