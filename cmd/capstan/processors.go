package main

import (
	"net"
	"net/url"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/plan"
)

// competesWithServers returns true if clients at full speed share two processors with the servers.
// There, a second thread of Go mostly looks for work, and takes the time for that from the servers.
func competesWithServers(s harness.Experiment) bool {
	isTuned := os.Getenv("GOMAXPROCS") != "" || os.Getenv("GOGC") != ""
	if s.Plan.Rate != 0 || runtime.NumCPU() != 2 || isTuned || s.Topology.Pods || s.Plan.On == plan.OnKubernetes {
		return false
	}
	if !s.Topology.External {
		return !inSim(cell{Experiment: s}) && os.Getenv("DOCKER_HOST") == ""
	}
	addresses, _ := s.Plan.Endpoint.Addresses() // the plan is resolved
	return slices.ContainsFunc(addresses, func(address string) bool {
		u, err := url.Parse(address)
		return err == nil && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
	})
}

// oneProcessor runs Go on one processor, and with fewer garbage collections, while events come.
// Each new phase undoes that, so the checks have the whole machine.
type oneProcessor struct {
	harness.Progress
	isNarrow atomic.Bool

	mu                    sync.Mutex
	processors, gcPercent int // to restore
}

func (p *oneProcessor) Event(e history.Event) {
	if !p.isNarrow.Load() {
		p.narrow()
	}
	p.Progress.Event(e)
}

func (p *oneProcessor) Phase(text string) {
	p.widen()
	p.Progress.Phase(text)
}

func (p *oneProcessor) narrow() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isNarrow.Swap(true) {
		p.processors, p.gcPercent = runtime.GOMAXPROCS(1), debug.SetGCPercent(400)
	}
}

func (p *oneProcessor) widen() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isNarrow.Swap(false) {
		runtime.GOMAXPROCS(p.processors)
		debug.SetGCPercent(p.gcPercent)
	}
}
