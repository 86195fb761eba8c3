package kubernetes

import "github.com/capstan-dev/capstan/cluster/internal/linknet"

// Timings returns how long each change of the links took.
func (k *Cluster) Timings() []linknet.Timing { return k.links.Timings() }
