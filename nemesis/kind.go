package nemesis

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
)

// Kind is a kind of fault, such as kill. Faults of the same kind differ in
// their arguments.
type Kind struct {
	Name, Doc string
	// Params are the parameters of this kind. The first argument may be given
	// without its name: NAME:VALUE or NAME(VALUE).
	Params []Param
	// Disk is the kind of disk that the fault needs, one of plan.Disks. Disk is
	// empty if the fault works with any disk.
	Disk string
	// nodes are the names and roles of the cluster's nodes if they are known, see ForNodes.
	nodes []string
	// numbered is the number of nodes if they are named n1, n2 and so on, and
	// otherwise 0. See ForNumbered.
	numbered int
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
		what := p.What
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
