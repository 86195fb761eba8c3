package postgres

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/failover"
	"github.com/capstan-dev/capstan/targets/internal/pgclient"
)

// patroni is the topology with automatic failover.
const patroni = "patroni"

const (
	levelSyncMode = "synchronous_mode"
	levelDCS      = "dcs"
	levelTiming   = "timing"
	fastTiming    = "fast"
)

//go:embed patroni.sh
var patroniEntry []byte

const (
	restPort  = 8008
	etcdNodes = 3
	roleEtcd  = "etcd"
)

func patroniTopology() targets.Topology {
	faults := append(targets.NetworkFaults(), targets.ContainerFaults()...)
	return targets.Topology{
		Name: patroni, Doc: "PostgreSQL under Patroni with automatic failover, and 3 additional nodes with etcd",
		Nodes: 3, Min: 2, Max: 6, Faults: append(faults, "remove", "replace", "transfer"), Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
		DefaultFaults: failover.Faults(),
		Recovery:      patroniRecovery,
		Levels: levels(
			targets.Level{
				Name: levelSyncMode, Doc: "off: a failover may lose acknowledged writes; on: a commit waits for a standby that may become primary, if there is one; strict: it always waits",
				Values: []string{"off", "on", "strict"},
			},
			targets.Level{Name: levelDCS, Doc: "which interface of etcd Patroni uses for the leader's lock", Values: []string{"etcd3", "etcd"}},
			targets.Level{
				Name: levelTiming, Doc: "Patroni's ttl, loop_wait and retry_timeout: its defaults of 30, 10 and 10 s, or 5, 1 and 2 s, with Patroni 3.0 and PostgreSQL 15",
				Values: []string{"default", fastTiming},
			},
			pgclient.Reads(readPrimary, readReplica), commit(),
		),
	}
}

// patroniRecovery says that a standby takes over when the leader's lock has expired.
func patroniRecovery(spec targets.Spec) targets.Recovery {
	r := failover.Timeout{Setting: "ttl", Unit: "s", Usual: 30 * time.Second}.Recovery(spec)
	if spec.Settings["postgresql.use_pg_rewind"] != "true" || spec.Settings["pause"] == "true" {
		r.OperatorAfter = []targets.Extent{{Faults: faultkinds.Disturbing()}}
		r.Operator = `While paused, Patroni starts no server, and without pg_rewind, a former primary must be reinitialized ` +
			`(Patroni documentation, "Dynamic Configuration Settings").`
	}
	return r
}

// patroniImage adds Patroni and etcd to PostgreSQL's image.
func patroniImage(timing string) docker.Image {
	base := image()
	if timing == fastTiming { // only the Patroni of Debian 12 takes so short a ttl
		base.Ref, base.Version = "", "15"
	}
	return docker.Image{Name: "capstan-patroni", Files: folder("patroni"), Base: &base}
}

func patroniNodes(spec targets.Spec, image docker.ImageFacts) []docker.NodeSpec {
	nodes := docker.BareNodes(spec.Nodes)
	var names []string
	for i := range etcdNodes {
		names = append(names, fmt.Sprintf("e%d", i+1))
		nodes = append(nodes, docker.NodeSpec{Name: names[i]})
	}
	env := append(dataVariable(image), "ETCD="+strings.Join(names, ","), "DCS="+spec.Levels[levelDCS])
	for i := range nodes {
		n := &nodes[i]
		n.Server = &docker.Server{
			Name: "patroni", Image: image.Ref, User: "postgres", Volumes: dataVolumes(image),
			Env:        append([]string{"NODE=" + n.Name, "ROLE="}, env...),
			StopSignal: "SIGTERM",
			Entrypoint: []string{"/capstan-entry.sh"},
			Files:      []docker.File{{Path: "/capstan-entry.sh", Mode: 0o755, Content: patroniEntry}},
			ShmSize:    256 << 20,
		}
		if i < spec.Nodes {
			n.Ports = []int{port, restPort}
			continue
		}
		n.Server.Name, n.Server.Env[1], n.Server.Memory = roleEtcd, "ROLE="+roleEtcd, 256<<20
	}
	return nodes
}

// patroniRoles returns the roles of the nodes, and the nodes that clients
// connect to.
func patroniRoles(spec targets.Spec) (roles map[string]string, serving []string) {
	roles = map[string]string{}
	for _, n := range docker.BareNodes(spec.Nodes) {
		serving = append(serving, n.Name)
	}
	for i := range etcdNodes {
		roles[fmt.Sprintf("e%d", i+1)] = roleEtcd
	}
	return roles, serving
}

// member is Patroni's description of one of its nodes.
type member struct{ Name, Role, State string }

// isRunning returns true if the member is part of the cluster at this moment.
func (m member) isRunning() bool { return m.State == "running" || m.State == "streaming" }

// isSynchronous returns true if commits wait for the member.
func (m member) isSynchronous() bool { return strings.HasSuffix(m.Role, "_standby") }

