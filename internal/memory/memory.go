// Package memory finds out how much memory this process can still get.
package memory

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"runtime"
	"strings"
)

// Available returns the bytes that the machine has free, or the limit of the process's
// container or of ulimit if that is less. The heap that the process already has counts as
// free. The result is 0 if the system does not tell.
func Available() int64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	free := available(os.DirFS("/"), int64(m.HeapSys-m.HeapReleased))
	if room := UnderRlimit(); room > 0 {
		return min(free, room)
	}
	return free
}

func available(root fs.FS, held int64) int64 {
	read := func(name string) string {
		b, _ := fs.ReadFile(root, name) // a missing file sets no limit
		return string(b)
	}
	var free int64
	for line := range strings.Lines(read("proc/meminfo")) {
		var name string
		var kB int64
		if _, err := fmt.Sscan(line, &name, &kB); err == nil && (name == "MemAvailable:" || name == "SwapFree:") {
			free += kB << 10
		}
	}
	if free == 0 {
		return 0
	}
	free += held
	for line := range strings.Lines(read("proc/self/cgroup")) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) < 3 || parts[1] != "" && parts[1] != "memory" {
			continue
		}
		file := map[string]string{"": "memory.max", "memory": "memory.limit_in_bytes"}[parts[1]]
		for group := path.Clean("/" + parts[2]); ; group = path.Dir(group) {
			var limit int64
			if _, err := fmt.Sscan(read(path.Join("sys/fs/cgroup", parts[1], group, file)), &limit); err == nil {
				free = min(free, limit)
			}
			if group == "/" {
				break
			}
		}
	}
	return free
}
