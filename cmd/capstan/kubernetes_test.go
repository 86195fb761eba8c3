package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/etcd"
	"github.com/capstan-dev/capstan/targets/postgres"
	"github.com/capstan-dev/capstan/targets/redis"
	"github.com/capstan-dev/capstan/targets/targettest"
)

const (
	clusterScript  = "../../.ci/kubernetes"
	testAgentImage = "capstan-test-agent:latest"
	// patience is the time limit for everything that Kubernetes does by itself.
	patience = 3 * time.Minute
)

// TestKubernetes runs on the cluster of .ci/kubernetes, and never on that of the
// user. The machines of this cluster have clocks that differ by 1000 s.
func TestKubernetes(t *testing.T) {
	testneeds.Asked(t, testneeds.Kubernetes)
	program := prepareCluster(t, etcd.Target{}, postgres.Target{}, redis.Target{})
	in := func(test func(*namespace)) func(*testing.T) {
		return func(t *testing.T) { test(newNamespace(t, program)) }
	}
	t.Run("whole cluster", func(t *testing.T) {
		for name, test := range map[string]func(*testing.T){
			"all faults":     in(testFaultsOnPods),
			"replaced pod":   in(testReplacedPod),
			"killed harness": in(testKilledHarness),
			"in the cluster": in(testInCluster),
			"refusals":       in(testRefusals),
			"lost clients":   in(testLostClients),
			"services":       in(testServices),
			"masquerade":     in(testMasquerade),
			"pod options":    in(testPodOptions),
			"no room":        in(testNoRoom),
			"postgres":       in(func(n *namespace) { n.runBuiltIn("postgres/sync", 1, "partition", "kill") }),
			"etcd":           in(func(n *namespace) { n.runBuiltIn("etcd", 3, "partition", "machine(primary)", "pause", "clients(n1)") }),
		} {
			t.Run(name, func(t *testing.T) { t.Parallel(); test(t) })
		}
	})
	t.Run("conformance", func(t *testing.T) {
		t.Run("etcd", func(t *testing.T) { t.Parallel(); targettest.Run(t, etcd.Target{}, "cluster", "on=kubernetes") })
		t.Run("postgres", func(t *testing.T) { t.Parallel(); targettest.Run(t, postgres.Target{}, "sync", "on=kubernetes") })
		t.Run("redis", func(t *testing.T) { t.Parallel(); targettest.Run(t, redis.Target{}, "sentinel", "on=kubernetes") })
	})
	t.Run("hunts", in(testHuntsSideBySide))
	t.Run("killed machine", in(testKilledMachine))
	t.Run("random kills", in(testRandomKills))
}

// TestKubernetesFindsPlantedBug is one whole run on the same cluster. It needs no image of a database, and so is quick.
func TestKubernetesFindsPlantedBug(t *testing.T) {
	testneeds.Asked(t, testneeds.Kubernetes)
	testPlantedBug(newNamespace(t, prepareCluster(t)))
}

// prepareCluster copies the images of the agent, the store and the targets to the machines, and returns the path of capstan.
func prepareCluster(t *testing.T, builtIn ...targets.Images) string {
	env := regexp.MustCompile(`KUBECONFIG=(\S+) PATH=\$PATH:(\S+)`).FindStringSubmatch(commandOutput(t, "", clusterScript, "env"))
	t.Setenv("KUBECONFIG", env[1])
	t.Setenv("PATH", env[2]+string(os.PathListSeparator)+os.Getenv("PATH"))
	t.Setenv("CAPSTAN_AGENT_IMAGE", testAgentImage)
	t.Setenv("CAPSTAN_IMAGES", "local")
	program, kv := binary(t), t.TempDir()
	commandOutput(t, "", program, "images", "agent", testAgentImage)
	commandOutput(t, "", "env", "CGO_ENABLED=0", "go", "build", "-o", kv+"/kv", "../../examples/own/kv.go")
	commandOutput(t, commandOutput(t, "", "tar", "-c", "-C", kv, "kv"), "docker", "import", "-", "capstan-test-kv:latest")
	t.Cleanup(func() { commandOutput(t, "", "docker", "rmi", testAgentImage, "capstan-test-kv:latest") })
	load := []string{"load", testAgentImage, "capstan-test-kv:latest"}
	for _, target := range builtIn {
		load = append(load, imageOf(t, target))
	}
	built := time.Now()
	commandOutput(t, "", clusterScript, load...)
	t.Logf("copying the images took %v", time.Since(built))
	return program
}

