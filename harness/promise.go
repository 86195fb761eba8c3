package harness

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// RecordPromise records what the system's documentation promises for this workload, and for the
// release that info.Versions names. A promise does not count if the faults go beyond its
// conditions, for example by a forced failover.
func (s Experiment) RecordPromise(info *plan.Info) { s.recordPromise(info, nil) }

// recordPromise is like RecordPromise. What happened without capstan's doing
// ends a promise like the same fault of the plan.
func (s Experiment) recordPromise(info *plan.Info, unplanned []history.FaultDetail) {
	spec := s.Spec("", nil)
	spec.Versions = info.Versions
	c := s.Topology.ClaimsOf(spec).Of(s.Workload)
	var faults []string
	for _, step := range s.Schedule {
		faults = append(faults, step.Fault.Name())
	}
	for _, d := range unplanned {
		kind := history.FaultDetail{Fault: strings.TrimPrefix(d.Fault, history.Unplanned+" ")}.Kind()
		planned := slices.ContainsFunc(s.Schedule, func(step nemesis.Step) bool {
			return history.FaultDetail{Fault: step.Fault.Name()}.Kind() == kind
		})
		if c.Model != "" && c.Stated && len(d.Nodes) > 0 && !planned {
			info.ClaimSource, info.ClaimWithdrawn = c.Source, fmt.Sprintf("You promise %q, but the plan has no fault %s, and %s.", c.Model, kind, d.Proof)
			return
		}
		faults = append(faults, d.Fault)
	}
	c, info.ClaimWithdrawn = c.Under(faults)
	info.Claim, info.ClaimSource, info.ClaimCondition = c.Model, c.Source, c.Condition
	info.Stronger = s.strongerSetup(c.Model, info.Versions, faults)
}

// recordValidPromise records the promise, unless the system itself reports that the promise no
// longer counts.
func recordValidPromise(info *plan.Info, s Experiment, sys targets.System, unplanned []history.FaultDetail) {
	s.recordPromise(info, unplanned)
	if s.Topology.Claims == nil {
		info.Claim = formerClaim(sys, s.Workload)
	}
	if why := withdrawalReason(sys); info.Claim != "" && why != "" {
		info.Claim, info.ClaimCondition, info.ClaimWithdrawn = "", "", why
	}
}

// withdrawalReason returns the reason why the system's promises no longer
// count. withdrawalReason returns an empty text if the promises still count.
func withdrawalReason(sys targets.System) string {
	if w, ok := sys.(targets.Withdrawal); ok {
		return w.Withdrawn()
	}
	return ""
}

// claimedModel returns the consistency model that the system claims, or "".
func (r *running) claimedModel() string {
	info := plan.Info{Versions: r.versions}
	r.RecordPromise(&info)
	return info.Claim
}
