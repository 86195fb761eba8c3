package docker

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"sync"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"github.com/capstan-dev/capstan/cluster"
	onhost "github.com/capstan-dev/capstan/cluster/internal/agent/host"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

// roleHost is the role of the container with the host agent.
const roleHost = "host"

// hostAgent is an agent with access to the processes of the host and the nodes'
// volumes. The host agent does what the agents in the nodes' network namespaces
// cannot do. The host agent is started when it is first needed.
type hostAgent struct {
	c *Cluster

	mu      sync.Mutex // held while the agent is started
	agent   *agent.Pipe
	id      string // the id of its container
	count   int    // the number of attempts to start one
	ran     bool   // true if an agent has started at least once
	noAdmin bool   // true if the engine has refused SYS_ADMIN, without which clocks and limits still work
	lapsed  error  // set if faults ended because an agent died
}

var refusedCapability = regexp.MustCompile(`(?i)SYS_ADMIN|capabilit|\bcap(s|set)\b`)

var noPropagation = regexp.MustCompile(`not a shared|propagation`)

// ensureRunning returns the agent, and starts one if none is running. If an
// agent has died, its faults may have ended. Then the next call of takeLapse
// returns an error.
func (h *hostAgent) ensureRunning(ctx context.Context) (*agent.Pipe, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.agent != nil && !h.agent.IsGone() {
		return h.agent, nil
	}
	if err := h.c.alive.Err(); err != nil {
		return nil, fmt.Errorf("start host agent: the cluster is closed: %w", err)
	}
	if h.agent != nil {
		h.lapsed = fmt.Errorf("%w: %w", cluster.ErrLapsed, h.agent.GoneError())
		h.c.log.Warn("the host agent has ended; starting another one", "err", h.agent.GoneError())
		h.agent.Close()
		h.agent = nil
		if err := h.c.e.endAgent(ctx, h.id); err != nil {
			h.c.log.Warn("could not undo all changes of the old host agent", "err", err)
		}
	}
	h.count++
	a, err := h.start(ctx)
	if err != nil && !h.noAdmin && refusedCapability.MatchString(err.Error()) {
		h.noAdmin = true
		h.count++
		a, err = h.start(ctx)
	}
	switch {
	case err == nil:
		h.agent, h.ran = a, true
		return a, nil
	case h.c.e.isRootless(ctx):
		return nil, fmt.Errorf("the engine runs without root and does not show capstan the servers' processes and disks; "+
			"this needs an engine with root: start host agent: %w", err)
	case h.c.disk.backed() && noPropagation.MatchString(err.Error()):
		return nil, &Error{Doing: "mount disks of the kind " + string(h.c.disk), Err: err,
			Advice: "this engine passes no mounts between containers, which crash and the disk faults need; " +
				"kill and disk-damage work with `--disk plain`"}
	}
	return nil, fmt.Errorf("start host agent: %w", err)
}

// runningAgent returns the agent if it is running, or else nil.
func (h *hostAgent) runningAgent() *agent.Pipe {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.agent == nil || h.agent.IsGone() {
		return nil
	}
	return h.agent
}

// wasStarted returns true if an agent was ever started.
func (h *hostAgent) wasStarted() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.ran
}

// takeLapse returns an error if faults have ended by themselves since the last
// call.
func (h *hostAgent) takeLapse() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	err := h.lapsed
	h.lapsed = nil
	if h.agent != nil {
		err = errors.Join(err, h.agent.TakeLapse())
	}
	return err
}

// call sends a request to the agent. If no agent runs, call starts one.
func (h *hostAgent) call(ctx context.Context, verb string, args, result any) error {
	a, err := h.ensureRunning(ctx)
	if err != nil {
		return err
	}
	return a.Call(ctx, verb, args, result)
}

// agentNumber returns the number of the current agent as text, for the name of
// its container.
func (h *hostAgent) agentNumber() string { return strconv.Itoa(h.count) }