func imageOf(t *testing.T, target targets.Images) string {
	engine, err := docker.Connect(t.Context(), nil)
	targettest.Must(t, err)
	defer engine.Close()
	image, err := engine.EnsureImage(t.Context(), target.Images()[0])
	targettest.Must(t, err)
	return image.Ref
}

// commandOutput runs a command that must succeed.
func commandOutput(t *testing.T, input, name string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd.Args, err, out, &stderr)
	}
	return string(out)
}

// namespace belongs to one test. In it, capstan has only the Role of the manual.
type namespace struct {
	*testing.T
	name, program, dir string
}

func newNamespace(t *testing.T, program string) *namespace {
	n := &namespace{T: t, name: fmt.Sprintf("test-%d", time.Now().UnixNano()), program: program, dir: t.TempDir()}
	n.kubectl("create", "namespace", n.name)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(n.kubectl("get", "pods,jobs,events", "-o", "wide"))
		}
		n.kubectl("delete", "namespace", n.name, "--wait=false")
	})
	n.apply(documentedRole(t))
	n.kubectl("create", "serviceaccount", "tester")
	n.kubectl("create", "rolebinding", "tester", "--role=capstan", "--serviceaccount="+n.name+":tester")
	targettest.Wait(t, patience, func() error { return exec.Command("kubectl", "-n", n.name, "get", "serviceaccount", "default").Run() })
	config := regexp.MustCompile(`token: \S+`).ReplaceAllString(n.kubectl("config", "view", "--raw"), "token: "+strings.TrimSpace(n.kubectl("create", "token", "tester")))
	n.write("kubeconfig", config)
	commandOutput(t, "", "kubectl", "--kubeconfig", filepath.Join(n.dir, "kubeconfig"), "config", "set-context", "--current", "--namespace", n.name)
	return n
}

func documentedRole(t *testing.T) string {
	pages := readPages(t)
	return pages[slices.IndexFunc(pages, func(p manualPage) bool { return p.name == "kubernetes.md" })].blocks("yaml")[0]
}

func (n *namespace) write(file, text string) {
	targettest.Must(n, os.WriteFile(filepath.Join(n.dir, file), []byte(text), 0o600))
}

func (n *namespace) kubectl(args ...string) string {
	n.Helper()
	return commandOutput(n.T, "", "kubectl", append([]string{"-n", n.name}, args...)...)
}

func (n *namespace) apply(manifest string) {
	commandOutput(n.T, manifest, "kubectl", "-n", n.name, "apply", "-f", "-")
}

// startStore starts the pods db-0 to db-2, and describes them in db.yaml.
func (n *namespace) startStore(quorum bool) {
	manifest, err := os.ReadFile("testdata/kubernetes/db.yaml")
	targettest.Must(n, err)
	n.apply(strings.Replace(string(manifest), "QUORUM", fmt.Sprint(quorum), 1))
	n.kubectl("rollout", "status", "statefulset/db", "--timeout="+patience.String())
	n.capstan(exitValid, "init", "db.yaml", "--pods", "app=db")
	n.awaitMajority(true, "db-0", "db-1", "db-2")
}

func (n *namespace) command(args ...string) *exec.Cmd {
	cmd := exec.Command(n.program, args...)
	cmd.Dir, cmd.Env = n.dir, append(os.Environ(), "KUBECONFIG="+filepath.Join(n.dir, "kubeconfig"))
	return cmd
}

// capstan runs a command that must end with an exit code, and returns all its output.
func (n *namespace) capstan(code int, args ...string) string {
	n.Helper()
	cmd := n.command(args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		n.Fatalf("capstan %q: %v, want exit code %d\n%s", args, err, code, out)
	}
	return string(out)
}

func (n *namespace) wantText(text string, parts ...string) {
	n.Helper()
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), part) {
			n.Errorf("%q is missing in:\n%s", part, text)
		}
	}
}

