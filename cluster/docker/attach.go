package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/linknet"
	"github.com/capstan-dev/capstan/internal/suggest"
)

// AttachSpec selects running containers, started by somebody else, as the nodes
// of a cluster.
type AttachSpec struct {
	// RunID is the name of the cluster.
	RunID string
	// Labels are the labels that a container must have, as KEY or KEY=VALUE.
	Labels []string
	// Containers are the names or ids of further containers.
	Containers []string
	// Owned is set if the containers were started for this cluster. Owned
	// contains the labels of the containers, which come from Engine.ProjectLabels.
	// capstan removes these containers together with the cluster.
	Owned map[string]string
	// Keep leaves the cluster running after Close.
	Keep bool
	// Services lists the Compose services whose containers become nodes. If
	// Services is empty, the containers of all services become nodes.
	Services []string
	// Port is the port of the servers, or 0. It tells which process of a container is the server.
	Port int
}

// Docker Compose gives these labels to its containers.
const (
	composeProject = "com.docker.compose.project"
	composeService = "com.docker.compose.service"
	composeNumber  = "com.docker.compose.container-number"
	composeOneOff  = "com.docker.compose.oneoff" // "True" for the containers of `docker compose run`
	composeFiles   = "com.docker.compose.project.config_files"
	composeFolder  = "com.docker.compose.project.working_dir"
)

// matches returns true if the spec selects a container.
func (s AttachSpec) matches(id, name string, labels map[string]string) bool {
	if slices.ContainsFunc(s.Containers, func(c string) bool { return c == name || len(c) >= shortID && strings.HasPrefix(id, c) }) {
		return true
	}
	lacks := func(label string) bool {
		key, value, exact := strings.Cut(label, "=")
		got, ok := labels[key]
		return !ok || exact && got != value
	}
	return len(s.Labels) > 0 && !slices.ContainsFunc(s.Labels, lacks)
}

// shortID is the length of the ids that the docker command prints.
const shortID = 12

// String describes the containers, as in "container with a=b, or named c".
func (s AttachSpec) String() string {
	var all []string
	if len(s.Labels) > 0 {
		all = append(all, "with "+strings.Join(s.Labels, ", "))
	}
	if len(s.Containers) > 0 {
		all = append(all, "named "+strings.Join(s.Containers, ", "))
	}
	return "container " + strings.Join(all, ", or ")
}

// ComposeLabel returns the label that all containers of a Compose project have.
func ComposeLabel(project string) string { return composeProject + "=" + project }

// Attach makes a cluster of running containers. Attach starts an agent in the
// network namespace of each container. Close removes the agents and leaves the
// containers as they are. If Attach fails after it has created something, it
// returns the incomplete cluster with the error, and the caller must close it.
func (e *Engine) Attach(ctx context.Context, spec AttachSpec) (*Cluster, error) {
	if _, err := e.Sweep(ctx); err != nil {
		e.log.Warn("could not remove everything that dead runs left", "err", err)
	}
	found, err := e.selectContainers(ctx, spec)
	if err == nil || errors.Is(err, errNone) {
		err = cmp.Or(e.checkServices(ctx, spec, found), err)
	}
	if err == nil {
		err = e.checkFree(ctx, found.containers)
	}
	if err != nil {
		return nil, err
	}
	image, err := e.EnsureImage(ctx, HolderImage())
	if err != nil {
		return nil, err
	}
	c := e.newCluster(Spec{RunID: spec.RunID, Keep: spec.Keep})
	if id := spec.Owned[labelCluster]; id != "" {
		c.id = id
	}
	c.sidecar, c.attached, c.LeftOut = image.Ref, spec, found.leftOut
	c.links.Gateways, c.links.OpenToOthers, c.links.Foreign = found.gateways(), true, true
	for _, t := range found.containers {
		n := &Node{Name: nodeName(t, found.containers), foreign: true, service: t.Config.Labels[composeService], shared: found.network}
		n.recordContainer(t)
		c.Nodes = append(c.Nodes, n)
	}
	slices.SortFunc(c.Nodes, func(a, b *Node) int { return linknet.CompareNames(a.Name, b.Name) })
	if c.e.access.self != "" {
		if err := c.joinForeignNetwork(ctx, found.network); err != nil {
			return c, err
		}
	}
	if err := c.findHostAddresses(ctx); err != nil {
		return c, err
	}
	if err := c.forEachNode(func(n *Node) error { return c.startSidecar(ctx, n) }); err != nil {
		return c, cmp.Or(c.Alive(ctx), err)
	}
	if err := c.waitForLinks(ctx, !slices.ContainsFunc(c.Nodes, func(n *Node) bool { return !n.IP6.IsValid() })); err != nil {
		return c, err
	}
	c.leases.Go(c.followRestarts)
	return c, nil
}

