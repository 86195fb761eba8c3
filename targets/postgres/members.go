package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/targets/deploy"
)

// members returns the membership changes that this deployment
// supports. Only Patroni can remove the primary.
func (s *system) members() *cluster.Members {
	m := &cluster.Members{List: s.listMembers, Upgrade: s.Upgrade}
	switch s.Spec.Topology {
	case patroni:
		return &cluster.Members{List: s.listPatroni, Remove: s.RemoveNode, Add: s.addMember, Transfer: s.transferPatroni}
	case "async", "sync":
		m.Remove, m.Add, m.Transfer = s.remove, s.addMember, func(ctx context.Context, to string) error {
			return s.primary.HandOver(ctx, func() error { return s.transfer(ctx, to) })
		}
	}
	return m
}

// joinTimeout is the time limit for copying the primary's data.
const joinTimeout = 30 * time.Second

var errPrimary = errors.New("the primary cannot be removed: there is no failover; hand over its role before")

// listMembers asks the primary which standbys stream from it.
func (s *system) listMembers(ctx context.Context) ([]string, error) {
	primary := s.primary.Node()
	row, err := s.query(ctx, primary, "capstan-members",
		"SELECT coalesce(string_agg(DISTINCT application_name, ',' ORDER BY application_name), '') FROM pg_stat_replication WHERE state = 'streaming'")
	if err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	names := []string{primary}
	if row[0] != "" {
		names = append(names, strings.Split(row[0], ",")...)
	}
	return names, nil
}

// remove stops a standby and removes its replication slot from the
// primary.
func (s *system) remove(ctx context.Context, node string) error {
	primary := s.primary.Node()
	if node == primary {
		return fmt.Errorf("remove %s: %w", node, errPrimary)
	}
	if err := s.RemoveNode(ctx, node); err != nil {
		return fmt.Errorf("remove %s: %w", node, err)
	}
	if err := s.dropSlot(ctx, primary, node); err != nil {
		return fmt.Errorf("remove %s: %w", node, err)
	}
	return nil
}

// dropSlot waits until the primary has noticed that a standby is gone, and then
// removes the standby's replication slot.
func (s *system) dropSlot(ctx context.Context, primary, node string) error {
	err := deploy.Poll(ctx, deploy.PollEvery, func() error {
		row, err := s.query(ctx, primary, "capstan-members",
			`SELECT (SELECT count(pg_drop_replication_slot(slot_name)) FROM pg_replication_slots WHERE slot_name = $1 AND NOT active),
				(SELECT count(*) FROM pg_replication_slots WHERE slot_name = $1 AND active)`, node)
		if err == nil && row[1] != "0" {
			err = errors.New("it is in use still")
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("drop its replication slot: %w", err)
	}
	return nil
}

// addMember starts a standby with an empty disk, which then copies the
// primary's data.
func (s *system) addMember(ctx context.Context, node string) error {
	if err := s.RestartEmpty(ctx, node); err != nil {
		return fmt.Errorf("add %s: %w", node, err)
	}
	if err := s.waitForJoin(ctx, node); err != nil {
		return fmt.Errorf("add %s: %w", node, err)
	}
	return nil
}

// waitForJoin waits until the node streams from the primary.
func (s *system) waitForJoin(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	if s.Spec.Topology == patroni {
		return s.joinPatroni(ctx, node)
	}
	return s.Await(ctx, func(ctx context.Context) error {
		names, err := s.listMembers(ctx)
		if err == nil && !slices.Contains(names, node) {
			err = fmt.Errorf("from the primary stream %v", names)
		}
		return err
	})
}

// nodeTime asks a node for its time.
func (s *system) nodeTime(ctx context.Context, node string) (time.Time, error) {
	row, err := s.query(ctx, node, "capstan-clock", "SELECT (extract(epoch FROM clock_timestamp()) * 1000000)::bigint")
	if err != nil {
		return time.Time{}, err
	}
	micros, err := strconv.ParseInt(row[0], 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("read time: %w", err)
	}
	return time.UnixMicro(micros), nil
}

// query reads one row from a node over a new connection.
func (s *system) query(ctx context.Context, node, name, sql string, args ...any) ([]string, error) {
	return s.queryWithin(ctx, deploy.AskTimeout, node, name, sql, args...)
}

// queryWithin does the same as query, but with the given time limit.
func (s *system) queryWithin(ctx context.Context, limit time.Duration, node, name, sql string, args ...any) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	c, err := s.connect(ctx, node, name)
	if err != nil {
		return nil, err
	}
	defer c.Close(ctx)
	return c.Row(ctx, sql, args...)
}
