package cassandra

import (
	"context"
	"errors"
	"strings"
)

// nodetool runs the vendor's tool from the jars of the server, because capstan's image has none of its scripts.
const nodetool = `exec java -cp "/capstan:${CASSANDRA_HOME:-/opt/cassandra}/lib/*" -Xmx128M -XX:+UseSerialGC -XX:TieredStopAtLevel=1 ` +
	`-Duser.home=/tmp -Dlogback.configurationFile=logback.xml org.apache.cassandra.tools.NodeTool "$@"`

func taskNames() []string { return []string{"cleanup", "compact", "flush", "repair"} }

// tasks returns the commands of nodetool, for the keyspace of the run.
func (s *system) tasks() map[string]func(context.Context, string) (string, error) {
	all := map[string]func(context.Context, string) (string, error){}
	for _, name := range taskNames() {
		words := []string{name, s.keyspace}
		if name == "repair" {
			words = []string{name, "--full", s.keyspace}
		}
		all[name] = func(ctx context.Context, node string) (string, error) {
			if s.Cluster().Exec == nil {
				return "", errors.New("capstan runs nodetool only in Docker")
			}
			_, err := s.Cluster().Exec(ctx, node, append([]string{"sh", "-c", nodetool, "nodetool"}, words...)...)
			return "nodetool " + strings.Join(words, " ") + " has succeeded", err
		}
	}
	return all
}

// thresholds make a node flush its memtables, recycle its commit log, and index its partitions within seconds.
func thresholds() map[string][]string {
	return map[string][]string{
		"memtable_heap_space":    {"1MiB", "4MiB"},
		"commitlog_segment_size": {"1MiB"},
		"column_index_size":      {"1KiB"},
	}
}
