package own

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"

	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/internal/yamlfile"
	"github.com/capstan-dev/capstan/plan/yamlnode"
)

// project is a Compose project. Some of its services, or all of them, are the
// nodes.
type project struct {
	path     string // of the first Compose file, as in messages
	content  *types.Project
	services []string // the services that are nodes
	nodes    int
	names    []string // the names of the nodes, and of the services that have several nodes
}

// readProject reads the fields `compose` and `services`.
func (r *reader) readProject(compose yamlnode.Field, services *yamlnode.Field) *project {
	var files []string
	for _, item := range r.Items(compose) {
		files = append(files, r.localPath(item))
	}
	if len(r.Errs) > 0 {
		return nil
	}
	p, err := loadProject(files)
	if err != nil {
		r.Errorf(compose, "%v", err)
		return nil
	}
	if services == nil {
		if err := p.chooseAll(); err != nil {
			r.Errorf(compose, "%v", err)
		}
		return p
	}
	for _, item := range r.Items(*services) {
		if s := r.Text(item); s != "" {
			if err := p.choose(s); err != nil {
				r.Errorf(item, "%v", err)
			}
		}
	}
	return p
}

// loadProject reads Compose files as Docker Compose does: with the variables in
// the file .env, with the profiles in COMPOSE_PROFILES, and with the override
// file if there is one.
func loadProject(files []string) (*project, error) {
	if len(files) == 0 {
		return nil, errors.New("want the path of a Compose file")
	}
	if err := yamlfile.CheckCompose(withOverride(files)...); err != nil {
		return nil, err
	}
	o, err := cli.NewProjectOptions(withOverride(files), cli.WithOsEnv, cli.WithEnvFiles(), cli.WithDotEnv, cli.WithDefaultProfiles())
	if err != nil {
		return nil, err
	}
	content, err := o.LoadProject(context.Background())
	return &project{path: files[0], content: content}, err
}

// withOverride adds the override file to a single Compose file, if both have
// names for which Docker Compose looks by itself.
func withOverride(files []string) []string {
	if len(files) > 1 || !slices.Contains(cli.DefaultFileNames, filepath.Base(files[0])) {
		return files
	}
	for _, name := range cli.DefaultOverrideFileNames {
		override := filepath.Join(filepath.Dir(files[0]), name)
		if _, err := os.Stat(override); err == nil {
			return append(slices.Clone(files), override)
		}
	}
	return files
}

// choose makes the containers of a service nodes. If the service has profiles,
// choose activates them.
func (p *project) choose(service string) error {
	all := p.content.AllServices()
	s, ok := all[service]
	if !ok {
		var names []string
		for name := range all {
			names = append(names, name)
		}
		slices.Sort(names)
		return fmt.Errorf("%s has no service %q%s; there are: %s", filepath.Base(p.path), service, suggest.Hint(service, names), strings.Join(names, ", "))
	}
	if why := p.whyNoNode(s); why != "" {
		return fmt.Errorf("service %s cannot be a node: %s", service, why)
	}
	active, err := p.content.WithServicesEnabled(service)
	if err != nil {
		return err
	}
	p.content = active
	p.services = append(p.services, service)
	n := s.GetScale()
	p.nodes += n
	p.names = append(p.names, service)
	for i := 1; n > 1 && i <= n; i++ {
		p.names = append(p.names, fmt.Sprintf("%s-%d", service, i))
	}
	return nil
}

// chooseAll chooses all services that can be nodes.
func (p *project) chooseAll() error {
	for _, name := range p.content.ServiceNames() {
		if p.whyNoNode(p.content.Services[name]) != "" {
			continue
		}
		if err := p.choose(name); err != nil {
			return err
		}
	}
	if len(p.services) == 0 {
		return fmt.Errorf("no service in %s can be a node", filepath.Base(p.path))
	}
	return nil
}

// whyNoNode returns why a service cannot be a node. The result is empty if the
// service can be a node.
func (p *project) whyNoNode(s types.ServiceConfig) string {
	if mode := cmp.Or(s.NetworkMode, s.Net); mode == "host" || mode == "none" || strings.Contains(mode, ":") {
		return "it has no network of its own (network_mode: " + mode + ")"
	}
	if s.GetScale() == 0 {
		return "it has no containers (0 replicas)"
	}
	for name, other := range p.content.AllServices() {
		if other.DependsOn[s.Name].Condition == types.ServiceConditionCompletedSuccessfully {
			return fmt.Sprintf("service %s waits until it has ended", name)
		}
	}
	return ""
}

// usualPort returns the port that most of the chosen services publish, expose or
// use in their health checks. If there is no port, usualPort returns 0.
func (p *project) usualPort() (best int) {
	counts := map[int]int{}
	for _, name := range p.services {
		ports := portsOf(p.content.Services[name])
		for i, port := range ports {
			if slices.Contains(ports[:i], port) {
				continue
			}
			counts[port]++
			if counts[port] > counts[best] {
				best = port
			}
		}
	}
	return best
}

// portsOf returns the ports that a service publishes, exposes or uses in its health check.
func portsOf(s types.ServiceConfig) (ports []int) {
	for _, c := range s.Ports {
		ports = append(ports, int(c.Target))
	}
	texts := slices.Clone(s.Expose)
	if s.HealthCheck != nil {
		for _, m := range localPort.FindAllStringSubmatch(strings.Join(s.HealthCheck.Test, " "), -1) {
			texts = append(texts, m[1])
		}
	}
	for _, text := range texts {
		if port, err := strconv.Atoi(strings.TrimSuffix(text, "/tcp")); err == nil {
			ports = append(ports, port)
		}
	}
	return ports
}

var localPort = regexp.MustCompile(`(?:localhost|127\.0\.0\.1):(\d+)`)
