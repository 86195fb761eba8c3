package mysql

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/myclient"
)

// joinTimeout is the time limit for a node to join.
const joinTimeout = 60 * time.Second

var errPrimary = errors.New("the primary cannot be removed: transfer its role first")

// members returns the membership changes that the topology
// supports.
func (s *system) members() *cluster.Members {
	m := &cluster.Members{Upgrade: s.Upgrade}
	switch s.Spec.Topology {
	case async, semisync:
		m.List, m.Remove, m.Add, m.Transfer = s.listMembers, s.remove, s.addMember, func(ctx context.Context, to string) error {
			return s.primary.HandOver(ctx, func() error { return s.transfer(ctx, to) })
		}
	case galera:
		m.List, m.Remove, m.Add = s.listGalera, s.leave, s.addMember
		s.Cluster().Why["Members.Transfer"] = "in a Galera cluster every node accepts writes"
	}
	return m
}

// listMembers returns the primary and the nodes that follow it. listMembers
// asks every node, because the primary's own list of replicas is not reliable.
// A dead replica stays in this list until the primary next sends something.
func (s *system) listMembers(ctx context.Context) ([]string, error) {
	primary := s.primary.Node()
	return s.FindNodes(ctx, s.Members(), func(ctx context.Context, node string) bool {
		var st status
		err := s.withSession(ctx, node, func(ctx context.Context, ses *myclient.Session) (err error) {
			st, err = s.status(ctx, ses)
			return err
		})
		return err == nil && (node == primary || st.of == primary && st.io == "Yes")
	})
}

// listGalera returns the nodes that are synced members of the cluster with the
// majority.
func (s *system) listGalera(ctx context.Context) ([]string, error) {
	return s.FindNodes(ctx, s.Members(), func(ctx context.Context, node string) bool {
		st, err := s.galeraStatus(ctx, node)
		return err == nil && st.status == "Primary" && st.state == "Synced"
	})
}

// remove stops a replica.
func (s *system) remove(ctx context.Context, node string) error {
	if node == s.primary.Node() {
		return fmt.Errorf("remove %s: %w", node, errPrimary)
	}
	return s.leave(ctx, node)
}

func (s *system) leave(ctx context.Context, node string) error {
	if err := s.RemoveNode(ctx, node); err != nil {
		return fmt.Errorf("remove %s: %w", node, err)
	}
	return nil
}

// addMember makes a node join again with an empty disk.
func (s *system) addMember(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	err := s.RestartEmpty(ctx, node)
	if err == nil {
		err = s.Await(ctx, func(ctx context.Context) error { return s.checkMember(ctx, node) })
	}
	if err != nil {
		return fmt.Errorf("add %s: %w", node, err)
	}
	return nil
}

// checkMember returns an error if this node is not a member. The other nodes
// are not checked.
func (s *system) checkMember(ctx context.Context, node string) error {
	if s.Spec.Topology == galera {
		st, err := s.galeraStatus(ctx, node)
		if err == nil && (st.status != "Primary" || st.state != "Synced") {
			err = fmt.Errorf("its cluster is %s, the node is %s", st.status, st.state)
		}
		return err
	}
	primary := s.primary.Node()
	if err := s.makeFollow(ctx, node, primary); err != nil {
		return err
	}
	position, err := s.askPrimary(ctx, primary)
	if err != nil {
		return deploy.NotReady(primary, err)
	}
	return s.checkReplica(ctx, node, position)
}

// restartEmpty starts a node on an empty disk.
func (s *system) restartEmpty(ctx context.Context, node string) error {
	if err := s.Procs.Kill(ctx, node); err != nil {
		return err
	}
	return s.RestartEmpty(ctx, node)
}

