package harness_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

func TestLoopUsesAWatchThatIsSetAfterStart(t *testing.T) {
	loop := &harness.Loop{
		Runtime: harness.RealTime(), Nodes: []string{"n1"}, Concurrency: 1, OpTimeout: time.Millisecond, Journal: discard{},
		Open: func(context.Context, string, int) (io.Closer, error) { return nil, io.EOF },
	}
	loop.Start()
	defer loop.Close()
	var seen atomic.Int32
	loop.Watch = func(history.Event) { seen.Add(1) }
	err := loop.Drive(t.Context(), t.Context(), gen.Limit(1, load{}.Source(workloads.Params{})))
	if err != nil || seen.Load() != 2 {
		t.Errorf("Watch saw %d events, error %v; want an invocation and its completion", seen.Load(), err)
	}
}
