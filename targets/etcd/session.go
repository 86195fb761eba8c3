package etcd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/namespace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/capstan-dev/capstan/internal/watchstream"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/singleconn"
)

// session is one connection to one member. A session calls the functions that
// are generated from etcd's protocol. It does not use the Client of etcd's
// library. This Client balances load, retries and reconnects, which would
// change the results.
type session struct {
	*singleconn.Channel
	prefix string // the prefix of all keys
	token  *token
	slow   bool // see slowWindow

	kv          clientv3.KV
	leases      pb.LeaseClient
	watch       pb.WatchClient
	cluster     pb.ClusterClient
	maintenance pb.MaintenanceClient
}

func (s *system) connect(ctx context.Context, node string) (*session, error) {
	conn, err := s.Dial(ctx, node, clientPort)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	ses, err := openSession(ctx, conn, s.Endpoint(node), &s.token, s.watchesHave(watchstream.Slow))
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	if s.prefix != "" {
		ses.prefix, ses.kv = s.prefix, namespace.NewKV(ses.kv, s.prefix)
	}
	return ses, nil
}

func openSession(ctx context.Context, conn net.Conn, e deploy.Endpoint, t *token, slow bool) (*session, error) {
	trust := insecure.NewCredentials()
	if e.TLS != nil {
		trust = credentials.NewTLS(e.TLS)
	}
	options := []grpc.DialOption{grpc.WithTransportCredentials(trust)}
	if slow {
		options = append(options, grpc.WithStaticStreamWindowSize(slowWindow))
	}
	user := e.URL != nil && e.User != nil
	if user {
		options = append(options, grpc.WithPerRPCCredentials(t))
	}
	channel, err := singleconn.NewChannel(ctx, conn, options...)
	if err != nil {
		return nil, err
	}
	if user {
		if err := t.get(ctx, channel, e); err != nil {
			return nil, errors.Join(err, channel.Close())
		}
	}
	return &session{
		Channel: channel, token: t, slow: slow,
		kv:     clientv3.NewKVFromKVClient(pb.NewKVClient(channel), nil),
		leases: pb.NewLeaseClient(channel), watch: pb.NewWatchClient(channel),
		cluster: pb.NewClusterClient(channel), maintenance: pb.NewMaintenanceClient(channel),
	}, nil
}

// token identifies the user in each request. All connections use the same
// token, because the server needs much time to check a password.
type token struct {
	mu   sync.Mutex // held during a login
	text atomic.Value
}

// get logs the user in and stores the token, unless there already
// is a token.
func (t *token) get(ctx context.Context, channel *singleconn.Channel, e deploy.Endpoint) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if text, _ := t.text.Load().(string); text != "" {
		return nil
	}
	got, err := pb.NewAuthClient(channel).Authenticate(ctx, &pb.AuthenticateRequest{Name: e.User.Username(), Password: e.Password()})
	if err == nil {
		t.text.Store(got.Token)
	}
	return err
}

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (t *token) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	text, _ := t.text.Load().(string)
	if text == "" { // the request is the login itself
		return nil, nil
	}
	return map[string]string{rpctypes.TokenFieldNameGRPC: text}, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials.
func (*token) RequireTransportSecurity() bool { return false }
