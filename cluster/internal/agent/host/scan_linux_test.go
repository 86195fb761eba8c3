package host_test

import (
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/cluster/internal/agent/host"
)

// BenchmarkWatch measures how long it takes to look for new processes of a
// container among all processes of this machine.
func BenchmarkWatch(b *testing.B) {
	look := host.Watcher(strings.Repeat("0123456789abcdef", 4))
	for b.Loop() {
		must(b, look())
	}
}

// BenchmarkLook measures how long it takes to check the clock of one process.
func BenchmarkLook(b *testing.B) {
	if !host.CanPatch {
		b.Skip("not on this processor")
	}
	look, err := host.LookAtClock()
	must(b, err)
	for name, short := range map[string]bool{"known": true, "new": false} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				must(b, look(short))
			}
		})
	}
}
