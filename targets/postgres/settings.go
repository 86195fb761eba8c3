package postgres

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/pgclient"
)

const (
	settingsFile     = "/capstan-settings"
	defaultIsolation = "default_transaction_isolation"
)

// scheme describes postgresql.conf. All nodes have the same settings, so that each node can become the primary.
func scheme(spec targets.Spec) settings.Scheme {
	isolation := settings.Level{Name: levelIsolation, InSession: true}
	for _, v := range pgclient.Isolation().Values {
		sets := settings.Pairs(defaultIsolation + "=" + strings.ReplaceAll(v, "-", " "))
		isolation.Values = append(isolation.Values, settings.LevelValue{Value: v, Sets: sets})
	}
	c := settings.Scheme{
		File: "postgresql.conf", Format: readConf, Canonical: canonical, Owned: owned(),
		InImage: []string{
			"/etc/postgresql/postgresql.conf", "/usr/share/postgresql/*/postgresql.conf.sample", "/usr/local/share/postgresql/postgresql.conf.sample",
		},
		Defaults: settings.Pairs(levelCommit+"=on", defaultIsolation+"=read committed"),
		Tuning: settings.Pairs(
			"max_wal_senders=16", "max_replication_slots=16", "max_connections=300", "shared_buffers=32MB", "lc_messages=C",
			"wal_level=replica", "hot_standby=on",
			// Transactions on a few keys often deadlock, and soon all clients wait until the server looks.
			"deadlock_timeout=10ms",
			// With these settings, a server notices a cut, and uses a healed link again, within seconds.
			"wal_sender_timeout=5s", "wal_receiver_timeout=5s", "wal_retrieve_retry_interval=500ms",
			"wal_receiver_status_interval=1s", "tcp_user_timeout=5s",
		),
		Sizes: "shared_buffers wal_buffers min_dynamic_shared_memory", Memory: cmp.Or(spec.Memory, memory),
		Units:  map[string]string{"shared_buffers": "8kB", "wal_buffers": "8kB", "min_dynamic_shared_memory": "MB"},
		Levels: []settings.Level{settings.Direct(levelCommit, levelCommit, commit().Values...), isolation},
		Adapt:  func(s settings.Setting) (string, string) { return adapt(spec, s) },
		Check:  func(s settings.Setting) error { return checkStandbys(spec, s) },
	}
	if checkStandbyRelease(spec) != nil { // it would refuse to start with a name that it does not know
		c.Tuning = c.Tuning.Where(func(s settings.Setting) bool { return s.Name != "tcp_user_timeout" })
	}
	switch spec.Topology {
	case "sync":
		c.Levels = append(c.Levels, standbysLevel(spec.Nodes))
	case "single":
		c.Owned = append(c.Owned, settings.Owned{Names: levelStandbys, Why: "this topology has no standby; postgres/sync has"})
	case patroni:
		c = withPatroni(c)
	}
	return c
}

func owned() []settings.Owned {
	return []settings.Owned{
		{Why: settings.Addresses, Names: "listen_addresses port cluster_name unix_socket_* bonjour*"},
		{Why: settings.Folders, Names: "data_directory *_file *_directory *_library_path extension_control_path default_tablespace temp_tablespaces"},
		{Why: settings.Security, Names: "ssl ssl_* krb_* db_user_namespace"},
		{Why: settings.Logs, Names: "log_destination logging_collector log_filename log_file_mode log_rotation_* " +
			"log_truncate_on_rotation syslog_* event_source"},
		{Why: settings.Machine, Names: "huge_page* lc_* archive_* restore_command recovery_end_command"},
		{Why: settings.Layout, Names: "primary_conninfo primary_slot_name hot_standby recovery_target* synchronized_standby_slots " +
			"default_transaction_read_only"},
		{Why: "capstan's clients have a time limit of their own, --op-timeout", Names: "statement_timeout lock_timeout " +
			"transaction_timeout idle_session_timeout idle_in_transaction_session_timeout"},
		{Why: "capstan's clients depend on it", Names: "search_path client_encoding client_min_messages default_transaction_deferrable"},
		{Why: settings.Missing, Names: "include_dir include_if_exists"},
	}
}

// standbyNames returns a value of synchronous_standby_names. The value names all nodes, because each
// node can become the primary. A node is never its own standby.
func standbyNames(method string, count, nodes int) string {
	var names []string
	for _, n := range docker.BareNodes(nodes) {
		names = append(names, n.Name)
	}
	return fmt.Sprintf("%s %d (%s)", method, count, strings.Join(names, ", "))
}

func standbysLevel(nodes int) settings.Level {
	value := func(name, method string, count int) settings.LevelValue {
		return settings.LevelValue{Value: name, Sets: settings.Pairs(levelStandbys + "=" + standbyNames(method, count, nodes))}
	}
	return settings.Level{Name: levelStandbys, Values: []settings.LevelValue{
		value("any-1", "ANY", 1), value("first-1", "FIRST", 1), value("all", "FIRST", nodes-1),
	}}
}

