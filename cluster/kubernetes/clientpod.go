package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/pod"
	"github.com/capstan-dev/capstan/cluster/internal/linknet"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/clientpod"
	"github.com/capstan-dev/capstan/internal/task"
)

const (
	clientsContainer = "clients"
	// jobTimeout is how long a Job may take to create its pod.
	jobTimeout = 30 * time.Second
)

// clientPod is the pod from which the clients connect to the nodes. So the links
// of the clients are ordinary links between pods.
type clientPod struct {
	pod   *core.Pod
	agent *agent.Pipe
	relay *pod.RelayClient // only in the first pod
}

// clientPods implements clientpod.Pods.
type clientPods struct {
	s     *session
	nodes []string
	ip    func(node string) netip.Addr
}

func (p clientPods) Addresses() map[string]netip.Addr {
	all := map[string]netip.Addr{}
	for _, node := range p.nodes {
		if ip := p.ip(node); ip.IsValid() {
			all[node] = ip
		}
	}
	return all
}

// agentStream is the stream of a process that ends with the agent of its pod.
type agentStream struct {
	*stream
	agent *agent.Pipe
}

func (s agentStream) Read(p []byte) (int, error) {
	n, err := s.stream.Read(p)
	if errors.Is(err, context.Canceled) {
		err = cmp.Or(s.agent.GoneError(), err)
	}
	return n, err
}

// StartAgents runs the agents as commands, for the same reason as startRelay.
func (p clientPods) StartAgents(ctx context.Context) (all []clientpod.Process, err error) {
	for i := range p.s.clients {
		c := p.s.clients[i].Load()
		st, err := p.s.c.openStream(ctx, c.pod.Name, clientsContainer, program, "agent", clientpod.Agent)
		if err != nil {
			return nil, err
		}
		go func() {
			select {
			case <-c.agent.Done(): // the stream from a dead machine does not end by itself
				st.abort()
			case <-st.ended:
			}
		}()
		all = append(all, clientpod.Process{Conn: agentStream{st, c.agent}, Machine: c.pod.Spec.NodeName, Listen: netip.AddrPortFrom(addressOf(c.pod), linknet.CanaryPort)})
	}
	return all, nil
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

// clientsSpec returns the pod of the clients. It needs no privileges, and leaves its user to the platform.
func (c *Client) clientsSpec() core.PodSpec {
	container := c.agentContainer(clientsContainer, pod.Links, &core.SecurityContext{
		AllowPrivilegeEscalation: new(false),
		Capabilities:             &core.Capabilities{Drop: []core.Capability{"ALL"}},
		SeccompProfile:           &core.SeccompProfile{Type: core.SeccompProfileTypeRuntimeDefault},
	})
	container.Resources = smallResources("1Gi")
	return c.barePod(container)
}

func (s *session) clientsSpec() core.PodSpec {
	spec := s.c.clientsSpec()
	spec.Affinity = spreadOver(s.metadata("", cluster.Clients).Labels)
	return spec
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

// connectAllClients lets the clients use the pods of Jobs.
func (s *session) connectAllClients(ctx context.Context, jobs []*job) error {
	for i, j := range jobs {
		if err := s.connectClients(ctx, i, j); err != nil {
			return err
		}
	}
	return nil
}

// createJobs creates the Jobs for all pods of the clients.
func (s *session) createJobs(ctx context.Context, spec core.PodSpec) (all []*job, err error) {
	for range s.clients {
		j, err := s.createJob(ctx, spec)
		if err != nil {
			return nil, err
		}
		all = append(all, j)
	}
	return all, nil
}

// connectClients waits for the pod of a Job, and makes it the pod of the clients with
// the given index.
func (s *session) connectClients(ctx context.Context, index int, j *job) error {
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
		err = s.links.AddClients(ctx, index, c.agent, addressOf(c.pod))
	}
	if err == nil && !s.c.inCluster && index == 0 {
		err = s.startRelay(ctx, c)
	}
	if err == nil && s.clients[index].Load() != nil { // the rules name the address of the previous pod
		err = s.links.Restore(ctx)
	}
	if err != nil {
		if c.agent != nil {
			c.agent.Close()
		}
		return fmt.Errorf("start the pod of the clients: %w", err)
	}
	s.clients[index].Store(c)
	return nil
}

// startRelay runs the relay as a command. The kubelet would write the output of a
// container into its log, and with it the data of the clients.
func (s *session) startRelay(ctx context.Context, c *clientPod) error {
	st, err := s.c.openStream(ctx, c.pod.Name, clientsContainer, program, "agent", pod.Relay)
	if err != nil {
		return err
	}
	c.relay, err = pod.NewRelayClient(ctx, st)
	if err != nil {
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
