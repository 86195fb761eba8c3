package own

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/plan/yamlnode"
)

// task is an entry of the field maintenance: requests in turn, or a command in the container.
type task struct {
	steps    []step
	command  []string
	onLeader bool
}

func (r *reader) readMaintenance(f yamlnode.Field) map[string]task {
	all := map[string]task{}
	r.Each(f, func(name string, at, content yamlnode.Field) {
		if !smallName.MatchString(name) {
			r.Errorf(at, "want the name of a task in small letters, like compact")
		}
		all[name] = r.readTask(content)
	})
	return all
}

func (r *reader) readTask(f yamlnode.Field) (t task) {
	mistakes := len(r.Errs)
	if f.IsMapping() {
		r.Fields(f, map[string]func(yamlnode.Field){
			"request": func(f yamlnode.Field) { t.steps = r.readTaskSteps(f) },
			"command": func(f yamlnode.Field) { t.command = r.readCommand(f, []string{"name"}) },
			"on":      func(f yamlnode.Field) { t.onLeader = len(r.choices(f, "node", []string{"leader"})) > 0 },
		})
	} else {
		t.steps = r.readTaskSteps(f)
	}
	if len(r.Errs) == mistakes && (len(t.steps) == 0) == (len(t.command) == 0) {
		r.Errorf(f, "want either requests, or a command like {command: kvctl compact}")
	}
	return t
}

// readTaskSteps reads requests of which each may keep values for the later ones.
func (r *reader) readTaskSteps(f yamlnode.Field) (steps []step) {
	known := []string{nodeName}
	for _, item := range r.Items(f) {
		var s step
		if keptValues.MatchString(item.Node.Value) && !r.s.protocol().statements {
			s = r.readStep(item, verb{}, known)
			s.read.operation = false
		} else {
			s.read = r.request(item, verb{}, known)
		}
		steps, known = append(steps, s), slices.AppendSeq(known, maps.Keys(s.keeps))
	}
	return steps
}

// checkTasks returns errors for tasks that could not be told apart, or would find no node.
func (r *reader) checkTasks(root yamlnode.Field) {
	var names []string
	for _, g := range r.s.groups(0) {
		for _, name := range slices.Sorted(maps.Keys(g.tasks)) {
			if slices.Contains(names, name) {
				r.Errorf(root, "two tasks of maintenance have the name %s; want a name of its own for that of the role %s", name, g.variable)
			}
			if g.tasks[name].onLeader && g.leader == nil {
				r.Errorf(root, "the task %s runs on the leader, but no field leader beside it tells which node that is", name)
			}
			names = append(names, name)
		}
	}
}

func (s *system) taskNames() (names []string) {
	for _, g := range s.groups(0) {
		names = slices.AppendSeq(names, maps.Keys(g.tasks))
	}
	return slices.Sorted(slices.Values(names))
}

func (r *reader) readThresholds(f yamlnode.Field) map[string][]string {
	all := map[string][]string{}
	r.Each(f, func(name string, _, values yamlnode.Field) {
		all[name] = r.Texts(values)
		if values.IsList() && len(all[name]) == 0 {
			r.Errorf(values, "want small values for this setting, like [10, 100]")
		}
	})
	return all
}

// offerTasks gives a cluster the tasks for the nodes of these clients.
func (c *clients) offerTasks(to *cluster.Cluster) {
	for name, t := range c.s.tasks {
		if to.Maintenance == nil {
			to.Maintenance = map[string]func(context.Context, string) (string, error){}
		}
		to.Maintenance[name] = func(ctx context.Context, node string) (string, error) {
			chosen, err := c.nodeFor(ctx, t, node)
			if err != nil {
				return "", err
			}
			proof, err := c.runTask(ctx, to, t, chosen)
			if chosen != node {
				proof = "passed on to " + chosen + ": " + proof
			}
			return proof, err
		}
	}
}

// nodeFor returns the node that a fault has chosen, if the task can run there.
func (c *clients) nodeFor(ctx context.Context, t task, node string) (string, error) {
	able := c.nodes
	if t.onLeader {
		var err error
		able, err = c.primaries(ctx, c.nodes)
		if len(able) == 0 {
			return "", errors.Join(errors.New("no node says that it leads"), err)
		}
	}
	if slices.Contains(able, node) {
		return node, nil
	}
	return able[rand.IntN(len(able))], nil
}

func (c *clients) runTask(ctx context.Context, on *cluster.Cluster, t task, node string) (proof string, err error) {
	if len(t.command) == 0 {
		return "the server has confirmed " + humanize.Count(len(t.steps), "request"), c.sendSteps(ctx, t.steps, node)
	}
	if on.Exec == nil {
		return "", errors.New("capstan runs commands only in containers of Docker that it has started")
	}
	v := variables{"name": node}
	maps.Copy(v, c.spec.Levels)
	var words []string
	for _, word := range t.command {
		words = append(words, v.replace(word))
	}
	output, err := on.Exec(ctx, node, words...)
	lines := strings.Split(strings.TrimSpace(output), "\n")
	return strings.TrimSuffix("the command has succeeded: "+humanize.Line(lines[len(lines)-1]), ": "), err
}

func (c *clients) sendSteps(ctx context.Context, steps []step, node string) error {
	h, err := c.connect(ctx, node)
	if err != nil {
		return err
	}
	defer h.Close()
	args := c.argumentsFor(node)
	for i, s := range steps {
		if err := (operations{requester: h}).keep(ctx, s, args); err != nil {
			return fmt.Errorf("request %d: %w", i+1, err)
		}
	}
	return nil
}