var standbyCount = regexp.MustCompile(`(?i)^\s*(any|first)?\s*([0-9]+)\s*\(`)

// parseStandbys returns how a value of synchronous_standby_names chooses the standbys, and how many.
func parseStandbys(value string) (method string, count int) {
	m := standbyCount.FindStringSubmatch(value)
	if m == nil {
		return "FIRST", min(1, len(strings.TrimSpace(value)))
	}
	count, _ = strconv.Atoi(m[2]) // too many digits give the largest number
	return strings.ToUpper(cmp.Or(m[1], "FIRST")), count
}

// adapt fits the settings about standbys to the nodes of the run.
func adapt(spec targets.Spec, s settings.Setting) (instead, why string) {
	switch s.Name {
	case levelStandbys:
		method, count := parseStandbys(s.Value)
		ours := standbyNames(method, count, spec.Nodes)
		if count > 0 && count < spec.Nodes && !settings.Same(ours, s.Value) {
			return ours, "the standbys have other names here"
		}
	case "max_wal_senders", "max_replication_slots":
		if n, err := strconv.Atoi(s.Value); err == nil && n < 2*(spec.Nodes-1) {
			return "", "capstan copies all standbys at once, each with two connections"
		}
	}
	return "", ""
}

func checkStandbys(spec targets.Spec, s settings.Setting) error {
	if _, count := parseStandbys(s.Value); s.Name == levelStandbys && count >= spec.Nodes {
		return fmt.Errorf("each commit would wait for %d standbys, and there are %d; use --nodes %d", count, spec.Nodes-1, count+1)
	}
	return nil
}

// configuration says where the settings go, and how they are read back.
func (s *system) configuration(spec targets.Spec) *deploy.Settings {
	write := func(n docker.NodeSpec, l settings.List) {
		content := writeConf(l)
		if spec.Topology == patroni {
			content = writeDCS(l)
		}
		n.Server.Files = append(n.Server.Files, docker.File{Path: settingsFile, Mode: 0o644, Content: content})
		if spec.OnKubernetes { // the configuration of the image could not be read, so it stays below ours
			n.Server.Env = append(n.Server.Env, "KEEP_SAMPLE=1")
		}
	}
	return &deploy.Settings{Scheme: scheme(spec), Write: write, Read: s.readSettings}
}

// settingsQuery lists the settings, and the names in files that no part of the server has defined.
// What the server computes, and what a session sets, counts as a default.
const settingsQuery = `BEGIN ISOLATION LEVEL READ COMMITTED;
	SELECT lower(s.name), current_setting(s.name), coalesce(s.unit, ''), coalesce(s.boot_val, ''),
		s.source IN ('configuration file', 'command line', 'database', 'user', 'database user', 'global'), f.setting IS NOT NULL, f.setting
	FROM pg_settings s LEFT JOIN pg_file_settings f ON lower(f.name) = lower(s.name) AND f.applied AND s.source <> 'command line';
	SELECT lower(name) FROM pg_file_settings WHERE name LIKE '%.%' AND lower(name) NOT IN (SELECT lower(name) FROM pg_settings);
	COMMIT`

func (s *system) readSettings(ctx context.Context, node string, _ settings.List) (settings.Values, error) {
	if s.Cluster().Roles[node] == roleEtcd {
		return nil, nil
	}
	c, err := s.connectWith(ctx, node, map[string]string{"application_name": "capstan-settings"})
	if err != nil {
		return nil, err
	}
	defer c.Close(ctx)
	results, err := c.Script(ctx, settingsQuery)
	if err != nil {
		return nil, err
	}
	values := settings.Values{}
	for _, row := range results[1].Rows {
		v := settings.Value{Now: string(row[1]), Unit: string(row[2])}
		usual := withUnit(string(row[3]), v.Unit)
		if string(row[4]) == "f" && string(row[5]) == "f" {
			usual = v.Now
		}
		v.Default = &usual
		if source := string(row[6]); string(row[5]) == "t" {
			v.Source = &source
		}
		values[string(row[0])] = v
	}
	for _, row := range results[2].Rows {
		values[string(row[0])] = settings.Value{Ignored: "no library that the server has loaded defines it"}
	}
	if s.Spec.Topology == patroni {
		return values, s.readPatroni(ctx, node, values)
	}
	return values, nil
}

// withUnit writes a number of units, like 16384 of 8kB, in the largest unit that the server would use.
func withUnit(number, unit string) string {
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil || n <= 0 || unit == "" {
		return number
	}
	if unit == "8kB" {
		n, unit = 8*n, "kB"
	}
	for _, step := range []struct {
		from, to string
		factor   int64
	}{{"B", "kB", 1024}, {"kB", "MB", 1024}, {"MB", "GB", 1024}, {"ms", "s", 1000}, {"s", "min", 60}, {"min", "h", 60}} {
		if unit == step.from && n%step.factor == 0 {
			n, unit = n/step.factor, step.to
		}
	}
	return strconv.FormatInt(n, 10) + unit
}