// recordContainer records the current container of a node, and its addresses.
func (n *Node) recordContainer(c container.InspectResponse) {
	end := c.NetworkSettings.Networks[n.shared]
	n.server.Store(c.ID)
	n.started = c.State.StartedAt
	n.IP, _ = netip.ParseAddr(end.IPAddress)
	n.IP6, _ = netip.ParseAddr(end.GlobalIPv6Address)
	n.end.Store(&foreignEnd{ip: end.IPAddress, published: c.NetworkSettings.Ports})
}

// ProjectLabels returns labels for everything that Docker Compose creates when it starts a project
// for a run. Sweep and Clean remove everything that has these labels.
func (e *Engine) ProjectLabels(project, run string, keep bool) map[string]string {
	c := e.newCluster(Spec{RunID: run, Keep: keep})
	defer c.stop()
	labels := c.labels(nil)
	labels[labelProject] = project
	return labels
}

// RemoveProject removes everything that has the labels of ProjectLabels.
func (e *Engine) RemoveProject(ctx context.Context, labels map[string]string) error {
	_, err := e.removeLabelled(ctx, labelCluster+"="+labels[labelCluster])
	return err
}

// FindProject returns the name of the running Compose project that has the
// given name, or that was started from the same files. The result is empty if no
// such project is running.
func (e *Engine) FindProject(ctx context.Context, name string, files []string) (string, error) {
	all, err := e.api.ContainerList(ctx, container.ListOptions{Filters: filters.NewArgs(filters.Arg("label", composeProject))})
	if err != nil {
		return "", fmt.Errorf("look for the project %s: %w", name, err)
	}
	var found []string
	for _, c := range all {
		project := c.Labels[composeProject]
		if project == name {
			return name, nil
		}
		if c.Labels[labelCluster] == "" && slices.Equal(projectFiles(c.Labels), files) && !slices.Contains(found, project) {
			found = append(found, project)
		}
	}
	if len(found) > 1 {
		slices.Sort(found)
		return "", fmt.Errorf("the projects %s all run from %s; set COMPOSE_PROJECT_NAME to one of them", strings.Join(found, ", "), strings.Join(files, ", "))
	}
	return strings.Join(found, ""), nil
}

// projectFiles returns the paths of the Compose files from which a container was started.
func projectFiles(labels map[string]string) []string {
	files := strings.Split(labels[composeFiles], ",")
	for i, f := range files {
		if !filepath.IsAbs(f) {
			files[i] = filepath.Join(labels[composeFolder], f)
		}
	}
	return files
}

// selection contains the containers that can be nodes, and a network that they
// share. leftOut says which other containers cannot be nodes, and why.
type selection struct {
	containers []container.InspectResponse
	network    string
	leftOut    []string
}

// selectContainers finds the running containers that the spec selects.
func (e *Engine) selectContainers(ctx context.Context, spec AttachSpec) (found selection, err error) {
	all, err := e.api.ContainerList(ctx, container.ListOptions{})
	if err != nil {
		return found, fmt.Errorf("look for containers: %w", err)
	}
	for _, s := range all {
		name := strings.TrimPrefix(s.Names[0], "/")
		if !spec.matches(s.ID, name, s.Labels) {
			continue
		}
		id, ours := s.Labels[labelCluster]
		named := (AttachSpec{Containers: spec.Containers}).matches(s.ID, name, nil)
		if ours && id != spec.Owned[labelCluster] && named {
			found.leftOut = append(found.leftOut, name+" belongs to a cluster that capstan has started")
		}
		if ours && id != spec.Owned[labelCluster] || len(spec.Services) > 0 && !slices.Contains(spec.Services, s.Labels[composeService]) {
			continue
		}
		if s.Labels[composeOneOff] == "True" && !named {
			found.leftOut = append(found.leftOut, name+" was started by `docker compose run`")
			continue
		}
		c, err := e.api.ContainerInspect(ctx, s.ID)
		if cerrdefs.IsNotFound(err) {
			continue // the container was removed in the meantime
		}
		if err != nil {
			return found, fmt.Errorf("inspect container %s: %w", s.Names[0], err)
		}
		if why := e.whyNoNode(c); why != "" {
			found.leftOut = append(found.leftOut, name+" "+why)
			continue
		}
		found.containers = append(found.containers, c)
	}
	found.shareNetwork()
	slices.Sort(found.leftOut)
	switch n := len(found.containers); {
	case n == 0 && len(found.leftOut) > 0:
		return found, fmt.Errorf("%w: no %s can be attached to: %s", errNone, spec, strings.Join(found.leftOut, "; "))
	case n == 0:
		return found, fmt.Errorf("%w: no %s is running", errNone, spec)
	case n > maxNodes:
		return found, fmt.Errorf("%d containers were chosen, at most %d can be attached to", n, maxNodes)
	}
	return found, nil
}

