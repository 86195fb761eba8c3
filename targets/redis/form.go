package redis

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/capstan-dev/capstan/targets/deploy"
)

const (
	// shards is the number of shards of a Redis Cluster. The first nodes are
	// the primaries of the shards, and the next nodes are the replicas.
	shards = 3
	// slots is the number of hash slots of a Redis Cluster.
	slots = 16384
)

// peer describes a node of a Redis Cluster as another node sees it.
type peer struct {
	id, addr, flags string
	linked          bool
}

// peers returns the nodes that a node knows, including itself.
func (s *system) peers(ctx context.Context, node string) ([]peer, error) {
	text, err := redis.String(s.askNode(ctx, node, command{"CLUSTER", "NODES"}))
	if err != nil {
		return nil, err
	}
	var all []peer
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) >= 8 {
			all = append(all, peer{id: f[0], addr: f[1], flags: f[2], linked: f[7] == "connected"})
		}
	}
	return all, nil
}

// formCluster creates a Redis Cluster from new nodes. Each node gets its own
// epoch, and each primary gets its slots. Then the nodes meet, and each replica
// is assigned to its primary. After an error, formCluster can be called again.
func (s *system) formCluster(ctx context.Context) error {
	nodes := s.servers()
	for i, n := range nodes {
		if err := s.assignSlots(ctx, i, n); err != nil {
			return deploy.NotReady(n, err)
		}
	}
	for i, n := range nodes[shards:] {
		id, err := redis.String(s.askNode(ctx, nodes[i], command{"CLUSTER", "MYID"}))
		if err == nil {
			err = s.followPrimary(ctx, n, id)
		}
		if err != nil {
			return deploy.NotReady(n, fmt.Errorf("follow %s: %w", nodes[i], err))
		}
	}
	return nil
}

// assignSlots gives a node its slots and makes it meet the first node.
func (s *system) assignSlots(ctx context.Context, i int, node string) error {
	known, err := s.peers(ctx, node)
	if err != nil || len(known) > 1 {
		return err
	}
	commands := []command{{"CLUSTER", "SET-CONFIG-EPOCH", i + 1}}
	if i < shards {
		add := command{"CLUSTER", "ADDSLOTS"} // Redis 6 has no ADDSLOTSRANGE
		for slot := i * slots / shards; slot < (i+1)*slots/shards; slot++ {
			add = append(add, slot)
		}
		commands = append(commands, add)
	}
	if i > 0 {
		commands = append(commands, command{"CLUSTER", "MEET", s.Containers.IP(s.Cluster().Nodes[0]).String(), serverPort})
	}
	for _, c := range commands {
		if _, err := s.askNode(ctx, node, c); err != nil && !strings.Contains(err.Error(), "already") {
			return err
		}
	}
	return nil
}

// followPrimary makes a node a replica as soon as the node knows the primary.
func (s *system) followPrimary(ctx context.Context, node, primary string) error {
	ctx, cancel := context.WithTimeout(ctx, formTimeout)
	defer cancel()
	return deploy.Poll(ctx, deploy.PollEvery, func() error {
		_, err := s.askNode(ctx, node, command{"CLUSTER", "REPLICATE", primary})
		return err
	})
}

const formTimeout = 20 * time.Second

// address returns the address that a node announces to its peers.
func (s *system) address(node string) string {
	i := slices.Index(s.Cluster().Nodes, node)
	return fmt.Sprintf("%s:%d", s.Containers.IP(s.Cluster().Nodes[i]), serverPort)
}
