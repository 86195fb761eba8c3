package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	core "k8s.io/api/core/v1"

	"github.com/capstan-dev/capstan/internal/task"
)

// Clean removes what Kubernetes cannot remove by itself: the Job of a run that died
// before its pod started, and the rules of an agent that was killed. If `all` is
// true, Clean also removes runs that are going on. Otherwise it returns their
// names. If `run` is not empty, Clean only removes the Jobs of this run.
func (c *Client) Clean(ctx context.Context, run string, all bool) (removed, running []string, err error) {
	var jobs struct{ Items []job }
	if err := send(ctx, c.jobs(c.api.Get()).Param("labelSelector", labelCluster), nil, &jobs); err != nil {
		return nil, nil, fmt.Errorf("list the Jobs of capstan: %w", err)
	}
	pods, _, err := c.listPods(ctx, labelRole+"=clients")
	if err != nil {
		return nil, nil, err
	}
	for _, j := range jobs.Items {
		name, id := j.Annotations[annotationRun], j.Labels[labelCluster]
		alive := time.Since(j.CreationTimestamp.Time) < jobTimeout
		for _, p := range pods {
			alive = alive || p.Labels[labelCluster] == id && p.Status.Phase == core.PodRunning
		}
		switch {
		case run != "" && name != run:
		case alive && !all:
			running = append(running, name)
		default:
			if err := errors.Join(c.deleteJob(ctx, j.Name), c.deletePods(ctx, id)); err != nil {
				return removed, running, err
			}
			removed = append(removed, fmt.Sprintf("the Job %s of run %s, with its pods", j.Name, name))
		}
	}
	if run != "" {
		return removed, running, nil
	}
	healed, err := c.removeLeftRules(ctx, "!"+labelCluster)
	return slices.Concat(removed, healed), running, err
}

// removeLeftRules finds pods whose last agent was killed, and starts another one in
// them. An agent removes all rules of capstan when it ends.
func (c *Client) removeLeftRules(ctx context.Context, selector string) (removed []string, err error) {
	s, err := c.newSession(ctx, "clean")
	if err != nil {
		return nil, err
	}
	defer s.close(ctx) // it creates no Job, so this cannot fail
	w, err := c.watchPods(ctx, s.alive, selector)
	if err != nil {
		return nil, err
	}
	var pods []*core.Pod
	all := w.now()
	for _, name := range all.names() {
		if whyNoNode(all[name]) == "" && agentsIn(all[name]).killed {
			pods, removed = append(pods, all[name]), append(removed, "the rules of a killed agent in pod "+name)
		}
	}
	err = task.Each(pods, func(p *core.Pod) error {
		e := c.ephemeralAgent()
		if err := c.addEphemeral(ctx, p, e, false); err != nil {
			return err
		}
		p, err := w.awaitRunning(ctx, p, e.Name)
		if err == nil {
			_, err = s.joinLinks(ctx, p.Name, 0, p, e.Name)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("remove the rules of killed agents: %w", err)
	}
	return removed, nil
}
