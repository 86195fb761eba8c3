package main

import (
	"fmt"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"syscall"
	"time"

	"github.com/capstan-dev/capstan/internal/memory"
)

// fitUnderRlimit prepares the process for `ulimit -v` and `ulimit -d`, of which Go knows nothing.
func fitUnderRlimit() {
	room := memory.UnderRlimit()
	if room == 0 {
		return
	}
	// In a build with cgo, glibc takes 64 MiB of addresses for each thread, until none are left
	// for the heap. It reads this setting only when a program starts.
	const arenas = "MALLOC_ARENA_MAX"
	if self, err := os.Executable(); err == nil && os.Getenv(arenas) == "" {
		_ = syscall.Exec(self, os.Args, append(os.Environ(), arenas+"=1")) // if that fails, there is only less room
	}
	debug.SetMemoryLimit(min(room, debug.SetMemoryLimit(-1)))
	go exitAbove(room + room/4)
}

// exitAbove ends the process with an explanation before Go ends it with a stack trace. The
// readers refuse most histories much earlier, but cannot know what a check will need.
func exitAbove(limit int64) {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	for range time.Tick(10 * time.Millisecond) {
		metrics.Read(heap)
		if heap[0].Value.Uint64() > uint64(limit) {
			fmt.Fprintf(os.Stderr, "error: the history is too large: it needs more than the %d MiB of memory that ulimit leaves; "+
				"raise the limit, or split the history by key\n", limit>>20)
			os.Exit(exitData)
		}
	}
}
