package deploy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/external"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets"
)

// RunData describes how a run stores its data in a system that somebody else
// runs. Each run creates a separate place for its data, for example a schema.
// At the end, the run removes this place with all data in it. All other data
// stays unchanged.
type RunData struct {
	// Form shows how an endpoint looks. Errors contain this text.
	Form string
	// Place says in messages where the run's data is, e.g. "schema
	// capstan_...". ByHand is a command with which users can remove the place
	// themselves.
	Place, ByHand string
	// Ask returns whether a node accepts writes, which a replica does not. Ask
	// returns an error if the node does not answer or cannot be used.
	Ask func(ctx context.Context, node string) (writes bool, err error)
	// Make and Remove create and remove the place through a node that accepts
	// writes. If nothing was created, the error of Make wraps
	// history.ErrNotApplied.
	Make, Remove func(ctx context.Context, node string) error
	// Check returns an error if clients of a node cannot use the place for the
	// run's data, for example its schema. If the node answers but does not have
	// this place, the error wraps ErrNoPlace.
	Check func(ctx context.Context, node string) error
}

// ErrNoPlace means that a node does not have the place for the run's data.
var ErrNoPlace = errors.New("what the run created has not arrived")

// PlaceName is the same as targets.PlaceName.
func PlaceName() string { return targets.PlaceName() }

// PlaceOf returns the name of the place that a request asks for, or a new name.
func PlaceOf(spec targets.Spec) string {
	if spec.Place != "" {
		return spec.Place
	}
	return PlaceName()
}

func nodeName(i int) string { return fmt.Sprintf("n%d", i+1) }

// Join returns the deployment of a system that somebody else runs, with one
// endpoint for each node.
func Join(spec targets.Spec, endpoints []Endpoint, g RunData) (*Deployment, error) {
	d := newDeployment(spec)
	d.runData, d.endpoints, d.created = &g, map[string]Endpoint{}, spec.LeftBehind
	var shown []string
	at := map[string]string{}
	for i, e := range endpoints {
		node := nodeName(i)
		shown, d.endpoints[node], at[node] = append(shown, e.Addr), e, e.Addr
		if spec.Route != nil {
			var err error
			at[node], err = spec.Route(node, e.Addr)
			if err != nil {
				return nil, err
			}
		}
	}
	d.SetVersion("endpoint", strings.Join(shown, ", "))
	d.external = external.New(at)
	d.cluster = d.external.Cluster()
	return d, nil
}

// Endpoint returns the endpoint of a node. The URL of the endpoint is nil if
// the system is in containers.
func (d *Deployment) Endpoint(node string) Endpoint { return d.endpoints[node] }

const (
	// answerTimeout is the time limit for the answer of a node.
	answerTimeout = 5 * time.Second
	// makeTimeout is the time limit for the creation of the place for the run's
	// data.
	makeTimeout = time.Minute
	// After the creation of the place, each node must be able to use it within
	// arriveTimeout. arriveEvery is the interval of the checks.
	arriveTimeout, arriveEvery = 3 * time.Minute, 500 * time.Millisecond
	// If a place has arrived but is missing again for longer than lostAfter,
	// the place counts as lost.
	lostAfter = 10 * time.Second
	// removeTimeout is the time limit for the removal of the place.
	removeTimeout = 30 * time.Second
)

