package harness

import (
	"context"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/harness/internal/record"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// recovery returns how the running system gets over faults.
func (r *running) recovery() targets.Recovery {
	spec := r.Spec("", nil)
	spec.Versions = r.versions
	return r.Topology.RecoveryOf(spec)
}

// describeHealth returns what is known before the first fault. boot is how long this run waited for its system.
func (r *running) describeHealth(boot time.Duration) *plan.Health {
	cl, recovery := r.system.Cluster(), r.recovery()
	h := &plan.Health{
		Failover: recovery.Failover, Spare: recovery.Spare, Repair: recovery.Repair,
		Serving: len(cl.ServingNodes()), Watched: cl.Procs != nil || cl.Incidents != nil,
	}
	if cl.Runtime == nil && h.Watched {
		h.Boot = r.Reuse.longestBoot(boot)
	}
	return h
}

// comparer is a system whose replicas can tell how far they are. That shows damage which no read of the workload has met.
type comparer interface {
	// CompareReplicas says how they differ for good, or returns "" if they agree. An error means that neither is known.
	CompareReplicas(context.Context) (difference string, err error)
}

const compareTimeout = 3 * time.Second

// finishHealth adds what is known at the end of the history.
func (r *running) finishHealth(info plan.Info, out record.Outcome) {
	h, recovery := info.Health, r.recovery()
	h.NotReady, h.Compared = r.Plan.Endpoint.Mask(out.NotReady), out.Compared
	if s, tells := r.system.(interface{ Vanished() string }); tells {
		h.Vanished = s.Vanished()
	}
	if s, tells := r.system.(comparer); tells && out.NotReady == "" {
		limit, cancel := context.WithTimeout(r.ctx, compareTimeout)
		defer cancel()
		difference, err := s.CompareReplicas(limit)
		if err != nil && r.ctx.Err() == nil {
			r.warn("the replicas were not compared, so the verdict is only about what clients saw: %v", err)
		}
		h.Disagreement = difference
	}
	if why := withdrawalReason(r.system); why != "" {
		h.Disturbed = "capstan has acted as an operator: " + why
	}
	comesBack := targets.Claim{Model: "recovery"}
	for _, e := range recovery.OperatorAfter {
		e.Faults = r.kinds.Alike(e.Faults, r.Topology.Faults)
		comesBack.Extents = append(comesBack.Extents, e)
	}
	_, ended := comesBack.During(faultsThatCount(r.faults.windows(), info.Injected), max(leastCatchUp, 2*h.Boot))
	if ended != "" && recovery.Operator != "" {
		h.Operator = "the manual asks for an operator here: " + strings.TrimSuffix(recovery.Operator, ".")
	}
}
