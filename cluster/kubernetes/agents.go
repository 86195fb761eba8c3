package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	core "k8s.io/api/core/v1"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/pod"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

// program is the path of capstan in the image of the agents.
const program = "/capstan"

// ErrPull means that a machine cannot get an image.
var ErrPull = errors.New("the cluster cannot pull the image")

// agentContainer returns a container that runs an agent. The input of the agent
// ends when this process detaches from it.
func (c *Client) agentContainer(name, kind string, security *core.SecurityContext) core.Container {
	return core.Container{
		Name: name, Image: c.AgentImage, ImagePullPolicy: core.PullIfNotPresent, Command: []string{program, "agent", kind},
		Stdin: true, StdinOnce: true, SecurityContext: security, TerminationMessagePolicy: core.TerminationMessageFallbackToLogsOnError,
	}
}

// asRoot returns the privileges of root, with only these capabilities.
func asRoot(capabilities ...core.Capability) *core.SecurityContext {
	return &core.SecurityContext{
		RunAsUser: new(int64(0)), RunAsNonRoot: new(false),
		Capabilities: &core.Capabilities{Add: capabilities, Drop: []core.Capability{"ALL"}},
	}
}

func (c *Client) linksContainer(name string) core.Container {
	return c.agentContainer(name, pod.Links, asRoot("NET_ADMIN", "NET_RAW"))
}

func statusOf(p *core.Pod, container string) core.ContainerStatus {
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses, p.Status.EphemeralContainerStatuses) {
		if s.Name == container {
			return s
		}
	}
	return core.ContainerStatus{}
}

// addressOf returns the address of a pod, of IPv4 if it has one.
func addressOf(p *core.Pod) netip.Addr {
	first, _ := netip.ParseAddr(p.Status.PodIP) // a pod that has not started has none
	for _, ip := range p.Status.PodIPs {
		if a, err := netip.ParseAddr(ip.IP); err == nil && a.Is4() {
			return a
		}
	}
	return first
}

// The kubelet tries a pull again after 10 s, and after 20 more. That helps only if the registry was busy.
const pullPatience = 45 * time.Second

var passingPull = regexp.MustCompile(`(?i)cannot pull.*(back-off|timeout|too ?many ?requests|QPS exceeded|reset by peer|EOF|\b50[0234]\b)`)

// awaitRunning waits until containers of a pod run, and returns the pod.
func (w *podWatch) awaitRunning(ctx context.Context, p *core.Pod, containers ...string) (*core.Pod, error) {
	seen, told, began := w.now().same(p) != nil, "", time.Now()
	err := w.await(ctx, func(all podSet) (bool, error) {
		now := all.same(p)
		if now == nil && !seen {
			return false, errors.New("the pod has not appeared")
		}
		seen = true
		if now == nil || now.DeletionTimestamp != nil {
			return true, errors.New("the pod was deleted")
		}
		p = now
		if why := whyUnscheduled(p); why != "" {
			if why != told {
				w.c.log.Info(waitingForRoom, "cause", why)
			}
			told = why
			return false, errors.New("there is no room for it: " + why)
		}
		for _, name := range containers {
			if err := w.c.whyStuck(p, name); err != nil {
				return time.Since(began) > pullPatience || !passingPull.MatchString(err.Error()), err
			}
		}
		for _, name := range containers {
			if statusOf(p, name).State.Running == nil || !addressOf(p).IsValid() {
				return false, fmt.Errorf("its container %s has not started; see `kubectl describe pod %s`", name, p.Name)
			}
		}
		return true, nil
	})
	if err != nil {
		return nil, fmt.Errorf("wait for pod %s: %w", p.Name, err)
	}
	return p, nil
}

func whyUnscheduled(p *core.Pod) string {
	for _, c := range p.Status.Conditions {
		if c.Type == core.PodScheduled && c.Status == core.ConditionFalse {
			why, _, _ := strings.Cut(c.Message, " preemption:")
			return why
		}
	}
	return ""
}

