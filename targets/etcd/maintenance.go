package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// tasks returns what the chapter "Maintenance" of etcd's manual asks of an operator.
func tasks() map[string]func(context.Context, *session) (string, error) {
	return map[string]func(context.Context, *session) (string, error){
		"compact": compact, "defragment": defragment, "snapshot": saveSnapshot, "hash": hashKeys,
	}
}

// thresholds has each name that some release knows. Settings lose the prefix "experimental-" with time.
func thresholds() map[string][]string {
	all := map[string][]string{
		"snapshot-count":            {"10", "100", "1000"},
		"backend-batch-limit":       {"1", "10"},
		"auto-compaction-retention": {"1s", "3s"},
	}
	for name, values := range map[string][]string{
		"snapshot-catchup-entries":       {"10", "100"},
		"compaction-batch-limit":         {"2", "10", "100"},
		"watch-progress-notify-interval": {"100ms", "500ms"},
	} {
		all[name], all["experimental-"+name] = values, values
	}
	return all
}

func (s *system) maintenance() map[string]func(context.Context, string) (string, error) {
	all := map[string]func(context.Context, string) (string, error){}
	for name, task := range tasks() {
		all[name] = func(ctx context.Context, node string) (string, error) {
			c, err := s.connect(ctx, node)
			if err != nil {
				return "", err
			}
			defer c.Close()
			return task(ctx, c)
		}
	}
	return all
}

// compact discards all revisions before the member's latest one, on all members.
func compact(ctx context.Context, c *session) (string, error) {
	status, err := c.maintenance.Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return "", fmt.Errorf("ask for the revision: %w", err)
	}
	revision := status.GetHeader().GetRevision()
	_, err = c.kv.Compact(ctx, revision, clientv3.WithCompactPhysical())
	switch {
	case errors.Is(err, rpctypes.ErrCompacted):
		return "", fmt.Errorf("nothing to do: revision %d was compacted already", revision)
	case err != nil:
		return "", fmt.Errorf("compact at revision %d: %w", revision, err)
	}
	return fmt.Sprintf("compacted at revision %d", revision), nil
}

func defragment(ctx context.Context, c *session) (string, error) {
	if _, err := c.maintenance.Defragment(ctx, &pb.DefragmentRequest{}); err != nil {
		return "", fmt.Errorf("defragment: %w", err)
	}
	status, err := c.maintenance.Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return "", fmt.Errorf("ask for the size of the database: %w", err)
	}
	return fmt.Sprintf("rewrote the database, which has %d bytes now", status.DbSize), nil
}

// saveSnapshot reads a backup, and discards it.
func saveSnapshot(ctx context.Context, c *session) (string, error) {
	size := 0
	err := c.Until(ctx, func(ctx context.Context) error {
		parts, err := c.maintenance.Snapshot(ctx, &pb.SnapshotRequest{})
		for err == nil {
			var part *pb.SnapshotResponse
			part, err = parts.Recv()
			size += len(part.GetBlob())
		}
		return err
	})
	if !errors.Is(err, io.EOF) {
		return "", fmt.Errorf("read a snapshot: %w", err)
	}
	return fmt.Sprintf("sent a snapshot of %d bytes", size), nil
}

func hashKeys(ctx context.Context, c *session) (string, error) {
	hash, err := c.maintenance.HashKV(ctx, &pb.HashKVRequest{})
	if err != nil {
		return "", fmt.Errorf("hash the keys: %w", err)
	}
	return fmt.Sprintf("the keys at revision %d have the hash %x", hash.GetHeader().GetRevision(), hash.Hash), nil
}
