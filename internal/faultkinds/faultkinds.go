// Package faultkinds answers three questions from the Needs and Effects of a kind of
// fault: which targets offer it, what must be prepared for it, and which promises it ends.
package faultkinds

import (
	"slices"
	"time"

	"github.com/capstan-dev/capstan/nemesis"
)

// These are groups of powers.
const (
	// OnDisks are the powers over the data of a node.
	OnDisks = nemesis.Disks | nemesis.DiskErrors | nemesis.Files
	// OnProcesses are the powers over a server that capstan itself starts.
	OnProcesses = nemesis.Shutdown | nemesis.Processes | nemesis.Freezer | nemesis.Signals
	// InContainers are the powers over a single node in Docker, whatever runs in it.
	InContainers = nemesis.ClientLinks | nemesis.Traffic | OnProcesses | nemesis.Clocks | OnDisks | nemesis.Limits | nemesis.Threads
	// OnlyDocker are the powers that need the machine of a node, or replace its container.
	OnlyDocker = nemesis.Clocks | OnDisks | nemesis.Limits | nemesis.Images | nemesis.Threads
	// OnlyKubernetes are the powers that Docker lacks.
	OnlyKubernetes = nemesis.Machines | nemesis.Pods
	// ByHostAgent are the powers of the program that Cluster.Prepare starts.
	ByHostAgent = nemesis.Clocks | nemesis.Signals | nemesis.Limits | nemesis.Threads
)

// Needs returns the powers that a kind names, and those that follow from its other fields.
func Needs(k nemesis.Kind) nemesis.Powers {
	if k.Disk != "" && k.Disk != "plain" || k.Effects&nemesis.LosesUnsynced != 0 {
		return k.Needs | nemesis.Disks
	}
	return k.Needs
}

// Disk returns the kind of disk that a kind of fault needs, or "" if any will do.
func Disk(k nemesis.Kind) string {
	if k.Disk == "" && Needs(k)&(nemesis.Disks|nemesis.DiskErrors) != 0 {
		return "fuse" // it supports all faults
	}
	return k.Disk
}

// DockerOnly returns the names of the kinds that cannot work on Kubernetes, those of clocks first.
func DockerOnly(kinds []nemesis.Kind) []string {
	return slices.Concat(
		Names(kinds, func(k nemesis.Kind) bool { return Needs(k)&nemesis.Clocks != 0 }),
		Names(kinds, func(k nemesis.Kind) bool { return Needs(k)&nemesis.Clocks == 0 && Needs(k)&OnlyDocker != 0 }))
}

// effects returns what a kind does to a system, with the implied effects.
func effects(k nemesis.Kind) nemesis.Effects {
	e := k.Effects &^ nemesis.LeavesTraces
	if e&(nemesis.LosesUnsynced|nemesis.RefusesWrites|nemesis.FailsDisk) != 0 {
		e |= nemesis.EndsServer
	}
	return e
}

// Includes returns true if k does all that the other kind does. Nothing includes a
// kind that does not say what it does.
func Includes(k, other nemesis.Kind) bool {
	return effects(other) != 0 && effects(other)&^effects(k) == 0
}

// LeavesTraces returns true if a fault may change a cluster of so many nodes in a
// way that no check finds, so that no other run may use the cluster.
func LeavesTraces(k nemesis.Kind, nodes int) bool {
	harmless := nemesis.CutsClients | nemesis.CutsPeers | nemesis.DisturbsTraffic |
		nemesis.StopsServer | nemesis.EndsServer | nemesis.StallsServer | nemesis.Maintains
	if nodes == 1 { // no other node has the data that this node loses
		harmless |= nemesis.LosesUnsynced
	}
	return k.Effects == 0 || k.Effects&^harmless != 0
}

// ForTasks returns the kinds for a system with these tasks of maintenance. They refuse other tasks.
func ForTasks(kinds []nemesis.Kind, tasks []string) []nemesis.Kind {
	kinds = slices.Clone(kinds)
	for i, k := range kinds {
		if at := slices.IndexFunc(k.Params, func(p nemesis.Param) bool { return p.What == "TASK" }); at >= 0 {
			kinds[i].Params = slices.Clone(k.Params)
			kinds[i].Params[at].Words = tasks
		}
	}
	return kinds
}

// LongEnoughFor returns how long a fault must last if the system gives up a node after some
// time: then comes an election, and the new leader shall have work.
func LongEnoughFor(failover time.Duration) time.Duration {
	return (failover*3/2 + 3*time.Second).Round(time.Second)
}
