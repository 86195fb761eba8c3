package docker

import (
	"context"
	"fmt"
)

// Facts are properties of the engine and its host.
type Facts struct {
	Host, Version, API, OS, Arch, Kernel string
	// Cgroup is the version of the control groups, "1" or "2".
	Cgroup        string
	StorageDriver string
	CPUs          int
	Memory        int64
	// Remote is true if the engine is on another machine, where the nodes'
	// published ports cannot be reached.
	Remote bool
}

// Facts asks the engine for its properties.
func (e *Engine) Facts(ctx context.Context) (Facts, error) {
	info, err := e.api.Info(ctx)
	if err != nil {
		return Facts{}, fmt.Errorf("ask the engine for its properties: %w", err)
	}
	cgroup := info.CgroupVersion
	if cgroup == "" {
		cgroup = "1"
	}
	arch := info.Architecture
	if name := map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[arch]; name != "" { // Podman uses these names
		arch = name
	}
	return Facts{
		Host: e.Host(), Version: info.ServerVersion, API: e.api.ClientVersion(), OS: info.OperatingSystem,
		Arch: arch, Kernel: info.KernelVersion, Cgroup: cgroup,
		StorageDriver: info.Driver, CPUs: info.NCPU, Memory: info.MemTotal, Remote: e.isRemote(),
	}, nil
}

// testServer is a shell script that stands for a server. The script writes to
// its disk and ends on SIGTERM. The first file of the script is never empty, so
// there is always something to damage.
const testServer = `trap 'exit 0' TERM; date > /data/first; while :; do date > /data/pulse; sleep 0.1 & wait $!; done`

// StartTestCluster starts three small nodes, on which `capstan doctor` tests the faults.
func (e *Engine) StartTestCluster(ctx context.Context, runID string, disk DiskBacking) (*Cluster, error) {
	image, err := e.EnsureImage(ctx, HolderImage())
	if err != nil {
		return nil, err
	}
	nodes := BareNodes(3)
	for i := range nodes {
		nodes[i].Ports = []int{testPort}
		nodes[i].Server = &Server{
			Name: "pulse", Image: image.Ref, Entrypoint: []string{"sh", "-c", testServer}, Volumes: []string{"/data"},
			Memory: 256 << 20, CPUs: 1,
		}
	}
	return e.Start(ctx, Spec{RunID: runID, Nodes: nodes, Disk: disk})
}

// testPort is the port that each test node publishes. Without a published port,
// `capstan doctor` could not test faults on the links between clients and
// nodes.
const testPort = 8000