// createRunData creates the place for the run's data at its first call, and
// waits until the place can be used through all nodes. If a node does not
// answer, createRunData immediately returns an error, because the system should
// be running already.
func (d *Deployment) createRunData(ctx context.Context) error {
	if !d.created {
		writers, err := d.findWriters(ctx)
		if err != nil {
			return err
		}
		d.Log.Info("the run has a place of its own, and removes it afterwards:", "place", d.runData.Place)
		limit, cancel := context.WithTimeout(ctx, makeTimeout)
		defer cancel()
		err = d.runData.Make(limit, writers[0])
		d.created = !errors.Is(err, history.ErrNotApplied)
		if err != nil {
			return fmt.Errorf("create the %s through %s: %w", d.runData.Place, writers[0], err)
		}
	}
	limit, cancel := context.WithTimeout(ctx, arriveTimeout)
	defer cancel()
	tell, began := LogWaiting(d.Log), time.Now()
	return Poll(limit, arriveEvery, func() error {
		for _, n := range d.cluster.Nodes {
			ask, cancel := context.WithTimeout(limit, answerTimeout)
			err := d.runData.Check(ask, n)
			cancel()
			if errors.Is(err, ErrNoPlace) && d.arrived && time.Since(began) > lostAfter {
				d.Log.Warn("a node lost what the run had created", "node", n, "place", d.runData.Place)
				continue // the checks of the run find out what else is lost
			}
			if err != nil {
				tell(err)
				return fmt.Errorf("%s: %w; are all endpoints nodes of one system?", n, err)
			}
		}
		d.arrived = true
		return nil
	})
}

// findWriters asks all nodes, and returns the nodes that accept writes.
func (d *Deployment) findWriters(ctx context.Context) (names []string, err error) {
	nodes := d.cluster.Nodes
	writes, errs := make([]bool, len(nodes)), make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, answerTimeout)
			defer cancel()
			writes[i], errs[i] = d.runData.Ask(ctx, n)
			if errs[i] != nil {
				errs[i] = fmt.Errorf("%s at %s: %w", n, d.external.Endpoint(n), errs[i])
			}
		})
	}
	wg.Wait()
	for i, n := range nodes {
		if writes[i] {
			names = append(names, n)
		}
	}
	err = errors.Join(errs...)
	if err != nil {
		return names, fmt.Errorf("%w; an endpoint looks like %s", err, d.runData.Form)
	}
	if len(names) == 0 {
		err = errors.New("all nodes are replicas; add the endpoint of the primary")
	}
	return names, err
}

// removeRunData removes the place for the run's data, and all data in it.
func (d *Deployment) removeRunData(ctx context.Context) error {
	if !d.created {
		return nil
	}
	d.Log.Info("removing the", "place", d.runData.Place)
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	// End all requests that clients have sent over a cut link, because these
	// requests must not arrive later.
	net := d.cluster.Net
	var links []cluster.Link
	for _, n := range d.cluster.Nodes {
		links = append(links, cluster.Link{From: cluster.Clients, To: n})
	}
	err := errors.Join(net.Reset(ctx, links), net.Apply(ctx, cluster.LinkState{}))
	if err == nil {
		err = Poll(ctx, time.Second, func() error { return d.removePlace(ctx) })
	}
	if err != nil {
		return fmt.Errorf("the %s could not be removed: %w; remove it with: %s", d.runData.Place, err, d.runData.ByHand)
	}
	return nil
}

func (d *Deployment) removePlace(ctx context.Context) error {
	writers, err := d.findWriters(ctx)
	for _, n := range writers {
		removed := d.runData.Remove(ctx, n)
		if removed == nil {
			return nil
		}
		err = errors.Join(err, fmt.Errorf("%s: %w", n, removed))
	}
	return err
}

// Dial connects to a node's port.
func (d *Deployment) Dial(ctx context.Context, node string, port int) (net.Conn, error) {
	if d.external != nil { // these connections can be cut by faults
		return d.external.Dial(ctx, node)
	}
	addr, err := d.Addr(node, port)
	if err != nil {
		return nil, err
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// newDeployment returns a deployment without a cluster.
func newDeployment(spec targets.Spec) *Deployment {
	d := &Deployment{Spec: spec, Log: spec.Log, versions: map[string]string{}, removed: map[string]bool{}, ended: map[string]bool{}}
	if d.Log == nil {
		d.Log = slog.New(slog.DiscardHandler)
	}
	return d
}
