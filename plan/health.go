package plan

import "time"

// Health is what a run knows about how its system gets over faults. It tells a
// system that does not come back from one that needs more time, or an operator.
type Health struct {
	// Boot is how long the cluster needed for its first start. It is 0 if that is unknown.
	Boot time.Duration `json:"boot_ns,omitempty"`
	// Failover is the time after which the system gives up a node that is cut off. It is 0
	// if there is no automatic failover, or if that is unknown.
	Failover time.Duration `json:"failover_ns,omitempty"`
	// Spare is how many nodes may lose their data while the others must go on answering.
	Spare int `json:"spare,omitempty"`
	// Serving is the number of nodes that serve clients. Watched is true if capstan sees
	// whether their servers run.
	Serving int  `json:"serving"`
	Watched bool `json:"watched,omitempty"`
	// NotReady is why the system was not ready at the end.
	NotReady string `json:"not_ready,omitempty"`
	// Vanished names an object that capstan had created before the run, like a stream, and that the system has lost.
	Vanished string `json:"vanished,omitempty"`
	// Disagreement says how replicas differ, by their own account, although they have applied the same log.
	Disagreement string `json:"disagreement,omitempty"`
	// Compared is true if the final reads were repeated for as long as they differed.
	Compared bool `json:"compared,omitempty"`
	// Operator says why the manual asks for an operator after the faults of this run.
	// Repair says why the replicas may always differ until an operator repairs them.
	Operator string `json:"operator,omitempty"`
	Repair   string `json:"repair,omitempty"`
	// Disturbed names a deed of capstan that may have left the system broken.
	Disturbed string `json:"disturbed,omitempty"`
}

// Leaders are the nodes that led a system during a run. capstan asks a real
// system about once a second, so it may miss a short change.
type Leaders struct {
	First   []string    `json:"first"`
	Changes []NewLeader `json:"changes"`
}

// NewLeader is a node that took over, and the time at which capstan saw that.
type NewLeader struct {
	At   time.Duration `json:"at_ns"`
	Node string        `json:"node"`
}
