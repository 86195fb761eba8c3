package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
)

// dependency says that an operation polled a message, and so comes after the commit of its sender.
type dependency struct {
	reader  *op
	message int32
}

// ancestry is what the search knows about the operations on which one operation depends,
// directly or through others.
type ancestry struct {
	open bool // the search is still among them
	// latest is the last invocation of one of them, or of the operation itself. `through` is the
	// polled message that leads there, or -1.
	latest  int
	through int32
}

type cycleSearch struct {
	*check
	of   map[*op]*ancestry
	path []dependency
}

// findCycles finds transactions that saw messages before these can have been committed. A cycle
// with several steps in real time contains a cycle with only one, so it is enough to know the
// latest invocation on which each operation depends.
func (c *check) findCycles(ctx context.Context) error {
	if !slices.ContainsFunc(c.ops, func(o op) bool { return len(o.sends) > 0 && len(o.polls) > 0 }) {
		return nil
	}
	s := cycleSearch{check: c, of: map[*op]*ancestry{}}
	for i := range c.ops {
		if i%4096 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		if o := &c.ops[i]; len(o.polls) > 0 {
			s.visit(o)
		}
	}
	return nil
}

func (s *cycleSearch) visit(o *op) *ancestry {
	if known := s.of[o]; known != nil {
		return known
	}
	a := &ancestry{open: true, latest: -1, through: -1}
	if o.Invoke != nil {
		a.latest = o.Invoke.Index
	}
	s.of[o] = a
	for _, r := range o.polls {
		sender := s.messages[r.message].send
		if sender == nil || sender == o || !sender.committed { // these are other anomalies
			continue
		}
		s.path = append(s.path, dependency{o, r.message})
		if b := s.visit(sender); b.open {
			s.addCycle(sender)
		} else if b.latest > a.latest {
			a.latest, a.through = b.latest, r.message
		}
		s.path = s.path[:len(s.path)-1]
	}
	a.open = false
	if a.through >= 0 && a.latest > o.Complete.Index && s.messages[a.through].sent != a.latest { // else it is unexpected
		s.addLateSender(o)
	}
	return a
}

// maxCycles limits the work for a history that is full of cycles.
const maxCycles = 100

// addCycle reports the end of the path, which begins at `first` and leads back to it.
func (s *cycleSearch) addCycle(first *op) {
	if s.found.Counts["G1c"] < maxCycles {
		at := slices.IndexFunc(s.path, func(d dependency) bool { return d.reader == first })
		s.addChain("G1c", s.path[at:], "so none of them can have been committed first")
	}
}

// addLateSender reports an operation that depends on one that began only after its end.
func (s *cycleSearch) addLateSender(o *op) {
	if s.found.Counts["G1c-realtime"] >= maxCycles {
		return
	}
	var chain []dependency
	last := o
	for ; s.of[last].through >= 0; last = s.messages[s.of[last].through].send {
		chain = append(chain, dependency{last, s.of[last].through})
	}
	late := fmt.Sprintf("but the last of them began only at %s, after the first poll had ended", checker.FormatTime(last.Invoke.Time))
	s.addChain("G1c-realtime", chain, late)
}

func (s *cycleSearch) addChain(kind string, chain []dependency, conclusion string) {
	events := []*history.Event{chain[0].reader.Invoke, chain[0].reader.Complete}
	var parts []string
	for _, d := range chain {
		sender := s.messages[d.message].send
		events = append(events, sender.Invoke, sender.Complete)
		parts = append(parts, fmt.Sprintf("polled %s from the transaction of process %d", s.describeMessage(d.message), sender.Process()))
	}
	s.found.Add(kind, func() string {
		return fmt.Sprintf("%s %s; %s", describeEvent(chain[0].reader.Complete), strings.Join(parts, ", which had "), conclusion)
	}, events...)
}
