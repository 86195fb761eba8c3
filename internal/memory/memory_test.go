package memory

import (
	"testing"
	"testing/fstest"
)

func TestAvailable(t *testing.T) {
	const machine = "MemTotal: 900 kB\nMemAvailable:   100 kB\nSwapFree: 20 kB\n"
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"not Linux": {nil, 0},
		"machine":   {map[string]string{"proc/meminfo": machine}, 120<<10 + 7},
		"no limit":  {map[string]string{"proc/meminfo": machine, "proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "max\n"}, 120<<10 + 7},
		"parent":    {map[string]string{"proc/meminfo": machine, "proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/memory.max": "5000\n"}, 5000},
		"version 1": {map[string]string{"proc/meminfo": machine, "proc/self/cgroup": "3:cpu:/x\n2:memory:/docker/x\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "6000\n"}, 6000},
	} {
		root := fstest.MapFS{}
		for path, text := range c.files {
			root[path] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := available(root, 7); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestUnderRlimit(t *testing.T) {
	const status = "VmSize:\t 1000000 kB\nVmData:\t 100000 kB\n"
	for limits, want := range map[string]int64{
		"Max data size unlimited unlimited bytes\nMax address space unlimited unlimited bytes\n":  0,
		"Max data size unlimited unlimited bytes\nMax address space 1324000000 unlimited bytes\n": 200_000_002,
		"Max data size 252400000 unlimited bytes\nMax address space 1324000000 unlimited bytes\n": 100_000_002,
		"Max data size 1000 1000 bytes\n": leastHeap,
	} {
		root := fstest.MapFS{"proc/self/status": {Data: []byte(status)}, "proc/self/limits": {Data: []byte(limits)}}
		if got := underRlimit(root, 3); got != want {
			t.Errorf("%s: got %d, want %d", limits, got, want)
		}
	}
}
