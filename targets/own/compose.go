package own

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/internal/startwatch"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
)

// composeStack is a Compose project whose containers are the nodes.
type composeStack struct {
	*clients
	s      *system
	docker *docker.Cluster
	engine *docker.Engine
	// project is the name of the project.
	project string
	view    *cluster.Cluster
	keep    bool
	labels  map[string]string // of everything in the project that capstan has started
	// startedProject is the name of the project if capstan has started this
	// project. The name is empty if the project was running before.
	startedProject string
	hasData        bool // the project began with data from before the run
	answered       bool // all nodes have answered once
}

var (
	_ targets.System    = (*composeStack)(nil)
	_ targets.Endpoints = (*composeStack)(nil)
)

// startStack uses the containers of the project if they are running. If they
// are not running, startStack starts the project under a new name, with new
// storage for everything that it can write.
func startStack(ctx context.Context, s *system, spec targets.Spec) (targets.System, error) {
	log := spec.Log
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	spec.RunID += "-" + strings.ToLower(rand.Text()[:6]) // runs at the same time may have folders of the same name
	engine, err := docker.Connect(ctx, log)
	if err != nil {
		return nil, err
	}
	st := &composeStack{s: s, engine: engine, keep: spec.Keep}
	attach := docker.AttachSpec{RunID: spec.RunID, Services: s.project.services, Port: s.port, Keep: spec.Keep}
	running, err := engine.FindProject(ctx, s.project.content.Name, s.project.content.ComposeFiles)
	if err == nil && running == "" {
		running = "capstan-" + oddInNames.ReplaceAllString(strings.ToLower(spec.RunID), "-")
		st.startedProject, attach.Owned = running, engine.ProjectLabels(running, spec.RunID, spec.Keep)
		st.labels = attach.Owned
		err = st.composeUp(ctx)
	}
	if err == nil {
		st.project, attach.Labels = running, []string{docker.ComposeLabel(running)}
		st.docker, err = engine.Attach(ctx, attach)
	}
	if err == nil && st.startedProject != "" && len(st.docker.Nodes) < s.nodes {
		err = fmt.Errorf("only %d of its %d nodes run; the others have ended", len(st.docker.Nodes), s.nodes)
	}
	if err == nil {
		err = st.docker.CheckReachable(ctx, s.port)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start %s: %w", s.project.path, err), st.Close(ctx))
	}
	st.view = st.docker.Cluster()
	st.clients = newClients(s, spec, func(node string) (string, error) {
		addr, err := st.docker.Addr(node, s.port)
		if err != nil || spec.Route == nil {
			return addr, err
		}
		return spec.Route(node, addr)
	}, nil)
	st.nodes = st.view.Nodes
	st.offerTasks(st.view)
	if st.startedProject == "" || st.hasData {
		st.keySpace = newKeySpace(time.Now())
	}
	if s.leader != nil {
		st.view.Primaries = func(ctx context.Context) ([]string, error) { return st.primaries(ctx, st.view.Nodes) }
	}
	return st, nil
}

// composeUp starts the project with Docker Compose. Everything that Compose
// creates gets the labels. The labels make sure that everything is removed,
// even if this process is killed.
func (s *composeStack) composeUp(ctx context.Context) error {
	p := s.s.project
	copies, err := p.findStorage()
	if err != nil {
		return err
	}
	s.hasData, err = s.copyStorage(ctx, copies)
	if err != nil {
		return err
	}
	words, version1 := []string{"docker", "compose"}, false
	if exec.CommandContext(ctx, words[0], "compose", "version").Run() != nil {
		words = []string{"docker-compose"}
		version1 = len(copies) > 0 && isVersion1(ctx)
	}
	more, err := s.writeAdditions(copies, version1)
	if err != nil {
		return err
	}
	defer os.Remove(more)
	words = append(words, "--project-name", s.startedProject, "--project-directory", p.content.WorkingDir)
	for _, file := range append(slices.Clone(p.content.ComposeFiles), more) {
		words = append(words, "--file", file)
	}
	for _, profile := range slices.DeleteFunc(slices.Clone(p.content.Profiles), func(name string) bool { return name == "" }) {
		words = append(words, "--profile", profile)
	}
	// A service can have an image that was built from earlier files.
	words = append(words, "up", "--detach", "--build")
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	out, err := cmd.CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		return errors.New("the project is not up, and Docker Compose is not installed, which could start it")
	}
	if err != nil {
		lines := bytes.Split(bytes.TrimSpace(out), []byte("\n"))
		err = fmt.Errorf("%s: %w: %s", strings.Join(cmd.Args, " "), err, bytes.Join(lines[max(0, len(lines)-composeLines):], []byte("\n")))
		return errors.Join(err, s.engine.FindTrouble(ctx, s.startedProject))
	}
	return nil
}

func isVersion1(ctx context.Context) bool {
	version, _ := exec.CommandContext(ctx, "docker-compose", "version", "--short").Output() // `up` reports what is wrong
	return bytes.HasPrefix(version, []byte("1."))
}