// patroniMembers asks the Patroni of a node for the members of its cluster.
func (s *system) patroniMembers(ctx context.Context, node string) ([]member, error) {
	var c struct{ Members []member }
	err := s.callPatroni(ctx, node, http.MethodGet, "/cluster", nil, &c)
	return c.Members, err
}

// anyMembers asks the nodes one after another until one answers.
func (s *system) anyMembers(ctx context.Context) ([]member, error) {
	var errs []error
	for _, n := range s.servers() {
		members, err := s.patroniMembers(ctx, n)
		if err == nil {
			return members, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// leader returns the node that holds Patroni's lock.
func leader(members []member) string {
	i := slices.IndexFunc(members, func(m member) bool {
		return strings.HasSuffix(m.Role, "leader") || m.Role == "master" || m.Role == "primary"
	})
	if i < 0 {
		return ""
	}
	return members[i].Name
}

// checkPatroni returns an error unless all nodes follow the same leader at this
// moment, and the standbys have the leader's data.
func (s *system) checkPatroni(ctx context.Context) error {
	names := s.servers()
	for _, n := range names {
		members, err := s.patroniMembers(ctx, n)
		if err != nil {
			return deploy.NotReady(n, err)
		}
		for _, m := range members {
			if !m.isRunning() {
				return deploy.NotReady(m.Name, fmt.Errorf("its state by Patroni is %s", m.State))
			}
		}
		if len(members) != len(names) || leader(members) == "" {
			return deploy.NotReady(n, fmt.Errorf("its Patroni knows the leader %q and %d of %d nodes", leader(members), len(members), len(names)))
		}
		if s.needsSynchronous(ctx, n) && !slices.ContainsFunc(members, member.isSynchronous) {
			return deploy.NotReady(n, errors.New("its Patroni has not chosen a synchronous standby yet"))
		}
		if n == names[len(names)-1] {
			return s.checkStreams(ctx, leader(members), names)
		}
	}
	return errors.New("there is no node")
}

// listPatroni lists the running members.
func (s *system) listPatroni(ctx context.Context) ([]string, error) {
	members, err := s.anyMembers(ctx)
	var names []string
	for _, m := range members {
		if m.isRunning() {
			names = append(names, m.Name)
		}
	}
	return names, err
}

// transferPatroni requests a switchover or, if there is no leader, a failover.
func (s *system) transferPatroni(ctx context.Context, to string) error {
	members, err := s.anyMembers(ctx)
	if err != nil {
		return err
	}
	from := leader(members)
	request, path := map[string]string{"candidate": to, "leader": from}, "/switchover"
	switch from {
	case to:
		return nil
	case "":
		delete(request, "leader")
		path = "/failover"
		s.Withdraw("capstan told Patroni to fail over to %s while there was no leader, which may lose what was acknowledged.", to)
	}
	err = s.callPatroni(ctx, to, http.MethodPost, path, request, nil)
	if refused := (*refusedError)(nil); errors.As(err, &refused) {
		return err
	}
	// Patroni answers when the new leader has the lock, but its PostgreSQL may
	// not be promoted yet. Therefore, wait for the promotion, with or without
	// an answer.
	limit, cancel := context.WithTimeout(ctx, switchTimeout)
	defer cancel()
	awaited := s.Await(limit, func(ctx context.Context) error {
		primaries, err := s.primaries(ctx)
		if err == nil && !slices.Contains(primaries, to) {
			err = fmt.Errorf("the primaries are %v", primaries)
		}
		return err
	})
	if awaited != nil {
		return fmt.Errorf("nobody knows whether %s will be the primary: %w", to, errors.Join(err, awaited))
	}
	return nil
}

// joinPatroni waits until an added node is running.
func (s *system) joinPatroni(ctx context.Context, node string) error {
	return s.Await(ctx, func(ctx context.Context) error {
		names, err := s.listPatroni(ctx)
		if err == nil && !slices.Contains(names, node) {
			err = fmt.Errorf("the members by Patroni are %v", names)
		}
		return err
	})
}

// switchTimeout is the time limit for a switchover, which needs a shutdown and
// a promotion.
const switchTimeout = 30 * time.Second

// refusedError is the error if Patroni refuses a request.
type refusedError struct{ error }

// callPatroni sends a request to the REST API of a node's Patroni.
func (s *system) callPatroni(ctx context.Context, node, method, path string, in, out any) error {
	timeout := deploy.AskTimeout
	if method == http.MethodPost {
		timeout = switchTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	addr, err := s.Addr(node, restPort)
	if err != nil {
		return err
	}
	body, err := json.Marshal(in)
	if err != nil {
		return fmt.Errorf("write request: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+addr+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		return fmt.Errorf("ask Patroni: %w", err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Errorf("ask Patroni: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		err := fmt.Errorf("ask Patroni: %s: %s", resp.Status, answer)
		if resp.StatusCode < http.StatusInternalServerError { // other errors may mean that Patroni does not know the outcome either
			return &refusedError{err}
		}
		return err
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(answer, out); err != nil {
		return fmt.Errorf("read Patroni's answer: %w", err)
	}
	return nil
}
