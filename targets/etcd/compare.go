package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/targets/deploy"
)

// position is how far a member is in the log, and in the history of its keys.
type position struct {
	node     string
	applied  uint64
	revision int64
}

// CompareReplicas names two members that have different revisions at the same entry of the log.
// A member does not report both numbers at one instant, so they only count if they stay the same.
func (s *system) CompareReplicas(ctx context.Context) (difference string, err error) {
	var before []position
	err = deploy.Poll(ctx, 300*time.Millisecond, func() error {
		now, err := s.positions(ctx)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(now, func(p position) bool { return p.applied != now[0].applied }) {
			return errors.New("they have not applied the same entries yet")
		}
		if found := describeDifference(now); found == "" || slices.Equal(before, now) {
			difference = found
			return nil
		}
		before = now
		return errors.New("their revisions still change")
	})
	return difference, err
}

func (s *system) positions(ctx context.Context) (all []position, err error) {
	nodes := s.Members()
	for _, node := range nodes {
		status, err := s.askMember(ctx, node, len(nodes))
		if err != nil {
			return nil, fmt.Errorf("ask %s: %w", node, err)
		}
		all = append(all, position{node, status.RaftAppliedIndex, status.GetHeader().GetRevision()})
	}
	return all, nil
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
