package external

import "github.com/capstan-dev/capstan/cluster"

// Can is the former name of Supports.
//
// Deprecated: Use Supports.
func (n *Network) Can(s cluster.LinkState) error { return n.Supports(s) }
