package etcd

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
)

// external is the topology of a system that somebody else runs.
const external = "external"

func form() deploy.Form {
	return deploy.Form{
		Schemes: map[string]bool{"http": false, "https": true}, Port: clientPort,
		Example: "http://USER:${PASSWORD}@HOST:2379, or https:// for TLS",
	}
}

// join returns a system that somebody else runs. All keys of a
// run have a prefix of their own.
func join(spec targets.Spec) (targets.System, error) {
	endpoints, err := form().Parse(spec.Endpoints)
	if err != nil {
		return nil, err
	}
	s := &system{prefix: deploy.PlaceOf(spec) + "/"}
	s.Deployment, err = deploy.Join(spec, endpoints, deploy.RunData{
		Form: form().Example, Place: "key prefix " + s.prefix, ByHand: "etcdctl del --prefix " + s.prefix,
		Ask: s.checkExternal,
		Make: s.doKV(func(ctx context.Context, kv clientv3.KV) error {
			_, err := kv.Put(ctx, "ready", "")
			return classifyError(err)
		}),
		Check: s.doKV(func(ctx context.Context, kv clientv3.KV) error {
			got, err := kv.Get(ctx, "ready")
			if err == nil && len(got.Kvs) == 0 {
				err = deploy.ErrNoPlace
			}
			return err
		}),
		Remove: s.doKV(func(ctx context.Context, kv clientv3.KV) error {
			_, err := kv.Delete(ctx, "", clientv3.WithPrefix())
			return err
		}),
	})
	if err != nil {
		return nil, err
	}
	s.Cluster().Primaries = s.primaries
	return s, nil
}

// doKV returns a function that runs `do` on a node. `do` gets access to the
// keys of the run.
func (s *system) doKV(do func(context.Context, clientv3.KV) error) func(context.Context, string) error {
	return func(ctx context.Context, node string) error {
		return s.withSession(ctx, node, func(ctx context.Context, c *session) error { return do(ctx, c.kv) })
	}
}

func (s *system) checkExternal(ctx context.Context, node string) (writes bool, err error) {
	err = s.withSession(ctx, node, func(ctx context.Context, c *session) error {
		status, err := c.maintenance.Status(ctx, &pb.StatusRequest{})
		if err != nil {
			return fmt.Errorf("ask for its status: %w", err)
		}
		s.SetVersion("etcd", status.Version)
		if status.Leader == 0 {
			return errors.New("it has no leader")
		}
		return nil
	})
	return true, err
}
