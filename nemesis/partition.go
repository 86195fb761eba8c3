package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/suggest"
)

// Partition returns the fault kind that cuts links between nodes. Without an
// argument, each partition has a random shape. If the system has a primary,
// about half of the partitions isolate the primary, because this shape finds
// the most problems.
func Partition() Kind {
	doc := "cut links between nodes: by a shape, by groups like (n1 n2 | n3 n4 n5), or by links like (n1>n2 n2<>n3); without an argument, by a random shape; "
	var words []string
	for i, s := range grudgeShapes() {
		words = append(words, s.name)
		if i > 0 {
			doc += "; "
		}
		doc += s.name + ": " + s.doc
	}
	return Kind{Name: "partition", Doc: doc + cutDoc, Params: append([]Param{shapeParam(words)}, cutParams("in", "out")...),
		Needs: PeerLinks, Effects: CutsPeers,
		make: func(name string, v values) (Fault, error) {
			p := partition{name: name, shape: v.text("shape"), cutOptions: readCut(v)}
			if p.way != "" && p.shape != "one-way" {
				return nil, errors.New("way is for one-way only")
			}
			return p, nil
		}}
}

const cutDoc = ". how: drop, answer with a reset (reject), or keep and deliver later (hold); " +
	"reset: close stale connections after the heal, so that servers reconnect at once"

// cutOptions contains the common arguments of all faults that cut links.
type cutOptions struct {
	how   cluster.Cut
	way   string
	reset bool
}

func cutParams(ways ...string) []Param {
	return []Param{wordParam("way", "", ways...), wordParam("how", "drop", "drop", "reject", "hold"), flagParam("reset")}
}

func readCut(v values) cutOptions {
	how := map[string]cluster.Cut{"drop": cluster.Drop, "reject": cluster.Reject, "hold": cluster.Hold}
	return cutOptions{how: how[v.text("how")], way: v.text("way"), reset: v.flag("reset")}
}

// checkNetwork returns an error if the network cannot cut the link l in the way
// that o.how requires.
func (o cutOptions) checkNetwork(c *cluster.Cluster, l cluster.Link) error {
	if c.Net == nil {
		return missingInterface(c, "Net", "cannot cut its network")
	}
	return c.Net.Supports(cluster.LinkState{Cut: map[cluster.Link]cluster.Cut{l: o.how}})
}

// desiredState returns the desired state in which the links are cut.
func (o cutOptions) desiredState(links []cluster.Link) DesiredState {
	cut := map[cluster.Link]cluster.Cut{}
	for _, l := range links {
		cut[l] = o.how
	}
	return DesiredState{Links: cluster.LinkState{Cut: cut}}
}

// shapeParam returns a parameter whose value is the name of a shape, some
// groups of nodes, or some links.
func shapeParam(words []string) Param {
	return Param{Name: "shape", What: "GROUP | GROUP", Words: append(slices.Clone(words), "GROUP | GROUP", "NODE>NODE ..."),
		readNodes: func(s string, nodes []string) (any, string, error) {
			if strings.Contains(s, ">") {
				links, err := parseLinks(s)
				text := linksText(links)
				return text, text, err
			}
			if !strings.Contains(s, "|") {
				if !slices.Contains(words, s) {
					return nil, "", fmt.Errorf("unknown partition %q%s; there are: %s, or groups like n1 n2 | n3, or links like n1>n2", s, suggest.Hint(s, words), strings.Join(words, ", "))
				}
				return s, s, nil
			}
			var groups []string
			seen := map[string]bool{}
			for _, g := range strings.Split(s, "|") {
				spec, err := parseNodes("group", g, nodes)
				if err != nil {
					return nil, "", err
				}
				if spec.isWord(nodes) {
					return nil, "", fmt.Errorf("group: want names of nodes or roles, got %q", g)
				}
				for _, n := range strings.Fields(string(spec)) {
					if seen[n] {
						return nil, "", fmt.Errorf("group: %s is in two groups", n)
					}
					seen[n] = true
				}
				groups = append(groups, string(spec))
			}
			text := strings.Join(groups, " | ")
			return text, text, nil
		}}
}

type partition struct {
	name, shape string
	cutOptions
}

func (p partition) Name() string { return p.name }

func (p partition) Applicable(c *cluster.Cluster) error {
	if c.Net == nil {
		return missingInterface(c, "Net", "cannot cut its network")
	}
	if len(c.Nodes) < 2 {
		return fmt.Errorf("%s needs at least 2 nodes, the cluster has %d", p.name, len(c.Nodes))
	}
	if err := p.checkNetwork(c, cluster.Link{From: c.Nodes[0], To: c.Nodes[1]}); err != nil {
		return err
	}
	if strings.Contains(p.shape, "|") {
		_, err := p.groups(c)
		return err
	}
	if strings.Contains(p.shape, ">") {
		_, err := p.links(c)
		return err
	}
	if len(p.possibleShapes(c)) > 0 {
		return nil
	}
	s := shapeNamed(p.shape)
	switch {
	case s.primaries && c.Primaries == nil:
		return missingInterface(c, "Primaries", "does not say which node is primary")
	case p.shape == "roles" && len(c.Nodes) >= s.min:
		return errors.New("all nodes have the same role")
	}
	return fmt.Errorf("%s needs at least %d nodes, the cluster has %d", p.name, s.min, len(c.Nodes))
}

