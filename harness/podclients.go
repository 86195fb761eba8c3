package harness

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
	"strings"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/clientpod"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/task"
	"github.com/capstan-dev/capstan/targets"
)

const (
	// exchangeEvery is how often the harness fetches events and compares the clocks.
	exchangeEvery = 20 * time.Millisecond
	setUpTimeout  = time.Minute
)

// errClientsLost means that the history ends early, and that calls may be missing at its end.
var errClientsLost = errors.New("the run is incomplete, because it lost a pod of its clients")

// podClients are clients in pods, as the harness sees them.
type podClients struct {
	pods     clientpod.Pods
	agents   []*agent.Pipe
	machines []string
	clock    podClock
	times    [2]time.Duration // see readSchedstat

	loop      *Loop // only records
	pause     func(pause)
	open      map[int]history.Event // invocations, by process
	exchanged chan struct{}         // closed after the last exchange

	mu       sync.Mutex
	drive    podDrive
	finished int
	lost     error
}

// placeClients starts the clients in pods, if the cluster has any. The result is nil
// if the clients must run in this process.
func (r *running) placeClients(ctx context.Context, sys targets.System) (p *podClients, err error) {
	pods := sys.Cluster().ClientPods
	if pods == nil {
		return nil, nil
	}
	bare := r.Plan
	bare.Faults = nil
	setup := podSetup{
		Program: programVersion(), Plan: bare.YAML(), Place: r.place, Token: rand.Text(),
		Nodes: sys.Cluster().Nodes, Serving: sys.Cluster().ServingNodes(), Addresses: pods.Addresses(),
	}
	if s, ok := sys.(clientpod.Stateful); ok {
		setup.File, setup.State, err = s.HandOver()
		err = withCause(BadPlan, err)
	}
	if err == nil {
		p, err = startPodClients(ctx, pods, setup, r.log)
	}
	switch {
	case err == nil:
		r.phase("the clients run in %s, on %s", humanize.Count(len(p.agents), "pod"), strings.Join(slices.Compact(slices.Sorted(slices.Values(p.machines))), ", "))
	case r.Plan.ClientsFrom > 1 || ctx.Err() != nil:
		return nil, fmt.Errorf("run the clients in %s: %w", humanize.Count(max(1, r.Plan.ClientsFrom), "pod"), err)
	default:
		r.warn("the clients run outside the cluster, so each latency contains the way to the API server: %v", err)
	}
	return p, nil
}

func startPodClients(ctx context.Context, pods clientpod.Pods, setup podSetup, log *slog.Logger) (*podClients, error) {
	ctx, cancel := context.WithTimeout(ctx, setUpTimeout)
	defer cancel()
	all, err := pods.StartAgents(ctx)
	if err != nil {
		return nil, err
	}
	p := &podClients{pods: pods, open: map[int]history.Event{}, exchanged: make(chan struct{}, 1)}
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
		p.close()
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

// close ends the agents. p may be nil.
func (p *podClients) close() {
	if p != nil {
		for _, a := range p.agents {
			a.Close()
		}
	}
}

// readSchedstat returns the latest schedstat that the first pod has told.
func (p *podClients) readSchedstat() schedstat {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	_ = p.agents[0].Call(ctx, verbSchedule, agent.None{}, &p.times) // the exchanges notice a loss
	return schedstat{p.times[0], p.times[1]}
}

// follow sets the clock of the history to zero. Then it records the events of the
// pods in the loop, until `end` is called.
func (p *podClients) follow(loop *Loop, pause func(pause)) (end func()) {
	p.loop, p.pause = loop, pause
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

func (p *podClients) exchange(ctx context.Context) error {
	p.mu.Lock()
	drive := p.drive
	p.mu.Unlock()
	orders := podOrders{Addresses: p.pods.Addresses(), Faults: p.loop.faults.Load(), Drive: drive}
	var report podReport
	sent := p.loop.Now()
	if err := p.agents[0].Call(ctx, verbExchange, orders, &report); err != nil {
		return err
	}
	p.clock.note(sent, report.Now, p.loop.Now())
	events, err := decodeEvents(report.Events)
	if err != nil {
		return fmt.Errorf("decode its events: %w", err)
	}
	for _, e := range events {
		p.open[e.Process] = e
		if e.Kind != history.Invoke {
			delete(p.open, e.Process)
		}
		p.loop.record(e)
	}
	for _, gap := range report.Pauses {
		p.pause(pause{gap[0], gap[1]})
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

func (p *podClients) noteLoss(why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lost == nil && why != nil {
		p.lost = fmt.Errorf("%w: %w", errClientsLost, why)
	}
}

func (p *podClients) endOpenCalls() {
	_, most := p.ahead()
	at := p.loop.Now() + most
	for _, process := range slices.Sorted(maps.Keys(p.open)) {
		e := p.open[process]
		e.Time, e.Due, e.Kind, e.Err = max(e.Time, at), 0, history.Info, "the pod of the client was lost"
		p.loop.record(e)
	}
}

// await lets the first pod drive, and waits until all events of this are recorded.
func (p *podClients) await(ctx, stop context.Context, d podDrive, goOn func() bool) error {
	d.Number = p.drive.Number + 1 // only this goroutine changes the field
	waiting, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if task.Sleep(waiting, letGo) == nil {
			p.agents[0].Abandon(errors.New("it did not end its calls"))
		}
	})()
	for more := true; ; _, more = <-p.exchanged {
		d.Stop, d.Cancel = d.Stop || !goOn() || stop.Err() != nil || p.loop.failed() != nil, ctx.Err() != nil
		p.mu.Lock()
		d.Stop = d.Stop || p.lost != nil
		p.drive = d
		finished, lost := p.finished == d.Number, p.lost
		p.mu.Unlock()
		if finished || !more {
			return cmp.Or(lost, p.loop.failed())
		}
	}
}

func (p *podClients) runLoad(ctx, stop context.Context, limit time.Duration, goOn func() bool) error {
	return p.await(ctx, stop, podDrive{Limit: limit}, goOn)
}

func (p *podClients) runFinal(ctx context.Context, limit time.Duration, announce func()) error {
	before, once := p.loop.invoked.Load(), sync.OnceFunc(announce)
	return p.await(ctx, ctx, podDrive{Limit: limit, Final: true}, func() bool {
		if p.loop.invoked.Load() > before {
			once()
		}
		return true
	})
}

func (p *podClients) ahead() (least, most time.Duration) { return p.clock.ahead(p.loop.Now()) }
