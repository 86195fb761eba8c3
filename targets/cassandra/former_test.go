package cassandra

import (
	"maps"
	"testing"

	"github.com/capstan-dev/capstan/internal/settings"
)

func TestSettingsOfFormerReleases(t *testing.T) {
	now := settings.Pairs("commitlog_sync=batch", "hints_flush_period=1s", "file_cache_size=1GiB", "column_index_size=2KiB",
		"paxos_variant=v1", "internode_tcp_user_timeout=5s", "gc_warn_threshold_in_ms=7")
	want := map[string]string{"commitlog_sync": "batch", "hints_flush_period_in_ms": "1000", "file_cache_size_in_mb": "1024",
		"column_index_size_in_kb": "2", "internode_tcp_user_timeout_in_ms": "5000", "gc_warn_threshold_in_ms": "7"}
	if got := forRelease40(now).Values(); !maps.Equal(got, want) {
		t.Errorf("Cassandra 4.0 gets %v, want %v", got, want)
	}
	delete(want, "internode_tcp_user_timeout_in_ms")
	maps.Copy(want, map[string]string{"start_native_transport": "true", "start_rpc": "false", "commitlog_sync_batch_window_in_ms": "2"})
	if got := forRelease3(now).Values(); !maps.Equal(got, want) {
		t.Errorf("Cassandra 3 gets %v, want %v", got, want)
	}
}
