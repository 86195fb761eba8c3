package cassandra

import (
	"context"
	"errors"
	"strings"
)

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
			before := s.dataFiles(ctx, node)
			if _, err := s.Cluster().Exec(ctx, node, append([]string{"/capstan/entry.sh", "nodetool"}, words...)...); err != nil {
				return "", err
			}
			// A repair compares the replicas, even if it then changes nothing.
			if name != "repair" && s.dataFiles(ctx, node) == before {
				return "", errors.New("nothing to do: nodetool " + name + " has changed no data file")
			}
			return "nodetool " + strings.Join(words, " ") + " has succeeded", nil
		}
	}
	return all
}

func (s *system) dataFiles(ctx context.Context, node string) string {
	return s.Output(ctx, node, "sh", "-c", "echo /var/lib/cassandra/data/"+s.keyspace+"/*/*-Data.db")
}

// thresholds make a node flush its memtables, recycle its commit log, and index its partitions within seconds.
func thresholds() map[string][]string {
	return map[string][]string{
		"memtable_heap_space":    {"1MiB", "4MiB"},
		"commitlog_segment_size": {"1MiB"},
		"column_index_size":      {"1KiB"},
	}
}
