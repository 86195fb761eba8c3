//go:build !linux

package pod

import (
	"errors"

	"github.com/capstan-dev/capstan/internal/agent"
)

func newSupervisor() (agent.Part, error) { return nil, errors.ErrUnsupported }

func terminate(string) error { return errors.ErrUnsupported }
