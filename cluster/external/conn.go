package external

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// gatedConn is a connection through the gate. While the gate is open, the client uses
// the socket itself. Only bytes that meet a cut are left to a goroutine.
type gatedConn struct {
	net.Conn // to the node
	gate     *gate
	// alive ends when the data in transit is discarded.
	alive  context.Context
	cancel context.CancelFunc
	closed atomic.Bool // by the client

	// An answer that met a cut arrives through a pipe, which knows deadlines.
	late, lateInput net.Conn
	reading         sync.Mutex
	lateBytes       int  // not yet read from the pipe
	ended           bool // the node has closed its end, and so will the pipe

	mu sync.Mutex
	// requests are the writes that met a cut, and those after them. The first is being forwarded.
	requests     [][]byte
	readDeadline time.Time
}

// connect returns a connection to the node that passes the gate.
func (g *gate) connect(real net.Conn) net.Conn {
	l := &gatedConn{Conn: real, gate: g}
	l.alive, l.cancel = context.WithCancel(context.Background())
	l.late, l.lateInput = net.Pipe()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.conns[l] = true
	return l
}

// Read returns io.EOF however the connection to the node has ended.
func (l *gatedConn) Read(b []byte) (int, error) {
	l.reading.Lock()
	defer l.reading.Unlock()
	if l.lateBytes == 0 && !l.ended {
		n, err := l.Conn.Read(b)
		switch {
		case l.closed.Load():
			return 0, net.ErrClosed
		case errors.Is(err, os.ErrDeadlineExceeded), err == nil && (n == 0 || l.gate.isOpen(out)):
			return n, err
		}
		l.lateBytes, l.ended = n, err != nil
		go l.forwardAnswer(bytes.Clone(b[:n]), l.ended)
	}
	n, err := l.late.Read(b)
	l.lateBytes -= n
	return n, err
}

// forwardAnswer gives the node's data to the client when the gate is open.
func (l *gatedConn) forwardAnswer(b []byte, last bool) {
	err := l.gate.waitOpen(l.alive, out)
	if err == nil && len(b) > 0 {
		_, err = l.lateInput.Write(b)
	}
	if err != nil || last {
		l.lateInput.Close()
	}
}

// Write does not wait for the gate, just as a socket does not wait for the network.
func (l *gatedConn) Write(b []byte) (int, error) {
	open := l.gate.isOpen(in)
	l.mu.Lock()
	if open && len(l.requests) == 0 {
		l.mu.Unlock()
		return l.Conn.Write(b)
	}
	defer l.mu.Unlock()
	if l.closed.Load() || l.alive.Err() != nil {
		return 0, io.ErrClosedPipe
	}
	l.requests = append(l.requests, bytes.Clone(b))
	if len(l.requests) == 1 {
		go l.forwardRequests(l.requests[0])
	}
	return len(b), nil
}

// forwardRequests gives the waiting requests to the node while the gate is open.
func (l *gatedConn) forwardRequests(first []byte) {
	for b, more := first, true; more; b, more = l.nextRequest() {
		err := l.gate.waitOpen(l.alive, in)
		if err == nil {
			_ = l.Conn.SetWriteDeadline(time.Time{}) // the client's deadline was for a write that has returned
			_, err = l.Conn.Write(b)
		}
		if err != nil {
			l.release()
			return
		}
	}
}

// nextRequest drops the request that was forwarded. After the last one, it completes a Close.
func (l *gatedConn) nextRequest() (b []byte, more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests = l.requests[1:]
	if len(l.requests) > 0 {
		return l.requests[0], true
	}
	if l.closed.Load() {
		l.release()
	}
	return nil, false
}

// Close ends the client's reads at once. Requests that wait at the gate still reach the node.
func (l *gatedConn) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed.Store(true)
	l.late.Close()
	if len(l.requests) == 0 {
		l.release()
	}
	_ = l.Conn.SetReadDeadline(time.Unix(1, 0)) // fails only if the socket is closed already
	return nil
}

// SetDeadline implements net.Conn.
func (l *gatedConn) SetDeadline(t time.Time) error {
	return errors.Join(l.SetReadDeadline(t), l.SetWriteDeadline(t))
}

// SetReadDeadline also limits the wait for an answer that met a cut.
func (l *gatedConn) SetReadDeadline(t time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.Equal(l.readDeadline) { // some drivers set it before each read
		return nil
	}
	l.readDeadline = t
	if err := l.late.SetReadDeadline(t); err != nil {
		return err
	}
	return l.Conn.SetReadDeadline(t)
}

// release closes the connection, and lets the gate forget it.
func (l *gatedConn) release() {
	l.closeBoth()
	l.gate.mu.Lock()
	defer l.gate.mu.Unlock()
	delete(l.gate.conns, l)
}

// closeBoth closes the connections to the client and to the node.
func (l *gatedConn) closeBoth() {
	l.cancel()
	l.Conn.Close()
	l.lateInput.Close()
}

// reset aborts both connections and discards data in transit.
func (l *gatedConn) reset() {
	if tcp, ok := l.Conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	l.closeBoth()
}
