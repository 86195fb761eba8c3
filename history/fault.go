package history

import (
	"slices"
	"strings"
	"time"
)

// FaultDetail is the value of each event of the nemesis. The history contains
// it as JSON. The nemesis writes four events for each fault:
//
//   - an Invoke event with F "start-NAME", when the injection of the fault
//     begins;
//   - an Info event with the same F, when the fault is in force or could not be
//     injected (Err has the reason);
//   - an Invoke event with F "stop-NAME", when the heal begins; it has the
//     measurements from right before the heal;
//   - an Info event with the same F, when the heal is complete.
//
// NAME is the fault without its argument, e.g. "partition".
type FaultDetail struct {
	// ID is the number of the fault in its run, counted from 1. All events of
	// one fault have the same ID.
	ID int `json:"id"`
	// Fault is the whole name, e.g. "partition:primary".
	Fault string `json:"fault"`
	// Drawn is the name with what was chosen during the injection, like the function of a
	// breakpoint. It is empty for most faults.
	Drawn string `json:"drawn,omitempty"`
	// Nodes are the nodes that the fault hits, e.g. the isolated nodes.
	Nodes []string `json:"nodes,omitempty"`
	// Cut lists the directed links [from, to] that a partition cuts.
	Cut [][2]string `json:"cut,omitempty"`
	// Sides maps each node to majority, minority or bridge.
	Sides map[string]string `json:"sides,omitempty"`
	// Proven is true if a measurement confirmed the result of a start or a
	// stop. After a start, the fault must be in force. After a stop, the fault
	// must be gone.
	Proven bool `json:"proven"`
	// Proof describes what was measured.
	Proof string `json:"proof,omitempty"`
	// State is the current state of the fault. State is empty in old histories
	// that have no states.
	State FaultState `json:"state,omitempty"`
	// Felt shows whether the fault affected the system under test. Met
	// describes the evidence, e.g. "31 writes on n1 were refused".
	Felt Felt   `json:"felt,omitempty"`
	Met  string `json:"met,omitempty"`
	// Masks lists the periods in which another fault hid this fault.
	Masks []Mask `json:"masks,omitempty"`
	// For is the length of the fault in the plan, in ns. In the history, the
	// fault lasts longer, because measurements take time.
	For time.Duration `json:"for,omitempty"`
	// Lapsed explains why the fault ended before its heal. Lapsed is empty if
	// the fault did not end early.
	Lapsed string `json:"lapsed,omitempty"`
	// Exit is set in an unplanned fault if the server ended by itself.
	Exit Exit `json:"exit,omitempty"`
	// Before describes what was measured before the injection.
	Before string `json:"before,omitempty"`
	// Links lists what happened to test packets (canaries) on the links of the
	// fault. In the last event of a fault, the packets were sent after the
	// heal. In the two events before it, they were sent while the fault was in
	// force.
	Links []LinkProof `json:"links,omitempty"`
}

// Unplanned is the first word in the name of a fault that capstan did not cause,
// e.g. "unplanned kill(n1)" if somebody else killed the server of n1.
const Unplanned = "unplanned"

// Exit is how a server ended that nobody had asked to end, and that did not lack memory.
type Exit string

// A server that ends with exit code 0 has no Exit.
const (
	ExitError  Exit = "error"  // with another exit code
	ExitSignal Exit = "signal" // by a signal that a program causes itself, like SIGSEGV or SIGABRT
)

// SideOf returns the side of a node during the fault. For a partition, this is
// the node's side of the partition, like "majority". For other faults, it is
// "hit" if the fault hits the node, and otherwise "others". It is "all" if the
// fault targets no nodes.
func (d *FaultDetail) SideOf(node string) string {
	switch {
	case node == "":
		return "all"
	case d.Sides[node] != "":
		return d.Sides[node]
	case len(d.Nodes) == 0:
		return "all"
	case slices.Contains(d.Nodes, node):
		return "hit"
	}
	return "others"
}

// FaultState is the state of a fault, from Prepared to Healed.
type FaultState string

