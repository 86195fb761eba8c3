package cassandra

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"regexp"

	"github.com/capstan-dev/capstan/targets/internal/cqlclient"
)

// refusesProtocol matches the error of a server that lacks our version of the protocol. The driver gives it only as text.
var refusesProtocol = regexp.MustCompile(`(?i)(unsupported|beta version of the) protocol|unexpected protocol version`)

func (s *system) connect(ctx context.Context, node string) (*cqlclient.Session, error) {
	addr, err := s.Addr(node, port)
	if err != nil {
		return nil, err
	}
	e := s.Endpoint(node)
	n := cqlclient.Node{
		Addr: addr, Protocol: 5, ClientTime: s.Spec.Levels[levelTimestamps] != "server", SchemaWait: s.schemaWait,
		Dial: func(ctx context.Context) (net.Conn, error) {
			c, err := s.Dial(ctx, node, port)
			if err != nil {
				return nil, err
			}
			return e.Secure(ctx, c)
		},
	}
	if e.URL != nil && e.User != nil {
		n.User = url.UserPassword(e.User.Username(), e.Password())
	}
	if s.oldProtocol.Load() {
		n.Protocol = 4
	}
	ses, err := cqlclient.Connect(ctx, n)
	if err != nil && n.Protocol == 5 && refusesProtocol.MatchString(err.Error()) {
		s.oldProtocol.Store(true)
		return s.connect(ctx, node)
	}
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	return ses, nil
}

// Endpoints implements targets.Endpoints.
func (s *system) Endpoints(node string) []string {
	addr, err := s.Addr(node, port)
	if err != nil {
		return nil
	}
	return []string{"cql://" + addr + "/" + s.keyspace}
}