var errNone = errors.New("find containers")

// whyNoNode returns why a container cannot be a node, as the rest of a sentence
// about the container. The result is empty if the container can be a node.
func (e *Engine) whyNoNode(c container.InspectResponse) string {
	mode := c.HostConfig.NetworkMode
	switch {
	case c.ID == e.access.self:
		return "is the container in which capstan runs"
	case mode.IsHost() || mode.IsNone() || mode.IsContainer():
		return fmt.Sprintf("has no network of its own (network mode %.20s)", mode)
	}
	return ""
}

// checkServices returns an error if a service has no container among the nodes.
func (e *Engine) checkServices(ctx context.Context, spec AttachSpec, found selection) error {
	for _, service := range spec.Services {
		if slices.ContainsFunc(found.containers, func(c container.InspectResponse) bool { return c.Config.Labels[composeService] == service }) {
			continue
		}
		if i := slices.IndexFunc(found.leftOut, func(why string) bool { return strings.Contains(why, service) }); i >= 0 {
			return fmt.Errorf("service %s cannot be a node, because %s; list the other services in the field services", service, found.leftOut[i])
		}
		ended, err := e.api.ContainerList(ctx, container.ListOptions{All: true, Filters: filters.NewArgs(
			filters.Arg("label", composeService+"="+service), filters.Arg("label", spec.Labels[0]), filters.Arg("status", "exited"))})
		if err != nil || len(ended) == 0 {
			return errors.Join(fmt.Errorf("service %s is not running; start it, or list the other services in the field services", service), err)
		}
		s, err := e.state(ctx, ended[0].ID)
		if err != nil {
			return err
		}
		return fmt.Errorf("the container of service %s has ended %s", service, e.howEnded(ctx, ended[0].ID, s))
	}
	return nil
}

// FindTrouble explains which containers of a Compose project have failed or are
// unhealthy, with the last lines of their logs. The result is nil if there are
// none.
func (e *Engine) FindTrouble(ctx context.Context, project string) error {
	all, err := e.api.ContainerList(ctx, container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("label", ComposeLabel(project)))})
	if err != nil {
		return fmt.Errorf("look for failed containers: %w", err)
	}
	var errs []error
	for _, c := range all {
		service := c.Labels[composeService]
		s, err := e.state(ctx, c.ID)
		switch {
		case err != nil:
			errs = append(errs, err)
		case s.Health != nil && s.Health.Status == container.Unhealthy && s.Running:
			lines, err := e.tail(ctx, c.ID, outputKept)
			errs = append(errs, fmt.Errorf("service %s is unhealthy%s", service, lines), err)
		case !s.Running && s.ExitCode != 0:
			errs = append(errs, fmt.Errorf("the container of service %s has ended %s", service, e.howEnded(ctx, c.ID, s)))
		}
	}
	return errors.Join(errs...)
}

// checkFree returns an error if an agent of another cluster is in the network namespace
// of one of these containers.
func (e *Engine) checkFree(ctx context.Context, containers []container.InspectResponse) error {
	agents, err := e.api.ContainerList(ctx, container.ListOptions{Filters: filters.NewArgs(filters.Arg("label", labelRole+"="+RoleHolder))})
	if err != nil {
		return fmt.Errorf("look for agents: %w", err)
	}
	for _, c := range containers {
		for _, a := range agents {
			if run := a.Labels[labelRun]; e.networkHost(ctx, a) == c.ID {
				return fmt.Errorf("container %s is already attached, by %s; `capstan down %s` ends that", containerName(c), run, run)
			}
		}
	}
	return nil
}

