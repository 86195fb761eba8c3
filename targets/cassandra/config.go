package cassandra

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/cqlclient"
)

// defaults has a line NAME=VALUE for each default of Cassandra 5.0, which a running server does not tell. They are
// from the line "Node configuration" that a server logs if its cassandra.yaml has only a cluster_name.
//
//go:embed defaults.txt
var defaults string

const (
	syncPeriod   = "commitlog_sync_period"
	paxosVariant = "paxos_variant"
	sizes        = "memtable_heap_space memtable_offheap_space file_cache_size key_cache_size counter_cache_size row_cache_size " +
		"networking_cache_size index_summary_capacity prepared_statements_cache_size repair_session_space"
)

// scheme describes cassandra.yaml. Timeouts and failure detection keep Cassandra's defaults.
func scheme(spec targets.Spec) settings.Scheme {
	return settings.Scheme{
		File: "cassandra.yaml", Format: settings.YAML, Canonical: canonical, Sizes: sizes, Memory: cmp.Or(spec.Memory, memory),
		InImage:  []string{"$CASSANDRA_CONF/cassandra.yaml", "/etc/cassandra/cassandra.yaml", "$CASSANDRA_HOME/conf/cassandra.yaml"},
		Defaults: settings.Pairs(levelCommitlog+"=periodic", syncPeriod+"=10s", "hinted_handoff_enabled=true", "paxos_variant=v1"),
		Tuning:   tuning(),
		Owned: []settings.Owned{
			{Why: settings.Addresses, Names: "cluster_name seed_provider listen_* rpc_address rpc_interface* broadcast_* *_port *_port_ssl"},
			{Why: settings.Folders, Names: "*_directory *_directories"},
			{Why: settings.Security, Names: "*authenticator *authenticator.* *authorizer *authorizer.* role_manager role_manager.* " +
				"*_encryption_options.* crypto_provider"},
			{Why: settings.Logs, Names: "*_logging_options.*"},
			{Why: settings.Layout, Names: "partitioner endpoint_snitch num_tokens initial_token allocate_tokens_* auto_bootstrap " +
				"start_native_transport"},
		},
		Levels: []settings.Level{
			{Name: levelHints, Values: []settings.LevelValue{
				{Value: "on", Sets: settings.Pairs("hinted_handoff_enabled=true")},
				{Value: "off", Sets: settings.Pairs("hinted_handoff_enabled=false")},
			}},
			settings.Direct(levelPaxos, paxosVariant, "v1", "v2"),
			settings.Direct(levelCommitlog, levelCommitlog, "periodic", "batch"),
		},
	}
}

func tuning() settings.List {
	return settings.Pairs(
		"partitioner=org.apache.cassandra.dht.Murmur3Partitioner", "endpoint_snitch=GossipingPropertyFileSnitch", "num_tokens=1",
		levelCommitlog+"=periodic", syncPeriod+"=10s", "auto_snapshot=false",
		// A link that was cut is used again within seconds after it healed.
		"internode_tcp_user_timeout=5s", "max_hints_delivery_threads=2", "hints_flush_period=1s",
		// A node has little memory.
		"concurrent_reads=16", "concurrent_writes=16", "concurrent_counter_writes=16",
		"memtable_heap_space=64MiB", "memtable_offheap_space=64MiB", "file_cache_size=32MiB",
		"commitlog_segment_size=8MiB", "commitlog_total_space=128MiB", "key_cache_size=8MiB", "counter_cache_size=4MiB",
	)
}

// canonical translates names from before 4.1 that have their unit in them. A server refuses a file with both names.
func canonical(name, value string) (string, string) {
	for suffix, unit := range map[string]string{"_in_ms": "ms", "_in_kb": "KiB", "_in_mb": "MiB"} {
		now, isOld := strings.CutSuffix(name, suffix)
		if _, ours := tuning().Find(now); isOld && (ours || settings.Matches(sizes+" *request_timeout column_index_size", now)) {
			return now, value + unit
		}
	}
	return name, value
}

