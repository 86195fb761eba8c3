package lossy

import (
	"github.com/capstan-dev/capstan/cluster/internal/agent/fusefs"
)

type (
	FS     = fusefs.FS
	Faults = fusefs.Faults
)

func Mount(dir, back string) (*fusefs.FS, error) { return fusefs.Mount(dir, back) }
