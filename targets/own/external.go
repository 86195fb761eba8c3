package own

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster/external"
	"github.com/capstan-dev/capstan/targets"
)

// externalSystem is a system that somebody else runs.
type externalSystem struct {
	*external.External
	*clients
	s *system
	// answered is true after all nodes have answered.
	answered bool
}

var _ targets.System = (*externalSystem)(nil)

// answerTimeout is how long capstan waits for the first answers of a system
// that should already run.
const answerTimeout = 30 * time.Second

func limitFirstAnswers(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, answerTimeout, fmt.Errorf("it should already run, but was not ready within %v", answerTimeout))
}

func startOutside(s *system, spec targets.Spec) (targets.System, error) {
	addresses := map[string]string{}
	for i, e := range s.endpoints {
		node := fmt.Sprintf("n%d", i+1)
		_, addr, err := splitURL(e)
		if err == nil && spec.Route != nil {
			addr, err = spec.Route(node, addr)
		}
		if err != nil {
			return nil, err
		}
		addresses[node] = addr
	}
	x := external.New(addresses)
	c := newClients(s, spec, func(node string) (string, error) { return x.Endpoint(node), nil }, x.Dial)
	c.keySpace, c.nodes = newKeySpace(time.Now()), x.Cluster().Nodes
	return &externalSystem{External: x, clients: c, s: s}, nil
}

// shownEndpoints returns the URLs without their passwords.
func (s *system) shownEndpoints() string {
	var all []string
	for _, e := range s.endpoints {
		u, _, _ := splitURL(e)
		all = append(all, u.Redacted())
	}
	return strings.Join(all, ", ")
}

// endpoint returns the URL of a node of a system that somebody else runs. For
// any other system, the result is nil.
func (s *system) endpoint(node string) *url.URL {
	for i, e := range s.endpoints {
		if node == fmt.Sprintf("n%d", i+1) {
			u, _, _ := splitURL(e) // the URL was checked when the file was read
			return u
		}
	}
	return nil
}

// Ready implements targets.System.
func (o *externalSystem) Ready(ctx context.Context) error {
	wait, cancel := ctx, func() {}
	if !o.answered {
		wait, cancel = limitFirstAnswers(ctx)
	}
	defer cancel()
	if err := o.awaitAll(wait, o.Cluster().Nodes, func(error) {}); err != nil {
		return fmt.Errorf("wait for %s: %w", o.s.shownEndpoints(), err)
	}
	o.answered = true
	return o.prepare(ctx, o.Cluster().Nodes)
}

// Open implements targets.System.
func (o *externalSystem) Open(ctx context.Context, node string, _ int) (io.Closer, error) {
	return o.open(ctx, node)
}

// Versions implements targets.System.
func (o *externalSystem) Versions() map[string]string {
	return map[string]string{"endpoints": o.s.shownEndpoints()}
}

// Logs implements targets.System. Logs does nothing, because the logs of the
// system are not accessible.
func (*externalSystem) Logs(context.Context, string) error { return nil }

// Close implements targets.System.
func (o *externalSystem) Close(ctx context.Context) (err error) {
	if o.answered {
		err = o.cleanUp(ctx, o.Cluster().Nodes)
	}
	o.stop()
	return err
}