// whyStuck returns an error if it is no use to wait for a container.
func (c *Client) whyStuck(p *core.Pod, container string) error {
	if p.Status.Phase == core.PodFailed && p.Status.Message != "" {
		return errors.New(p.Status.Message)
	}
	for _, s := range p.Status.InitContainerStatuses {
		isDone := s.State.Terminated != nil && s.State.Terminated.ExitCode == 0
		if err := c.whyFailed(s); err != nil && !isDone && p.Labels[labelCluster] != "" {
			return err
		}
	}
	return c.whyFailed(statusOf(p, container))
}

func (c *Client) whyFailed(s core.ContainerStatus) error {
	if end := s.State.Terminated; end != nil {
		return c.adviseImage(s, fmt.Errorf("its container %s has ended with exit code %d: %s", s.Name, end.ExitCode, strings.TrimSpace(cmp.Or(end.Message, end.Reason))))
	}
	switch waiting := cmp.Or(s.State.Waiting, &core.ContainerStateWaiting{}); waiting.Reason {
	case "ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName":
		return c.adviseImage(s, fmt.Errorf("%w %s: %s", ErrPull, s.Image, waiting.Message))
	case "CreateContainerConfigError", "CreateContainerError", "RunContainerError":
		return fmt.Errorf("its container %s cannot start: %s", s.Name, waiting.Message)
	}
	return nil
}

const imageAdvice = "`capstan images agent REGISTRY/NAME` builds the image of the agents; push it, and name it with --agent-image"

// adviseImage adds advice to an error that the image of the agents may have caused.
func (c *Client) adviseImage(s core.ContainerStatus, err error) error {
	isAgent := slices.Contains([]string{installContainer, linksContainer, clientsContainer}, s.Name) || strings.HasPrefix(s.Name, "capstan-")
	if !isAgent {
		return err
	}
	return &cluster.Error{Doing: "start an agent", Err: errors.New(err.Error()), Advice: imageAdvice}
}

// errSilent means that an agent has stopped answering, usually with its machine.
var errSilent = errors.New("stopped answering")

// silentSeconds is how long an agent may leave all renewals of its lease unanswered.
// The stream from a dead machine does not end by itself.
const silentSeconds = 15

// attachAgent connects to the agent in a container that runs, and starts its lease.
func (s *session) attachAgent(ctx context.Context, name string, p *core.Pod, container string) (*agent.Pipe, error) {
	st, err := s.c.openStream(ctx, p.Name, container)
	if err != nil {
		return nil, err
	}
	a := agent.NewPipe(name, st, func(stdout, stderr io.Writer) error {
		_, err := io.Copy(stdout, st)
		if err != nil && err.Error() != io.EOF.Error() {
			fmt.Fprint(stderr, err)
		}
		return err
	}, s.c.log)
	s.keepPipe(a)
	go func() {
		defer st.abort()
		tick := time.NewTicker(time.Second) // a ticker skips the time for which this process was stopped
		defer tick.Stop()
		for answers, silent := a.Answers(), 0; silent < silentSeconds; silent++ {
			select {
			case <-a.Done():
				return
			case <-tick.C:
			}
			if now := a.Answers(); now != answers || !s.started.Load() { // starting pods keep a machine busy
				answers, silent = now, 0
			}
		}
		a.Abandon(errSilent)
	}()
	var protocol int
	err = a.Call(ctx, pod.VerbProtocol, agent.None{}, &protocol)
	if err == nil && protocol != pod.Protocol {
		err = &cluster.Error{Doing: "start an agent", Err: fmt.Errorf("the image %s is from another release of capstan", s.c.AgentImage), Advice: imageAdvice}
	}
	if err == nil {
		err = s.leases.Start(ctx, s.alive, a)
	}
	if err != nil {
		a.Close()
		return nil, err
	}
	return a, nil
}

// endAgents ends the input of agents, and waits until they have removed their rules.
func endAgents(ctx context.Context, all []*agent.Pipe) {
	_ = task.Each(all, func(a *agent.Pipe) error {
		a.Close()
		select {
		case <-a.Done():
		case <-ctx.Done():
			a.Abandon(ctx.Err())
		}
		return nil
	})
}
