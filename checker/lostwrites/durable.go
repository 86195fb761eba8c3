// Package lostwrites measures what happened to the writes that a system
// acknowledged. The package counts four kinds of findings: a write was lost, a
// write reappeared after another one had replaced it, a write took effect
// twice, or two other writes replaced the same write. The package groups the
// writes by the node, the side and the phase in which they were acknowledged.
// The package gives no verdict.
//
// # Proven and possible findings
//
// A linearizable system has none of these findings. In other systems, a finding
// is proven or possible. A possible finding may simply mean that a replica
// lagged behind. If each node answers from a single replica, a proven finding
// has no such harmless explanation. But if a node asks different replicas at
// different times, a replica that lags behind can look like a resurrected or
// duplicated value. Forked values are proven even in this case. Lost values are
// proven too, at least for the time of the last reads through all nodes.
//
// # Terms
//
//   - a precedes b if a returned before b was invoked, by the times in the
//     history. If the two times are equal, a and b are concurrent.
//   - A key is quiet when its last acknowledged update has returned, its last
//     crashed update was invoked, and the last fault is healed.
//   - The final read of a node is the answered read of the key through this node
//     that began last, if it began after the key was quiet. If the history does
//     not name nodes, each process has a final read.
//   - The final state of a key is known if there is a final read through each
//     node in the history. Nodes that refuse reads, for example standbys, need none
//     (history.Readable).
//   - An acknowledged write is lost if the final state is known, each final read
//     lacks the write, and no operation saw it after the last of them began. The
//     check of the workload set has the same definition.
//
// # Registers
//
// Registers have the operations read, write and cas (compare-and-set). The
// package ignores values that were written several times. The initial value
// counts as a written value, too.
//
// Take all operations that wrote, returned or found a value v. f(v) is the time
// when the first of these operations ended. So v was certainly written by this
// time. A value u is older than v if f(u) is before the invocation of v's
// write. In this case, v certainly replaced u, or a value that had replaced u.
//
//   - Lost: a final read lacks v if it returned an older value. There is a second
//     case: all final reads returned the same value, but one of the cas operations
//     that led to this value ignored v. This cas was invoked after v was
//     acknowledged, but replaced a value older than v.
//   - Possibly lost: there are three cases. In the first case, some of the
//     final reads returned a value older than v. The other two cases happen
//     after the last operation that returned or found v. In the second case, a
//     read that had to return v returned an older value. In the third case, a
//     cas was invoked after v was acknowledged, but replaced a value older than
//     v. A read had to return v if it was invoked after v was acknowledged, and
//     no other update can have replaced v. Another update cannot have replaced
//     v if it was visible before v's write was invoked, or if it was invoked
//     after the read had returned.
//   - Resurrected: an operation returned or found a value w. A later operation
//     through the same node returned or found v, although v is older than w.
//   - Duplicated: through one node, operations returned or found v, later
//     another value w, and even later v again. In this case, nothing shows that
//     w is newer than v.
//   - Forked: two cas operations took effect, and both replaced v. So one of
//     the two operations replaced a value that the register no longer held.
//   - Possibly resurrected, possibly duplicated: the same happened, but through
//     several nodes or unknown nodes.
//
// # Sets
//
// Sets have the operations add and read. A read returns the whole set.
//
//   - Possibly lost: the element was acknowledged, and only some of the final
//     reads returned it. An element is also possibly lost if no final read
//     returned it, but a final read is missing for some node.
//   - Resurrected: through one node, a read returned the element, a later read
//     did not return it, and an even later read returned it again. Possibly
//     resurrected: the same happened, but through several nodes.
//   - Duplicated: some read returned the element several times.
//
// # Replaced writes
//
// An acknowledged write counts as lost if the final state does not include it.
// A write also counts as lost if a later write had replaced it, and this later
// write was lost too. The final reads describe the end of the history. Lost
// data may still come back after these reads.
package lostwrites

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/place"
	"github.com/capstan-dev/capstan/checker/internal/versions"
	"github.com/capstan-dev/capstan/checker/staleness"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/finalread"
)

// Options holds facts about the history that the history itself does not
// contain.
type Options struct {
	// Init is the initial value of registers as JSON. If Init is empty,
	// registers have no value at first, and reads return null.
	Init json.RawMessage
	// IgnoreNilReads leaves out reads that returned null.
	IgnoreNilReads bool
	// Deprecated: Use IgnoreNilReads.
	NilSaysNothing bool
	// Level is the consistency level of the clients' requests. Level is empty
	// if the requests used several levels.
	Level string
}

// These are the kinds of objects that can be measured.
const (
	Register = "register"
	Set      = "set"
)

// These are the kinds of findings.
const (
	Lost        = "lost"
	Resurrected = "resurrected"
	Duplicated  = "duplicated"
	Forked      = "forked"
)

