// Package host is a deprecated name of an internal package.
//
// Deprecated: It only keeps old programs working.
package host

import (
	"github.com/capstan-dev/capstan/cluster/internal/agent/host"
)

type (
	Backing   = host.Backing
	Clock     = host.Clock
	Container = host.Container
	Damage    = host.Damage
	Disk      = host.Disk
	Host      = host.Host
	Probe     = host.Probe
	Probed    = host.Probed
	Process   = host.Process
	Skew      = host.Skew
	Skewed    = host.Skewed
	Volume    = host.Volume
)

const (
	BackDir      = host.BackDir
	FUSE         = host.FUSE
	Loop         = host.Loop
	Plain        = host.Plain
	VerbClock    = host.VerbClock
	VerbContinue = host.VerbContinue
	VerbCrash    = host.VerbCrash
	VerbDamage   = host.VerbDamage
	VerbDisk     = host.VerbDisk
	VerbMount    = host.VerbMount
	VerbProbe    = host.VerbProbe
	VerbProcess  = host.VerbProcess
	VerbSkew     = host.VerbSkew
	VerbSuspend  = host.VerbSuspend
	VerbWipe     = host.VerbWipe
	VolumesDir   = host.VolumesDir
)

func New() *host.Host { return host.New() }
