package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// begin starts a run that writes to the folder `out`. The function waits for its end.
func (n *namespace) begin(out string, args ...string) (*exec.Cmd, func() (code int, text string)) {
	var text bytes.Buffer
	cmd := n.command(append([]string{"run", "-o", out}, args...)...)
	cmd.Stdout, cmd.Stderr, cmd.Env = &text, &text, append(cmd.Env, "DB_TOKEN=open-sesame")
	targettest.Must(n, cmd.Start())
	n.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() }) // it has usually ended
	return cmd, func() (int, string) {
		_ = cmd.Wait() // the code tells
		return cmd.ProcessState.ExitCode(), text.String()
	}
}

// awaitText waits until a file of a run contains a text.
func (n *namespace) awaitText(file, text string) {
	targettest.Wait(n, patience, func() error {
		if b, _ := os.ReadFile(filepath.Join(n.dir, file)); !bytes.Contains(b, []byte(text)) {
			time.Sleep(100 * time.Millisecond)
			return fmt.Errorf("%s has no %s", file, text)
		}
		return nil
	})
}

func testLostClients(n *namespace) {
	n.startStore(true)
	file, err := os.ReadFile(filepath.Join(n.dir, "db.yaml"))
	targettest.Must(n, err)
	n.write("db.yaml", string(file)+"headers: {Token: '${DB_TOKEN}'}\n")
	_, wait := n.begin("out", "db.yaml", "--time-limit", "1h", "--fault", "clients(db-0) 30m @2s", "--op-timeout", "30m")
	n.awaitText("out/history.jsonl", "2 cut")
	const clients = "capstan.dev/role=clients"
	if seen := n.kubectl("get", "pods,jobs", "-o", "yaml") + n.kubectl("logs", "-l", clients, "--tail=-1"); strings.Contains(seen, "sesame") {
		n.Errorf("Kubernetes has the secret:\n%s", seen)
	}
	n.kubectl("delete", "pod", "-l", clients, "--wait=false")
	code, text := wait()
	n.wantText(text, "the clients run in 1 pod", "ENDED EARLY", "lost a pod of its clients")
	if code != exitUnknown {
		n.Errorf("exit code %d", code)
	}
	n.awaitText("out/history.jsonl", "the pod of the client was lost")
	n.awaitNothingLeft("db-0", "db-1", "db-2")
}

// testNoRoom needs a whole machine for each node, and has two runs with three nodes.
func testNoRoom(n *namespace) {
	kib, err := strconv.Atoi(strings.TrimSuffix(n.kubectl("get", "node", "m1", "-o", "jsonpath={.status.allocatable.memory}"), "Ki"))
	targettest.Must(n, err)
	text := n.capstan(exitValid, "matrix", "etcd", "--on", "kubernetes", "--node-memory", fmt.Sprint(kib>>10*55/100, "MiB"), "--repeat", "2", "--max-parallel", "2",
		"--fault", "none", "--time-limit", "8s", "--boot-timeout", patience.String(), "-o", "out")
	n.wantText(text, "waiting for room in the cluster")
	n.wantText(n.capstan(exitEnvironment, "run", "redis/single", "--on", "kubernetes", "--node-memory", fmt.Sprint(kib>>10*2, "MiB"), "--boot-timeout", "8s"), "Insufficient memory")
	n.awaitNothingLeft()
}

// testRandomKills ends a part of 30 runs, each at a random moment.
func testRandomKills(n *namespace) {
	testneeds.Asked(n.T, testneeds.Night)
	n.startStore(true)
	n.Cleanup(func() { commandOutput(n.T, "", clusterScript, "up") })
	rng, store := rand.New(rand.NewPCG(1, 1)), []string{"db-0", "db-1", "db-2"}
	for i := range 30 {
		victim, out := []string{"harness", "clients", "agent", "harness", "clients", "agent", "machine"}[i%7], fmt.Sprint("kill-", i)
		args := []string{"db.yaml", "--fault", "isolate(db-0) 5s @1s"}
		if i%2 == 1 {
			args = []string{"etcd", "--on", "kubernetes", "--fault", "isolate(n1) 5s @1s"}
		}
		run, wait := n.begin(out, append(args, "--time-limit", "7s", "--boot-timeout", "1m", "--clients-from", fmt.Sprint(1+rng.IntN(3)))...)
		time.Sleep(time.Duration(rng.Int64N(int64(12 * time.Second))))
		what := n.killOne(rng, victim, run)
		code, text := wait()
		ended := time.Now()
		if code == exitInvalid || code == exitValid && strings.Contains(text, "lost a pod") {
			n.Errorf("%s: exit code %d\n%s", what, code, text)
		}
		if victim == "machine" {
			commandOutput(n.T, "", clusterScript, "up")
		}
		n.awaitMajority(true, store...)
		healed := time.Since(ended)
		n.awaitNothingLeft(store...)
		n.Logf("%d %s, %s: exit code %d; after the end, healed in %.1f s, nothing left in %.1f s; %s", i, args[0], what, code, healed.Seconds(), time.Since(ended).Seconds(),
			regexp.MustCompile(`(?m)^[?✓✗] .*|^capstan: .*`).FindString(text))
	}
}

// killOne kills the harness, a machine, or a container of the run as soon as there is one.
func (n *namespace) killOne(rng *rand.Rand, victim string, run *exec.Cmd) (what string) {
	switch victim {
	case "harness":
		return fmt.Sprint("harness ", run.Process.Kill())
	case "machine":
		machine := fmt.Sprint("m", 1+rng.IntN(3))
		commandOutput(n.T, "", clusterScript, "kill", machine)
		return "machine " + machine
	}
	const containers = `go-template={{range $p := .items}}{{range $kind, $all := .status}}{{if eq $kind "containerStatuses" "ephemeralContainerStatuses"}}` +
		`{{range $all}}{{if .state.running}}{{$p.spec.nodeName}} {{.name}} {{.containerID}}{{"\n"}}{{end}}{{end}}{{end}}{{end}}{{end}}`
	name := map[string]string{"clients": "clients", "agent": `\S*links\S*`}[victim]
	for range 50 {
		if all := regexp.MustCompile(`(m\d) `+name+` containerd://(\w+)`).FindAllStringSubmatch(n.kubectl("get", "pods", "-o", containers), -1); all != nil {
			c := all[rng.IntN(len(all))]
			socket := filepath.Join(filepath.Dir(os.Getenv("KUBECONFIG")), c[1], "containerd.sock")
			return fmt.Sprint(victim, " on ", c[1], " ", exec.Command("ctr", "--address", socket, "-n", "k8s.io", "tasks", "kill", "-s", "KILL", c[2]).Run())
		}
		time.Sleep(100 * time.Millisecond)
	}
	return "nothing"
}
