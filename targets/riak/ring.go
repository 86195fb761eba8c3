package riak

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/capstan-dev/capstan/targets/deploy"
)

// ring joins the nodes of a cluster to form one Riak ring. At first, each node
// has a ring of its own.
type ring struct {
	// nodes lists all nodes. The other nodes join the first node.
	nodes []string
	// name returns a node's name in the ring.
	name func(node string) string
	// askRing returns a node's view of the ring.
	askRing func(ctx context.Context, node string) (view, error)
	// admin runs an administration command of Riak on a node, and returns its
	// output. If the command fails, admin returns an error.
	admin func(ctx context.Context, node string, args ...string) (string, error)
}

// view is what one node knows about the ring.
type view struct {
	// members lists the nodes that are in the ring or have asked to
	// join.
	members []string
	// owners is the number of members with partitions.
	owners int
}

// nextStep takes the next step to form the ring. The returned error describes
// what is still missing. The error is nil only if all nodes have their
// partitions and no partition is being transferred. nextStep always checks the
// current state first. Therefore, it does not matter whether an earlier step
// has succeeded.
func (r *ring) nextStep(ctx context.Context) error {
	first := r.nodes[0]
	for _, n := range r.nodes {
		v, err := r.askRing(ctx, n)
		if err == nil && n != first && len(v.members) == 1 {
			_, err = r.admin(ctx, n, "cluster", "join", r.name(first))
		}
		if err != nil {
			return deploy.NotReady(n, err)
		}
	}
	out, err := r.admin(ctx, first, "member-status")
	if err == nil {
		err = r.commitJoins(ctx, parseMembers(out))
	}
	if err != nil {
		return deploy.NotReady(first, err)
	}
	return nil
}

// commitJoins commits the joins of all nodes, after all nodes have asked to
// join. Before this commit, no node gets partitions.
func (r *ring) commitJoins(ctx context.Context, members map[string]member) error {
	first, joining := r.nodes[0], false
	for _, n := range r.nodes {
		m, known := members[r.name(n)]
		if !known {
			return fmt.Errorf("it does not know %s yet", n)
		}
		joining = joining || m.status == "joining"
	}
	if joining {
		_, err := r.admin(ctx, first, "cluster", "plan")
		if err == nil {
			_, err = r.admin(ctx, first, "cluster", "commit")
		}
		return errors.Join(errors.New("the other nodes are joining it"), err)
	}
	for _, n := range r.nodes {
		if m := members[r.name(n)]; m.status != "valid" || m.moving() || m.share == "0.0%" {
			return fmt.Errorf("the ring is still changing: %s is %s and owns %s of it, and will own %s", n, m.status, m.share, m.planned)
		}
	}
	_, err := r.admin(ctx, first, "ringready")
	return err
}

// member is a row in the table of members.
type member struct {
	status string // joining, valid, ...
	// share is the node's current share of the ring, and planned is its future
	// share. "--" means that the share will not change.
	share, planned string
}

func (m member) moving() bool { return m.planned != "--" }

// parseMembers parses the table of members and returns its rows by the nodes'
// names.
func parseMembers(text string) map[string]member {
	members := map[string]member{}
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) >= 4 && strings.HasSuffix(f[1], "%") {
			members[strings.Trim(f[3], "'")] = member{status: f[0], share: f[1], planned: f[2]}
		}
	}
	return members
}