// These are the states of a fault, in order. After Injected, a fault becomes
// InForce only if a measurement proved it. A fault becomes Healed only if a
// measurement proved that the fault was gone.
const (
	// Prepared means that the steps are known, and the state before the fault was
	// measured.
	Prepared FaultState = "prepared"
	Injected FaultState = "injected"
	InForce  FaultState = "in force"
	Healed   FaultState = "healed"
	// Masked means that this fault has no effect, because another fault has
	// already stopped the same nodes or cut the same links.
	Masked FaultState = "masked"
	// Invalid means that the fault could not be injected, ended too early, or could
	// not be healed.
	Invalid FaultState = "invalid"
	// NotProven is the result of Window.Force if the fault is not known to have
	// been in force.
	NotProven FaultState = "not proven"
)

// Felt tells whether a fault affected the system under test: by an error, a
// delay or a missing packet. The zero value means that the effect is unknown.
type Felt string

// Felt has one of these values if the effect is known.
const (
	WasFelt Felt = "felt"
	NotFelt Felt = "not felt"
)

// Mask is a period in which another fault hid this fault. By describes the
// reason, e.g. "n1 is dead".
type Mask struct {
	From time.Duration `json:"from_ns"`
	To   time.Duration `json:"to_ns"`
	By   string        `json:"by"`
}

// LinkProof compares the intended state of one link with what happened to
// canary packets on this link.
type LinkProof struct {
	From string `json:"from"`
	To   string `json:"to"`
	// Want is the intended state, e.g. "drop", "open", or "delay 50ms ± 10ms, loss
	// 10 %".
	Want string `json:"want"`
	// Open is true if at least one canary arrived.
	Open bool `json:"open"`
	// Sent, Arrived and the following fields count canaries. All these fields
	// are 0 if the test only asked whether the link is open.
	Sent       int `json:"sent,omitempty"`
	Arrived    int `json:"arrived,omitempty"`
	Duplicates int `json:"duplicates,omitempty"`
	Reordered  int `json:"reordered,omitempty"`
	Corrupted  int `json:"corrupted,omitempty"`
	// P50 and P99 are one-way latencies.
	P50 time.Duration `json:"p50_ns,omitempty"`
	P99 time.Duration `json:"p99_ns,omitempty"`
}

// Kind returns the fault's name without its arguments, as in the names of its
// events.
func (d FaultDetail) Kind() string {
	if i := strings.IndexAny(d.Fault, ":( "); i >= 0 {
		return d.Fault[:i]
	}
	return d.Fault
}

// Window is one fault, as the history records it.
type Window struct {
	FaultDetail
	// Begin is the time when the injection began. Start is the time when the
	// fault was in force. Stop is the time when the heal began. End is the time
	// when the heal was complete. If a fault was never healed, Stop and End are
	// the end of the history.
	Begin, Start, Stop, End time.Duration
	// Last is the measurement right before the heal. After is the measurement
	// at the end of the heal. Both fields are zero if the history does not
	// contain these measurements.
	Last, After FaultDetail
	// Events are the indexes of the events that describe the fault.
	Events []int
	// StartErr and StopErr are the errors of the injection and of the heal.
	StartErr, StopErr string
	// Healed is true if the heal was recorded and proven.
	Healed bool
	// Started is true if the injection was completed, successfully or not. Stopped
	// is true if the heal at least began.
	Started, Stopped bool
	// Foreign is true if another tool's nemesis wrote the events. Such events
	// do not show whether the fault was proven.
	Foreign bool
}

// Force summarizes a fault as InForce, Masked or NotProven. The result is
// InForce if at least one measurement proved that the fault was in force.
func (w *Window) Force() FaultState {
	if w.StartErr != "" || !w.Started || w.After.Lapsed != "" {
		return NotProven
	}
	measured := []FaultDetail{w.FaultDetail}
	if w.Last.State != "" {
		measured = append(measured, w.Last)
	}
	force := Masked
	for _, d := range measured {
		switch {
		case d.Proven:
			force = InForce
		case d.State != Masked:
			return NotProven
		}
	}
	return force
}
