package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/capstan-dev/capstan/cluster/internal/agent/pod"
)

// podFaults implements cluster.Pods.
type podFaults struct{ *Attached }

// CanDelete implements cluster.Pods.
func (f podFaults) CanDelete() error {
	for _, n := range f.nodes {
		if meta.GetControllerOf(n.current()) == nil {
			return fmt.Errorf("pod %s has no controller, so nobody would create it again", n.name)
		}
	}
	return nil
}

// CanStop implements cluster.Pods.
func (f podFaults) CanStop() error {
	for _, n := range f.nodes {
		if policy := n.current().Spec.RestartPolicy; policy != core.RestartPolicyAlways {
			return fmt.Errorf("pod %s has the restartPolicy %s, so nobody would start its server again", n.name, policy)
		}
	}
	return nil
}

// beginEnd records that a fault is about to end the server of a node. It first
// waits for a server that an earlier fault has ended.
func (f podFaults) beginEnd(ctx context.Context, node string) (*podNode, *core.Pod, error) {
	n, err := f.node(node)
	if err != nil {
		return nil, nil, err
	}
	if err := f.AwaitBack(ctx, node); err != nil {
		return nil, nil, err
	}
	now, err := f.look(n)
	p := f.pods.now().same(n.current())
	if err != nil || p == nil {
		return nil, nil, errors.Join(errors.New("its server has just ended by itself"), err)
	}
	n.setEnded(now)
	return n, p, nil
}

func (n *podNode) setEnded(i incarnation) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ended = i
}

// Delete implements cluster.Pods.
func (f podFaults) Delete(ctx context.Context, node string, now bool) (string, error) {
	n, p, err := f.beginEnd(ctx, node)
	if err != nil {
		return "", err
	}
	options := meta.DeleteOptions{Preconditions: &meta.Preconditions{UID: &p.UID}}
	if now { // with 0, the next pod could start while this one still runs
		options.GracePeriodSeconds = new(int64(1))
	}
	if err := send(ctx, f.c.pods(f.c.api.Delete(), p.Name), options, nil); err != nil {
		n.setEnded(incarnation{})
		return "", err
	}
	return fmt.Sprintf("Kubernetes deletes the pod %s on %s", p.Name, p.Spec.NodeName), f.pods.await(ctx, func(all podSet) (bool, error) {
		if still := all.same(p); still != nil && still.DeletionTimestamp == nil {
			return false, errors.New("the pod is not marked as deleted")
		}
		return true, nil
	})
}

// Stop implements cluster.Pods. The signal comes from an ephemeral container,
// because the image of the server may have no program that sends one.
func (f podFaults) Stop(ctx context.Context, node string) (string, error) {
	n, p, err := f.beginEnd(ctx, node)
	if err != nil {
		return "", err
	}
	server := statusOf(p, serverOf(p, f.spec.Port).Name)
	_, id, _ := strings.Cut(server.ContainerID, "://")
	e := core.EphemeralContainer{TargetContainerName: server.Name}
	e.EphemeralContainerCommon = core.EphemeralContainerCommon(f.c.agentContainer(terminatorPrefix+randomName(), pod.Terminator, asRoot("KILL")))
	e.Stdin, e.StdinOnce, e.Env = false, false, []core.EnvVar{{Name: pod.ContainerVariable, Value: id}}
	err = f.c.addEphemeral(ctx, p, e, false)
	if err == nil {
		grace := time.Duration(*p.Spec.TerminationGracePeriodSeconds)*time.Second + jobTimeout
		limit, cancel := context.WithTimeoutCause(ctx, grace, fmt.Errorf("after %v", grace))
		defer cancel()
		err = f.pods.await(limit, func(all podSet) (bool, error) {
			now := all.same(p)
			if now == nil {
				return true, errors.New("the pod was deleted")
			}
			if s := statusOf(now, server.Name); s.State.Running == nil || s.RestartCount != server.RestartCount {
				return true, nil
			}
			if end := statusOf(now, e.Name).State.Terminated; end != nil && end.Message != "" {
				return true, errors.New(strings.TrimSpace(end.Message))
			}
			return false, errors.New("the container still runs; perhaps its first process ignores SIGTERM")
		})
	}
	if err != nil {
		n.setEnded(incarnation{})
	}
	return fmt.Sprintf("the container %s of pod %s has ended after SIGTERM", server.Name, p.Name), err
}

// AwaitBack implements cluster.Pods.
func (f podFaults) AwaitBack(ctx context.Context, node string) error {
	n, err := f.node(node)
	if err != nil {
		return err
	}
	return poll(ctx, func() error {
		now, err := f.look(n)
		if err := cmp.Or(err, f.checkNode(n)); err != nil {
			return err
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.ended == now {
			return errors.New("its server has not been restarted")
		}
		return nil
	})
}
