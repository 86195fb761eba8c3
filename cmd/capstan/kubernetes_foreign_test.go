package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// startBehindServices lets the nodes call each other only through Services, as operators arrange it.
// It returns their addresses, which a JSONPath takes from each Service.
func (n *namespace) startBehindServices(address string) map[string]string {
	manifest, err := os.ReadFile("testdata/kubernetes/db.yaml")
	targettest.Must(n, err)
	text, addresses := strings.Replace(string(manifest), "QUORUM", "true", 1), map[string]string{}
	for _, pod := range []string{"db-0", "db-1", "db-2"} {
		n.apply(fmt.Sprintf("---\n{apiVersion: v1, kind: Service, metadata: {name: %s}, "+
			"spec: {type: NodePort, selector: {statefulset.kubernetes.io/pod-name: %[1]s}, ports: [{port: 8080}]}}", pod))
		addresses[pod] = n.kubectl("get", "service", pod, "-o", "jsonpath="+address)
		text = strings.Replace(text, pod+".db:8080", addresses[pod], 1)
	}
	n.apply(text)
	n.kubectl("rollout", "status", "statefulset/db", "--timeout="+patience.String())
	n.awaitMajority(true, "db-0", "db-1", "db-2")
	return addresses
}

// testMasquerade uses the ports of a machine, which also hide the caller.
func testMasquerade(n *namespace) {
	addresses := n.startBehindServices("10.201.0.11:{.spec.ports[0].nodePort}")
	_, down := n.attach()
	defer down()
	n.wantText(n.capstan(exitUnknown, "fault", "add", "isolate(db-0)", "--cluster", n.name), "translated address "+addresses["db-0"])
	n.awaitMajority(true, "db-0")
}

func testServices(n *namespace) {
	addresses := n.startBehindServices("{.spec.clusterIP}:8080")
	_, down := n.attach()
	defer down()
	told := n.capstan(exitUnknown, "fault", "add", "partition(db-1>db-0)", "--cluster", n.name)
	n.wantText(told, "db-1→db-0 avoids the fault through the translated address "+addresses["db-1"])
	n.fault("heal")
	n.fault("add", "isolate(db-0)") // each callee sees its caller's own address
	n.awaitMajority(false, "db-0")
}

func testPodOptions(n *namespace) {
	n.write("pods.yaml", "serviceAccountName: tester\nlabels: {team: a}\nannotations: {note: b}\ntolerations: [{key: c, operator: Exists}]\n")
	up := n.command("up", "redis/single", "--on", "kubernetes", "--name", n.name, "--detach")
	up.Env = append(up.Env, "CAPSTAN_POD_OPTIONS=pods.yaml")
	if out, err := up.CombinedOutput(); err != nil {
		n.Fatalf("%v, want a cluster:\n%s", err, out)
	}
	defer n.capstan(exitValid, "down", n.name)
	const fields = "jsonpath={range .items[*]}{.spec.serviceAccountName} {.metadata.annotations.note} {.spec.tolerations[2].key};{end}"
	n.wantText(n.kubectl("get", "pods", "-l", "team=a", "-o", fields), "tester b c;tester b c;")
	user := n.kubectl("get", "pods", "-l", "capstan.dev/role=clients", "-o", "jsonpath={..runAsUser}")
	if user != "" {
		n.Errorf("the clients run as %s, want the platform to choose", user)
	}
}

// TestKubernetesRunsEverySystem has the systems with an image that TestKubernetes leaves out.
func TestKubernetesRunsEverySystem(t *testing.T) {
	testneeds.Asked(t, testneeds.Kubernetes)
	testneeds.Asked(t, testneeds.Night)
	program := prepareCluster(t)
	for _, target := range catalog.Targets() {
		if !buildable(target) || slices.Contains([]string{"etcd", "postgres", "redis", "spanner"}, target.Name()) {
			continue
		}
		t.Run(target.Name(), func(t *testing.T) {
			commandOutput(t, "", clusterScript, "load", imageOf(t, target.(targets.Images)))
			n := newNamespace(t, program)
			out, _ := n.command("run", target.Name(), "--on", "kubernetes", "-o", "out", "--rate", "40", "--op-timeout", "3s",
				"--time-limit", "12s", "--fault", "suspend(n3) 1s @3s, isolate(n3) 2s @6s").CombinedOutput()
			run, err := reports.Load(filepath.Join(n.dir, "out"))
			if err != nil || run.Results.Operations.OK < 30 {
				t.Fatalf("%v, want a run with 30 operations:\n%s", err, out)
			}
			n.wantProven("suspend", "isolate")
			n.awaitNothingLeft()
		})
	}
}