func shapeNamed(name string) grudgeShape {
	for _, s := range grudgeShapes() {
		if s.name == name {
			return s
		}
	}
	return grudgeShape{min: 2}
}

// possibleShapes lists the shapes that the fault can have on this cluster.
func (p partition) possibleShapes(c *cluster.Cluster) []grudgeShape {
	var fit []grudgeShape
	for _, s := range grudgeShapes() {
		switch {
		case p.shape != "" && p.shape != s.name, p.shape == "" && !s.drawn:
		case s.primaries && c.Primaries == nil:
		case s.name == "roles" && len(byRole(c)) < 2:
		case len(c.Nodes) >= s.min:
			fit = append(fit, s)
		}
	}
	return fit
}

// Resolve implements Fault.
func (p partition) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, _ []string) (Action, error) {
	name, g, err := p.chooseLinks(ctx, c, rng)
	if err != nil && p.shape == "" {
		// There is no primary now, so choose a shape that does not need a
		// primary.
		leaderless := *c
		leaderless.Primaries = nil
		name, g, err = p.chooseLinks(ctx, &leaderless, rng)
	}
	if err != nil {
		return Action{}, err
	}
	return Action{Fault: name, Nodes: slices.Clone(g.Nodes), Words: describeCut(c.Nodes, g.Cut), Desired: p.desiredState(g.Cut), Reset: p.reset}, nil
}

// chooseLinks chooses the links to cut. chooseLinks also returns the name of
// the fault with the chosen shape, for example "partition:halves".
func (p partition) chooseLinks(ctx context.Context, c *cluster.Cluster, rng *rand.Rand) (string, Grudge, error) {
	if strings.Contains(p.shape, "|") {
		groups, err := p.groups(c)
		return p.name, separateGroups(groups), err
	}
	if strings.Contains(p.shape, ">") {
		links, err := p.links(c)
		return p.name, Grudge{Cut: links}, err
	}
	shape := drawShape(p.possibleShapes(c), rng)
	nodes := shuffled(c.Nodes, rng)
	var g Grudge
	switch {
	case shape.name == "roles":
		g = separateGroups(byRole(c))
	case shape.name == "primaries":
		claims, err := claimedPrimaries(ctx, c)
		if err != nil {
			return p.name, g, err
		}
		g = isolateEach(claims, c.Nodes)
	case shape.primaries:
		if err := primaryFirst(ctx, c, nodes); err != nil {
			return p.name, g, err
		}
		g = shape.make(nodes, rng)
	case shape.name == "one-way" && p.way != "":
		g = oneWay(nodes, p.way == "in")
	default:
		g = shape.make(nodes, rng)
	}
	name := p.name
	if p.shape == "" {
		name = withFirst(name, shape.name)
	}
	return name, g, nil
}

// withFirst adds arg as the first argument to the text of a fault. This text
// must not have a value for the first argument yet.
func withFirst(name, arg string) string {
	if kind, rest, ok := strings.Cut(name, "("); ok {
		return kind + "(" + arg + ", " + rest
	}
	return name + ":" + arg
}

// drawShape picks a random shape. If there is a primary, the shape "primary" is
// as likely as all other shapes together.
func drawShape(shapes []grudgeShape, rng *rand.Rand) grudgeShape {
	i := slices.IndexFunc(shapes, func(s grudgeShape) bool { return s.name == "primary" })
	if i >= 0 && rng.IntN(2) == 0 {
		return shapes[i]
	}
	return shapes[rng.IntN(len(shapes))]
}

// groups returns the groups of nodes in the fault's argument. A
// node that is in no group stays connected to all nodes.
func (p partition) groups(c *cluster.Cluster) ([][]string, error) {
	var groups [][]string
	seen := map[string]bool{}
	for _, g := range strings.Split(p.shape, "|") {
		nodes, err := namedNodes(c, g)
		if err != nil {
			return nil, err
		}
		for _, n := range nodes {
			if seen[n] {
				return nil, fmt.Errorf("%s is in two groups", n)
			}
			seen[n] = true
		}
		groups = append(groups, nodes)
	}
	return groups, nil
}

// byRole groups the nodes by their roles, in the order of the list `nodes`.
func byRole(c *cluster.Cluster) [][]string {
	var groups [][]string
	at := map[string]int{}
	for _, n := range c.Nodes {
		i, known := at[c.Roles[n]]
		if !known {
			i = len(groups)
			at[c.Roles[n]] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], n)
	}
	return groups
}