// attach attaches to the store until the test ends. The result is the process, and
// a function that returns its lines of JSON after its end.
func (n *namespace) attach() (*exec.Cmd, func() []faultLine) {
	var lines bytes.Buffer
	cmd := n.command("attach", "--pods", "app=db", "--name", n.name, "--json")
	cmd.Stdout, cmd.Stderr = &lines, n.Output()
	targettest.Must(n, cmd.Start())
	n.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() }) // it has usually ended
	targettest.Wait(n, patience, func() error { time.Sleep(time.Second); return n.command("fault", "ls", "--cluster", n.name).Run() })
	return cmd, func() (all []faultLine) {
		n.capstan(exitValid, "down", n.name)
		targettest.Must(n, cmd.Wait())
		for dec := json.NewDecoder(&lines); dec.More(); {
			all = append(all, faultLine{})
			targettest.Must(n, dec.Decode(&all[len(all)-1]))
		}
		return all
	}
}

func (n *namespace) fault(args ...string) string {
	n.Helper()
	return n.capstan(exitValid, append([]string{"fault"}, append(args, "--cluster", n.name)...)...)
}

// awaitMajority waits until nodes of a store with a quorum reach a majority, or until
// they do not. It asks through the API server, so it does not rely on capstan.
func (n *namespace) awaitMajority(want bool, pods ...string) {
	n.Helper()
	answer := map[bool]string{true: "(NotFound)", false: "(Timeout)"}[want]
	for _, pod := range pods {
		targettest.Wait(n, patience, func() error {
			ctx, cancel := context.WithTimeout(n.Context(), patience/10) // the API server may use a connection to a machine that was killed
			defer cancel()
			out, _ := exec.CommandContext(ctx, "kubectl", "get", "--raw", "/api/v1/namespaces/"+n.name+"/pods/"+pod+":8080/proxy/kv/unused").CombinedOutput()
			if !strings.Contains(string(out), answer) || strings.Contains(string(out), `pods "`) {
				time.Sleep(200 * time.Millisecond)
				return fmt.Errorf("%s answers %q, want %s", pod, out, answer)
			}
			return nil
		})
	}
}

// awaitNothingLeft waits until capstan has no Job and no pod, and all its agents in
// the given pods have ended well.
func (n *namespace) awaitNothingLeft(pods ...string) {
	n.Helper()
	targettest.Wait(n, patience, func() error {
		left := n.kubectl("get", "jobs,pods", "-l", "capstan.dev/cluster", "-o", "name")
		for _, pod := range pods {
			left += n.kubectl("get", "pod", pod, "-o", "jsonpath={.status.ephemeralContainerStatuses[*].state.running}")
		}
		if left != "" {
			time.Sleep(500 * time.Millisecond)
			return fmt.Errorf("left: %s", left)
		}
		return nil
	})
}

// wantProven checks that each kind of fault in the run `out` was in force and healed.
func (n *namespace) wantProven(faults ...string) {
	n.Helper()
	h, err := history.ReadFile(filepath.Join(n.dir, "out", "history.jsonl"))
	targettest.Must(n, err)
	windows := history.Windows(h)
	for _, fault := range faults {
		kind, _, _ := strings.Cut(fault, "(")
		if !slices.ContainsFunc(windows, func(w history.Window) bool { return w.Kind() == kind && w.Force() == history.InForce && w.Healed }) {
			n.Errorf("no fault %s was in force and healed: %+v", fault, windows)
		}
	}
}

func testPlantedBug(n *namespace) {
	n.startStore(false)
	const describe = `jsonpath={range .items[*]}{.metadata.uid} {.status.containerStatuses[0].containerID}{"\n"}{end}`
	before := n.kubectl("get", "pods", "-o", describe)
	n.wantText(n.capstan(exitInvalid, "run", "db.yaml", "--clients-from", "3", "--fault", "partition:halves 11s @1s", "--time-limit", "15s", "-o", "out"), "Not linearizable", "Witness", "the clients run in 3 pods")
	n.wantProven("partition")
	n.awaitNothingLeft("db-0", "db-1", "db-2")
	if after := n.kubectl("get", "pods", "-o", describe); after != before {
		n.Errorf("the pods were\n%sand are\n%s", before, after)
	}
	if _, err := os.Stat(filepath.Join(n.dir, "out/nodes/db-2/db.log")); err != nil {
		n.Error(err)
	}
}

