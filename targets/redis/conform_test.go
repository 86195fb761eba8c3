package redis_test

import (
	"testing"

	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/targets/redis"
	"github.com/capstan-dev/capstan/targets/targettest"
)

func TestConform(t *testing.T) {
	testneeds.Asked(t, testneeds.Docker)
	for topology, levels := range map[string][]string{
		"single":   {"appendfsync=always", "fencing=token"},
		"sentinel": {"wait=1", "min-replicas-to-write=1"},
		"cluster":  {"fencing=token"},
		"redlock":  {"fencing=token"},
	} {
		t.Run(topology, func(t *testing.T) { targettest.Run(t, redis.Target{}, topology, levels...) })
	}
}

func TestConformOldRelease(t *testing.T) {
	testneeds.Asked(t, testneeds.Night)
	for _, topology := range []string{"sentinel", "cluster"} {
		t.Run(topology, func(t *testing.T) { targettest.Run(t, redis.Target{}, topology, "version=6.2", "fencing=token") })
	}
}
