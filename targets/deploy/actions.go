package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/docker"
)

// Administrative actions of capstan on a system can succeed, fail, or have an
// unknown outcome, like a client's call. After an unknown outcome the action is
// repeated until the system confirms it. If the system does not confirm the
// action, or if the documentation promises nothing after such an action, the
// system's claims are withdrawn.

// settleTimeout is how long an action may still continue after its caller has
// given up.
const settleTimeout = 30 * time.Second

// Withdraw withdraws the system's claims for this run. The arguments give the
// reason as a whole sentence.
func (d *Deployment) Withdraw(format string, args ...any) {
	why := fmt.Sprintf(format, args...)
	d.mu.Lock()
	defer d.mu.Unlock()
	if !slices.Contains(d.withdrawn, why) {
		d.withdrawn = append(d.withdrawn, why)
	}
}

// Withdrawn implements targets.Withdrawal.
func (d *Deployment) Withdrawn() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return strings.Join(d.withdrawn, " ")
}

// StopServer stops a node's server, and returns when it is dead. If the engine
// does not answer, StopServer kills the server. Without the kill, the engine
// might stop the server later, when the server is needed again.
func (d *Deployment) StopServer(ctx context.Context, node string) error {
	err := d.Procs.Stop(ctx, node)
	if err == nil {
		return nil
	}
	d.Log.Warn("a server did not stop and was killed", "node", node, "error", err)
	limit, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleTimeout)
	defer cancel()
	if killed := d.Procs.Kill(limit, node); killed != nil {
		return errors.Join(err, killed)
	}
	return nil
}

// RestartServer starts a server that StopServer has stopped, even if the caller
// has given up in the meantime. If a fault keeps the server dead, the server
// starts when the fault is healed.
func (d *Deployment) RestartServer(ctx context.Context, node string) error {
	d.mu.Lock()
	ended := d.ended[node]
	d.mu.Unlock()
	if ended {
		return nil
	}
	limit, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleTimeout)
	defer cancel()
	return Poll(limit, PollEvery, func() error { return d.Procs.Start(limit, node) })
}

// faults implements cluster.Processes for the injection of faults.
// It also records which servers a fault has ended, because the target itself
// may have stopped other servers.
type faults struct {
	cluster.Processes
	d *Deployment
}

func (f *faults) noteEnded(node string, ended bool) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	f.d.ended[node] = ended
}

// Kill implements cluster.Processes.
func (f *faults) Kill(ctx context.Context, node string) error {
	f.noteEnded(node, true)
	return f.Processes.Kill(ctx, node)
}

// Stop implements cluster.Processes.
func (f *faults) Stop(ctx context.Context, node string) error {
	f.noteEnded(node, true)
	return f.Processes.Stop(ctx, node)
}

// Start implements cluster.Processes.
func (f *faults) Start(ctx context.Context, node string) error {
	f.noteEnded(node, false)
	return f.Processes.Start(ctx, node)
}

// CheckLink returns an error unless messages pass between two nodes in both
// directions. If two nodes do not see each other, this check shows whether the
// network is the reason.
func (d *Deployment) CheckLink(ctx context.Context, a, b string) error {
	passes, err := d.cluster.Net.Probe(ctx)
	if err == nil && !(passes[cluster.Link{From: a, To: b}] && passes[cluster.Link{From: b, To: a}]) {
		err = fmt.Errorf("the network between %s and %s is cut", a, b)
	}
	return err
}

// Primary records which node is primary in a system without automatic failover.
// capstan acts as the operator of such a system.
type Primary struct {
	turn chan struct{} // occupied while the role is being handed over

	mu    sync.Mutex
	node  string
	moved bool
}

// NewPrimary returns a Primary for a system whose first primary is the given
// node.
func NewPrimary(node string) *Primary { return &Primary{turn: make(chan struct{}, 1), node: node} }

// HandOver calls the function `do` while no other hand-over runs. If two
// hand-overs ran at the same time, they could promote two nodes.
func (p *Primary) HandOver(ctx context.Context, do func() error) error {
	select {
	case p.turn <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("wait for another hand-over: %w", ctx.Err())
	}
	defer func() { <-p.turn }()
	return do()
}

// PrimaryFile returns the file that tells a server's entry script which node is
// primary.
func PrimaryFile(node string) docker.File {
	return docker.File{Path: "/capstan-primary", Mode: 0o644, Content: []byte(node + "\n")}
}

// Node returns the node that was last appointed as the primary. The promotion
// of this node may not be complete yet.
func (p *Primary) Node() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.node
}

// Moved returns true if a node other than the first primary was ever appointed
// as the primary.
func (p *Primary) Moved() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.moved
}

// SetPrimary records a node as the primary, in this process and for every
// server that starts from now on. Call SetPrimary before the promotion itself,
// so that a restarted server never considers itself primary by mistake, whether
// the promotion succeeds or not. If SetPrimary returns an error, nothing has
// changed.
func (d *Deployment) SetPrimary(ctx context.Context, p *Primary, node string) error {
	old := p.Node()
	if err := d.Containers.PutFile(ctx, PrimaryFile(node)); err != nil {
		limit, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleTimeout)
		defer cancel()
		undone := Poll(limit, PollEvery, func() error { return d.Containers.PutFile(limit, PrimaryFile(old)) })
		if undone != nil {
			d.Withdraw("capstan could not inform all servers whether %s or %s is the primary.", old, node)
		}
		return fmt.Errorf("appoint %s: %w", node, errors.Join(err, undone))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.node, p.moved = node, true
	return nil
}
