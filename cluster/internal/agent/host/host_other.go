//go:build !linux

package host

import (
	"github.com/capstan-dev/capstan/internal/agent"
)

// Host supports no faults on this operating system, because containers run on
// Linux.
type Host struct{}

// New returns a Host that supports no faults.
func New() *Host { return &Host{} }

// Close implements io.Closer.
func (*Host) Close() error { return nil }

// Verbs implements agent.Part.
func (*Host) Verbs() map[string]agent.Verb { return nil }

// Heal implements agent.Part.
func (*Host) Heal() error { return nil }
