package own

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
)

// clients opens connections to the nodes of a system.
type clients struct {
	s       *system
	spec    targets.Spec
	address func(node string) (string, error)
	// If `dial` is set, it connects to the nodes. If not, an ordinary dialer
	// does.
	dial     func(ctx context.Context, node string) (net.Conn, error)
	nodes    []string     // those that clients connect to
	programs *programPool // nil if the operations do not go through programs
	methods  sync.Map     // the known methods of gRPC, see grpcConn
	keySpace
	probed, counted bool
	// single is true if the HTTP server closes the connection after each answer.
	single atomic.Bool
	usual  usualAnswers
	notice string // see Notice
	// setups is the number of setup requests that have succeeded, counting each node for those of setup-each.
	setups int
}

func newClients(s *system, spec targets.Spec, address func(string) (string, error), dial func(context.Context, string) (net.Conn, error)) *clients {
	c := &clients{s: s, spec: spec, address: address, dial: dial}
	if len(s.client) > 0 {
		c.programs = &programPool{start: c.startProgram, ahead: 1, spares: map[string][]*program{}}
		if spec.Clients > 0 { // in a run, the next program starts while this one is used
			c.programs.ahead = 2
		}
	}
	return c
}

// open connects a process to a node. An error proves that nothing
// happened.
func (c *clients) open(ctx context.Context, node string) (io.Closer, error) {
	if c.s.connect != nil {
		addr, err := c.address(node)
		if err != nil {
			return nil, targets.NotApplied(err)
		}
		store := c.s.connect(addr)
		if store == nil {
			return nil, targets.NotApplied(errors.New("the function that connects returned nil"))
		}
		return &conn{s: c.s, connection: storeConn{store}, store: c.keySpace.wrap(store)}, nil
	}
	if c.s.sql != nil {
		conn, err := c.openTables(ctx, node)
		if err != nil {
			return nil, targets.NotApplied(err)
		}
		return conn, nil
	}
	if c.programs != nil {
		p, err := c.programs.takeProgram(ctx, node)
		if err != nil {
			return nil, targets.NotApplied(err)
		}
		return &conn{s: c.s, caller: p, connection: p, keySpace: c.keySpace}, nil
	}
	h, err := c.connect(ctx, node)
	if err != nil {
		return nil, targets.NotApplied(err)
	}
	return &conn{s: c.s, caller: operations{h, c.s, c.commonArguments()}, connection: h, keySpace: c.keySpace,
		session: c.newSession(h, node)}, nil
}

func (c *clients) connect(ctx context.Context, node string) (requester, error) {
	l, err := c.link(ctx, node)
	if err != nil {
		return nil, err
	}
	return protocols()[l.url.Scheme].open(ctx, l)
}

func (c *clients) link(ctx context.Context, node string) (link, error) {
	l := link{clients: c, url: c.s.endpoint(node), again: func(ctx context.Context) (net.Conn, error) { return c.dialNode(ctx, node) }}
	var err error
	l.conn, err = l.again(ctx)
	if err != nil || l.url != nil {
		return l, err
	}
	v := variables{"address": l.conn.RemoteAddr().String()}
	maps.Copy(v, c.spec.Levels)
	l.url, _, err = splitURL(v.replace(cmp.Or(c.s.url, "http://${address}")))
	if err != nil {
		return l, errors.Join(err, l.conn.Close())
	}
	return l, nil
}

func (c *clients) dialNode(ctx context.Context, node string) (net.Conn, error) {
	if c.dial != nil {
		return c.dial(ctx, node)
	}
	addr, err := c.address(node)
	if err != nil {
		return nil, err
	}
	return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
}

// checkReady returns an error if a node is not ready. If the file describes a
// request for this check, checkReady sends the request. If not, checkReady
// connects to the node's port.
func (c *clients) checkReady(ctx context.Context, node string) error {
	var err error
	if c.s.ready == nil && c.s.scheme == "" {
		err = c.checkPort(ctx, node)
	} else {
		_, err = c.askNode(ctx, node, c.s.ready)
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return err
	}
	return fmt.Errorf("%w at %s", syscall.ECONNREFUSED, c.describePlace(node))
}

// describePlace describes where a node should answer, and which field says so.
func (c *clients) describePlace(node string) string {
	field, place := "port", fmt.Sprintf("port %d", c.s.port)
	if c.s.port == 0 {
		field = "endpoints"
		place, _ = c.address(node)
	}
	return fmt.Sprintf("%s, which the field %s of %s names", place, field, filepath.Base(c.s.path))
}

// setupPatience is how long setUp repeats a request whose error may be a mistake in the file.
const setupPatience = 10 * time.Second

// setUp performs the requests that prepare the system before the run. Each one goes to
// node after node until it succeeds. A request may have succeeded without an answer. So
// when it is sent again, an answer of the field unmet means that its work is done.
func (c *clients) setUp(ctx context.Context, nodes []string) error {
	tell := deploy.LogWaiting(c.spec.Log)
	all := c.setupSteps(nodes)
	for began, again := time.Now(), false; c.setups < len(all); {
		next := all[c.setups]
		err := c.askAny(ctx, next.nodes, next.request, again)
		again = err != nil
		if err == nil {
			c.setups, began = c.setups+1, time.Now()
			continue
		}
		err = fmt.Errorf("prepare the system: %s: %w", cmp.Or(next.name, next.field), err)
		if !mayPass(err) && time.Since(began) > setupPatience {
			return err
		}
		tell(err)
		select {
		case <-ctx.Done():
			return err
		case <-time.After(5 * deploy.PollEvery):
		}
	}
	return nil
}

// setupStep is a request that one of some nodes must accept.
type setupStep struct {
	*request
	field string
	nodes []string
}

