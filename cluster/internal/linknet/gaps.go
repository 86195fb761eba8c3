package linknet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/agent"
)

// gaps counts the time for which nodes had no rules, although faults of their
// links should have been in force.
type gaps struct {
	since   map[string]time.Time // the nodes without rules, and up to when their gap is counted
	counted map[string]time.Duration
}

// MarkAway records that the agent of a node ended at the given time, perhaps with
// its network. The other nodes go on without it, until AddMember and Restore bring
// it back. If a fault concerns its links in this time, the next Apply returns
// cluster.ErrLapsed.
func (w *Network) MarkAway(node string, ended *agent.Pipe, since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.ContainsFunc(w.members(), func(m *Member) bool { return m.Agent == ended }) {
		return
	}
	w.putMember(&Member{Name: node})
	w.gaps.open(node, since)
}

func (g *gaps) open(node string, since time.Time) {
	if g.since == nil {
		*g = gaps{map[string]time.Time{}, map[string]time.Duration{}}
	}
	if _, open := g.since[node]; !open {
		g.since[node] = since
	}
}

func (w *Network) isAway(node string) bool {
	return slices.ContainsFunc(w.allMembers(), func(m *Member) bool { return m.Name == node && m.Agent == nil })
}

func (w *Network) endIsAway(l cluster.Link) bool { return w.isAway(l.From) || w.isAway(l.To) }

// endIsAbsent returns true if a link carries no canaries because of one of its ends.
func (w *Network) endIsAbsent(ctx context.Context, l cluster.Link) bool {
	return w.endIsAway(l) || w.IsAbsent != nil && (w.IsAbsent(ctx, l.From) || w.IsAbsent(ctx, l.To))
}

// countGaps counts the gaps in the state that was wanted until now. If all agents
// have committed their rules, their gaps end. The caller holds w.mu.
func (w *Network) countGaps(asked time.Time, committed bool) {
	for _, m := range w.members() {
		if m.Agent.IsGone() { // it has died, and nobody has called MarkAway yet
			w.gaps.open(m.Name, asked)
		}
	}
	now := time.Now()
	for node, since := range w.gaps.since {
		concerns := func(l cluster.Link) bool { return (l.From == node || l.To == node) && isDisturbed(w.want, l) }
		if slices.ContainsFunc(affectedLinks(w.want), concerns) {
			w.gaps.counted[node] += now.Sub(since)
		}
		w.gaps.since[node] = now
		if committed && !w.isAway(node) {
			delete(w.gaps.since, node)
		}
	}
}

// takeGaps returns an error that describes the gaps since the previous call.
func (w *Network) takeGaps() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	var errs []error
	for _, node := range slices.Sorted(maps.Keys(w.gaps.counted)) {
		errs = append(errs, fmt.Errorf("%s: %w: it had no agent for %v, and its links may have been undisturbed",
			node, cluster.ErrLapsed, w.gaps.counted[node].Round(time.Millisecond)))
	}
	clear(w.gaps.counted)
	return errors.Join(errs...)
}
