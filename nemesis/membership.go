package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
)

// Remove returns the fault kind that removes nodes from the system.
func Remove() Kind {
	return memberKind(Kind{Name: "remove", Doc: "remove nodes from the system; add them again at the heal, with empty disks",
		Needs: Members, Effects: ChangesMembers}, nodesParam("of", ""))
}

// Replace returns the fault kind that removes nodes and immediately adds them
// again.
func Replace() Kind {
	return memberKind(Kind{Name: "replace", Doc: "remove nodes from the system and add them again at once, with empty disks",
		Needs: Members, Effects: ChangesMembers}, nodesParam("of", ""))
}

// Transfer returns the fault kind that hands the primary's role to another
// node.
func Transfer() Kind {
	return memberKind(Kind{Name: "transfer", Doc: "hand the primary's role to another node, as an operator does",
		Needs: Handover, Effects: ChangesPrimary}, nodesParam("to", "non-primary"))
}

// Upgrade returns the fault kind that changes the image of nodes one by one.
func Upgrade() Kind {
	return memberKind(Kind{Name: "upgrade",
		Doc:   "restart the servers from another image, one node after the other; the heal restores the original image",
		Needs: Images, Effects: StopsServer | LeavesTraces}, textParam("image", "IMAGE", ""), nodesParam("of", "all"))
}

func memberKind(k Kind, params ...Param) Kind {
	name, needs := k.Name, k.Needs
	k.Params = params
	k.make = func(text string, v values) (Fault, error) {
		f := member{name: text, kind: name, needs: needs, spec: v.nodes("of"), image: v.text("image")}
		if name == "transfer" {
			f.spec = v.nodes("to")
		}
		if name == "upgrade" && f.image == "" {
			return nil, errors.New("want the image to upgrade to")
		}
		return f, nil
	}
	return k
}

type member struct {
	name, kind string
	needs      Powers
	spec       nodeSpec
	image      string
}

func (f member) Name() string { return f.name }

func (f member) Applicable(c *cluster.Cluster) error {
	if c.Members == nil {
		return missingInterface(c, "Members", "cannot change its members")
	}
	if f.needs.check(c) != nil {
		return fmt.Errorf("the target does not support %s", f.kind)
	}
	return f.spec.check(c)
}

// Resolve implements Fault.
func (f member) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error) {
	among := *c
	if f.spec.isWord(c.Nodes) {
		among.Nodes = c.ServingNodes() // other nodes, e.g. of a configuration store, have their own membership
	}
	nodes, err := f.spec.chooseNodes(ctx, &among, rng, before)
	if err != nil {
		return Action{}, err
	}
	a := Action{Fault: f.name, Nodes: nodes}
	switch f.kind {
	case "remove":
		a.Removes = true
		a.Do = func(ctx context.Context) (string, bool, error) { return removeNodes(ctx, c, nodes) }
		a.Check = func(ctx context.Context) (string, bool, error) { return checkMembers(ctx, c, nodes, false) }
		a.Undo = func(ctx context.Context) (string, bool, error) { return addNodes(ctx, c, nodes) }
	case "replace":
		r := &replacement{c: c, nodes: nodes}
		a.Do, a.Undo = r.replaceNodes, r.finish
	case "transfer":
		a.Nodes = nodes[:1]
		a.Do = func(ctx context.Context) (string, bool, error) { return transferPrimary(ctx, c, nodes[0]) }
		a.Undo = func(context.Context) (string, bool, error) { return "the new primary keeps its role", true, nil }
	case "upgrade":
		a.Do = func(ctx context.Context) (string, bool, error) { return upgradeNodes(ctx, c, nodes, f.image) }
		a.Undo = func(ctx context.Context) (string, bool, error) { return upgradeNodes(ctx, c, nodes, "") }
	}
	return a, nil
}

// condition asks the system whether a change has taken effect.
type condition func() (seen string, so bool, err error)

// confirmDone returns nil if a change took effect. If the change failed, it
// asks the system, because perhaps only the answer was lost.
func confirmDone(failed error, done condition) error {
	if failed == nil {
		return nil
	}
	switch seen, so, err := done(); {
	case err != nil:
		return fmt.Errorf("the outcome is unknown: %w", errors.Join(failed, err))
	case !so:
		return fmt.Errorf("%w (%s)", failed, seen)
	}
	return nil
}

