package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/internal/settings"
)

// parameters begins the names of PostgreSQL's settings in Patroni's configuration.
const parameters = "postgresql.parameters."

// patroniDefaults lists Patroni's dynamic settings. Patroni stores any name without a word, and does not report
// its defaults, so only this list tells what it knows.
func patroniDefaults() settings.List {
	return settings.Pairs(
		"ttl=30", "loop_wait=10", "retry_timeout=10", "maximum_lag_on_failover=1048576", "maximum_lag_on_syncnode=-1",
		"max_timelines_history=0", "primary_start_timeout=300", "primary_stop_timeout=0", "member_slots_ttl=30min",
		"synchronous_mode=false", "synchronous_mode_strict=false", "synchronous_node_count=1", "failsafe_mode=false", "check_timeline=false",
		"postgresql.use_pg_rewind=false", "postgresql.use_slots=true", "postgresql.pg_ctl_timeout=60",
		"postgresql.remove_data_directory_on_rewind_failure=false", "postgresql.remove_data_directory_on_diverged_timelines=false",
	)
}

func isPatronis(name string) bool {
	_, found := patroniDefaults().Find(name)
	return found
}

// withPatroni adds Patroni's settings to those of PostgreSQL. They have the names of `patronictl show-config`.
func withPatroni(c settings.Scheme) settings.Scheme {
	c.File, c.Canonical, c.Check = "patroni.yml or postgresql.conf", canonicalPatroni, checkPatroniValue
	c.Format = func(f settings.File) (settings.List, error) {
		if isYAML(f) {
			return settings.YAML(f)
		}
		return readConf(f)
	}
	c.Defaults = c.Defaults.With(patroniDefaults()...)
	c.Tuning = c.Tuning.With(settings.Pairs(
		"wal_log_hints=on", "wal_keep_size=128MB", "postgresql.use_pg_rewind=true",
		"postgresql.remove_data_directory_on_rewind_failure=true", "postgresql.remove_data_directory_on_diverged_timelines=true",
	)...)
	c.Owned = append([]settings.Owned{
		{Why: "Patroni chooses the standbys; set synchronous_mode", Names: levelStandbys},
		{Why: settings.Addresses, Names: "name scope namespace restapi.* ctl.* etcd.* etcd3.* consul.* zookeeper.* exhibitor.* " +
			"kubernetes.* raft.* postgresql.listen postgresql.*_address postgresql.use_unix_socket* postgresql.database"},
		{Why: settings.Folders, Names: "postgresql.*_dir postgresql.pgpass postgresql.custom_conf postgresql.bin_name.*"},
		{Why: settings.Security, Names: "postgresql.authentication.* postgresql.pg_hba postgresql.pg_ident bootstrap.pg_hba bootstrap.users.*"},
		{Why: settings.Logs, Names: "log.*"},
		{Why: settings.Layout, Names: "tags.* standby_cluster.* slots.* ignore_slots citus.* pause bootstrap.initdb bootstrap.method"},
		{Why: settings.Machine, Names: "watchdog.* bootstrap.post_* postgresql.*.* postgresql.create_replica_method* postgresql.basebackup " +
			"postgresql.pre_promote postgresql.before_stop bootstrap.[^d]*.*"},
	}, c.Owned...)
	c.Levels = append(c.Levels,
		settings.Level{Name: levelSyncMode, Values: []settings.LevelValue{
			{Value: "off", Sets: settings.Pairs("synchronous_mode=false")},
			{Value: "on", Sets: settings.Pairs("synchronous_mode=true", "synchronous_mode_strict=false")},
			{Value: "strict", Sets: settings.Pairs("synchronous_mode=true", "synchronous_mode_strict=true")},
		}},
		settings.Level{Name: levelTiming, Values: []settings.LevelValue{
			{Value: "default", Sets: settings.Pairs("ttl=30", "loop_wait=10", "retry_timeout=10")},
			{Value: fastTiming, Sets: settings.Pairs("ttl=5", "loop_wait=1", "retry_timeout=2")},
		}},
	)
	return c
}