func (c *clients) setupSteps(nodes []string) (all []setupStep) {
	for i, q := range c.s.setupEach {
		for _, n := range nodes {
			all = append(all, setupStep{q, fmt.Sprintf("setup-each[%d]", i), []string{n}})
		}
	}
	tables, _ := c.tableRequests()
	for i, q := range slices.Concat(c.s.setup, tables) {
		all = append(all, setupStep{q, fmt.Sprintf("setup[%d]", i), nodes})
	}
	return all
}

// cleanUp performs the requests that remove the data of the run from a system
// that continues to run.
func (c *clients) cleanUp(ctx context.Context, nodes []string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), answerTimeout)
	defer cancel()
	_, tables := c.tableRequests()
	for _, r := range slices.Concat(tables, c.s.cleanup) {
		if err := c.askAny(ctx, nodes, r, false); err != nil {
			return fmt.Errorf("remove the data of the run: %w", err)
		}
	}
	return nil
}

// askAny sends a request to one node after another, until it succeeds.
func (c *clients) askAny(ctx context.Context, nodes []string, r *request, again bool) error {
	var errs []error
	for _, n := range nodes {
		_, err := c.askNode(ctx, n, r)
		if err == nil || again && errors.Is(err, errRefused) {
			return nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", n, err))
	}
	return errors.Join(errs...)
}

// prepare prepares the system, starts the client programs, and tries the
// operations. Call prepare before the first operation of the run.
func (c *clients) prepare(ctx context.Context, nodes []string) error {
	if err := c.setUp(ctx, nodes); err != nil {
		return err
	}
	if err := c.awaitLeader(ctx, nodes); err != nil {
		return err
	}
	if c.s.sql != nil {
		return c.awaitTables(ctx, nodes)
	}
	if err := c.tryTransaction(ctx, nodes); err != nil {
		return err
	}
	if c.programs == nil {
		return c.probeOperations(ctx, nodes)
	}
	for _, n := range nodes {
		if err := c.programs.prepare(ctx, n, max(1, (c.spec.Clients+len(nodes)-1)/len(nodes))); err != nil {
			return fmt.Errorf("start the client programs for %s: %w", n, err)
		}
	}
	return c.probeOperations(ctx, nodes)
}

// awaitLeader waits for the end of an election, if a condition or the program tells the leader.
func (c *clients) awaitLeader(ctx context.Context, nodes []string) error {
	if c.s.leader == nil || c.s.leader.want == nil && !c.s.leader.ofProgram {
		return nil
	}
	tell := deploy.LogWaiting(c.spec.Log)
	return deploy.Poll(ctx, deploy.PollEvery, func() error {
		leaders, err := c.primaries(ctx, nodes)
		if err == nil && len(leaders) != 1 {
			err = fmt.Errorf("the field leader finds %d leaders, want one", len(leaders))
		}
		tell(err)
		return err
	})
}

// closeDelay is how long a new connection must stay open to prove that a server
// has accepted it. If the server is dead, a container engine still accepts
// connections to its published port, but closes them immediately.
const closeDelay = 100 * time.Millisecond

func (c *clients) checkPort(ctx context.Context, node string) error {
	w, err := c.dialNode(ctx, node)
	if err != nil {
		return err
	}
	defer w.Close()
	if err := w.SetReadDeadline(time.Now().Add(closeDelay)); err != nil {
		return err
	}
	_, err = w.Read(make([]byte, 1))
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return fmt.Errorf("the connections close at once at %s: %w", c.describePlace(node), err)
}

// commonArguments returns the values of the placeholders that every request can use.
func (c *clients) commonArguments() arguments {
	all := arguments{runNumber: c.base}
	if c.s.config != nil && c.s.config.inSetup != "" {
		all[settingsName] = c.s.config.forSetup(c.spec.Settings)
	}
	for name, value := range c.spec.Levels {
		all[name] = value
	}
	return all
}

func (c *clients) argumentsFor(node string) arguments {
	all := arguments{nodeName: node}
	maps.Copy(all, c.commonArguments())
	return all
}

// askNode sends a request that is not an operation of the workload, and returns
// the value in the answer. If `q` is nil, askNode only connects.
func (c *clients) askNode(ctx context.Context, node string, q *request) ([]byte, error) {
	if q != nil && q.ofProgram {
		return c.askProgram(ctx, node, q.name)
	}
	h, err := c.connect(ctx, node)
	if err != nil {
		return nil, err
	}
	defer h.Close()
	if q == nil {
		return nil, nil
	}
	got, err := h.do(ctx, q, c.argumentsFor(node))
	if err == nil && got.unmet {
		return nil, errRefused
	}
	if err == nil && q.want != nil && !q.want.holds(q.want.path, got.value) {
		err = notYet{fmt.Errorf("the answer %s does not meet the condition %s", shorten(got.value), q.want.text)}
	}
	return got.value, err
}

// notYet is an answer that does not meet the condition of its request.
type notYet struct{ error }

func (notYet) Is(e error) bool { return e == errBusy }

// askLeader returns true if a node meets the condition of the leader, or names itself.
func (c *clients) askLeader(ctx context.Context, node string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	answer, err := c.askNode(ctx, node, c.s.leader)
	if errors.As(err, new(notYet)) {
		return false, nil
	}
	name := string(bytes.Trim(answer, `"`))
	named := name == node || strings.Contains(name, node+":") || c.s.pods != "" && strings.Contains(name, node+".")
	return err == nil && (c.s.leader.want != nil || named || c.s.leader.ofProgram && name == "true"), err
}

func (c *clients) stop() {
	if c.programs != nil {
		c.programs.stop()
	}
}
