package mysql_test

import (
	"testing"

	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/targets/mysql"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// TestConformMySQL runs MySQL instead of MariaDB. The topology semisync needs most of its dialect.
func TestConformMySQL(t *testing.T) {
	testneeds.Asked(t, testneeds.Docker)
	t.Run("semisync", func(t *testing.T) { targettest.Run(t, mysql.Target{}, "semisync", "server=mysql", "timeout=never") })
	for _, topology := range []string{"single", "async"} {
		t.Run(topology, func(t *testing.T) {
			testneeds.Asked(t, testneeds.Night)
			targettest.Run(t, mysql.Target{}, topology, "server=mysql")
		})
	}
}

func TestConform(t *testing.T) {
	testneeds.Asked(t, testneeds.Docker)
	for _, c := range []struct {
		topology string
		levels   []string
	}{
		{topology: "single"},
		{topology: "async"},
		{topology: "semisync", levels: []string{"timeout=never"}},
		{topology: "galera", levels: []string{"wsrep_sync_wait=1", "eviction=fast"}},
	} {
		t.Run(c.topology, func(t *testing.T) {
			if c.topology == "async" { // semisync tests the same client
				testneeds.Asked(t, testneeds.Night)
			}
			targettest.Run(t, mysql.Target{}, c.topology, c.levels...)
		})
	}
}
