package verdict

import (
	"context"
	"errors"
	"runtime"
	"runtime/metrics"
	"time"
)

// ErrMemory means that the search needs more than Settings.Memory.
var ErrMemory = errors.New("the memory ran out")

func heapBytes() int64 { return readMetric("/memory/classes/heap/objects:bytes") }

func readMetric(name string) int64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// watchHeap calls exhaust when the live heap is more than limit above base. Only
// a measurement sees the memory that the states of a model refer to.
func watchHeap(ctx context.Context, base, limit int64, exhaust context.CancelCauseFunc) {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for live := int64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := heapBytes()
		base = min(base, now) // it may have included garbage
		if now-base <= limit || now-live <= limit/4 {
			continue
		}
		runtime.GC()
		live = readMetric("/gc/heap/live:bytes")
		if live-base > limit {
			exhaust(ErrMemory)
			return
		}
	}
}