// testInCluster runs capstan in a pod.
func testInCluster(n *namespace) {
	n.startStore(true)
	n.kubectl("run", "harness", "--image", testAgentImage, "--image-pull-policy=Never", `--overrides={"spec": {"serviceAccountName": "tester"}}`,
		"--command", "--", "sleep", "infinity")
	n.kubectl("wait", "--for=condition=Ready", "pod/harness", "--timeout="+patience.String())
	n.kubectl("cp", filepath.Join(n.dir, "db.yaml"), "harness:/db.yaml")
	n.wantText(n.kubectl("exec", "harness", "--", "/capstan", "run", "db.yaml", "--agent-image", testAgentImage, "-o", "/out", "--time-limit", "34s",
		"--fault", "clients(db-0) 7s @1s", "--fault", "delay(50ms) 16s @16s"), "NO VIOLATION FOUND") // a busy machine needs 9 s to prove a delay
	n.kubectl("cp", "harness:/out", filepath.Join(n.dir, "out"))
	n.wantProven("clients", "delay")
	n.awaitNothingLeft("db-0", "db-1", "db-2")
}

func testFaultsOnPods(n *namespace) {
	n.startStore(true)
	_, down := n.attach()
	machine := n.kubectl("get", "pod", "db-1", "-o", "jsonpath={.spec.nodeName}")
	n.wantText(n.fault("add", "machine("+machine+")"), "{db-0 db-2 | db-1}")
	n.awaitMajority(false, "db-1")
	n.awaitMajority(true, "db-0", "db-2")
	n.fault("heal")
	n.awaitMajority(true, "db-1")
	faults := []string{"partition(one-way)", "partition(one, how=reject)", "clients(db-0)", "delay(100ms)", "loss(0.2)", "rate(1mbit)", "stop(db-1)", "delete(db-2)", "isolate(db-2)"}
	for _, fault := range faults {
		n.fault("add", fault)
		n.fault("heal")
	}
	lines := down()
	for _, l := range lines {
		if !l.Proven {
			n.Errorf("not proven: %+v", l)
		}
	}
	if len(lines) != len(faults)+1 {
		n.Errorf("%d faults were healed, want %d", len(lines), len(faults)+1)
	}
	if got := n.kubectl("get", "pods", "-l", "app=db", "-o", "jsonpath={.items[*].status.containerStatuses[0].restartCount}"); got != "0 1 0" {
		n.Errorf("the containers were restarted %s times, want 0 1 0", got)
	}
	n.awaitNothingLeft("db-0", "db-1", "db-2")
}

func testReplacedPod(n *namespace) {
	n.startStore(true)
	_, down := n.attach()
	n.fault("add", "isolate(db-0)")
	n.kubectl("delete", "pod", "db-0")
	targettest.Wait(n, patience, func() error {
		time.Sleep(500 * time.Millisecond)
		if out, _ := exec.Command("kubectl", "-n", n.name, "logs", "db-0", "--all-containers").Output(); bytes.Count(out, []byte(`"Overflow"`)) == 0 {
			return fmt.Errorf("no agent has committed rules in the new pod: %s", out)
		}
		return nil
	})
	n.awaitMajority(false, "db-0")
	n.fault("heal")
	n.awaitMajority(true, "db-0")
	if lines := down(); len(lines) != 1 || lines[0].Proven || !strings.Contains(lines[0].Problem, "db-0: fault ended before its time: it had no agent for") {
		n.Errorf("the gap is not counted: %+v", lines)
	}
}

func testKilledHarness(n *namespace) {
	n.startStore(true)
	attached, _ := n.attach()
	n.fault("add", "isolate(db-0)")
	n.awaitMajority(false, "db-0")
	n.wantText(n.capstan(exitEnvironment, "run", "db.yaml"), "another capstan is attached to pod db-0")
	n.capstan(exitValid, "up", "redis/single", "--on", "kubernetes", "--name", n.name+"-redis", "--detach")
	n.wantText(n.capstan(exitValid, "clean", "--on", "kubernetes"), "nothing to remove", "still going on")
	pid := regexp.MustCompile(`process (\d+)`).FindStringSubmatch(n.capstan(exitValid, "fault", "ls", "--cluster", n.name+"-redis"))[1]
	commandOutput(n.T, "", "kill", "-9", pid, fmt.Sprint(attached.Process.Pid))
	killed := time.Now()
	n.awaitMajority(true, "db-0")
	healed := time.Since(killed)
	n.awaitNothingLeft("db-0", "db-1", "db-2")
	n.Logf("healed after %v, nothing left after %v", healed, time.Since(killed))
}

