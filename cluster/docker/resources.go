package docker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/capstan-dev/capstan/cluster"
	onhost "github.com/capstan-dev/capstan/cluster/internal/agent/host"
)

const (
	// cpuPeriod is the period of a CPU quota in microseconds. The engine uses
	// the same period by default.
	cpuPeriod = 100_000
	// minQuota is the smallest quota that the kernel accepts.
	minQuota = 1000
	// minMemory is the smallest memory limit that the engine accepts.
	minMemory = 6 << 20
	// usageTime is the length of a usage measurement.
	usageTime = 500 * time.Millisecond
)

// Resources limits the CPU time and memory of servers. Resources changes their
// control groups and not the engine's settings, because the engine cannot
// remove a limit again.
type Resources struct {
	c *Cluster

	mu   sync.Mutex
	want map[string]onhost.Limits // by node
}

func newResources(c *Cluster) *Resources { return &Resources{c: c, want: map[string]onhost.Limits{}} }

// initialLimits returns the limits with which a server starts. initialLimits
// sets a CPU quota instead of NanoCPUs. A container can have only one of these
// two settings, and it cannot change to the other one later.
func initialLimits(s *Server) container.Resources {
	r := container.Resources{Memory: s.Memory, MemorySwap: s.Memory}
	if s.CPUs > 0 {
		r.CPUPeriod, r.CPUQuota = cpuPeriod, quota(s.CPUs)
	}
	return r
}

func quota(cpus float64) int64 { return max(minQuota, int64(cpus*cpuPeriod)) }

// Limit implements cluster.Resources. The memory limit is the memory that the
// server uses now, without the page cache, plus Headroom. If the server exceeds
// the limit, the kernel kills it. If the server is dead, the limits apply from
// its next start on. An error that wraps cluster.ErrLapsed means that the
// previous limits ended before their heal.
func (r *Resources) Limit(ctx context.Context, node string, l cluster.Limits) error {
	n, err := r.c.findNode(node)
	if err != nil {
		return err
	}
	if n.ServerID() == "" {
		return fmt.Errorf("%s: limit resources: %w", node, errBare)
	}
	if l == (cluster.Limits{}) && !r.c.host.wasStarted() {
		return nil
	}
	want := onhost.Limits{CPUs: l.CPU}
	if l.Headroom > 0 {
		used, err := r.stats(ctx, n.ServerID())
		if err != nil {
			return fmt.Errorf("%s: limit resources: %w", node, err)
		}
		want.Memory = max(minMemory, used.memoryUsage()+l.Headroom)
	}
	r.mu.Lock()
	r.want[node] = want
	r.mu.Unlock()
	if err := r.reapply(ctx, n); err != nil {
		return err
	}
	if err := r.c.host.takeLapse(); err != nil {
		return fmt.Errorf("%s: limit resources: %w", node, err)
	}
	return nil
}

// reapply applies the wanted limits to the server process that runs now.
func (r *Resources) reapply(ctx context.Context, n *Node) error {
	r.mu.Lock()
	want, ok := r.want[n.Name]
	if want == (onhost.Limits{}) {
		delete(r.want, n.Name)
	}
	r.mu.Unlock()
	if !ok {
		return nil
	}
	want.Container = n.ServerID()
	if err := r.c.host.call(ctx, onhost.VerbLimit, want, nil); err != nil {
		return fmt.Errorf("%s: limit resources: %w", n.Name, err)
	}
	return nil
}

// Usage implements cluster.Resources. Usage takes half a second.
func (r *Resources) Usage(ctx context.Context, node string) (u cluster.Usage, err error) {
	id, err := r.c.Procs.server(node)
	if err != nil {
		return u, err
	}
	fail := func(err error) (cluster.Usage, error) {
		return u, fmt.Errorf("%s: measure usage: %w", node, err)
	}
	before, err := r.stats(ctx, id)
	if err != nil {
		return fail(err)
	}
	select {
	case <-ctx.Done():
		return fail(ctx.Err())
	case <-time.After(usageTime):
	}
	after, err := r.stats(ctx, id)
	if err != nil {
		return fail(err)
	}
	u = after.since(before)
	now, err := r.limitsInForce(ctx, id)
	if err != nil {
		return fail(err)
	}
	u.CPULimit, u.Squeezes = now.CPUs, max(u.Squeezes, now.Squeezes) // on cgroup v2, the engine counts only kills
	if now.Memory > 0 {                                              // Podman reports the limit from the start of the container
		u.MemoryLimit = now.Memory
	}
	return u, nil
}

// limitsInForce returns the limits in force. If no host agent runs, these are
// the limits in the engine's settings.
func (r *Resources) limitsInForce(ctx context.Context, id string) (now onhost.Limited, err error) {
	if a := r.c.host.runningAgent(); a != nil {
		err := a.Call(ctx, onhost.VerbLimited, onhost.Container{Container: id}, &now)
		return now, err
	}
	got, err := r.c.e.api.ContainerInspect(ctx, id)
	if err != nil {
		return now, fmt.Errorf("inspect container: %w", err)
	}
	return onhost.Limited{CPUs: cpuLimit(got.HostConfig.Resources), Memory: got.HostConfig.Memory}, nil
}

func cpuLimit(r container.Resources) float64 {
	switch {
	case r.NanoCPUs > 0:
		return float64(r.NanoCPUs) / 1e9
	case r.CPUQuota > 0 && r.CPUPeriod > 0:
		return float64(r.CPUQuota) / float64(r.CPUPeriod)
	case r.CPUQuota > 0:
		return float64(r.CPUQuota) / cpuPeriod
	}
	return 0
}

// stats holds the engine's statistics of a container at one moment.
type stats struct{ container.StatsResponse }

func (r *Resources) stats(ctx context.Context, id string) (s stats, err error) {
	resp, err := r.c.e.api.ContainerStatsOneShot(ctx, id)
	if err != nil {
		return s, fmt.Errorf("ask for statistics: %w", err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&s.StatsResponse); err != nil {
		return s, fmt.Errorf("read statistics: %w", err)
	}
	if s.Read.IsZero() || s.MemoryStats.Usage == 0 && s.CPUStats.CPUUsage.TotalUsage == 0 {
		return s, errors.New("the engine has no statistics of it: it does not run")
	}
	return s, nil
}

// memoryUsage returns the memory usage without the page cache that the kernel
// can free at once. The two versions of control groups have different names for
// this cache.
func (s stats) memoryUsage() int64 {
	m := s.MemoryStats
	for _, cache := range []string{"total_inactive_file", "inactive_file"} {
		if v, ok := m.Stats[cache]; ok && v < m.Usage {
			return int64(m.Usage - v)
		}
	}
	return int64(m.Usage)
}

func (s stats) since(before stats) (u cluster.Usage) {
	u.Memory, u.MemoryLimit = s.memoryUsage(), int64(s.MemoryStats.Limit)
	u.Throttles, u.Squeezes = s.CPUStats.ThrottlingData.ThrottledPeriods, s.MemoryStats.Failcnt
	if d := s.Read.Sub(before.Read); d > 0 {
		u.CPU = float64(s.CPUStats.CPUUsage.TotalUsage-before.CPUStats.CPUUsage.TotalUsage) / float64(d)
	}
	now, then := s.CPUStats.ThrottlingData, before.CPUStats.ThrottlingData
	if periods := now.Periods - then.Periods; periods > 0 {
		u.Throttled = float64(now.ThrottledPeriods-then.ThrottledPeriods) / float64(periods)
	}
	return u
}
