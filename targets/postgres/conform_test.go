package postgres_test

import (
	"testing"

	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/targets/postgres"
	"github.com/capstan-dev/capstan/targets/targettest"
)

func TestConform(t *testing.T) {
	testneeds.Asked(t, testneeds.Docker)
	for _, c := range []struct {
		topology string
		levels   []string
	}{
		{topology: "single", levels: []string{"isolation=serializable"}},
		{topology: "async"},
		{topology: "sync"},
		{topology: "patroni", levels: []string{"timing=fast", "synchronous_mode=on"}},
	} {
		t.Run(c.topology, func(t *testing.T) {
			if c.topology == "async" { // sync tests the same client
				testneeds.Asked(t, testneeds.Night)
			}
			targettest.Run(t, postgres.Target{}, c.topology, c.levels...)
		})
	}
}