func testRefusals(n *namespace) {
	n.startStore(false)
	n.wantText(n.capstan(exitEnvironment, "run", "db.yaml", "--agent-image", "missing.invalid/agent:1"), "cannot pull the image missing.invalid/agent:1", "--agent-image")
	n.wantText(n.capstan(exitEnvironment, "run", "redis/single", "--on", "kubernetes", "--image", "missing.invalid/redis:7"), "cannot pull the image missing.invalid/redis:7", "--image")
	n.wantText(n.capstan(exitEnvironment, "attach", "--pods", "app=other"), "there is no pod with app=other in namespace "+n.name)
	n.kubectl("label", "namespace", n.name, "pod-security.kubernetes.io/enforce=baseline")
	targettest.Wait(n, patience, func() error {
		if out, _ := n.command("attach", "--pods", "app=db", "--agent-image", "missing.invalid/agent:1").CombinedOutput(); !bytes.Contains(out, []byte("enforce=privileged")) {
			return fmt.Errorf("no advice about Pod Security: %s", out)
		}
		return nil
	})
	const line = `- {apiGroups: [""], resources: [pods/ephemeralcontainers], verbs: [patch]}`
	n.apply(strings.Replace(documentedRole(n.T), line, "", 1))
	targettest.Wait(n, patience, func() error {
		if out := n.capstan(exitEnvironment, "doctor", "--on", "kubernetes"); !strings.Contains(out, "Role:\n"+line+"\n") || strings.Count(out, "apiGroups") != 1 {
			return fmt.Errorf("want exactly the missing line: %s", out)
		}
		return nil
	})
	n.awaitNothingLeft()
	if added := n.kubectl("get", "pods", "-o", "jsonpath={.items[*].spec.ephemeralContainers}"); added != "" {
		n.Errorf("refused runs have changed the pods: %s", added)
	}
}

func (n *namespace) runBuiltIn(target string, clientPods int, faults ...string) {
	args := []string{"run", target, "--on", "kubernetes", "--clients-from", fmt.Sprint(clientPods), "--time-limit", fmt.Sprint(9*len(faults)+6, "s"), "-o", "out"}
	for i, fault := range faults {
		args = append(args, "--fault", fmt.Sprintf("%s 5s @%ds", fault, 9*i+2))
	}
	n.wantText(n.capstan(exitValid, args...), "NO VIOLATION FOUND", "--on kubernetes", fmt.Sprint("the clients run in ", clientPods, " pod"))
	n.wantProven(faults...)
	n.awaitNothingLeft()
}

// testHuntsSideBySide joins two hunts that share a namespace on one page.
func testHuntsSideBySide(n *namespace) {
	var hunts sync.WaitGroup
	for _, seed := range []string{"1", "2"} {
		hunts.Go(func() {
			args := []string{"hunt", "etcd", "--on", "kubernetes", "--runs", "4", "--fail-on", "broken-promise", "--seed", seed, "-o", "hunt" + seed}
			out, err := n.command(args...).CombinedOutput()
			n.Logf("capstan %q:\n%s", args, out)
			if err != nil || bytes.Contains(out, []byte("warning:")) {
				n.Errorf("seed %s: %v, want a hunt without a defect or a warning", seed, err)
			}
		})
	}
	hunts.Wait()
	n.capstan(exitValid, "report", "hunt1", "hunt2", "-o", "both")
	page, err := os.ReadFile(filepath.Join(n.dir, "both", "index.html"))
	targettest.Must(n, err)
	n.wantText(string(page), "of 8 runs", "What was tried")
	n.awaitNothingLeft()
}

// testKilledMachine kills the machine that has a node and the pod of the clients.
func testKilledMachine(n *namespace) {
	n.startStore(true)
	_, down := n.attach()
	machine := n.kubectl("get", "pods", "-l", "capstan.dev/role=clients", "-o", "jsonpath={.items[0].spec.nodeName}")
	others := strings.Fields(n.kubectl("get", "pods", "-l", "app=db", "--field-selector", "spec.nodeName!="+machine, "-o", "jsonpath={.items[*].metadata.name}"))
	n.fault("add", "isolate("+others[0]+")")
	n.awaitMajority(false, others[0])
	n.Cleanup(func() { commandOutput(n.T, "", clusterScript, "up") })
	commandOutput(n.T, "", clusterScript, "kill", machine)
	n.fault("heal")
	n.awaitMajority(true, others...)
	if lines := down(); len(lines) != 1 || lines[0].Proven || !strings.Contains(lines[0].Problem, "it had no agent for") {
		n.Errorf("the loss of the machine is not told: %+v", lines)
	}
	n.awaitNothingLeft(others...)
}
