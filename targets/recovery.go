package targets

import "time"

// Recovery says what a system's manual promises about the time after a fault. The zero value
// promises the most: the system comes back after all faults, and its replicas agree in the end.
type Recovery struct {
	// Failover is the time after which the system gives up a node that is cut off, so that
	// another one takes over. It is 0 if that never happens without an operator.
	Failover time.Duration
	// Spare is how many nodes may lose their data, whichever they are, while the others must go on answering.
	Spare int
	// After the faults in OperatorAfter, the manual asks for an operator. Operator says why, with the source.
	OperatorAfter []Extent
	Operator      string
	// Repair, if set, says why replicas may differ until an operator repairs them, with the source.
	Repair string
}

// RecoveryOf returns how the system recovers at the levels and settings of a request.
func (t Topology) RecoveryOf(spec Spec) Recovery {
	if t.Recovery == nil {
		return Recovery{}
	}
	return t.Recovery(spec)
}
