package rabbitmq_test

import (
	"testing"

	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/targets/rabbitmq"
	"github.com/capstan-dev/capstan/targets/targettest"
)

func TestConform(t *testing.T) { targettest.Run(t, rabbitmq.Target{}, "cluster") }

func TestConformOldRelease(t *testing.T) {
	testneeds.Asked(t, testneeds.Night)
	targettest.Run(t, rabbitmq.Target{}, "cluster", "version=3.13")
}
