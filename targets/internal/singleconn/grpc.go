package singleconn

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
)

// Channel makes gRPC calls over a single network connection, and never retries
// them. Normally gRPC sends the deadline of each call to the server, and the
// server then cancels the call. A Channel sends no deadline. When a call
// reaches its deadline, the Channel closes the connection.
type Channel struct {
	*grpc.ClientConn
	wire *Wire
}

// NewChannel returns a channel on a network connection. If this fails,
// NewChannel closes the connection.
func NewChannel(ctx context.Context, conn net.Conn, options ...grpc.DialOption) (*Channel, error) {
	w := NewWire(conn)
	quiet := func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		return w.Until(ctx, func(ctx context.Context) error { return invoke(ctx, method, req, reply, cc, opts...) })
	}
	g, err := grpc.NewClient("passthrough:///"+conn.RemoteAddr().String(), append(slices.Clone(options),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return w.TakeConn(ctx, "tcp", addr) }),
		grpc.WithChainUnaryInterceptor(quiet),
		grpc.WithDisableRetry(), grpc.WithDisableServiceConfig(), grpc.WithNoProxy(), grpc.WithIdleTimeout(0),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))...)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	c := &Channel{g, w}
	if err := c.connect(ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// connect waits for the server's first message, because the
// container engine accepts connections to a published port even if the server
// is dead.
func (c *Channel) connect(ctx context.Context) error {
	c.Connect()
	for {
		state := c.GetState()
		switch {
		case state == connectivity.Ready:
			return nil
		case c.Closed():
			return errors.New("the server closed the connection before it said anything")
		case !c.WaitForStateChange(ctx, state):
			return fmt.Errorf("wait for the server's greeting: %w", ctx.Err())
		}
	}
}

// Until makes a call on a stream, and closes the connection when the context
// ends. All other calls of a Channel do this by themselves.
func (c *Channel) Until(ctx context.Context, call func(context.Context) error) error {
	return c.wire.Until(ctx, call)
}

// Closed returns true if the connection is broken. The Channel does not open a
// new connection.
func (c *Channel) Closed() bool { return c.wire.Closed() }

// Close closes the channel and its connection.
func (c *Channel) Close() error { return errors.Join(c.ClientConn.Close(), c.wire.Close()) }
