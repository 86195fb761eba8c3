package own

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/kubernetes"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets"
)

// podSystem is a system in pods that somebody else has started.
type podSystem struct {
	*clients
	pods     *kubernetes.Attached
	view     *cluster.Cluster
	answered bool // all nodes have answered once
}

var (
	_ targets.System    = (*podSystem)(nil)
	_ targets.Endpoints = (*podSystem)(nil)
)

func (r *reader) selector(f yamlnode.Field) string {
	text := r.Text(f)
	if err := kubernetes.CheckSelector(text); text != "" && err != nil {
		r.Errorf(f, "%v", err)
	}
	return text
}

// podFaults returns the kinds of faults that work on the pods of others.
func podFaults() []string {
	return faultkinds.Within(nemesis.PeerLinks | nemesis.ClientLinks | nemesis.Traffic | nemesis.Shutdown | faultkinds.OnlyKubernetes)
}

func attachPods(ctx context.Context, s *system, spec targets.Spec) (targets.System, error) {
	k, err := kubernetes.Connect(ctx, spec.Kubernetes, spec.Log)
	if err != nil {
		return nil, err
	}
	pods, err := k.Attach(ctx, kubernetes.AttachSpec{RunID: spec.RunID, Selector: s.pods, Port: s.port})
	if err != nil {
		return nil, err
	}
	p := &podSystem{pods: pods, view: pods.Cluster()}
	p.clients = newClients(s, spec, func(node string) (string, error) {
		addr, err := pods.Addr(node, s.port)
		if err != nil || spec.Route == nil {
			return addr, err
		}
		return spec.Route(node, addr)
	}, nil)
	p.keySpace, p.nodes = newKeySpace(time.Now()), p.view.Nodes
	p.offerTasks(p.view)
	if s.leader != nil {
		p.view.Primaries = func(ctx context.Context) ([]string, error) { return p.primaries(ctx, p.view.Nodes) }
	}
	if n := len(p.view.Nodes); spec.Nodes > 0 && spec.Nodes != n {
		return p, fmt.Errorf("the plan wants %d nodes, and %s selects %d", spec.Nodes, s.pods, n)
	}
	return p, nil
}

// Cluster implements targets.System.
func (p *podSystem) Cluster() *cluster.Cluster { return p.view }

// Ready implements targets.System.
func (p *podSystem) Ready(ctx context.Context) error {
	wait, cancel := ctx, func() {}
	if !p.answered {
		wait, cancel = limitFirstAnswers(ctx)
	}
	defer cancel()
	err := p.pods.Await(wait)
	if err == nil {
		err = p.awaitAll(wait, p.view.Nodes, func(error) {})
	}
	if err != nil {
		return fmt.Errorf("wait for the pods with %s: %w", p.s.pods, err)
	}
	p.answered = true
	return p.prepare(ctx, p.view.Nodes)
}

// Open implements targets.System.
func (p *podSystem) Open(ctx context.Context, node string, _ int) (io.Closer, error) {
	return p.open(ctx, node)
}

// Logs implements targets.System.
func (p *podSystem) Logs(ctx context.Context, dir string) error { return p.pods.Logs(ctx, dir) }

// Borrowed implements targets.Borrowed.
func (p *podSystem) Borrowed() string {
	return "the system in the pods " + strings.Join(p.view.Nodes, ", ")
}

// Notice tells the user which pods are no nodes.
func (p *podSystem) Notice() string {
	notes := []string{p.clients.Notice()}
	for _, why := range p.pods.LeftOut {
		notes = append(notes, "left out: "+why+".")
	}
	return strings.TrimSpace(strings.Join(notes, " "))
}

// Versions implements targets.System.
func (p *podSystem) Versions() map[string]string {
	all := p.pods.Versions()
	all["pods"] = p.s.pods
	return all
}

// Endpoints implements targets.Endpoints.
func (p *podSystem) Endpoints(node string) []string {
	addr, err := p.pods.Addr(node, p.s.port)
	if err != nil {
		return nil
	}
	return []string{cmp.Or(p.s.scheme, "http") + "://" + addr}
}

// Close implements targets.System. The pods continue to run.
func (p *podSystem) Close(ctx context.Context) (err error) {
	if p.answered {
		err = p.cleanUp(ctx, p.view.Nodes)
	}
	p.stop()
	return errors.Join(err, p.pods.Close(ctx))
}
