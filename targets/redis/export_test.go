package redis

import (
	"context"
	"slices"

	"github.com/gomodule/redigo/redis"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/targets"
)

// Classify exports classify.
func Classify(err error) error { return classifyError(err) }

// Slot returns the slot of Redis Cluster to which the node hashes all keys.
func (c *Conn) Slot(ctx context.Context) (any, error) {
	return c.s.execute(ctx, command{"CLUSTER", "KEYSLOT", storageKey("register", 1)})
}

// LocalImage returns the image that is built if no registry is available.
func LocalImage() docker.Image {
	img := image()
	img.Ref = ""
	return img
}

// Everything lists all keys.
func Everything(ctx context.Context, sys targets.System) ([]string, error) {
	keys, err := redis.Strings(sys.(*system).askNode(ctx, "n1", command{"KEYS", "*"}))
	slices.Sort(keys)
	return keys, err
}
