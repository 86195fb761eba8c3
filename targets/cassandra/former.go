package cassandra

import (
	"regexp"
	"strconv"

	"github.com/capstan-dev/capstan/internal/settings"
)

var withUnit = regexp.MustCompile(`^(\d+)(ms|s|m|h|KiB|MiB|GiB)$`)

// forRelease40 returns settings as Cassandra 4.0 takes them: with the unit in the name, and without a choice of Paxos.
func forRelease40(l settings.List) (old settings.List) {
	factors := map[string]int{"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "KiB": 1, "MiB": 1 << 10, "GiB": 1 << 20}
	for _, s := range l {
		if m := withUnit.FindStringSubmatch(s.Value); m != nil {
			n, _ := strconv.Atoi(m[1])
			n *= factors[m[2]]
			switch {
			case len(m[2]) < len("KiB"):
				s.Name += "_in_ms"
			case settings.Matches("column_index_* *_threshold *_throttle", s.Name):
				s.Name += "_in_kb"
			default:
				s.Name, n = s.Name+"_in_mb", n>>10
			}
			s.Value = strconv.Itoa(n)
		}
		if s.Name != paxosVariant {
			old = append(old, s)
		}
	}
	return old
}

// forRelease3 does the same for Cassandra 3, which lacks a timeout of capstan's tuning, and needs a window for batches.
func forRelease3(l settings.List) settings.List {
	l = l.Where(func(s settings.Setting) bool { return s.Name != "internode_tcp_user_timeout" || s.IsUsers() })
	needed := settings.Pairs("start_native_transport=true", "start_rpc=false")
	if l.Values()[levelCommitlog] == "batch" {
		needed = needed.With(settings.Pairs("commitlog_sync_batch_window_in_ms=2")...)
	}
	return needed.With(forRelease40(l)...)
}
