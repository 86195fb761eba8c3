package kubernetes

import (
	"context"
	"fmt"
	"time"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/agent/pod"
	"github.com/capstan-dev/capstan/internal/task"
)

const (
	clientsContainer = "clients"
	// jobTimeout is how long a Job may take to create its pod.
	jobTimeout = 30 * time.Second
	nobody     = 65534
)

// clientPod is the pod from which the clients connect to the nodes. So the links
// of the clients are ordinary links between pods.
type clientPod struct {
	pod   *core.Pod
	agent *agent.Pipe
	relay *pod.RelayClient
}

// job contains the fields of a Job that capstan needs.
type job struct {
	meta.TypeMeta   `json:",inline"`
	meta.ObjectMeta `json:"metadata"`
	Spec            struct {
		BackoffLimit            int                  `json:"backoffLimit"`
		TTLSecondsAfterFinished int                  `json:"ttlSecondsAfterFinished"`
		Template                core.PodTemplateSpec `json:"template"`
	} `json:"spec"`
}

// smallResources returns the resources of an agent. A namespace with a quota
// refuses containers without them.
func smallResources(memory string) core.ResourceRequirements {
	return core.ResourceRequirements{
		Requests: core.ResourceList{core.ResourceCPU: resource.MustParse("25m"), core.ResourceMemory: resource.MustParse("16Mi")},
		Limits:   core.ResourceList{core.ResourceCPU: resource.MustParse("2"), core.ResourceMemory: resource.MustParse(memory)},
	}
}

// clientsSpec returns the pod of the clients, which needs no privileges.
func (c *Client) clientsSpec() core.PodSpec {
	container := c.agentContainer(clientsContainer, pod.Links, &core.SecurityContext{
		RunAsUser: new(int64(nobody)), RunAsNonRoot: new(true), AllowPrivilegeEscalation: new(false),
		Capabilities:   &core.Capabilities{Drop: []core.Capability{"ALL"}},
		SeccompProfile: &core.SeccompProfile{Type: core.SeccompProfileTypeRuntimeDefault},
	})
	container.Resources = smallResources("512Mi")
	return barePod(container)
}

// createJob creates the Job for a pod of the clients.
func (s *session) createJob(ctx context.Context, spec core.PodSpec) (*job, error) {
	j := &job{TypeMeta: meta.TypeMeta{APIVersion: "batch/v1", Kind: "Job"}, ObjectMeta: s.metadata("capstan-"+randomName(), cluster.Clients)}
	j.Spec.Template = core.PodTemplateSpec{ObjectMeta: s.metadata("", cluster.Clients), Spec: spec}
	s.mu.Lock()
	s.jobs = append(s.jobs, j.Name) // even a request that fails may have created it
	s.mu.Unlock()
	var made job
	if err := send(ctx, s.c.jobs(s.c.api.Post()), j, &made); err != nil {
		return nil, fmt.Errorf("create the Job of the clients: %w", err)
	}
	return &made, nil
}

// connectClients waits for the pod of a Job, and lets the clients use it.
func (s *session) connectClients(ctx context.Context, j *job) error {
	c := &clientPod{}
	limit, cancel := context.WithTimeout(ctx, jobTimeout)
	defer cancel()
	err := s.own.await(limit, func(all podSet) (bool, error) {
		for _, c.pod = range all {
			if meta.IsControlledBy(c.pod, j) {
				return true, nil
			}
		}
		return false, fmt.Errorf("the Job %s has created no pod; `kubectl get events` says why", j.Name)
	})
	if err == nil {
		c.pod, err = s.own.awaitRunning(ctx, c.pod, clientsContainer)
	}
	if err == nil {
		c.agent, err = s.attachAgent(ctx, cluster.Clients, c.pod, clientsContainer)
	}
	if err == nil && !s.c.inCluster { // otherwise the pod only keeps the Job alive
		if err = s.startRelay(ctx, c); err == nil {
			err = s.links.AddClients(ctx, c.agent, addressOf(c.pod))
		}
	}
	if err == nil && s.clients.Load() != nil { // the rules name the address of the previous pod
		err = s.links.Restore(ctx)
	}
	if err != nil {
		if c.agent != nil {
			c.agent.Close()
		}
		return fmt.Errorf("start the pod of the clients: %w", err)
	}
	s.clients.Store(c)
	return nil
}

// startRelay runs the relay as a command. The kubelet would write the output of a
// container into its log, and with it the data of the clients.
func (s *session) startRelay(ctx context.Context, c *clientPod) error {
	st, err := s.c.openStream(ctx, c.pod.Name, clientsContainer, program, "agent", pod.Relay)
	if err != nil {
		return err
	}
	if c.relay, err = pod.NewRelayClient(ctx, st); err != nil {
		st.abort()
		return err
	}
	go func() { // neither is of any use without the other
		select {
		case <-c.agent.Done():
		case <-st.ended:
			c.agent.Close()
		}
		st.abort()
		c.relay.Close()
	}()
	return nil
}

func (c *Client) deleteJob(ctx context.Context, name string) error {
	err := send(ctx, c.jobs(c.api.Delete(), name).Param("propagationPolicy", string(meta.DeletePropagationBackground)), nil, nil)
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete Job %s: %w", name, err)
	}
	return nil
}

// deletePods deletes the pods of a session. Kubernetes would do so, but later.
func (c *Client) deletePods(ctx context.Context, id string) error {
	pods, _, err := c.listPods(ctx, labelCluster+"="+id)
	if err != nil {
		return err
	}
	return task.Each(pods.names(), func(name string) error {
		if err := send(ctx, c.pods(c.api.Delete(), name), nil, nil); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete pod %s: %w", name, err)
		}
		return nil
	})
}