// Report is the measured durability of a history.
type Report struct {
	// Level is the consistency level from the Options.
	Level string `json:"level,omitempty"`
	// Object is Register or Set.
	Object string `json:"object"`
	// All covers all acknowledged writes. Groups has the same figures for parts
	// of these writes: by phase, by fault and side, and by node.
	All    Group   `json:"all"`
	Groups []Group `json:"groups"`
	// Ambiguous is the number of values that were written several times. The
	// writes of these values are not counted.
	Ambiguous int `json:"ambiguous"`
	// Keys is the number of keys with acknowledged writes. Unsettled is the
	// number of these keys whose final state is unknown. The final state is
	// unknown if some node was not read after the key was quiet, or if a final
	// read returned an ambiguous value. No write to an unsettled key counts as
	// certainly lost.
	Keys      int `json:"keys"`
	Unsettled int `json:"unsettled_keys"`
	// Timeless is true if the history has no times.
	Timeless bool `json:"timeless,omitempty"`
	// Found lists the first few proven findings of each kind.
	Found []Finding `json:"found"`
	// Lost lists the indexes of the invocations of the writes that were lost.
	// Unseen lists the invocations of the other acknowledged writes whose
	// values nobody read.
	Lost   history.Indexes `json:"lost_events,omitempty"`
	Unseen history.Indexes `json:"unseen_events,omitempty"`
}

// Writes are grouped by these properties. The properties say when and where a
// write was acknowledged. A write that was not acknowledged can still be
// resurrected, duplicated or forked. For such a write, the time and the place
// of the invocation determine the group.
const (
	ByPhase = place.ByPhase // before the faults, during them, or after them; "run" if there are none
	BySide  = place.BySide
	ByFault = place.ByFault // one fault, and the side of the node under this fault
	ByNode  = place.ByNode
)

// Group holds the figures for the writes that share a property.
type Group struct {
	By   string `json:"by,omitempty"`
	Name string `json:"name,omitempty"`
	Counts
	// Possible counts the findings that are possible, but not certain.
	Possible Possible `json:"possible"`
}

// Counts says what happened to the writes: how many were read, lost,
// resurrected, duplicated or forked. Seen is the number of acknowledged writes
// that somebody read. For the other acknowledged writes, only the final reads
// can show whether they were lost.
type Counts struct {
	Acknowledged int `json:"acknowledged"`
	Seen         int `json:"seen"`
	Lost         int `json:"lost"`
	Resurrected  int `json:"resurrected"`
	Duplicated   int `json:"duplicated"`
	Forked       int `json:"forked"`
}

// Possible counts the writes that were possibly lost, resurrected or
// duplicated. The reason may simply be that a replica lagged behind.
type Possible struct {
	Lost        int `json:"lost"`
	Resurrected int `json:"resurrected"`
	Duplicated  int `json:"duplicated"`
}

func (c *Group) addCounts(x *Group) {
	c.Acknowledged += x.Acknowledged
	c.Seen += x.Seen
	c.Lost += x.Lost
	c.Resurrected += x.Resurrected
	c.Duplicated += x.Duplicated
	c.Forked += x.Forked
	c.Possible.Lost += x.Possible.Lost
	c.Possible.Resurrected += x.Possible.Resurrected
	c.Possible.Duplicated += x.Possible.Duplicated
}

// Finding is one write that was certainly lost, resurrected, duplicated or
// forked.
type Finding struct {
	Kind  string `json:"kind"`
	Key   string `json:"key,omitempty"`
	Value string `json:"value"`
	// Node, Side and Phase say where the write was acknowledged.
	Node  string `json:"node,omitempty"`
	Side  string `json:"side,omitempty"`
	Phase string `json:"phase,omitempty"`
	// At is the time when the write was acknowledged.
	At time.Duration `json:"at_ns"`
	// Events lists the indexes of the events in the witness, in ascending
	// order.
	Events []int  `json:"events"`
	Text   string `json:"text"`
}

const maxFound = 10 // maximum number of findings of each kind in Report.Found

// Measure returns the report for a history, in O(n (c + log n)) time if c reads
// run at once. For sets, the time is linear in the total length of the reads. ok
// is false if the object is not a register or a set. Measure returns the errors
// of history.NewTable and of the context.
func Measure(ctx context.Context, h *history.History, o Options) (r Report, ok bool, err error) {
	object := objectOf(h)
	if object == "" || history.CompletionOnly(h) {
		return r, false, nil
	}
	t, err := history.NewTable(h)
	if err != nil {
		return r, false, fmt.Errorf("measure durability: %w", err)
	}
	m := &meter{Table: t, ctx: ctx, o: o, places: place.NewIndex[Group](h), nodes: place.Nodes(h), readable: history.Readable(h), healed: finalread.Healed(h)}
	registers := &registerMeter{meter: m, byNode: make([][]versions.Observation, len(m.nodes))}
	for m.key = range t.Keys {
		m.quiet = m.healed
		readable := true
		if object == Register {
			registers.measure()
		} else {
			readable = (&setMeter{meter: m}).measure()
		}
		if err := ctx.Err(); err != nil || !readable {
			return r, false, err
		}
	}
	m.r.Level, m.r.Object, m.r.Timeless = o.Level, object, h.Timeless()
	return m.report(), true, nil
}

// objectOf returns Register or Set, or "" if the history has other operations.
func objectOf(h *history.History) string {
	if staleness.Registers(h) {
		return Register
	}
	adds, reads := false, false
	for i := range h.Events {
		switch e := &h.Events[i]; {
		case e.Process < 0:
		case e.F == "add":
			adds = true
		case e.F == "read":
			reads = true
		default:
			return ""
		}
	}
	if adds && reads {
		return Set
	}
	return ""
}
