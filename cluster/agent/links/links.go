// Package links is a deprecated name of an internal package.
//
// Deprecated: It only keeps old programs working.
package links

import (
	"net/netip"

	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/internal/agent"
)

type (
	Arrival = links.Arrival
	Counts  = links.Counts
	Done    = links.Done
	Facts   = links.Facts
	Flock   = links.CanaryBatch
	Hello   = links.Hello
	Rule    = links.Rule
	Rules   = links.Rules
	Station = links.Prober
)

const (
	VerbAbort    = links.VerbAbort
	VerbCommit   = links.VerbCommit
	VerbCounters = links.VerbCounters
	VerbForget   = links.VerbForget
	VerbHello    = links.VerbHello
	VerbLoad     = links.VerbLoad
	VerbReset    = links.VerbReset
	VerbSeen     = links.VerbSeen
	VerbSend     = links.VerbSend
)

func Clock() int64    { return links.Clock() }
func New() agent.Part { return links.New() }
func NewStation(name string, at ...netip.AddrPort) (*links.Prober, error) {
	return links.NewProber(name, at...)
}