// transfer makes another node the primary, as an operator does. If the old
// primary answers and the new primary receives data from it, transfer stops the
// writes until the new primary has all data. If the old primary is dead or
// unreachable, the new primary is promoted with the data that it has. If the
// old primary is still alive, it remains a second primary until Ready makes it
// a replica.
func (s *system) transfer(ctx context.Context, to string) error {
	from := s.primary.Node()
	if from == to {
		return s.promote(ctx, to) // an earlier attempt may be incomplete
	}
	if err := s.withSession(ctx, to, func(ctx context.Context, ses *myclient.Session) error { return ses.Script(ctx, "DO 1") }); err != nil {
		return fmt.Errorf("transfer to %s: it does not answer: %w", to, err)
	}
	stopped := s.handOver(ctx, from, to)
	if err := s.SetPrimary(ctx, s.primary, to); err != nil {
		if stopped {
			err = errors.Join(err, s.allowWrites(ctx, from))
		}
		return fmt.Errorf("transfer to %s: %w", to, err)
	}
	if !stopped {
		s.Withdraw("capstan promoted %s, as an operator would, while %s could not hand over what it had.", to, from)
	}
	if err := s.promote(ctx, to); err != nil {
		return err
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, n := range s.Members() {
		if n == to || n == from && !stopped {
			continue
		}
		wg.Go(func() {
			// Ignore errors: if a node cannot be reached now, Ready makes it
			// follow the new primary later.
			_ = s.withSessionFor(ctx, tryTimeout, n, func(ctx context.Context, ses *myclient.Session) error { return s.followPrimary(ctx, ses, to) })
		})
	}
	return nil
}

// catchUpTimeout is the time limit for a replica to receive all data.
const catchUpTimeout = 30 * time.Second

// handOver stops the writes on a primary and waits until another node has all
// data. If that fails, handOver returns false.
func (s *system) handOver(ctx context.Context, from, to string) bool {
	err := s.CheckLink(ctx, from, to)
	if err == nil {
		err = s.withSessionFor(ctx, catchUpTimeout, from, func(ctx context.Context, old *myclient.Session) error {
			if err := s.waitForData(ctx, old, to); err != nil {
				return err
			}
			if err := old.Script(ctx, "SET GLOBAL read_only = 1"); err != nil {
				return err
			}
			if err := s.waitForData(ctx, old, to); err != nil {
				return errors.Join(err, s.allowWrites(ctx, from))
			}
			return nil
		})
	}
	if err != nil {
		s.Log.Info("a forced promotion", "from", from, "to", to, "why", err)
	}
	return err == nil
}

// waitForData waits until a replica has all current data of the primary. To
// find this out, waitForData first makes a write. Without a new write, each
// replica would seem to have all data.
func (s *system) waitForData(ctx context.Context, old *myclient.Session, to string) error {
	if err := old.Script(ctx, "FLUSH STATUS"); err != nil { // this statement is written to the binary log
		return err
	}
	row, err := old.Row(ctx, s.dialect.position)
	if err != nil {
		return err
	}
	return s.withSessionFor(ctx, catchUpTimeout, to, func(ctx context.Context, ses *myclient.Session) error {
		for {
			has, err := ses.Row(ctx, s.dialect.caughtUp(row[0], 1))
			if err != nil || has[0] == "0" {
				return err
			}
		}
	})
}

// allowWrites makes a primary accept writes again, even if the caller has given
// up.
func (s *system) allowWrites(ctx context.Context, node string) error {
	return s.withSession(context.WithoutCancel(ctx), node, func(ctx context.Context, ses *myclient.Session) error {
		return ses.Script(ctx, "SET GLOBAL read_only = 0")
	})
}

// promoteTimeout is the time limit for a promotion. tryTimeout is the limit for
// one attempt. If a replica is connecting to an unreachable primary, it cannot
// stop before its slave_net_timeout of 4 s has passed.
const promoteTimeout, tryTimeout = time.Minute, 15 * time.Second

// promote makes a replica the primary, and returns when the node
// confirms its new role. An attempt without an answer may have succeeded partly
// or completely, so all steps can be repeated.
func (s *system) promote(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, promoteTimeout)
	defer cancel()
	err := deploy.Poll(ctx, deploy.PollEvery, func() error {
		return s.withSessionFor(ctx, tryTimeout, node, s.takeOver)
	})
	if err != nil {
		return fmt.Errorf("promote %s: it is unknown whether it will be the primary: %w", node, err)
	}
	return nil
}

// takeOver makes this node the primary, unless this node already is the
// primary. The node first applies all data that it has received.
func (s *system) takeOver(ctx context.Context, ses *myclient.Session) error {
	row, err := ses.Row(ctx, "SELECT "+myclient.IsReplica)
	if err != nil || row[0] == "0" {
		return err
	}
	if err := s.applyReceived(ctx, ses); err != nil {
		return err
	}
	statements := append([]string{}, s.dialect.forget...)
	if s.Spec.Topology == semisync {
		statements = append(statements, "SET GLOBAL "+s.dialect.semiPrimary+" = 1")
	}
	return ses.Script(ctx, append(statements, "SET GLOBAL read_only = 0")...)
}

// applyReceived makes a replica stop receiving, and waits until all received
// data is applied, so that this data is not lost.
func (s *system) applyReceived(ctx context.Context, ses *myclient.Session) error {
	if err := ses.Script(ctx, s.dialect.stopReceiving); err != nil {
		return err
	}
	tick := time.NewTicker(deploy.PollEvery)
	defer tick.Stop()
	for {
		st, err := s.status(ctx, ses)
		if err != nil || st.hasApplied() || st.sql != "Yes" {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}
