package nemesis

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/capstan-dev/capstan/cluster"
)

// connectionView is a network that sees the connections of the system itself. They can refute
// a fault that canaries or the states of processes confirm.
type connectionView interface {
	Answers(ctx context.Context, node string) (answers, error)
	Bypasses(context.Context) (map[cluster.Link]netip.AddrPort, error)
}

// answers is how many bytes a node has written to each of its clients.
type answers = map[netip.AddrPort]uint64

// checkSilence checks that a frozen node has sent nothing to its clients since it froze.
func (p *prover) checkSilence(ctx context.Context, node string) error {
	view, ok := p.b.c.Net.(connectionView)
	if !ok {
		return nil
	}
	now, err := view.Answers(ctx, node)
	if err != nil {
		return fmt.Errorf("look at the connections of %s: %w", node, err)
	}
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	first, isKnown := p.b.whenFrozen[node]
	if !isKnown {
		p.b.whenFrozen[node] = now
		return nil
	}
	var bytes uint64
	for client, written := range now {
		bytes += written - min(written, first[client])
	}
	if bytes > 0 {
		p.addProblem("%s still answers: its clients got %d bytes", node, bytes)
	}
	return nil
}

func (p *prover) checkBypasses(ctx context.Context) error {
	view, ok := p.b.c.Net.(connectionView)
	if !ok {
		return nil
	}
	bypasses, err := view.Bypasses(ctx)
	for _, l := range p.t.links {
		if address, found := bypasses[l]; found {
			p.addProblem("%s avoids the fault through the translated address %v", arrow(l), address)
		}
	}
	return err
}
