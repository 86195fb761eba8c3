package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
)

// Client is a connection to one node. Client can have only one call in
// progress.
type Client struct {
	w   *World
	h   *host
	rng *rand.Rand
	// cuttable is true if faults of the links between clients and nodes affect
	// this client.
	cuttable bool
}

// Dial connects to a node. The node's machine refuses the connection if the
// process is dead. If the process is paused, the machine still accepts the
// connection.
func (w *World) Dial(ctx context.Context, node string, process int) (*Client, error) {
	h, err := w.findHost(node)
	if err != nil {
		return nil, err
	}
	w.clients++
	if w.clients == 1 {
		w.opened = w.now
	}
	c := &Client{w: w, h: h, rng: newStream(w.cfg.Seed, streamClient, uint64(process), w.clients), cuttable: true}
	if err := c.handshake(ctx, c.request()); err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	refused := h.state == cluster.Dead
	if err := c.handshake(ctx, c.response()); err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	if refused {
		return nil, errRefused(node)
	}
	return c, nil
}

// request returns the link that carries the client's requests. response returns
// the link that carries the answers.
func (c *Client) request() *link  { return c.w.linkBetween(c.w.clientSide(), c.h.id) }
func (c *Client) response() *link { return c.w.linkBetween(c.h.id, c.w.clientSide()) }

// handshake waits until one packet has passed a link. If the packet is lost,
// handshake waits until the context ends.
func (c *Client) handshake(ctx context.Context, l *link) error {
	took, lost := c.drawDelay(l)
	if err := c.w.Sleep(ctx, took); err != nil {
		return err
	}
	if lost || l.cut != cluster.Open {
		return c.w.await(ctx, &signal{})
	}
	return nil
}

// drawDelay returns a random delay for a packet over a client's link, and
// whether the packet is lost.
func (c *Client) drawDelay(l *link) (took time.Duration, lost bool) {
	took = c.w.cfg.Client.sample(c.rng)
	if !c.cuttable {
		return took, false
	}
	b := l.drawEffects(l.shaper)
	return took + b.extra + l.queueDelay(c.w.now), b.lost
}

func errRefused(node string) error {
	return fmt.Errorf("call %s: connection refused: %w", node, history.ErrNotApplied)
}

func errReset(node string) error { return fmt.Errorf("call %s: connection reset", node) }

// Call is a request of a client that is not answered yet.
type Call struct {
	// Body is the content of the request.
	Body  any
	c     *Client
	pos   int // index in the host's list of open calls, or -1
	reply any
	err   error
	done  signal
}

// Start sends a request without waiting for the answer.
func (c *Client) Start(body any) *Call {
	call := &Call{Body: body, c: c, pos: -1}
	if took, lost := c.drawDelay(c.request()); !lost {
		c.w.schedule(c.w.now+took, c.h, hostRequest, 0, 0, call)
	}
	return call
}

// Finish waits for the answer. If the context ends first, the outcome of the
// call is unknown. The call may have taken effect, or may still take effect
// later.
func (c *Call) Finish(ctx context.Context) (any, error) {
	if err := c.c.w.await(ctx, &c.done); err != nil {
		return nil, fmt.Errorf("call %s: no answer: %w", c.c.h.name, err)
	}
	return c.reply, c.err
}

// Call sends a request and waits for the answer.
func (c *Client) Call(ctx context.Context, body any) (any, error) {
	return c.Start(body).Finish(ctx)
}

// Reply answers the call. Reply ignores a second answer, and an answer on a
// connection that was reset.
func (c *Call) Reply(v any) {
	if c.pos >= 0 {
		c.c.h.removeCall(c)
		c.sendAnswer(v, nil)
	}
}

// sendAnswer sends the outcome back to the client.
func (c *Call) sendAnswer(v any, err error) {
	c.reply, c.err = v, err
	w := c.c.w
	if took, lost := c.c.drawDelay(c.c.response()); !lost {
		w.schedule(w.now+took, c, 0, 0, 0, nil)
	}
}

// handleEvent is called when the answer arrives.
func (c *Call) handleEvent(uint8, uint32, uint32, any) {
	if c.c.cuttable && c.c.response().holdOrDrop(heldMessage{h: c}) {
		return
	}
	c.c.w.notify(&c.done)
}

// Watch returns a connection for queries about a node's state. The connection
// is established at once and never breaks, and no fault affects it. A dead node
// refuses calls over this connection.
func (w *World) Watch(node string) (*Client, error) {
	h, err := w.findHost(node)
	if err != nil {
		return nil, err
	}
	return &Client{w: w, h: h, rng: newStream(w.cfg.Seed, streamWatch, uint64(h.id), 0)}, nil
}
