package cassandra_test

import (
	"testing"

	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/targets/cassandra"
	"github.com/capstan-dev/capstan/targets/targettest"
)

func TestConform(t *testing.T) { targettest.Run(t, cassandra.Target{}, "rf3") }

func TestConformPlain(t *testing.T) {
	testneeds.Asked(t, testneeds.Night)
	targettest.Run(t, cassandra.Target{}, "rf3", "read=QUORUM", "write=QUORUM", "cas=lwt", "set=collection", "timestamps=server")
}

func TestConformFive(t *testing.T) {
	testneeds.Asked(t, testneeds.Night)
	targettest.Run(t, cassandra.Target{}, "five")
}

func TestConformDatacenters(t *testing.T) {
	testneeds.Asked(t, testneeds.Night)
	targettest.Run(t, cassandra.Target{}, "dcs", "read=LOCAL_SERIAL", "write=LOCAL_SERIAL")
}

func TestConformOldRelease(t *testing.T) {
	testneeds.Asked(t, testneeds.Night)
	targettest.Run(t, cassandra.Target{}, "rf3", "version=3.11")
}
