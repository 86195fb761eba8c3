package own

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
)

// containers is a system that runs in containers which capstan has
// created.
type containers struct {
	*deploy.Deployment
	*clients
	s *system
	// ofRoles asks the nodes of each role whether they are ready.
	ofRoles []*clients
}

var (
	_ targets.System    = (*containers)(nil)
	_ targets.Endpoints = (*containers)(nil)
)

// nodeMemory is the memory of a node, unless its file says otherwise.
const nodeMemory = 256 << 20

func startContainers(ctx context.Context, s *system, spec targets.Spec) (*containers, error) {
	config := deploy.Config{Target: s.name, Portable: len(s.command) > 0, Images: s.images(), Memory: nodeMemory, CPUs: 1}
	c := &containers{s: s}
	config.Settings = c.configuration(spec)
	for _, image := range config.Images {
		if image.Ref+spec.Image == "" && image.Files == nil {
			return nil, errors.New("build an image from conda-forge: this needs Linux and the program micromamba; install it, or name an image with --image")
		}
	}
	groups := s.groups(spec.Nodes)
	for i := range groups {
		var err error
		groups[i].content, err = groups[i].readFiles()
		if err != nil {
			return nil, err
		}
	}
	config.Nodes = func(images map[string]docker.ImageFacts) (all []docker.NodeSpec) {
		for _, g := range groups {
			all = append(all, g.nodeSpecs(groups, spec, images[g.imageName])...)
		}
		return all
	}
	if len(s.roles) > 0 {
		config.Serving, config.Roles = groups[0].names, map[string]string{}
	}
	for _, g := range groups[1:] {
		for _, n := range g.names {
			config.Roles[n] = g.variable
		}
	}
	d, err := deploy.Start(ctx, spec, config)
	if d == nil {
		return nil, err
	}
	c.Deployment = d
	c.clients = c.clientsOf(s, groups[0].names)
	for _, g := range groups[1:] {
		c.ofRoles = append(c.ofRoles, c.clientsOf(g.system, g.names))
	}
	if err == nil {
		c.equipCluster()
	}
	return c, err
}

func (c *containers) clientsOf(s *system, nodes []string) *clients {
	by := newClients(s, c.Spec, func(node string) (string, error) { return c.Addr(node, s.port) }, nil)
	by.nodes = nodes
	return by
}

// equipCluster lets faults find the leader, and run the tasks of maintenance.
func (c *containers) equipCluster() {
	if c.s.leader != nil {
		c.Cluster().Primaries = func(ctx context.Context) ([]string, error) { return c.primaries(ctx, c.nodes) }
	}
	for _, by := range append([]*clients{c.clients}, c.ofRoles...) {
		by.offerTasks(c.Cluster())
	}
}

// group is the nodes that clients connect to, or those of a role.
type group struct {
	*system
	// variable is the name of the variable with the addresses of the nodes.
	variable, imageName string
	names               []string
	content             []docker.File
}

// groups returns first the nodes that clients connect to.
func (s *system) groups(nodes int) []group {
	all := []group{{system: s, variable: "nodes", imageName: "node", names: numbered("n", nodes)}}
	for _, r := range s.roles {
		g := group{system: r.system, variable: r.name, imageName: "node", names: r.nodeNames()}
		if r.hasImage() {
			g.imageName = r.name
		}
		all = append(all, g)
	}
	return all
}

func (s *system) images() map[string]cluster.Image {
	all := map[string]cluster.Image{}
	for _, g := range s.groups(0) {
		if g.hasImage() {
			all[g.imageName] = g.nodeImage()
		}
	}
	return all
}

// Logs implements targets.System.
func (c *containers) Logs(ctx context.Context, dir string) error {
	if c.Docker == nil {
		return c.Deployment.Logs(ctx, dir)
	}
	return errors.Join(c.Deployment.Logs(ctx, dir), c.Docker.SaveLogFiles(ctx, c.s.logs, dir))
}

var oddInNames = regexp.MustCompile(`[^a-z0-9]+`)

func (s *system) hasImage() bool { return s.image+s.build != "" || s.recipe != nil }

func (s *system) nodeImage() cluster.Image {
	if s.recipe != nil {
		return s.recipe(cluster.Image{Ref: s.image})
	} else if s.build == "" {
		return cluster.Image{Ref: s.image}
	}
	name := strings.TrimSuffix(filepath.Base(s.path), filepath.Ext(s.path))
	return cluster.Image{Name: "capstan-own-" + strings.Trim(oddInNames.ReplaceAllString(strings.ToLower(name), "-"), "-"), Files: os.DirFS(s.build)}
}

