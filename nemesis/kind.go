package nemesis

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/plan"
)

// Kind is a kind of fault, such as kill. Faults of the same kind differ in
// their arguments. NewKind makes a new one. A copy of a kind may get another name.
type Kind struct {
	Name, Doc string
	// Params are the parameters of this kind. The first argument may be given
	// without its name: NAME:VALUE or NAME(VALUE).
	Params []Param
	// Needs decides which targets and engines offer the kind, and what they prepare.
	Needs Powers
	// Effects decides which promises the kind ends, and whether another run can use
	// the cluster.
	Effects Effects
	// Disk is the kind of disk that the fault needs, one of plan.Disks. If Disk is
	// empty, capstan chooses one that has the powers in Needs.
	Disk string
	// nodes are the names and roles of the cluster's nodes if they are known, see ForNodes.
	nodes []string
	// numbered is the number of nodes if they are named n1, n2 and so on, and
	// otherwise 0. See ForNumbered.
	numbered int
	// hits is the parameter that chooses the nodes, in a kind from NewKind.
	hits string
	// make builds the fault from parsed arguments.
	make func(name string, v values) (Fault, error)
	// If the arguments are faults, the function makeList replaces the function
	// `make`.
	makeList func(name string, faults []Fault) Fault
}

// ForNodes returns the kinds for a cluster whose nodes have these names and
// roles. With these kinds, a fault can also hit a node whose name is a special
// word, such as "all" or "primary".
func ForNodes(kinds []Kind, nodes []string) []Kind {
	nodes = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(nodes))), func(n string) bool { return n == "" })
	kinds = slices.Clone(kinds)
	for i := range kinds {
		kinds[i].nodes = nodes
	}
	return kinds
}

// ForNumbered returns the kinds for a cluster whose nodes are n1, n2 and so on,
// up to n. The cluster may have more nodes and roles, with other names.
func ForNumbered(kinds []Kind, n int) []Kind {
	kinds = slices.Clone(kinds)
	for i := range kinds {
		kinds[i].numbered = n
	}
	return kinds
}

// check returns an error if the program that made the kind has made a mistake.
func (k Kind) check() error {
	if k.make == nil {
		return fmt.Errorf("fault %s does not say what it does; want a kind from nemesis.NewKind, with a function", k.Name)
	}
	if k.Disk != "" && !slices.Contains(plan.Disks(), k.Disk) {
		return fmt.Errorf("fault %s needs the unknown disk %q; there are: %s", k.Name, k.Disk, strings.Join(plan.Disks(), ", "))
	}
	for i, p := range k.Params {
		if p.Name == "" || slices.ContainsFunc(k.Params[:i], func(o Param) bool { return o.Name == p.Name }) {
			return fmt.Errorf("parameter %d of fault %s has the name %q; want a name of its own", i+1, k.Name, p.Name)
		}
	}
	return nil
}

func (k Kind) hasParam(name string) bool {
	return slices.ContainsFunc(k.Params, func(p Param) bool { return p.Name == name })
}

// checkNumbers returns an error if a text names a node like n9, and the cluster
// has fewer nodes.
func (k Kind) checkNumbers(text string) error {
	if k.numbered == 0 {
		return nil
	}
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" .|>", r) }) {
		digits, found := strings.CutPrefix(word, "n")
		if i, err := strconv.Atoi(digits); found && err == nil && (i < 1 || i > k.numbered) {
			return fmt.Errorf("there is no node %s; the last one is n%d", word, k.numbered)
		}
	}
	return nil
}

// Usage returns the syntax of the kind, e.g. "kill(NODES, signal=...)".
func (k Kind) Usage() string {
	if k.makeList != nil {
		return k.Name + "(FAULT, FAULT, ...)"
	}
	if len(k.Params) == 0 {
		return k.Name
	}
	var all []string
	for i, p := range k.Params {
		what := cmp.Or(p.What, "TEXT")
		if len(p.Words) > 0 {
			what = strings.Join(p.Words, "|")
		}
		switch {
		case p.flag:
			all = append(all, p.Name)
		case i == 0:
			all = append(all, what)
		default:
			all = append(all, p.Name+"="+what)
		}
	}
	return k.Name + "(" + strings.Join(all, ", ") + ")"
}

// missingInterface returns the error for a fault that needs an interface which
// the cluster does not have. The error contains the reason from Cluster.Why.
func missingInterface(c *cluster.Cluster, name, what string) error {
	if why := c.Why[name]; why != "" {
		return fmt.Errorf("the target %s: %s", what, why)
	}
	return fmt.Errorf("the target %s", what)
}
