package cassandra

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/targets"
)

// replicas is the number of nodes that store each row in a datacenter. In a
// datacenter with fewer nodes, every node stores each row.
const replicas = 3

// ring describes which nodes there are, and in which datacenters they are.
type ring struct {
	names []string
	// dcs maps each datacenter to the list of its nodes.
	dcs map[string][]string
}

func newRing(spec targets.Spec) ring {
	r := ring{dcs: map[string][]string{}}
	for i, n := range docker.BareNodes(spec.Nodes) {
		dc := "dc1"
		if spec.Topology == "dcs" && i >= (spec.Nodes+1)/2 {
			dc = "dc2"
		}
		r.names = append(r.names, n.Name)
		r.dcs[dc] = append(r.dcs[dc], n.Name)
	}
	return r
}

func (r ring) datacenterOf(node string) string {
	for dc, names := range r.dcs {
		if slices.Contains(names, node) {
			return dc
		}
	}
	return ""
}

// If there are several datacenters, roles returns the datacenter of each node
// as the role of the node.
func (r ring) roles() map[string]string {
	if len(r.dcs) == 1 {
		return nil
	}
	roles := map[string]string{}
	for _, n := range r.names {
		roles[n] = r.datacenterOf(n)
	}
	return roles
}

// token returns a node's position on the ring. The nodes of a datacenter are
// evenly spread. The tokens of the second datacenter are slightly shifted.
func (r ring) token(node string) string {
	dc := r.datacenterOf(node)
	names := r.dcs[dc]
	t := new(big.Int).Lsh(big.NewInt(int64(slices.Index(names, node))), 64)
	t.Div(t, big.NewInt(int64(len(names))))
	t.Sub(t, new(big.Int).Lsh(big.NewInt(1), 63))
	if dc != "dc1" {
		t.Add(t, big.NewInt(1000))
	}
	return t.Add(t, big.NewInt(1)).String()
}

func (r ring) rackFile(node string) []byte {
	return fmt.Appendf(nil, "dc=%s\nrack=rack1\n", r.datacenterOf(node))
}

// replication returns the option for a keyspace with at most the given number
// of replicas in each datacenter.
func (r ring) replication(most int) string {
	parts := []string{"'class': 'NetworkTopologyStrategy'"}
	for _, dc := range slices.Sorted(maps.Keys(r.dcs)) {
		parts = append(parts, fmt.Sprintf("'%s': %d", dc, min(most, len(r.dcs[dc]))))
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

// levelsOverlap returns true if a read and a write at these levels always have
// a replica in common, whichever datacenters they are sent to.
func (r ring) levelsOverlap(read, write string) bool {
	for _, from := range slices.Sorted(maps.Keys(r.dcs)) {
		for _, to := range slices.Sorted(maps.Keys(r.dcs)) {
			if !r.shareReplica(r.waits(read, from), r.waits(write, to)) {
				return false
			}
		}
	}
	return true
}

// need describes how many replicas a request waits for. The field
// `total` is the number of replicas in all datacenters together. The field
// perDatacenter contains the minimum in each datacenter.
type need struct {
	total         int
	perDatacenter map[string]int
}

func (r ring) copies(dc string) int { return min(replicas, len(r.dcs[dc])) }

func (r ring) waits(level, dc string) need {
	all, of := 0, map[string]int{}
	for d := range r.dcs {
		all += r.copies(d)
	}
	switch level {
	case "ONE":
		return need{1, of}
	case "TWO":
		return need{2, of}
	case "QUORUM", serial:
		return need{all/2 + 1, of}
	case "LOCAL_ONE":
		return need{1, map[string]int{dc: 1}}
	case "LOCAL_QUORUM", localSerial:
		n := r.copies(dc)/2 + 1
		return need{n, map[string]int{dc: n}}
	case "EACH_QUORUM":
		total := 0
		for d := range r.dcs {
			of[d] = r.copies(d)/2 + 1
			total += of[d]
		}
		return need{total, of}
	case "ALL":
		for d := range r.dcs {
			of[d] = r.copies(d)
		}
		return need{all, of}
	}
	return need{} // ANY waits for no replica at all
}

// shareReplica returns true if two requests must have a replica in common. This
// is the case if the two requests together wait for more replicas than a row
// has, in total or in one datacenter.
func (r ring) shareReplica(a, b need) bool {
	all := 0
	for d := range r.dcs {
		n := r.copies(d)
		all += n
		if a.perDatacenter[d]+b.perDatacenter[d] > n {
			return true
		}
	}
	return a.total+b.total > all
}