func removeNodes(ctx context.Context, c *cluster.Cluster, nodes []string) (string, bool, error) {
	for _, n := range nodes {
		out := func() (string, bool, error) { return checkMembers(ctx, c, []string{n}, false) }
		if err := confirmDone(c.Members.Remove(ctx, n), out); err != nil {
			return "", false, fmt.Errorf("remove %s: %w", n, err)
		}
	}
	return checkMembers(ctx, c, nodes, false)
}

func addNodes(ctx context.Context, c *cluster.Cluster, nodes []string) (string, bool, error) {
	for _, n := range nodes {
		in := func() (string, bool, error) {
			seen, in, err := checkMembers(ctx, c, []string{n}, true)
			return seen, in && isRunning(ctx, c, n), err
		}
		if _, already, err := in(); err == nil && already {
			continue // added by an earlier attempt
		}
		if err := confirmDone(c.Members.Add(ctx, n), in); err != nil {
			return "", false, fmt.Errorf("add %s: %w", n, err)
		}
	}
	return checkMembers(ctx, c, nodes, true)
}

// replacement replaces nodes one after the other.
type replacement struct {
	c     *cluster.Cluster
	nodes []string
	// done counts the replaced nodes. The field `begun` is true if the
	// next node may have been removed already.
	done  int
	begun bool
}

// replaceNodes replaces all nodes that are not replaced yet.
func (r *replacement) replaceNodes(ctx context.Context) (string, bool, error) {
	for r.done < len(r.nodes) {
		r.begun = true
		if seen, out, err := removeNodes(ctx, r.c, r.nodes[r.done:r.done+1]); err != nil || !out && r.c.Members.List != nil {
			return seen, false, err
		}
		if seen, in, err := r.addBack(ctx); err != nil || !in {
			return seen, false, err
		}
	}
	return checkMembers(ctx, r.c, r.nodes, true)
}

// finish adds the node that a failed replacement may have removed.
func (r *replacement) finish(ctx context.Context) (string, bool, error) {
	if r.begun {
		if seen, in, err := r.addBack(ctx); err != nil || !in {
			return seen, false, err
		}
	}
	seen, in, err := checkMembers(ctx, r.c, r.nodes, true)
	return seen, in || r.c.Members.List == nil, err
}

// addBack adds the node that is being replaced, unless it is a running member. If
// the system does not list its members, addBack relies on the answer to the
// addition.
func (r *replacement) addBack(ctx context.Context) (string, bool, error) {
	seen, in, err := addNodes(ctx, r.c, r.nodes[r.done:r.done+1])
	if err != nil || !in && r.c.Members.List != nil {
		return seen, false, err
	}
	r.begun = false
	r.done++
	return seen, true, nil
}

// checkMembers asks the system for its members, and returns them as a text. It
// also returns whether all given nodes are members (if `want` is true), or
// whether none of them is (if `want` is false).
func checkMembers(ctx context.Context, c *cluster.Cluster, nodes []string, want bool) (string, bool, error) {
	if c.Members.List == nil {
		return "the target does not list its members", false, nil
	}
	all, err := c.Members.List(ctx)
	if err != nil {
		return "", false, fmt.Errorf("list members: %w", err)
	}
	right := true
	for _, n := range nodes {
		right = right && slices.Contains(all, n) == want
	}
	return "the members are " + strings.Join(all, ", "), right, nil
}

// transferPrimary hands over the primary's role, and then asks which node has
// it. If the system cannot reach the old primary, the old primary may still
// consider itself primary, too.
func transferPrimary(ctx context.Context, c *cluster.Cluster, to string) (string, bool, error) {
	leads := func() (string, bool, error) {
		now, err := c.Primaries(ctx)
		if err != nil {
			return "", false, fmt.Errorf("ask for the primary: %w", err)
		}
		return "primary: " + strings.Join(now, ", "), slices.Contains(now, to), nil
	}
	if err := confirmDone(c.Members.Transfer(ctx, to), leads); err != nil {
		return "", false, fmt.Errorf("transfer to %s: %w", to, err)
	}
	return leads()
}

// upgradeNodes upgrades one node after the other.
func upgradeNodes(ctx context.Context, c *cluster.Cluster, nodes []string, image string) (string, bool, error) {
	var seen []string
	for _, n := range nodes {
		if err := c.Members.Upgrade(ctx, n, image); err != nil {
			return strings.Join(seen, ", "), false, fmt.Errorf("upgrade %s: %w", n, err)
		}
		what := image
		if what == "" {
			what = "its own image"
		}
		seen = append(seen, fmt.Sprintf("%s runs %s", n, what))
	}
	return strings.Join(seen, ", "), true, nil
}
