package memory

import (
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strconv"
	"strings"
)

// UnderRlimit returns the bytes that the heap may have under `ulimit -v` and `ulimit -d`,
// or 0 if there is no such limit.
func UnderRlimit() int64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return underRlimit(os.DirFS("/"), int64(m.HeapSys))
}

// underRlimit counts only two thirds of the room. These limits are about addresses, which
// Go never gives back, and it dies at once if a large slice finds no gap between the others.
func underRlimit(root fs.FS, heap int64) (least int64) {
	for limit, usage := range map[string]string{"Max address space": "VmSize:", "Max data size": "VmData:"} {
		most, limited := numberAfter(root, "proc/self/limits", limit)
		if !limited {
			continue
		}
		kB, _ := numberAfter(root, "proc/self/status", usage)
		room := max((most-kB<<10+heap)/3*2, leastHeap)
		if least == 0 || room < least {
			least = room
		}
	}
	return least
}

// leastHeap is what a process that could start has in any case.
const leastHeap = 16 << 20

// numberAfter returns the first word after a label, if that is a number.
func numberAfter(root fs.FS, file, label string) (int64, bool) {
	text, _ := fs.ReadFile(root, file) // a missing file sets no limit
	_, rest, _ := strings.Cut(string(text), label)
	var word string
	_, _ = fmt.Sscan(rest, &word)
	n, err := strconv.ParseInt(word, 10, 64)
	return n, err == nil
}