func (h *hostAgent) start(ctx context.Context) (*agent.Pipe, error) {
	p, err := h.c.e.program(ctx)
	if err != nil {
		return nil, err
	}
	image, err := h.c.e.EnsureImage(ctx, HolderImage())
	if err != nil {
		return nil, err
	}
	labels := h.c.labels(nil)
	labels[labelRole] = roleHost
	if slices.ContainsFunc(h.c.Nodes, func(n *Node) bool { return n.foreign }) {
		labels[labelTarget] = "all"
	}
	made, err := h.c.e.api.ContainerCreate(ctx,
		&container.Config{
			Image: image.Ref, Labels: labels, Entrypoint: append(slices.Clone(p.argv), "agent", "host"),
			OpenStdin: true, StdinOnce: true, AttachStdin: true, AttachStdout: true, AttachStderr: true,
		}, h.containerConfig(), nil, nil, h.c.resourceName("host", h.agentNumber()))
	if err != nil {
		return nil, fmt.Errorf("create container: %w", err)
	}
	if err := h.c.copyFiles(ctx, made.ID, p.files); err != nil {
		return nil, err
	}
	h.id = made.ID
	a, err := h.c.e.startAgent(ctx, made.ID, "host", h.c.log)
	if err != nil {
		return nil, err
	}
	if err := h.prepare(ctx, a); err != nil {
		a.Close()
		if h.c.disk == DiskLoop {
			return nil, &Error{Doing: "use loop devices", Err: err, Advice: "choose `--disk fuse`, which needs none"}
		}
		return nil, err
	}
	return a, nil
}

// containerConfig grants the agent only the rights that it needs. A privileged
// container would be simpler, but engines that run in containers refuse it.
func (h *hostAgent) containerConfig() *container.HostConfig {
	config := &container.HostConfig{
		NetworkMode: "none", PidMode: "host", UsernsMode: "host", LogConfig: logConfig(),
		CapAdd:      []string{"SYS_PTRACE", "KILL"},
		SecurityOpt: []string{"apparmor=unconfined"},
		// The limits need the host's cgroup namespace, so that the paths of
		// control groups are the same as on the host.
		CgroupnsMode: container.CgroupnsModeHost,
		Mounts:       []mount.Mount{{Type: mount.TypeBind, Source: "/sys/fs/cgroup", Target: onhost.GroupsDir}},
	}
	// Breakpoints need perf_event_open. PERFMON would do for new kernels, but not for the seccomp profile of Docker 20.10.
	if h.c.disk.backed() || !h.noAdmin {
		config.CapAdd = append(config.CapAdd, "SYS_ADMIN")
	}
	switch h.c.disk {
	case DiskLoop:
		config.Devices = []container.DeviceMapping{device("/dev/loop-control")}
		config.DeviceCgroupRules = []string{"b 7:* rwm"} // the loop devices
	case DiskFUSE:
		config.Devices = []container.DeviceMapping{device("/dev/fuse")}
	}
	if h.c.disk.backed() {
		config.CapAdd = append(config.CapAdd, "MKNOD")
	}
	for _, n := range h.c.Nodes {
		for _, v := range n.volumes {
			folder := path.Join(onhost.VolumesDir, v.name)
			if v.behind == "" { // by name, because not every engine propagates mounts
				config.Mounts = append(config.Mounts, mount.Mount{Type: mount.TypeVolume, Source: v.name, Target: path.Join(folder, "_data")})
				continue
			}
			h.c.e.mountFolder(config, path.Dir(v.mountpoint), folder, mount.PropagationRShared)
			config.Mounts = append(config.Mounts, mount.Mount{Type: mount.TypeVolume, Source: v.behind, Target: path.Join(onhost.BackDir, v.name)})
		}
	}
	return config
}

func device(path string) container.DeviceMapping {
	return container.DeviceMapping{PathOnHost: path, PathInContainer: path, CgroupPermissions: "rwm"}
}

// prepare mounts the volumes and starts the agent's lease.
func (h *hostAgent) prepare(ctx context.Context, a *agent.Pipe) error {
	var mounts []func() error
	for _, n := range h.c.Nodes {
		for _, v := range n.volumes {
			if v.behind == "" {
				continue
			}
			args := onhost.Volume{Name: v.name, Backing: onhost.Backing(h.c.disk), Size: diskSize}
			mounts = append(mounts, func() error { return a.Call(ctx, onhost.VerbMount, args, nil) })
		}
	}
	if err := task.All(mounts...); err != nil {
		return err
	}
	return h.c.startLease(ctx, a)
}

// close closes the agent's stdin. The agent then heals its faults and exits.
func (h *hostAgent) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.agent != nil {
		h.agent.Close()
	}
}
