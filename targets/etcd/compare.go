package etcd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/internal/task"
)

// position is how far a member is in the log, and in the history of its keys.
type position struct {
	node     string
	applied  uint64
	revision int64
}

// CompareReplicas names two members that have different revisions at the same entry of the log.
// A member does not report both numbers at one instant, so they only count if they stay the same.
func (s *system) CompareReplicas(ctx context.Context) string {
	const pause = 300 * time.Millisecond
	first := s.positions(ctx)
	if describeDifference(first) == "" || task.Sleep(ctx, pause) != nil || !slices.Equal(first, s.positions(ctx)) {
		return ""
	}
	return describeDifference(first)
}

// positions returns nil unless all members are up to date.
func (s *system) positions(ctx context.Context) (all []position) {
	nodes := s.Members()
	for _, node := range nodes {
		status, err := s.askMember(ctx, node, len(nodes))
		if err != nil {
			return nil
		}
		all = append(all, position{node, status.RaftAppliedIndex, status.GetHeader().GetRevision()})
	}
	return all
}

func describeDifference(all []position) string {
	if slices.ContainsFunc(all, func(p position) bool { return p.applied == 0 || p.applied != all[0].applied }) {
		return ""
	}
	i := slices.IndexFunc(all, func(p position) bool { return p.revision != all[0].revision })
	if i < 0 {
		return ""
	}
	return fmt.Sprintf("all members had applied the log up to entry %d, but %s said twice that it is at revision %d, and %s at %d",
		all[0].applied, all[0].node, all[0].revision, all[i].node, all[i].revision)
}
