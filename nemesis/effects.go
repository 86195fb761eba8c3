package nemesis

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

	// LeavesTraces keeps later runs from using the cluster, and has no influence on
	// promises. Only faults whose effects are all among CutsClients to LosesUnsynced,
	// and that have at least one, need to say so. For others, capstan assumes it.
	LeavesTraces
)
