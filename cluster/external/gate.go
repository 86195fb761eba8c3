package external

import (
	"context"
	"io"
	"net"
	"sync"

	"github.com/capstan-dev/capstan/cluster"
)

// gate forwards the connections to one node and can cut them in either
// direction. On a real network, TCP sends dropped packets again later. So all
// bytes that reach a closed gate wait until it opens, even if the kind of cut
// is cluster.Drop. The bytes also wait if the sender has closed the connection.
type gate struct {
	mu      sync.Mutex
	cut     [2]cluster.Cut
	blocked [2]uint64     // by direction: how many writes and connections were blocked since the cut
	changed chan struct{} // closed when cut changes
	conns   map[*gatedConn]bool
}

func newGate() *gate { return &gate{changed: make(chan struct{}), conns: map[*gatedConn]bool{}} }

// setCuts cuts or opens both directions. A cut with Reject closes all
// connections.
func (g *gate) setCuts(cut [2]cluster.Cut) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for w, c := range cut {
		if g.cut[w] == cluster.Open || c == cluster.Open {
			g.blocked[w] = 0
		}
	}
	if cut == g.cut {
		return
	}
	g.cut = cut
	close(g.changed)
	g.changed = make(chan struct{})
	if cut[in] == cluster.Reject || cut[out] == cluster.Reject {
		g.reset()
	}
}

// reset aborts all connections. The caller holds mu.
func (g *gate) reset() {
	for l := range g.conns {
		l.reset()
	}
}

// state returns how the gate cuts a direction, and a channel that
// closes when the cut changes. If the direction is cut and `counts` is true,
// `state` adds one to the number of blocked writes and connections.
func (g *gate) state(w direction, counts bool) (cluster.Cut, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cut[w] != cluster.Open && counts {
		g.blocked[w]++
	}
	return g.cut[w], g.changed
}

// waitOpen waits until the direction is open. waitOpen returns an error if the
// kind of cut is cluster.Reject.
func (g *gate) waitOpen(ctx context.Context, w direction) error {
	for counts := true; ; counts = false {
		cut, changed := g.state(w, counts)
		switch cut {
		case cluster.Open:
			return nil
		case cluster.Reject:
			return errRefused
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}

// gatedConn is a connection through the gate. The client has one end of a pipe,
// and the gate copies bytes between the other end and the node.
type gatedConn struct {
	net.Conn // the client's end
	inner    net.Conn
	real     net.Conn
	cancel   context.CancelFunc
}

// LocalAddr and RemoteAddr return the addresses of the connection to the node.
func (l *gatedConn) LocalAddr() net.Addr  { return l.real.LocalAddr() }
func (l *gatedConn) RemoteAddr() net.Addr { return l.real.RemoteAddr() }

// closeBoth closes the connections to the client and to the node.
func (l *gatedConn) closeBoth() {
	l.cancel()
	l.real.Close()
	l.inner.Close()
}

// reset aborts both connections and discards data in transit.
func (l *gatedConn) reset() {
	if tcp, ok := l.real.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	l.closeBoth()
}

// connect returns a connection to the node that passes the gate.
func (g *gate) connect(real net.Conn) net.Conn {
	ctx, cancel := context.WithCancel(context.Background())
	l := &gatedConn{real: real, cancel: cancel}
	l.Conn, l.inner = net.Pipe()
	g.mu.Lock()
	g.conns[l] = true
	g.mu.Unlock()
	sent := make(chan []byte, maxWaiting)
	go l.readClient(ctx, sent)
	go func() { // forward the client's data, then close
		g.forwardRequests(ctx, l, sent)
		g.mu.Lock()
		delete(g.conns, l)
		g.mu.Unlock()
		l.closeBoth()
	}()
	go func() { // forward the node's answers, then close
		g.forwardAnswers(ctx, l)
		l.inner.Close()
	}()
	return l
}

// maxWaiting is how many writes of a client are buffered before the client
// blocks. A real socket also has such a buffer.
const maxWaiting = 256

// readClient reads the client's data and passes it to the channel `sent`.
func (l *gatedConn) readClient(ctx context.Context, sent chan<- []byte) {
	defer close(sent)
	for {
		buf := make([]byte, 16<<10)
		n, err := l.inner.Read(buf)
		if n > 0 {
			select {
			case sent <- buf[:n]:
			case <-ctx.Done():
				return
			}
		}
		if err != nil {
			return
		}
	}
}

// forwardRequests forwards the client's data to the node while the gate is
// open.
func (g *gate) forwardRequests(ctx context.Context, l *gatedConn, sent <-chan []byte) {
	for b := range sent {
		if g.waitOpen(ctx, in) != nil {
			return
		}
		if _, err := l.real.Write(b); err != nil {
			return
		}
	}
}

// forwardAnswers forwards the node's data to the client while the gate is open.
// When the node closes its connection, forwardAnswers closes the client's
// connection too.
func (g *gate) forwardAnswers(ctx context.Context, l *gatedConn) {
	buf := make([]byte, 16<<10)
	for {
		n, err := l.real.Read(buf)
		if n == 0 && err == nil {
			continue
		}
		if g.waitOpen(ctx, out) != nil {
			return
		}
		if _, werr := l.inner.Write(buf[:n]); werr != nil {
			_, _ = io.Copy(io.Discard, l.real) // the client does not read any more
			return
		}
		if err != nil {
			return
		}
	}
}
