// Package agent is the program that capstan runs inside containers, next to the
// nodes. The agent changes network rules, clocks and disks within milliseconds,
// and undoes all changes if the harness dies. The agent reads requests from its
// standard input, one JSON object per line, and writes answers to its standard
// output in the same way.
//
// The program is capstan itself, called as `capstan agent`. The faults are
// implemented in the packages agent/links and agent/host.
package agent

import "encoding/json"

// Request is a call of one verb. Requests are served concurrently. If the order
// matters, the sender must wait for the answer before it sends the next
// request.
type Request struct {
	ID   int             `json:"id"`
	Verb string          `json:"verb"`
	Args json.RawMessage `json:"args,omitempty"`
}

// Response answers the request with the same ID. A response with the ID 0
// reports an event.
type Response struct {
	ID    int             `json:"id,omitempty"`
	OK    json.RawMessage `json:"ok,omitempty"`
	Err   string          `json:"err,omitempty"`
	Event string          `json:"event,omitempty"`
}

// Every agent has these verbs.
const (
	// VerbLease takes a Lease. VerbLease starts the lease or changes its
	// length. Every request renews the lease.
	VerbLease = "lease"
	// VerbRenew has no arguments. The answer shows that the agent is alive.
	VerbRenew = "renew"
	// VerbKeep heals everything. Afterwards the agent runs without a lease and
	// continues after the end of its stdin.
	VerbKeep = "keep"
)

// Lease is how long an agent keeps faults in force without a request from the
// harness.
type Lease struct {
	Millis int `json:"millis"`
}

// If a request has no arguments or no answer, their type is None.
type None struct{}