// config returns the settings of a node's cassandra.yaml. All nodes are seeds with a fixed
// token, so that they can start in parallel. Nodes find each other by name.
func (r ring) config(l settings.List, node string) settings.List {
	l = settings.Pairs(levelCommitlog + "=periodic").With(l...)
	if l.Values()[levelCommitlog] != "periodic" { // the server would refuse it
		l = l.Where(func(s settings.Setting) bool { return s.Name != syncPeriod })
	}
	seeds := `[{class_name: org.apache.cassandra.locator.SimpleSeedProvider, parameters: [{seeds: "%s"}]}]`
	return l.With(settings.Pairs(
		"cluster_name=capstan", fmt.Sprintf(`initial_token="%s"`, r.token(node)), "seed_provider="+fmt.Sprintf(seeds, strings.Join(r.names, ",")),
		"listen_address="+node, "rpc_address=0.0.0.0", "broadcast_rpc_address="+node, fmt.Sprintf("native_transport_port=%d", port),
		"data_file_directories=[/var/lib/cassandra/data]", "commitlog_directory=/var/lib/cassandra/commitlog",
		"saved_caches_directory=/var/lib/cassandra/saved_caches", "hints_directory=/var/lib/cassandra/hints",
	)...)
}

// configuration says where the settings go, and how they are read back.
func (s *system) configuration(spec targets.Spec) *deploy.Settings {
	write := func(n docker.NodeSpec, l settings.List) {
		l = s.ring.config(l, n.Name)
		// entry.sh chooses one of the files.
		for i, form := range []settings.List{l, forRelease40(l), forRelease3(l)} {
			path := "/capstan/" + []string{"cassandra", "cassandra-4.0", "cassandra-3"}[i] + ".yaml"
			n.Server.Files = append(n.Server.Files, docker.File{Path: path, Mode: 0o644, Content: []byte(form.JSON("") + "\n")})
		}
	}
	return &deploy.Settings{Scheme: scheme(spec), Write: write, Read: s.readSettings}
}

// listSettings reads the virtual table of settings. The result is empty for a release without one.
func (s *system) listSettings(ctx context.Context, node string) (settings.Values, error) {
	values := settings.Values{}
	err := s.withSession(ctx, node, func(ctx context.Context, ses *cqlclient.Session, _ string) error {
		if s.oldProtocol.Load() {
			return nil
		}
		rows := ses.Query("SELECT name, value FROM system_views.settings").Consistency(gocql.One).IterContext(ctx)
		for name, now := "", ""; rows.Scan(&name, &now); {
			values[name] = settings.Value{Now: now}
		}
		return rows.Close()
	})
	return values, err
}

// knowsSetting returns false only if the first node answers, and does not list the setting.
func (s *system) knowsSetting(ctx context.Context, name string) bool {
	values, err := s.listSettings(ctx, s.Cluster().Nodes[0])
	_, listed := values[name]
	return listed || err != nil
}

// readSettings returns what a node lists. A server refuses to start with an unknown setting, but the table
// lacks some nested ones, and has lists in a form of its own.
func (s *system) readSettings(ctx context.Context, node string, written settings.List) (settings.Values, error) {
	values, err := s.listSettings(ctx, node)
	if _, listed := values[paxosVariant]; !listed && err == nil && cmp.Or(written.Values()[paxosVariant], "v1") != "v1" {
		written = written.Where(func(w settings.Setting) bool { return w.Name != paxosVariant }) // the server did not get it
	}
	usual := settings.Pairs(strings.Fields(defaults)...)
	for _, w := range written {
		v, listed := values[w.Name]
		v.Unread = !listed || strings.IndexAny(w.Value, "[{") == 0
		if d, known := usual.Find(w.Name); known && strings.HasPrefix(s.Versions()["cassandra"], "5.0") {
			v.Default = &d.Value
		}
		values[w.Name] = v
	}
	if cmp.Or(values[levelCommitlog].Now, written.Values()[levelCommitlog]) != "periodic" {
		values[syncPeriod] = settings.Value{Ignored: "commitlog_sync is not periodic"}
	}
	return values, err
}
