package spanner

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"regexp"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/oauth"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
)

const (
	// cloud is the address of Google's own service.
	cloud = "spanner.googleapis.com:443"
	// form shows how an endpoint looks.
	form = "projects/P/instances/I or an emulator's host:port"
	// scope is the permission that the account needs to create and use a
	// database.
	scope = "https://www.googleapis.com/auth/cloud-platform"
)

// connectExternal connects to the endpoint. The endpoint is either an emulator
// at HOST:PORT, or an instance of Google's service. For Google's service,
// connectExternal uses the same credentials as Google's tools.
func (s *service) connectExternal(ctx context.Context) (targets.System, error) {
	if len(s.spec.Endpoints) != 1 {
		return nil, errors.New("want one endpoint: " + form)
	}
	addr := s.spec.Endpoints[0]
	switch instance := regexp.MustCompile(`^projects/[^/]+/instances/[^/]+$`); {
	case instance.MatchString(addr):
		account, err := oauth.NewApplicationDefault(ctx, scope)
		if err != nil {
			return nil, fmt.Errorf("find the credentials for %s: %w", addr, err)
		}
		s.instance, addr = addr, cloud
		host, _, _ := net.SplitHostPort(cloud)
		s.options = []grpc.DialOption{
			grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{ServerName: host})), grpc.WithPerRPCCredentials(account),
		}
	default:
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return nil, fmt.Errorf("endpoint %q, want %s", addr, form)
		}
		s.useEmulator()
	}
	d, err := deploy.Join(s.spec, []deploy.Endpoint{{Addr: addr}}, deploy.RunData{
		Form: form, Place: "database " + s.database(), ByHand: "gcloud spanner databases delete " + s.database(),
		Ask: func(ctx context.Context, node string) (bool, error) {
			return true, s.withChannel(ctx, node, func(context.Context, *channel) error { return nil })
		},
		Make:  func(ctx context.Context, node string) error { return classifyError(s.withChannel(ctx, node, s.create)) },
		Check: s.checkReady, Remove: s.dropDatabase,
	})
	if err != nil {
		return nil, err
	}
	return s.withDeployment(d), nil
}
