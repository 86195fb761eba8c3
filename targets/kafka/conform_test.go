package kafka_test

import (
	"testing"

	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/targets/kafka"
	"github.com/capstan-dev/capstan/targets/targettest"
)

func TestConform(t *testing.T) { targettest.Run(t, kafka.Target{}, "cluster") }

func TestConformProducers(t *testing.T) {
	testneeds.Asked(t, testneeds.Night)
	for _, producer := range []string{"idempotent", "transactional"} {
		t.Run(producer, func(t *testing.T) { targettest.Run(t, kafka.Target{}, "cluster", "producer="+producer) })
	}
}

func TestConformOldRelease(t *testing.T) {
	testneeds.Asked(t, testneeds.Night)
	targettest.Run(t, kafka.Target{}, "cluster", "version=3.9", "producer=transactional")
}