// readFiles reads the files that are copied into each node.
func (s *system) readFiles() (files []docker.File, err error) {
	for inside, local := range s.files {
		err := filepath.WalkDir(local, func(name string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			info, err := os.Stat(name)
			if err != nil {
				return err
			}
			content, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			rest, err := filepath.Rel(local, name)
			files = append(files, docker.File{Path: path.Join(inside, filepath.ToSlash(rest)), Mode: int64(info.Mode().Perm()), Content: content})
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("read the files of %s: %w", s.path, err)
		}
	}
	return files, nil
}

func (g group) nodeSpecs(all []group, spec targets.Spec, image docker.ImageFacts) (nodes []docker.NodeSpec) {
	for i, name := range g.names {
		v := g.variables(all, i)
		server := &docker.Server{
			Name: "server", Image: image.Ref, Files: g.content, Memory: g.memory,
		}
		server.Volumes, server.OtherVolumes = volumesOf(g.data, image.Volumes)
		for _, name := range slices.Sorted(maps.Keys(v)) {
			server.Env = append(server.Env, "CAPSTAN_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))+"="+v[name])
		}
		v[settingsName] = cmp.Or(v[settingsName], settingsVariable) // it is replaced when the settings are known
		maps.Copy(v, spec.Levels)
		for _, word := range g.entrypoint {
			server.Entrypoint = append(server.Entrypoint, v.replace(word))
		}
		for _, word := range g.command {
			server.Cmd = append(server.Cmd, v.replace(word))
		}
		if spec.OnKubernetes { // only for the library, whose files name the program
			server.Entrypoint, server.Cmd = append(server.Entrypoint, server.Cmd...), nil
		}
		for name, value := range g.env {
			server.Env = append(server.Env, name+"="+v.replace(value))
		}
		ports := []int{g.port}
		if g.config != nil && g.config.port != 0 && g.config.port != g.port {
			ports = append(ports, g.config.port)
		}
		nodes = append(nodes, docker.NodeSpec{Name: name, Ports: ports, Server: server})
	}
	return nodes
}

// volumesOf returns first the folders with data, and then the other volumes of the image. Without the field data, any may have some.
func volumesOf(data, ofImage []string) (all []string, others int) {
	var rest []string
	for _, folder := range slices.Concat(data, ofImage) {
		folder = path.Clean(folder)
		contains := func(outer string) bool { return strings.HasPrefix(folder+"/", path.Clean(outer)+"/") }
		switch {
		case slices.Contains(all, folder):
		case len(data) == 0 || slices.ContainsFunc(data, contains):
			all = append(all, folder)
		default:
			rest = append(rest, folder)
		}
	}
	return append(all, rest...), len(rest)
}

// variables contains the values that commands and environments can
// use as ${NAME}.
type variables map[string]string

// nodeVariables returns the names of the variables that every node has.
func nodeVariables() []string { return []string{"name", "index", "address", "port", "peers", "nodes"} }

func (g group) addresses() (all []string) {
	for _, n := range g.names {
		all = append(all, n+":"+strconv.Itoa(g.port))
	}
	return all
}

func (g group) variables(all []group, i int) variables {
	v := variables{
		"name": g.names[i], "index": strconv.Itoa(i), "port": strconv.Itoa(g.port), "address": g.addresses()[i],
		"peers": strings.Join(slices.Delete(g.addresses(), i, i+1), ","),
	}
	for _, other := range all {
		v[other.variable] = strings.Join(other.addresses(), ",")
	}
	return v
}

var variable = regexp.MustCompile(`\$\{([A-Za-z0-9_-]+)\}`)

func (v variables) replace(text string) string {
	return variable.ReplaceAllStringFunc(text, func(m string) string { return v[m[2:len(m)-1]] })
}

// Ready implements targets.System. The roles come first, because the other nodes may wait for them.
func (c *containers) Ready(ctx context.Context) error {
	for i, r := range c.s.roles {
		if err := c.await(ctx, c.ofRoles[i], r.nodeNames()); err != nil {
			return err
		}
		if err := c.ofRoles[i].setUp(ctx, r.nodeNames()); err != nil {
			return fmt.Errorf("role %s: %w", r.name, err)
		}
	}
	nodes := c.Cluster().ServingNodes()
	if err := c.await(ctx, c.clients, nodes); err != nil {
		return err
	}
	return c.prepare(ctx, nodes)
}

func (c *containers) await(ctx context.Context, by *clients, nodes []string) error {
	return c.Await(ctx, func(ctx context.Context) error {
		for _, n := range nodes {
			ask, cancel := context.WithTimeout(ctx, deploy.AskTimeout)
			err := by.checkReady(ask, n)
			cancel()
			if err != nil {
				return deploy.NotReady(n, err)
			}
		}
		return nil
	})
}

// primaries asks all nodes for the leader, and returns the nodes
// that say that they are the leader.
func (c *clients) primaries(ctx context.Context, nodes []string) (all []string, err error) {
	var errs []error
	for _, n := range nodes {
		leads, err := c.askLeader(ctx, n)
		errs = append(errs, err)
		if leads {
			all = append(all, n)
		}
	}
	if !slices.Contains(errs, nil) { // no node answered
		return nil, errors.Join(errs...)
	}
	return all, nil
}

// Endpoints implements targets.Endpoints.
func (c *containers) Endpoints(node string) []string {
	addr, err := c.Addr(node, c.s.port)
	if err != nil {
		return nil
	}
	return []string{cmp.Or(c.s.scheme, "http") + "://" + addr}
}

// Open implements targets.System.
func (c *containers) Open(ctx context.Context, node string, _ int) (io.Closer, error) {
	return c.open(ctx, node)
}

// Close implements targets.System.
func (c *containers) Close(ctx context.Context) error {
	c.stop()
	return c.Deployment.Close(ctx)
}