// writeAdditions writes another Compose file. This file adds labels to
// everything in the project, publishes the port of the nodes, and mounts the copies.
func (s *composeStack) writeAdditions(copies storages, version1 bool) (string, error) {
	type entry struct {
		Labels   map[string]string `json:"labels,omitempty"`
		Build    *entry            `json:"build,omitempty"`
		Ports    []string          `json:"ports,omitempty"`
		Volumes  []composeMount    `json:"volumes,omitempty"`
		Name     string            `json:"name,omitempty"`
		External bool              `json:"external,omitempty"`
	}
	p, mark := s.s.project, entry{Labels: s.labels}
	more := map[string]map[string]entry{"services": {}, "networks": {"default": mark}, "volumes": {}}
	for name, config := range p.content.Services {
		service := entry{Labels: s.labels, Volumes: p.mountsOf(config, copies, version1)}
		if config.Build != nil && config.Image == "" { // an image with a name of its own is also for other runs
			service.Build = &mark
		}
		has := slices.ContainsFunc(config.Ports, func(c types.ServicePortConfig) bool { return int(c.Target) == s.s.port })
		if slices.Contains(p.services, name) && !has {
			service.Ports = []string{s.engine.PublishedPort(s.s.port)}
		}
		more["services"][name] = service
	}
	for name, n := range p.content.Networks {
		if !n.External {
			more["networks"][name] = mark
		}
	}
	for name, v := range p.content.Volumes {
		source, _ := p.sourceOf(types.ServiceVolumeConfig{Type: types.VolumeTypeVolume, Source: name})
		switch copied := copies[source]; {
		case copied != nil && bool(v.External):
			more["volumes"][name] = entry{Name: copied.volume, External: true}
		case copied != nil || !p.isShared(name): // a fixed name may look like the default
			more["volumes"][name] = entry{Name: s.startedProject + "_" + name, Labels: s.labels}
		}
	}
	for _, copied := range copies {
		more["volumes"][copied.volume] = entry{Name: copied.volume, External: true}
	}
	text, err := json.Marshal(more) // JSON is valid YAML as well
	if err != nil {
		return "", err
	}
	f, err := os.CreateTemp("", "capstan-*.yaml")
	if err != nil {
		return "", err
	}
	_, err = f.Write(text)
	return f.Name(), errors.Join(err, f.Close())
}

// composeLines is the number of lines of Compose's output that an error quotes.
const composeLines = 10

// Cluster implements targets.System.
func (s *composeStack) Cluster() *cluster.Cluster { return s.view }

// Ready implements targets.System. Ready returns an error at once if a container
// has ended.
func (s *composeStack) Ready(ctx context.Context) error {
	wait, cancel := context.WithCancel(ctx)
	defer cancel()
	if s.startedProject == "" && !s.answered {
		limited, end := limitFirstAnswers(wait)
		defer end()
		wait = limited
	}
	var dead error
	watch := startwatch.Watch{Cluster: s.view, Tail: s.docker.Tail, Log: s.spec.Log, HasOthers: true}
	err := s.awaitAll(wait, s.view.Nodes, func(cause error) {
		dead = cmp.Or(dead, s.docker.Alive(ctx), watch.Check(ctx, cause))
		if dead != nil {
			cancel()
		}
	})
	if dead != nil && ctx.Err() == nil {
		err = dead
	}
	if err != nil {
		return fmt.Errorf("wait for %s: %w", s.s.project.path, err)
	}
	s.answered = true
	return s.prepare(ctx, s.view.Nodes)
}

// Open implements targets.System.
func (s *composeStack) Open(ctx context.Context, node string, _ int) (io.Closer, error) {
	return s.open(ctx, node)
}

// Logs implements targets.System.
func (s *composeStack) Logs(ctx context.Context, dir string) error {
	return errors.Join(s.docker.Logs(ctx, dir), s.docker.SaveLogFiles(ctx, s.s.logs, dir))
}

// Borrowed implements targets.Borrowed.
func (s *composeStack) Borrowed() string {
	if s.startedProject != "" {
		return ""
	}
	return "the Compose project " + s.project
}

// Versions implements targets.System.
func (s *composeStack) Versions() map[string]string {
	return map[string]string{"compose": s.s.project.path}
}

// Endpoints implements targets.Endpoints.
func (s *composeStack) Endpoints(node string) []string {
	addr, err := s.docker.Addr(node, s.s.port)
	if err != nil {
		return nil
	}
	return []string{cmp.Or(s.s.scheme, "http") + "://" + addr}
}

// Close implements targets.System. If the project was running before, the
// containers continue to run.
func (s *composeStack) Close(ctx context.Context) (err error) {
	if s.startedProject == "" && s.answered {
		err = s.cleanUp(ctx, s.view.Nodes)
	}
	if s.clients != nil {
		s.stop()
	}
	if s.docker != nil {
		err = errors.Join(err, s.docker.Close(ctx))
	}
	if s.startedProject != "" && !s.keep {
		err = errors.Join(err, s.engine.RemoveProject(context.WithoutCancel(ctx), s.labels))
	}
	return errors.Join(err, s.engine.Close())
}

// awaitAll waits until all nodes are ready. After each failed attempt, awaitAll
// calls the function failed.
func (c *clients) awaitAll(ctx context.Context, nodes []string, failed func(error)) error {
	tell := deploy.LogWaiting(c.spec.Log)
	return deploy.Poll(ctx, deploy.PollEvery, func() error {
		for _, n := range nodes {
			ask, cancel := context.WithTimeout(ctx, deploy.AskTimeout)
			err := c.checkReady(ask, n)
			cancel()
			if err != nil {
				tell(deploy.NotReady(n, err))
				failed(deploy.NotReady(n, err))
				return deploy.NotReady(n, err)
			}
		}
		return nil
	})
}