// CheckNames returns an error if spec names a container that does not run.
func (e *Engine) CheckNames(ctx context.Context, spec AttachSpec) error {
	all, err := e.api.ContainerList(ctx, container.ListOptions{})
	if err != nil {
		return fmt.Errorf("look for containers: %w", err)
	}
	for _, want := range spec.Containers {
		one := AttachSpec{Containers: []string{want}}
		var names []string
		found := false
		for _, c := range all {
			name := strings.TrimPrefix(c.Names[0], "/")
			names = append(names, name)
			found = found || one.matches(c.ID, name, nil)
		}
		if !found {
			return fmt.Errorf("no container %q is running%s; `docker ps` lists those that are", want, suggest.Hint(want, names))
		}
	}
	return nil
}

// shareNetwork finds the network to which most containers are connected, and leaves out the other
// containers. Canaries are sent over this network, but rules apply to all addresses of a node.
func (f *selection) shareNetwork() {
	members := map[string]int{}
	for _, c := range f.containers {
		for name := range c.NetworkSettings.Networks {
			members[name]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if members[name] > members[f.network] {
			f.network = name
		}
	}
	f.containers = slices.DeleteFunc(f.containers, func(c container.InspectResponse) bool {
		if c.NetworkSettings.Networks[f.network] != nil {
			return false
		}
		f.leftOut = append(f.leftOut, fmt.Sprintf("%s is not on network %s, which the others share", containerName(c), f.network))
		return true
	})
}

// gateways returns the possible source addresses of connections from
// clients on the host.
func (f *selection) gateways() (all []netip.Addr) {
	for _, c := range f.containers {
		for _, end := range c.NetworkSettings.Networks {
			for _, g := range []string{end.Gateway, end.IPv6Gateway} {
				if a, err := netip.ParseAddr(g); err == nil && !slices.Contains(all, a) {
					all = append(all, a)
				}
			}
		}
	}
	return all
}

func containerName(c container.InspectResponse) string { return strings.TrimPrefix(c.Name, "/") }

// nodeName returns the container's service in its Compose project, with a
// number if the service has several containers. Without a service, nodeName
// returns the container's name.
func nodeName(c container.InspectResponse, all []container.InspectResponse) string {
	service := c.Config.Labels[composeService]
	if service == "" && containerName(c) == cluster.Clients {
		return cluster.Clients + "-1"
	}
	if service == "" {
		return containerName(c)
	}
	several := service == cluster.Clients
	number := c.Config.Labels[composeNumber]
	for _, o := range all {
		if o.ID == c.ID || o.Config.Labels[composeService] != service {
			continue
		}
		if o.Config.Labels[composeNumber] == number { // the containers belong to different projects
			return containerName(c)
		}
		several = true
	}
	if several {
		return service + "-" + cmp.Or(number, containerName(c))
	}
	return service
}

// startSidecar starts an agent in the network namespace of a node that capstan
// did not start.
func (c *Cluster) startSidecar(ctx context.Context, n *Node) error {
	p, err := c.e.program(ctx)
	if err != nil {
		return err
	}
	labels := c.labels(n)
	labels[labelRole], labels[labelTarget] = RoleHolder, n.ServerID()
	n.generation++
	made, err := c.e.api.ContainerCreate(ctx,
		&container.Config{
			Image: c.sidecar, Labels: labels, Entrypoint: append(slices.Clone(p.argv), "agent", "links"),
			OpenStdin: true, StdinOnce: true, AttachStdin: true, AttachStdout: true, AttachStderr: true,
		},
		&container.HostConfig{
			NetworkMode: container.NetworkMode("container:" + n.ServerID()),
			CapAdd:      []string{"NET_ADMIN", "NET_RAW"}, LogConfig: logConfig(),
		}, nil, nil, c.resourceName(n.Name, "agent", strconv.Itoa(n.generation)))
	if err != nil {
		return fmt.Errorf("%s: create agent: %w", n.Name, err)
	}
	n.HolderID = made.ID
	if err := c.startAgent(ctx, n, p); err != nil {
		return err
	}
	if _, err := c.addMember(ctx, n); err != nil {
		return err
	}
	return c.startLease(ctx, n.agent)
}
