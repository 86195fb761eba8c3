package pod

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"
)

// The relay carries the TCP connections of the clients over one stream. It is an
// HTTP/2 proxy on its standard input and output. HTTP/2 gives each connection its
// own flow control, so a node that is cut off does not delay the other nodes.

const (
	maxConnections = 1 << 17
	// The window of a connection is small and the window of the stream is large,
	// so that stuck connections cannot use up the window of the stream.
	connectionWindow = 256 << 10
	streamWindow     = 4<<20 - 1
	bufferSize       = 32 << 10
)

func http2Only() *http.Protocols {
	p := &http.Protocols{}
	p.SetUnencryptedHTTP2(true)
	return p
}

func serveRelay(in io.Reader, out io.Writer) error {
	l := &oneConn{conn: make(chan net.Conn, 1)}
	l.conn <- &stdio{Reader: in, Writer: out, closed: sync.OnceFunc(func() { close(l.conn) })}
	s := &http.Server{Handler: http.HandlerFunc(connect), Protocols: http2Only(), HTTP2: &http.HTTP2Config{
		MaxConcurrentStreams: maxConnections, MaxReceiveBufferPerStream: connectionWindow, MaxReceiveBufferPerConnection: streamWindow,
	}}
	if err := s.Serve(l); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

func connect(w http.ResponseWriter, r *http.Request) {
	node, err := (&net.Dialer{}).DialContext(r.Context(), "tcp", r.Host)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer node.Close()
	defer context.AfterFunc(r.Context(), func() { node.Close() })()
	go func() { _, _ = io.Copy(node, r.Body) }() // after an error, reading fails as well
	buffer := make([]byte, bufferSize)
	for flusher := http.NewResponseController(w); flusher.Flush() == nil; {
		n, err := node.Read(buffer)
		if _, failed := w.Write(buffer[:n]); err != nil || failed != nil {
			return
		}
	}
}

// RelayClient makes connections through a relay.
type RelayClient struct{ conn *http.ClientConn }

// NewRelayClient uses the relay at the other end of a stream.
func NewRelayClient(ctx context.Context, stream net.Conn) (*RelayClient, error) {
	t := &http.Transport{
		Protocols: http2Only(), DisableCompression: true,
		HTTP2:       &http.HTTP2Config{MaxReceiveBufferPerStream: connectionWindow, MaxReceiveBufferPerConnection: streamWindow},
		DialContext: func(context.Context, string, string) (net.Conn, error) { return stream, nil },
	}
	conn, err := t.NewClientConn(ctx, "http", "relay:80")
	if err != nil {
		return nil, fmt.Errorf("connect to the relay: %w", err)
	}
	return &RelayClient{conn}, nil
}

// Forward joins the connection of a client with a new connection from the relay to
// addr, until one of them ends. Forward closes the client's connection.
func (c *RelayClient) Forward(ctx context.Context, client net.Conn, addr string) error {
	defer client.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Scheme: "http", Host: addr}, Host: addr, Header: http.Header{}, Body: clientInput{client, cancel}}
	answer, err := c.conn.RoundTrip(request.WithContext(ctx))
	if err != nil {
		return fmt.Errorf("connect to %s: %w", addr, err)
	}
	defer answer.Body.Close()
	defer client.Close() // first, because the body waits for the end of the input
	if answer.StatusCode != http.StatusOK {
		why, _ := io.ReadAll(answer.Body) // the status is enough
		return fmt.Errorf("connect to %s: %s", addr, why)
	}
	_, err = io.Copy(client, answer.Body)
	return err
}

// Close ends all connections.
func (c *RelayClient) Close() error { return c.conn.Close() }

// clientInput ends the whole connection when the client closes it. Otherwise, the
// relay would go on to connect for a client that has given up.
type clientInput struct {
	client net.Conn
	cancel func()
}

func (c clientInput) Read(p []byte) (int, error) {
	n, err := c.client.Read(p)
	if err != nil {
		c.cancel()
		err = net.ErrClosed
	}
	return n, err
}

// Close leaves the connection open, for the rest of the answer.
func (c clientInput) Close() error { return nil }

// oneConn is a listener that accepts one connection, and ends with it.
type oneConn struct{ conn chan net.Conn }

func (l *oneConn) Accept() (net.Conn, error) {
	if c, ok := <-l.conn; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (*oneConn) Close() error   { return nil }
func (*oneConn) Addr() net.Addr { return &net.UnixAddr{} }

// stdio is a connection over standard input and output.
type stdio struct {
	io.Reader
	io.Writer
	closed func()
}

func (s *stdio) Close() error                   { s.closed(); return nil }
func (*stdio) LocalAddr() net.Addr              { return &net.UnixAddr{} }
func (*stdio) RemoteAddr() net.Addr             { return &net.UnixAddr{} }
func (*stdio) SetDeadline(time.Time) error      { return nil }
func (*stdio) SetReadDeadline(time.Time) error  { return nil }
func (*stdio) SetWriteDeadline(time.Time) error { return nil }
