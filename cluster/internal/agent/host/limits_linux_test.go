package host_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/cluster/internal/agent/host"
)

// TestLimits checks limits in both versions of control groups. Only limits
// below the original ones may come into force. The heal must restore the
// original values, even if the next agent does it.
func TestLimits(t *testing.T) {
	id := strings.Repeat("0123456789abcdef", 4)
	for name, tt := range map[string]struct {
		lines string
		files map[string]string
		want  map[string]string // with limits of 0.25 CPUs and 100 MB
	}{
		"second": {
			lines: "0::/system.slice/docker-" + id + ".scope/inner\n",
			files: map[string]string{"system.slice/docker-ID.scope/cpu.max": "max 50000", "system.slice/docker-ID.scope/memory.max": "536870912", "system.slice/docker-ID.scope/memory.swap.max": "max"},
			want:  map[string]string{"system.slice/docker-ID.scope/cpu.max": "25000 100000", "system.slice/docker-ID.scope/memory.max": "100000000", "system.slice/docker-ID.scope/memory.swap.max": "0"},
		},
		"second, without swap": {
			lines: "0::/../" + id + "\n",
			files: map[string]string{"ID/cpu.max": "100000 100000", "ID/memory.max": "max"},
			want:  map[string]string{"ID/cpu.max": "25000 100000", "ID/memory.max": "100000000"},
		},
		"second, seen from another namespace": {
			lines: "0::/../../libpod-" + id + ".scope/container\n",
			files: map[string]string{"a.slice/libpod-ID.scope/cpu.max": "max 100000", "a.slice/libpod-ID.scope/memory.max": "max"},
			want:  map[string]string{"a.slice/libpod-ID.scope/cpu.max": "25000 100000", "a.slice/libpod-ID.scope/memory.max": "100000000"},
		},
		"first, in a container": {
			lines: "4:memory:/docker/outer/docker/" + id + "\n2:cpu,cpuacct:/docker/outer/docker/" + id + "\n0::/\n",
			files: map[string]string{"memory/docker/ID/memory.limit_in_bytes": "9223372036854771712", "memory/docker/ID/memory.memsw.limit_in_bytes": "9223372036854771712", "cpu,cpuacct/docker/ID/cpu.cfs_quota_us": "-1", "cpu,cpuacct/docker/ID/cpu.cfs_period_us": "50000"},
			want:  map[string]string{"memory/docker/ID/memory.limit_in_bytes": "100000000", "memory/docker/ID/memory.memsw.limit_in_bytes": "100000000", "cpu,cpuacct/docker/ID/cpu.cfs_quota_us": "25000", "cpu,cpuacct/docker/ID/cpu.cfs_period_us": "100000"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			root, ledger := t.TempDir(), filepath.Join(t.TempDir(), "ledger")
			path := func(file string) string { return filepath.Join(root, strings.ReplaceAll(file, "ID", id)) }
			for file, content := range tt.files {
				must(t, os.MkdirAll(filepath.Dir(path(file)), 0o700))
				must(t, os.WriteFile(path(file), []byte(content), 0o600))
			}
			check := func(when string, want map[string]string) {
				t.Helper()
				got := map[string]string{}
				for file := range tt.files {
					b, err := os.ReadFile(path(file))
					must(t, err)
					// A real control file would not keep the end of a longer old
					// value.
					got[file] = string(b[:min(len(b), len(want[file]))])
				}
				if !maps.Equal(got, want) {
					t.Errorf("%s: %q, want %q", when, got, want)
				}
			}
			limit, heal := host.Limiter(root, ledger, tt.lines)
			_, err := limit(host.Limits{Container: id, CPUs: 64, Memory: 1 << 50})
			must(t, err)
			must(t, heal())
			check("healed", tt.files)
			want := host.Limits{Container: id, CPUs: 0.25, Memory: 100_000_000}
			_, err = limit(want)
			must(t, err)
			check("limited", tt.want)
			_, heal = host.Limiter(root, ledger, tt.lines) // the agent died
			must(t, heal())
			check("healed by the next agent", tt.files)
		})
	}
}
