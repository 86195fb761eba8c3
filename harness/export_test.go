package harness

import (
	"io"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness/internal/remote"
)

// ServeClientsOn is like ServeClients on a machine with its own clock.
func (c Catalog) ServeClientsOn(rt cluster.Runtime, in io.Reader, out io.Writer) error {
	return remote.Serve(c.resolveInPod, rt, in, out, io.Discard)
}
