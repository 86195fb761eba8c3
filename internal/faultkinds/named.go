package faultkinds

import (
	"slices"
	"sync"

	"github.com/capstan-dev/capstan/nemesis"
)

// Named returns the kinds that topologies and claims list by name. If a list leaves one
// of them out, that is on purpose.
//
// Do not add a new kind here. Existing lists could not have named it, so it is matched
// by its needs and effects instead.
func Named() []nemesis.Kind { return slices.Clone(named()) }

// named never changes. It is built once, because the search for a stronger promise asks
// for thousands of claims.
var named = sync.OnceValue(func() []nemesis.Kind {
	return []nemesis.Kind{
		nemesis.Partition(), nemesis.Isolate(), nemesis.Machine(), nemesis.Clients(),
		nemesis.Delay(), nemesis.Loss(), nemesis.Duplicate(), nemesis.Reorder(), nemesis.Corrupt(), nemesis.Rate(),
		nemesis.Kill(), nemesis.Delete(), nemesis.Stop(), nemesis.Pause(), nemesis.Suspend(), nemesis.Crash(),
		nemesis.Storm(), nemesis.Rolling(), nemesis.Rekill(),
		nemesis.Clock(), nemesis.Jump(), nemesis.Strobe(), nemesis.Drift(),
		nemesis.DiskFull(), nemesis.DiskReadOnly(), nemesis.DiskSlow(), nemesis.DiskError(), nemesis.DiskDamage(),
		nemesis.CPU(), nemesis.Memory(),
		nemesis.Remove(), nemesis.Replace(), nemesis.Transfer(), nemesis.Upgrade(), nemesis.Mix(),
	}
})

// Find returns the first kind with the name.
func Find(kinds []nemesis.Kind, name string) (nemesis.Kind, bool) {
	i := slices.IndexFunc(kinds, func(k nemesis.Kind) bool { return k.Name == name })
	if i < 0 {
		return nemesis.Kind{}, false
	}
	return kinds[i], true
}

// Names returns the names of the kinds that fit.
func Names(kinds []nemesis.Kind, fits func(nemesis.Kind) bool) (names []string) {
	for _, k := range kinds {
		if fits(k) {
			names = append(names, k.Name)
		}
	}
	return slices.Clip(names) // callers append to it
}

// Within returns the names of the Named kinds that need some of these powers, and no others.
func Within(p nemesis.Powers) []string {
	return Names(named(), func(k nemesis.Kind) bool { return Needs(k) != 0 && Needs(k)&^p == 0 })
}

// With returns the names of the Named kinds that have one of these effects.
func With(e nemesis.Effects) []string {
	return Names(named(), func(k nemesis.Kind) bool { return effects(k)&e != 0 })
}

// Disturbing returns the names of the Named kinds that may leave a replica behind, or
// move a leader: all but those that only cut clients off.
func Disturbing() []string { return With(^nemesis.CutsClients) }

// Set looks up the kinds of a catalog by name. It also knows the Named kinds, even if
// the catalog lacks them or the Set is zero.
type Set struct {
	known []nemesis.Kind
	// unnamed are matched by their needs and effects: the new kinds, and those that only
	// Kubernetes has, because the lists of topologies and claims are written for Docker.
	unnamed []nemesis.Kind
}

// NewSet returns the Set for the kinds of a catalog.
func NewSet(kinds []nemesis.Kind) Set {
	s := Set{known: kinds}
	for _, k := range kinds {
		if _, found := Find(named(), k.Name); !found || k.Needs&OnlyKubernetes != 0 {
			s.unnamed = append(s.unnamed, k)
		}
	}
	return s
}

// Kind returns the kind with the name, or a kind without needs and effects.
func (s Set) Kind(name string) nemesis.Kind {
	if k, found := Find(s.known, name); found {
		return k
	}
	k, _ := Find(named(), name)
	return k
}

// Unnamed returns the names of the kinds that count by their needs and effects.
func (s Set) Unnamed() []string { return Names(s.unnamed, func(nemesis.Kind) bool { return true }) }

// Powers returns the powers of a topology that offers these kinds.
func (s Set) Powers(offered []string) (p nemesis.Powers) {
	for _, name := range offered {
		p |= Needs(s.Kind(name))
	}
	if p&nemesis.Processes != 0 {
		p |= nemesis.Shutdown
	}
	if p&nemesis.Signals != 0 && p&nemesis.Limits != 0 { // only real processes in Docker have both
		p |= nemesis.Threads
	}
	return p
}

// Missing returns the powers that a kind needs, and that a topology with the offered kinds lacks.
func (s Set) Missing(offered []string, k nemesis.Kind) nemesis.Powers {
	return Needs(k) &^ s.Powers(offered)
}

// Offered takes the faults that a topology lists. It adds each unnamed kind for which
// the topology has all powers.
func (s Set) Offered(names []string) []string {
	return append(slices.Clip(names), Names(s.unnamed, func(k nemesis.Kind) bool {
		return !slices.Contains(names, k.Name) && s.Missing(names, k) == 0
	})...)
}

// Alike takes the faults that end a claim. It adds each unnamed candidate that has all
// effects of one of them, or that damages data.
func (s Set) Alike(names, candidates []string) []string {
	return append(slices.Clip(names), Names(s.unnamed, func(k nemesis.Kind) bool {
		if slices.Contains(names, k.Name) || !slices.Contains(candidates, k.Name) {
			return false
		}
		return k.Effects&nemesis.DamagesData != 0 || slices.ContainsFunc(names, func(name string) bool { return Includes(k, s.Kind(name)) })
	})...)
}
