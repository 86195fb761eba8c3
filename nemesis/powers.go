package nemesis

import (
	"errors"
	"fmt"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
)

// Powers is a set of things that capstan can do to a cluster. A target offers each
// kind of fault for which it has all powers.
type Powers uint32

// These are the powers. A kind that needs several joins them with |.
const (
	ClientLinks Powers = 1 << iota // cut links between clients and nodes
	PeerLinks                      // cut links between nodes, of which there are several
	Traffic                        // delay, lose and change packets
	Machines                       // tell apart the machines of the nodes, of which there are several
	Pods                           // delete pods that a controller replaces
	Shutdown                       // stop servers gracefully; capstan or Kubernetes starts them again
	Processes                      // kill or stop servers, and start them at a chosen time
	Freezer                        // freeze all processes of a node
	Signals                        // suspend only the server process
	Clocks                         // shift wall clocks
	Disks                          // slow down disks, and discard their unsynced writes
	DiskErrors                     // make disks full, read-only or faulty
	Files                          // change data files
	Limits                         // limit CPU time and memory
	Members                        // remove nodes from the system, and add them
	Handover                       // hand the primary's role to another node
	Images                         // restart servers from another image
	Maintenance                    // run the tasks of an operator, like a compaction
	Threads                        // hold single threads of servers
)

// power describes one of the Powers. The field `why` is its key in Cluster.Why.
type power struct {
	is        Powers
	what, why string
	in        func(*cluster.Cluster) bool
}

func powers() []power {
	net := func(c *cluster.Cluster) bool { return c.Net != nil }
	procs := func(c *cluster.Cluster) bool { return c.Procs != nil }
	disks := func(c *cluster.Cluster) bool { return c.Disks != nil }
	return []power{
		{ClientLinks, "links to clients that capstan can cut", "Net", net},
		{PeerLinks, "links between several nodes", "Net", func(c *cluster.Cluster) bool { return net(c) && len(c.Nodes) > 1 }},
		{Traffic, "traffic that capstan can shape", "Net", net},
		{Machines, "nodes on several machines", "Machines", func(c *cluster.Cluster) bool { return c.Machines != nil }},
		{Pods, "pods that a controller replaces", "Pods", func(c *cluster.Cluster) bool { return c.Pods != nil }},
		{Shutdown, "processes that capstan can shut down", "Procs", func(c *cluster.Cluster) bool { return procs(c) || c.Pods != nil }},
		{Processes, "processes that capstan can kill and start", "Procs", procs},
		{Freezer, "processes that capstan can freeze", "Procs", procs},
		{Signals, "processes that capstan can suspend", "Procs", procs},
		{Clocks, "clocks that capstan can shift", "Clocks", func(c *cluster.Cluster) bool { return c.Clocks != nil }},
		{Disks, "disks that capstan controls", "Disks", disks},
		{DiskErrors, "disks that can fail", "Disks", disks},
		{Files, "data files on disks that capstan controls", "Disks", disks},
		{Limits, "limits on CPU and memory", "Limits", func(c *cluster.Cluster) bool { return c.Limits != nil }},
		{Members, "members that capstan can remove and add", "Members", func(c *cluster.Cluster) bool {
			return c.Members != nil && c.Members.Remove != nil && c.Members.Add != nil
		}},
		{Handover, "a primary that can hand over its role", "Members", func(c *cluster.Cluster) bool {
			return c.Members != nil && c.Members.Transfer != nil && c.Primaries != nil
		}},
		{Images, "servers that can change their image", "Members", func(c *cluster.Cluster) bool {
			return c.Members != nil && c.Members.Upgrade != nil
		}},
		{Maintenance, "tasks of maintenance", "Maintenance", func(c *cluster.Cluster) bool { return len(c.Maintenance) > 0 }},
		{Threads, "threads that capstan can hold", "HoldThread", func(c *cluster.Cluster) bool { return c.HoldThread != nil }},
	}
}

// String returns words that can follow "the fault needs".
func (p Powers) String() string {
	var all []string
	for _, one := range powers() {
		if p&one.is != 0 {
			all = append(all, one.what)
		}
	}
	if len(all) == 0 {
		return "nothing"
	}
	return strings.Join(all, ", and ")
}

// check returns an error for each power that a running cluster lacks.
func (p Powers) check(c *cluster.Cluster) error {
	var errs []error
	for _, one := range powers() {
		if p&one.is != 0 && !one.in(c) {
			errs = append(errs, missingInterface(c, one.why, "has no "+strings.TrimPrefix(one.what, "a ")))
		}
	}
	return errors.Join(errs...)
}

// powers returns what it takes to bring a cluster into this state.
func (w DesiredState) powers() (p Powers) {
	t := w.touches()
	for needed, n := range map[Powers]int{
		ClientLinks: len(t.links), Processes: len(t.procs), Clocks: len(t.clocks), Disks: len(t.disks), Limits: len(t.limit),
	} {
		if n > 0 {
			p |= needed
		}
	}
	return p
}

// cover returns an error if an action changes a part of the cluster for which p has
// no power. Otherwise targets without that part would offer the action's kind.
func (p Powers) cover(changed Powers) error {
	var errs []error
	for _, part := range []struct {
		is, by Powers
		names  string
	}{
		{ClientLinks, ClientLinks | PeerLinks | Traffic, "PeerLinks, ClientLinks or Traffic"},
		{Processes, Processes | Shutdown | Freezer | Signals, "Processes, Shutdown, Freezer or Signals"},
		{Clocks, Clocks, "Clocks"},
		{Disks, Disks | DiskErrors, "Disks or DiskErrors"},
		{Limits, Limits, "Limits"},
	} {
		if changed&part.is != 0 && p&part.by == 0 {
			errs = append(errs, fmt.Errorf("the action needs more than its kind says; want %s in the field Needs", part.names))
		}
	}
	return errors.Join(errs...)
}
