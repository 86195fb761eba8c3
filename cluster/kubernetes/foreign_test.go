package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
)

func TestInitContainersOfAWebhook(t *testing.T) {
	waiting := core.ContainerState{Waiting: &core.ContainerStateWaiting{Reason: "PodInitializing"}}
	for _, c := range []struct {
		state core.ContainerState
		want  string
	}{
		{waiting, "<nil>"},
		{core.ContainerState{Running: &core.ContainerStateRunning{}}, "<nil>"},
		{core.ContainerState{Terminated: &core.ContainerStateTerminated{}}, "<nil>"},
		{core.ContainerState{Terminated: &core.ContainerStateTerminated{ExitCode: 3}}, "its container tracer has ended with exit code 3"},
	} {
		p := &core.Pod{}
		p.Labels = map[string]string{labelCluster: "a"}
		p.Status.InitContainerStatuses = []core.ContainerStatus{{Name: "install", State: waiting}, {Name: "tracer", State: c.state}}
		if got := fmt.Sprint((&Client{}).whyStuck(p, serverContainer)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%v: got %s, want %s", c.state, got, c.want)
		}
	}
}

func setFile(t *testing.T, variable, text string) {
	t.Setenv(variable, filepath.Join(t.TempDir(), "file.yaml"))
	if err := os.WriteFile(os.Getenv(variable), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestKubeconfigWithOIDC(t *testing.T) {
	setFile(t, "KUBECONFIG", `
current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}]
users: [{name: u, user: {auth-provider: {name: oidc, config: {client-id: c, idp-issuer-url: "https://127.0.0.1:1"}}}}]`)
	if err := (&Client{}).loadConfig(); err != nil {
		t.Errorf("want it accepted, as by kubectl: %v", err)
	}
}

func TestAMistakeInPodOptions(t *testing.T) {
	setFile(t, podOptionsVariable, "labels: {team: 7}\ntoleration: []\n")
	const want = `file.yaml:2:1: unknown field "toleration"`
	if _, err := readPodOptions(); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
