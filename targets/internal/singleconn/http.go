package singleconn

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/capstan-dev/capstan/targets"
)

// HTTP is a single connection to an HTTP/1.1 server, for one request at a time.
// HTTP replaces the client of net/http, but does not follow redirects.
type HTTP struct {
	wire *Wire
	in   *bufio.Reader
	// next receives a value when the server sends something or closes the
	// connection.
	next chan error
}

// NewHTTP returns an HTTP client on a network connection.
func NewHTTP(conn net.Conn) *HTTP {
	w := NewWire(conn)
	h := &HTTP{wire: w, in: bufio.NewReader(w), next: make(chan error, 1)}
	go h.listen()
	return h
}

// listen waits for the next answer. It runs even while no request
// is open, in order to notice when the server closes the connection.
func (h *HTTP) listen() {
	_, err := h.in.Peek(1)
	h.next <- err
}

// Addr returns the server's address.
func (h *HTTP) Addr() string { return h.wire.RemoteAddr().String() }

// Do sends one request and reads the whole answer, until the
// request's context ends. After any error the connection is closed, because its
// state is unknown. The error wraps history.ErrNotApplied if nothing was sent.
func (h *HTTP) Do(req *http.Request) (resp *http.Response, err error) {
	if h.Closed() {
		return nil, targets.ErrClosed
	}
	if err := req.Context().Err(); err != nil {
		return nil, errors.Join(targets.NotApplied(err), h.Close())
	}
	err = h.wire.Until(req.Context(), func(context.Context) error {
		resp, err = h.exchange(req)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, h.Close())
	}
	return resp, nil
}

// exchange sends a request and reads the whole answer.
func (h *HTTP) exchange(req *http.Request) (*http.Response, error) {
	if err := req.Write(h.wire); err != nil {
		return nil, fmt.Errorf("send request: %w", err)
	}
	if err := <-h.next; errors.Is(err, io.EOF) {
		return nil, errors.New("the server closed the connection without an answer")
	} else if err != nil {
		return nil, fmt.Errorf("read answer: %w", err)
	}
	resp, err := http.ReadResponse(h.in, req)
	for err == nil && resp.StatusCode/100 == 1 && resp.StatusCode != http.StatusSwitchingProtocols { // the answer follows
		resp, err = http.ReadResponse(h.in, req)
	}
	if err != nil {
		return nil, fmt.Errorf("read answer: %w", err)
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("read answer: %w", err)
	}
	if resp.Close {
		h.next <- io.EOF
	} else {
		go h.listen()
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}

// Close closes the connection. If a call is waiting for an answer on this
// connection, the call ends.
func (h *HTTP) Close() error { return h.wire.Close() }

// Closed returns true if the connection cannot be used for another request.
func (h *HTTP) Closed() bool { return h.wire.Closed() || h.Ended() }

// Ended returns true if the server has closed the connection while no request
// was open. Many servers do this after each answer.
func (h *HTTP) Ended() bool { return len(h.next) > 0 }
