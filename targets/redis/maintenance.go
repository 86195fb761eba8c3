package redis

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/capstan-dev/capstan/targets/deploy"
)

// background is a task that a server performs in a child process. INFO tells when it ends, and how.
type background struct{ command, running, status, proof string }

func backgroundTasks() map[string]background {
	return map[string]background{
		"snapshot":    {"BGSAVE", "rdb_bgsave_in_progress", "rdb_last_bgsave_status", "the snapshot is written"},
		"rewrite-aof": {"BGREWRITEAOF", "aof_rewrite_in_progress", "aof_last_bgrewrite_status", "the log is rewritten"},
	}
}

func taskNames() []string { return slices.Sorted(maps.Keys(backgroundTasks())) }

func (s *system) tasks() map[string]func(context.Context, string) (string, error) {
	all := map[string]func(context.Context, string) (string, error){}
	for name, t := range backgroundTasks() {
		all[name] = func(ctx context.Context, node string) (string, error) {
			if s.isSentinel(node) { // it has no data
				node = s.servers()[0]
			}
			return t.proof + " on " + node, s.runInBackground(ctx, t, node)
		}
	}
	return all
}

func (s *system) runInBackground(ctx context.Context, t background, node string) error {
	if _, err := s.askNode(ctx, node, command{t.command}); err != nil {
		return err
	}
	var info map[string]string
	var lost error
	err := deploy.Poll(ctx, deploy.PollEvery, func() error {
		info, lost = s.serverInfo(ctx, node)
		if lost != nil {
			return nil
		}
		return checkFields(info, map[string]string{t.running: "0", "aof_rewrite_scheduled": "0"})
	})
	if err := cmp.Or(lost, err, checkFields(info, map[string]string{t.status: "ok"})); err != nil {
		return fmt.Errorf("wait for %s: %w", t.command, err)
	}
	return nil
}

// thresholds make servers rewrite their log, change encodings, and send a replica all data after a short cut.
func thresholds() map[string][]string {
	return map[string][]string{
		"auto-aof-rewrite-min-size": {"16kb", "256kb"},
		"repl-backlog-size":         {"16kb"},
		"set-max-intset-entries":    {"8"},
		"list-max-listpack-size":    {"2"},
	}
}
