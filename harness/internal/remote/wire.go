// Package remote runs the clients of a run in pods near the nodes.
//
// The Loop of a run is in the first pod of the clients. It lets the
// other pods make some of its calls, see calls.go, but records all events itself.
// So one clock orders all calls, and one stream brings them to the harness. If this
// stream breaks, the harness has a beginning of the history without gaps: no read
// in it has seen a write that is missing.
package remote

import (
	"bytes"
	"encoding/gob"
	"net/netip"
	"runtime/debug"
	"time"

	"github.com/capstan-dev/capstan/history"
)

// The harness sends these requests to the pods.
const (
	verbSetUp     = "clients.setup"    // podSetup, answered with podSetup.Listen as it was opened
	verbExchange  = "clients.exchange" // podOrders, answered with podReport; only for the first pod
	verbSchedstat = "clients.schedule" // answered with the two times of a schedstat
)

// podSetup lets a pod build the clients of a run. It may contain secrets.
type podSetup struct {
	Program        string // see programVersion
	Plan           []byte
	Place          string
	File, State    []byte // see clientpod.Stateful
	Nodes, Serving []string
	Addresses      map[string]netip.Addr
	// The first pod connects to Others, and proves who it is by Token. Each of the
	// other pods waits for that at Listen.
	Token  string
	Others []netip.AddrPort
	Listen netip.AddrPort
}

// podOrders is the state that the harness wants.
type podOrders struct {
	Addresses map[string]netip.Addr
	Faults    int32 // how many are active
	Drive     podDrive
}

// podDrive asks for one call of RunLoad or RunFinal.
type podDrive struct {
	Number       int // counted from 1
	Limit        time.Duration
	Final        bool
	Stop, Cancel bool // the contexts have ended
}

// podReport says what has happened since the previous report.
type podReport struct {
	Now      time.Duration // on the clock of the history
	Events   []byte
	Pauses   [][2]time.Duration
	Finished int    // the number of the last drive that has ended
	Lost     string // why another pod makes no more calls
}

func encodeEvents(all []history.Event) ([]byte, error) {
	if len(all) == 0 {
		return nil, nil
	}
	var b bytes.Buffer
	err := gob.NewEncoder(&b).Encode(all)
	return b.Bytes(), err
}

func decodeEvents(b []byte) (all []history.Event, err error) {
	if len(b) > 0 {
		err = gob.NewDecoder(bytes.NewReader(b)).Decode(&all)
	}
	return all, err
}

// programVersion names this program. Another program may have other drivers and
// workloads under the same names.
func programVersion() string {
	info, known := debug.ReadBuildInfo()
	if !known {
		return "unknown"
	}
	return info.Path + " " + info.Main.Version
}
