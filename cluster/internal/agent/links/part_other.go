//go:build !linux

package links

import (
	"net"
	"time"

	"github.com/capstan-dev/capstan/internal/agent"
)

// New returns a part that supports no faults. Agents only run in containers, on
// Linux.
func New() agent.Part { return unsupported{} }

type unsupported struct{}

func (unsupported) Verbs() map[string]agent.Verb { return nil }
func (unsupported) Heal() error                  { return nil }
func (unsupported) Close() error                 { return nil }

// Clock returns a monotonic time in nanoseconds, for this process only.
func Clock() int64 { return int64(time.Since(start)) }

var start = time.Now()

// enlargeBuffer does nothing, because only agents need it.
func enlargeBuffer(*net.UDPConn) {}
