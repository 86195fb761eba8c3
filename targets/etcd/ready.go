package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/capstan-dev/capstan/targets/deploy"
)

// Ready implements targets.System. Ready waits until all members know the same
// leader and the same members, and answer a linearizable read. Only an
// up-to-date member can answer such a read.
func (s *system) Ready(ctx context.Context) error { return s.Await(ctx, s.checkReady) }

// checkReady returns an error if the cluster is not ready at this moment.
func (s *system) checkReady(ctx context.Context) error {
	nodes := s.Members()
	leader := uint64(0)
	for _, n := range nodes {
		status, err := s.askMember(ctx, n, len(nodes))
		if err != nil {
			return deploy.NotReady(n, err)
		}
		if leader == 0 {
			leader = status.Leader
			s.SetVersion("etcd", status.Version)
		}
		if leader != status.Leader {
			return deploy.NotReady(n, errors.New("it follows another leader"))
		}
	}
	return nil
}

func (s *system) askMember(ctx context.Context, node string, members int) (*pb.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, deploy.AskTimeout)
	defer cancel()
	c, err := s.connect(ctx, node)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	status, err := c.maintenance.Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return nil, fmt.Errorf("ask for its status: %w", err)
	}
	if status.Leader == 0 || len(status.Errors) > 0 {
		return nil, fmt.Errorf("no leader, or worse: %s", strings.Join(status.Errors, "; "))
	}
	list, err := c.cluster.MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
	if err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	if len(list.Members) != members {
		return nil, fmt.Errorf("it knows %d members, want %d", len(list.Members), members)
	}
	if _, err := c.kv.Get(ctx, "ready"); err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	return status, nil
}

// primaries returns the members that believe that they are the
// leader. Members that do not answer are left out.
func (s *system) primaries(ctx context.Context) ([]string, error) {
	return s.FindNodes(ctx, s.Members(), s.leads)
}

func (s *system) leads(ctx context.Context, node string) bool {
	c, err := s.connect(ctx, node)
	if err != nil {
		return false
	}
	defer c.Close()
	status, err := c.maintenance.Status(ctx, &pb.StatusRequest{})
	return err == nil && status.Leader != 0 && status.Leader == status.Header.MemberId
}