// canonicalPatroni gives a setting the same name in patroni.yml, in the dynamic configuration and in postgresql.conf.
func canonicalPatroni(name, value string) (string, string) {
	inner := strings.TrimPrefix(strings.TrimPrefix(name, "patroni."), "bootstrap.dcs.")
	if rest, old := strings.CutPrefix(inner, "master_"); old {
		inner = "primary_" + rest
	}
	if parameter, ok := strings.CutPrefix(inner, parameters); ok {
		return canonical(parameter, value)
	}
	usual, isKnown := patroniDefaults().Find(inner)
	if on, isBool := settings.Bool(value); isKnown && isBool && isSwitch(usual) {
		value = strconv.FormatBool(on)
	}
	if isKnown || strings.Contains(inner, ".") || inner == "pause" || inner == "ignore_slots" {
		name = inner
	}
	return canonical(name, value)
}

func isSwitch(s settings.Setting) bool { return s.Value == "true" || s.Value == "false" }

func checkPatroniValue(s settings.Setting) error {
	usual, isKnown := patroniDefaults().Find(s.Name)
	_, notNumber := strconv.Atoi(s.Value)
	switch {
	case !isKnown && settings.Matches("bootstrap.* postgresql.* patroni.*", s.Name):
		return errors.New("it is no setting of Patroni; those of PostgreSQL belong below postgresql.parameters")
	case s.Name == defaultIsolation && settings.Same(s.Value, "serializable"):
		return errors.New("with this default, Patroni cannot query its standbys; use --level isolation=serializable")
	case !isKnown, s.Name == "member_slots_ttl", s.Name == levelSyncMode && s.Value == quorum:
		return nil
	case isSwitch(usual) && !isSwitch(s):
		return errors.New("want true or false")
	case !isSwitch(usual) && notNumber != nil:
		return errors.New("want a whole number without a unit, like " + usual.Value)
	}
	return nil
}

// writeDCS returns the dynamic configuration with which Patroni begins.
func writeDCS(l settings.List) []byte {
	dcs := patroniDefaults().Where(func(s settings.Setting) bool {
		return settings.Matches("ttl loop_wait retry_timeout maximum_lag_on_failover", s.Name)
	})
	for _, s := range l {
		if !isPatronis(s.Name) {
			s.Name = parameters + s.Name
		}
		dcs = dcs.With(s)
	}
	return []byte(dcs.JSON(strings.TrimSuffix(parameters, ".")))
}

// quorum is the value of synchronous_mode that Patroni knows since release 4. Earlier ones take it for false.
const quorum = "quorum"

// readPatroni adds Patroni's dynamic configuration to the settings of a node. Newer releases store there
// what they have made of timeouts that they find too short.
func (s *system) readPatroni(ctx context.Context, node string, values settings.Values) error {
	var config json.RawMessage
	if err := s.callPatroni(ctx, node, http.MethodGet, "/config", nil, &config); err != nil {
		return err
	}
	stored, err := settings.FromJSON(config)
	if err != nil {
		return err
	}
	major, err := s.patroniRelease(ctx, node)
	for _, usual := range patroniDefaults() {
		v, found := stored[usual.Name]
		if !found || v.Now == quorum && major < 4 {
			v.Now = usual.Value
		}
		if usual.Name != "member_slots_ttl" || major >= 4 {
			values[usual.Name] = v
		}
	}
	return err
}

// patroniRelease notes the version of a node's Patroni, and returns its first number.
func (s *system) patroniRelease(ctx context.Context, node string) (int, error) {
	var status struct{ Patroni struct{ Version string } }
	if err := s.callPatroni(ctx, node, http.MethodGet, "/patroni", nil, &status); err != nil {
		return 0, err
	}
	s.SetVersion(patroni, status.Patroni.Version)
	major, _, _ := strings.Cut(status.Patroni.Version, ".")
	return strconv.Atoi(major)
}

// needsSynchronous returns true if Patroni will choose a standby that commits wait for.
func (s *system) needsSynchronous(ctx context.Context, node string) bool {
	mode := s.Spec.Settings[levelSyncMode]
	if mode == quorum {
		major, err := s.patroniRelease(ctx, node)
		return err != nil || major >= 4
	}
	return mode == "true"
}
