package nemesis

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
)

// Effects is a set of things that a fault may do to a system. A kind ends the
// promises that another kind ends if it has all effects of that kind.
type Effects uint32

// These are the effects. A kind that has several joins them with |.
const (
	CutsClients     Effects = 1 << iota // as clients does
	CutsPeers                           // as partition does
	DisturbsTraffic                     // as delay and loss do
	StopsServer                         // gracefully, as stop does
	EndsServer                          // suddenly, as kill does
	StallsServer                        // as pause and cpu do
	LosesUnsynced                       // as crash does; implies EndsServer
	ShiftsClock                         // as clock does
	SlowsDisk                           // as disk-slow does
	RefusesWrites                       // as disk-full does; implies EndsServer, because many servers then end themselves
	FailsDisk                           // as disk-error does; implies EndsServer for the same reason
	DamagesData                         // as disk-damage does; ends every promise
	ChangesMembers                      // as remove does
	ChangesPrimary                      // as transfer does

	// LeavesTraces keeps later runs from using the cluster. It ends no promise.
	// capstan assumes it for a kind without effects, and for ShiftsClock and all
	// effects from there to here. LosesUnsynced implies it if there are several nodes.
	LeavesTraces

	Maintains // as maintain does; ends no promise, and leaves no traces
)

// check returns an error if a state has an effect that is not in e. Such a fault would
// not end the promises that it should, and a system would be accused of it.
func (e Effects) check(w DesiredState) error {
	procs := func(states ...ProcessState) bool {
		return anyValue(w.Procs, func(s ProcessState) bool { return slices.Contains(states, s) })
	}
	var clients, peers bool
	for link, cut := range w.Links.Cut {
		toClients := link.From == cluster.Clients || link.To == cluster.Clients
		clients = clients || cut != cluster.Open && toClients
		peers = peers || cut != cluster.Open && !toClients
	}
	var missing []string
	for _, c := range []struct {
		happens bool
		name    string
		by      Effects // each of these says so
	}{
		{peers, "CutsPeers", CutsPeers},
		{clients, "CutsClients", CutsClients | CutsPeers},
		{len(w.Links.Shape) > 0, "DisturbsTraffic", DisturbsTraffic},
		{procs(Crashed), "LosesUnsynced", LosesUnsynced},
		{procs(Killed), "EndsServer", EndsServer | LosesUnsynced | RefusesWrites | FailsDisk},
		{procs(Stopped), "StopsServer", StopsServer | EndsServer | LosesUnsynced},
		{procs(Paused, Suspended) || len(w.Limits) > 0, "StallsServer", StallsServer},
		{len(w.Clocks) > 0, "ShiftsClock", ShiftsClock},
		{anyValue(w.Disks, func(d cluster.Disk) bool { return d.Delay > 0 }), "SlowsDisk", SlowsDisk},
		{anyValue(w.Disks, func(d cluster.Disk) bool { return d.Full || d.ReadOnly }), "RefusesWrites", RefusesWrites},
		{anyValue(w.Disks, func(d cluster.Disk) bool { return d.ReadErrors+d.WriteErrors+d.SyncErrors > 0 }), "FailsDisk", FailsDisk},
	} {
		if c.happens && e&c.by == 0 {
			missing = append(missing, c.name)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("the action does more than its kind says; want %s in the field Effects", strings.Join(missing, " | "))
	}
	return nil
}

func anyValue[V any](byNode map[string]V, fits func(V) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(byNode)), fits)
}
