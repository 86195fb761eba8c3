package recorded

import (
	"runtime"
	"runtime/debug"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/memory"
)

// tuneGarbageCollector sets how often garbage is collected while a file is judged. With the
// usual setting, the collector would take most of the time for a small file, and garbage
// would double the memory for a large one. The returned function restores the old setting.
func tuneGarbageCollector(f *history.File) (reset func()) {
	const usual = 100
	percent := usual
	if f.Size() < 8<<20 {
		percent = 400
	} else if f.Size() > 512<<20 {
		percent = 10
	} else if f.Size() > 16<<20 {
		percent = 25
	}
	before := debug.SetGCPercent(percent)
	if before != usual { // the user has chosen it, or another check that is running
		debug.SetGCPercent(before)
		return func() {}
	}
	unlimit := func() {}
	if percent < usual {
		unlimit = limitHeap(memory.Available())
	}
	return func() {
		unlimit()
		debug.SetGCPercent(before)
	}
}

// collectAfterReading lets the check use the memory that the reader needed for keys and for sorting.
func collectAfterReading(h *history.History) {
	if len(h.Events) > 500_000 && (h.HasKeys || h.Sorted != "") {
		runtime.GC()
	}
}

// limitHeap lets the garbage collector run more often when the memory in use comes near a
// limit, unless it is 0 or there is a lower one. The returned function restores the old limit.
func limitHeap(bytes int64) (reset func()) {
	before := debug.SetMemoryLimit(-1)
	if bytes <= 0 || bytes/10*9 >= before {
		return func() {}
	}
	debug.SetMemoryLimit(bytes / 10 * 9)
	return func() { debug.SetMemoryLimit(before) }
}
