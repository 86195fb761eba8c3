package host

import (
	"context"
	"errors"
	"sync"

	"github.com/capstan-dev/capstan/internal/agent"
)

// Host is the agent.Part for processes, clocks, disks and limits.
type Host struct {
	clocks      *clocks
	disks       *disks
	limits      *limiter
	breakpoints *breakpoints

	mu        sync.Mutex
	suspended map[string]bool // containers whose server process we stopped
}

// originalsFile is the file with the original limits, in the agent's own
// container.
const originalsFile = "/run/capstan-limits"

// New returns a Host without faults.
func New() *Host {
	return &Host{
		clocks: newClocks(), disks: newDisks(), limits: newLimiter(GroupsDir, originalsFile), breakpoints: newBreakpoints(),
		suspended: map[string]bool{},
	}
}

// Verbs implements agent.Part.
func (h *Host) Verbs() map[string]agent.Verb {
	return map[string]agent.Verb{
		VerbProcess:    agent.Handle(h.process),
		VerbSuspend:    agent.Handle(h.suspend),
		VerbContinue:   agent.Handle(h.resume),
		VerbHold:       agent.Handle(h.breakpoints.hold),
		VerbHeld:       agent.Handle(h.breakpoints.check),
		VerbRelease:    agent.Handle(h.breakpoints.release),
		VerbReleaseAll: agent.Handle(h.breakpoints.releaseAll),
		VerbSkew:       agent.Handle(h.clocks.setSkew),
		VerbClock:      agent.Handle(h.clocks.readClock),
		VerbLimit:      agent.Handle(h.limits.setLimits),
		VerbLimited:    agent.Handle(h.limits.currentLimits),
		VerbMount:      agent.Handle(h.disks.mount),
		VerbDisk:       agent.Handle(h.disks.setFaults),
		VerbStall:      agent.Handle(h.disks.stall),
		VerbCommit:     agent.Handle(h.disks.commit),
		VerbCrash:      agent.Handle(h.disks.crash),
		VerbWipe:       agent.Handle(h.disks.wipeVolume),
		VerbDamage:     agent.Handle(h.disks.damageFiles),
		VerbProbe:      agent.Handle(h.disks.probeDisk),
	}
}

var _ agent.Part = (*Host)(nil)

// Heal implements agent.Part. Heal resumes paused processes and threads, and resets clocks,
// disks and limits. Volumes stay mounted for the servers that use them.
func (h *Host) Heal() error {
	ctx := context.Background()
	h.mu.Lock()
	var stopped []string
	for c := range h.suspended {
		stopped = append(stopped, c)
	}
	h.mu.Unlock()
	_, err := h.breakpoints.releaseAll(ctx, Container{})
	errs := []error{err}
	for _, c := range stopped {
		_, err := h.resume(ctx, Container{Container: c})
		errs = append(errs, err)
	}
	return errors.Join(append(errs, h.clocks.heal(), h.disks.heal(), h.limits.heal())...)
}

// Close unmounts the volumes, so that their servers lose their disks.
func (h *Host) Close() error { return h.disks.close() }
