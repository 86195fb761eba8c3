package cassandra

import "github.com/capstan-dev/capstan/cluster"

// members returns the membership changes that a ring supports.
// Nodes cannot be removed, because a ring with three nodes and three replicas
// needs every node.
func (s *system) members() *cluster.Members {
	return &cluster.Members{Upgrade: s.Upgrade}
}
