package redis

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/capstan-dev/capstan/targets/deploy"
)

// Ready implements targets.System. Ready waits until every server answers and
// has loaded its data, and every replica follows its primary. The nodes that
// decide about a failover must also know this state. These nodes are the
// sentinels, or all nodes of a Redis Cluster.
func (s *system) Ready(ctx context.Context) error {
	return s.Await(ctx, func(ctx context.Context) error {
		switch s.Spec.Topology {
		case sentinel:
			return s.checkSentinel(ctx)
		case sharded:
			return s.checkCluster(ctx)
		}
		return s.checkServers(ctx)
	})
}

// serverInfo returns the fields of INFO.
func (s *system) serverInfo(ctx context.Context, node string) (map[string]string, error) {
	text, err := redis.String(s.askNode(ctx, node, command{"INFO"}))
	if err != nil {
		return nil, err
	}
	return parseFields(text), nil
}

// parseFields parses lines of the form "name:value".
func parseFields(text string) map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			all[name] = value
		}
	}
	return all
}

// checkFields returns an error if a node's report does not have the expected
// values.
func checkFields(got map[string]string, want map[string]string) error {
	for name, w := range want {
		if got[name] != w {
			return fmt.Errorf("%s is %q, want %q", name, got[name], w)
		}
	}
	return nil
}

func (s *system) checkServers(ctx context.Context) error {
	for _, n := range s.servers() {
		i, err := s.serverInfo(ctx, n)
		if err == nil {
			err = checkFields(i, map[string]string{"loading": "0", "role": "master"})
		}
		if err != nil {
			return deploy.NotReady(n, err)
		}
		s.SetVersion("redis", i["redis_version"])
	}
	return nil
}

func (s *system) checkSentinel(ctx context.Context) error {
	servers := s.servers()
	primaries, err := s.primaries(ctx)
	if err != nil {
		return err
	}
	if len(primaries) != 1 {
		return deploy.NotReady(servers[0], fmt.Errorf("the primaries are %v, want one", primaries))
	}
	replicas := strconv.Itoa(len(servers) - 1)
	for _, n := range servers {
		want := map[string]string{"loading": "0", "role": "slave", "master_host": primaries[0], "master_link_status": "up"}
		if n == primaries[0] {
			want = map[string]string{"loading": "0", "role": "master", "connected_slaves": replicas}
		}
		i, err := s.serverInfo(ctx, n)
		if err == nil {
			err = checkFields(i, want)
		}
		if err != nil {
			return deploy.NotReady(n, err)
		}
		s.SetVersion("redis", i["redis_version"])
	}
	for i := range sentinels {
		if err := s.checkSentinelView(ctx, sentinelName(i), primaries[0], replicas); err != nil {
			return deploy.NotReady(sentinelName(i), err)
		}
	}
	return nil
}

// checkSentinelView checks that a sentinel knows all servers and all other
// sentinels.
func (s *system) checkSentinelView(ctx context.Context, node, primary, replicas string) error {
	got, err := redis.StringMap(s.askNode(ctx, node, command{"SENTINEL", "MASTER", monitorName}))
	if err == nil {
		err = checkFields(got, map[string]string{
			"ip": primary, "flags": "master", "num-slaves": replicas, "num-other-sentinels": strconv.Itoa(sentinels - 1),
		})
	}
	if err != nil {
		return err
	}
	found, err := s.replicas(ctx, node)
	if err != nil {
		return err
	}
	for _, r := range found {
		if err := checkFields(r, map[string]string{"flags": "slave", "master-link-status": "ok"}); err != nil {
			return fmt.Errorf("replica %s: %w", r["ip"], err)
		}
	}
	return nil
}

// replicas returns the replicas that a sentinel knows.
func (s *system) replicas(ctx context.Context, node string) ([]map[string]string, error) {
	answer, err := redis.Values(s.askNode(ctx, node, command{"SENTINEL", "REPLICAS", monitorName}))
	if err != nil {
		return nil, err
	}
	var all []map[string]string
	for _, a := range answer {
		m, err := redis.StringMap(a, nil)
		if err != nil {
			return nil, fmt.Errorf("read replicas: %w", err)
		}
		all = append(all, m)
	}
	return all, nil
}

// primaries asks all servers that clients use, and returns those
// that believe that they are primary. Servers that do not answer are left out.
func (s *system) primaries(ctx context.Context) ([]string, error) {
	return s.FindNodes(ctx, s.Cluster().ServingNodes(), func(ctx context.Context, node string) bool {
		answer, err := s.askNode(ctx, node, command{"ROLE"})
		return err == nil && parseRole(answer) == "master"
	})
}

// checkCluster makes the nodes of a new Redis Cluster meet, and then checks
// each node's view of the cluster.
func (s *system) checkCluster(ctx context.Context) error {
	if err := s.checkLoaded(ctx); err != nil {
		return err
	}
	if !s.formed {
		if err := s.formCluster(ctx); err != nil {
			return err
		}
		s.formed = true
	}
	nodes := s.servers()
	want := map[string]string{"cluster_state": "ok", "cluster_slots_ok": strconv.Itoa(slots), "cluster_known_nodes": strconv.Itoa(len(nodes))}
	for _, n := range nodes {
		text, err := redis.String(s.askNode(ctx, n, command{"CLUSTER", "INFO"}))
		if err == nil {
			err = checkFields(parseFields(text), want)
		}
		if err == nil {
			err = s.checkView(ctx, n)
		}
		if err != nil {
			return deploy.NotReady(n, err)
		}
	}
	if p, err := s.primaries(ctx); err != nil || len(p) != 1 {
		return deploy.NotReady(nodes[0], errors.Join(err, fmt.Errorf("the primaries of its shard are %v, want one", p)))
	}
	return nil
}

// checkLoaded checks that every node has loaded its data, and that every
// replica has its primary's data.
func (s *system) checkLoaded(ctx context.Context) error {
	for _, n := range s.servers() {
		i, err := s.serverInfo(ctx, n)
		if err == nil {
			err = checkFields(i, map[string]string{"loading": "0"})
		}
		if err == nil && i["role"] == "slave" {
			err = checkFields(i, map[string]string{"master_link_status": "up"})
		}
		if err != nil {
			return deploy.NotReady(n, err)
		}
		s.SetVersion("redis", i["redis_version"])
	}
	return nil
}

// checkView checks a node's view of the other nodes of a Redis Cluster.
func (s *system) checkView(ctx context.Context, node string) error {
	peers, err := s.peers(ctx, node)
	if err != nil {
		return err
	}
	for _, p := range peers {
		for _, bad := range []string{"fail", "handshake", "noaddr"} {
			if strings.Contains(p.flags, bad) {
				return fmt.Errorf("it finds %s %s", p.addr, p.flags)
			}
		}
		if !p.linked {
			return fmt.Errorf("it has no link to %s", p.addr)
		}
	}
	return nil
}
