package kubernetes

import (
	"slices"
	"strconv"
	"testing"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

func runningPod(name, uid, controller string) *core.Pod {
	return &core.Pod{
		ObjectMeta: meta.ObjectMeta{Name: name, GenerateName: "db-", UID: types.UID(uid), OwnerReferences: []meta.OwnerReference{{Kind: controller, Controller: new(true)}}},
		Spec:       core.PodSpec{NodeName: "m1"},
		Status:     core.PodStatus{Phase: core.PodRunning, PodIP: "192.0.2.1"},
	}
}

func TestSuccessor(t *testing.T) {
	for _, c := range []struct {
		controller string
		now        []string
		want       [2]string // the pods of the nodes db-0 and db-1, which were both deleted
	}{
		{"StatefulSet", []string{"db-1", "db-2"}, [2]string{"", "db-1"}},
		{"ReplicaSet", []string{"db-x"}, [2]string{"db-x", ""}},
		{"ReplicaSet", []string{"db-x", "db-y"}, [2]string{"db-x", "db-y"}},
	} {
		a, all := &Attached{taken: map[types.UID]bool{}}, podSet{}
		for _, name := range c.now {
			all[name] = runningPod(name, "new "+name, c.controller)
		}
		var got [2]string
		for i, name := range []string{"db-0", "db-1"} {
			if p := a.successor(&podNode{name: name, pod: runningPod(name, name, c.controller)}, all); p != nil {
				got[i] = p.Name
			}
		}
		if got != c.want {
			t.Errorf("%s with the pods %v: %q, want %q", c.controller, c.now, got, c.want)
		}
	}
}

func TestPodOfTheMachinesNetworkIsNoNode(t *testing.T) {
	all := podSet{"db-0": runningPod("db-0", "0", ""), "db-1": runningPod("db-1", "1", "")}
	all["db-0"].Spec.HostNetwork = true
	pods, leftOut, err := (&Client{}).chooseNodes(all, "app=db")
	if err != nil || !slices.Equal(pods, []*core.Pod{all["db-1"]}) || len(leftOut) != 1 {
		t.Errorf("nodes %v, left out %q, %v; want only db-1", pods, leftOut, err)
	}
}

func TestAgentsInAnyOrder(t *testing.T) {
	ended := func(at int64, code int32) core.ContainerState {
		return core.ContainerState{Terminated: &core.ContainerStateTerminated{FinishedAt: meta.Unix(at, 0), ExitCode: code}}
	}
	for want, states := range map[podAgents][]core.ContainerState{
		{}:                            {ended(1, 137), ended(2, 0)},
		{killed: true}:                {ended(1, 0), ended(2, 137)},
		{killed: true, waiting: true}: {ended(1, 137), {}},
		{running: agentPrefix + "1"}:  {ended(1, 137), {Running: &core.ContainerStateRunning{}}},
	} {
		p := &core.Pod{}
		for i, s := range states {
			name := agentPrefix + strconv.Itoa(i)
			p.Spec.EphemeralContainers = append(p.Spec.EphemeralContainers, core.EphemeralContainer{EphemeralContainerCommon: core.EphemeralContainerCommon{Name: name}})
			p.Status.EphemeralContainerStatuses = append(p.Status.EphemeralContainerStatuses, core.ContainerStatus{Name: name, State: s})
		}
		for range 2 {
			if got := agentsIn(p); got != want {
				t.Errorf("%+v, want %+v", got, want)
			}
			slices.Reverse(p.Spec.EphemeralContainers)
		}
	}
}
