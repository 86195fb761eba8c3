package targets

import (
	"slices"

	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/nemesis"
)

// NetworkFaults lists the kinds of faults on links between nodes, for
// topologies with several nodes.
func NetworkFaults() []string { return faultkinds.Within(nemesis.PeerLinks) }

// ContainerFaults lists the kinds of faults that work on every cluster in
// containers, even on a single node, if the machine supports them.
func ContainerFaults() []string { return faultkinds.Within(faultkinds.InContainers) }

// DeadlyFaults returns the kinds of faults that end server processes suddenly,
// so that they cannot save data. The last ones do it indirectly: many servers end
// themselves if they cannot write to their disk.
func DeadlyFaults() []string {
	byDisk := faultkinds.With(nemesis.RefusesWrites | nemesis.FailsDisk)
	others := slices.DeleteFunc(faultkinds.With(nemesis.EndsServer), func(name string) bool { return slices.Contains(byDisk, name) })
	return slices.Concat(others, byDisk)
}

// ClockFaults returns the kinds of faults that change the clocks of nodes.
func ClockFaults() []string { return faultkinds.With(nemesis.ShiftsClock) }

// WithKinds returns a copy of the topology that knows the new kinds of a catalog.
// The copy offers a new kind if its listed faults already use all powers that the kind
// needs. A new kind ends a claim if it has all effects of a fault in the claim's Except.
func (t Topology) WithKinds(kinds []nemesis.Kind) Topology {
	t.kinds = faultkinds.NewSet(kinds)
	t.Faults = t.kinds.Offered(t.Faults)
	for _, k := range kinds {
		if len(t.Maintenance) > 0 && t.kinds.Missing(t.Faults, k) == nemesis.Maintenance {
			t.Faults = t.kinds.Offered(append(t.Faults, k.Name))
		}
	}
	return t
}
