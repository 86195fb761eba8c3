//go:build linux && amd64

package machine

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// engine is the command of a container engine, with the variables by which capstan finds it.
type engine struct {
	command string
	env     []string
}

// shell runs a command as root.
func shell(t *testing.T, format string, args ...any) string {
	t.Helper()
	command := fmt.Sprintf(format, args...)
	out, err := exec.Command("sh", "-ec", command).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return strings.TrimSpace(string(out))
}

// capstan runs a command as the ordinary user.
func (e engine) capstan(args ...string) (out string, err error) {
	cmd := exec.Command("setpriv", append([]string{"--reuid=user", "--regid=user", "--init-groups", "capstan"}, args...)...)
	cmd.Dir = "/home/user"
	cmd.Env = append(e.env, "HOME=/home/user", "PATH="+os.Getenv("PATH"), "CAPSTAN_IMAGES=local", "CAPSTAN_REDIS_IMAGE="+*redis,
		"CAPSTAN_AGENT=/usr/local/bin/capstan-agent") // it is smaller, and each node gets a copy
	text, err := cmd.CombinedOutput()
	return string(text), err
}

func (e engine) must(t *testing.T, args ...string) string {
	t.Helper()
	out, err := e.capstan(args...)
	if err != nil {
		t.Fatalf("capstan %q: %v, want exit code 0\n%s", args, err, out)
	}
	return out
}

// cluster has independent servers of Redis. All faults aim at n1, and those of links at its link to n2.
type cluster struct {
	engine
	n1, n2, n3 node
}

func (e engine) load(t *testing.T) {
	if shell(t, "%s images -q %s", e.command, *redis) == "" {
		e.must(t, "images", "import", *images)
	}
}

func (e engine) up(t *testing.T) *cluster {
	e.load(t)
	e.must(t, "up", "redis/redlock", "--nodes", "3", "--disk", "fuse", "--detach")
	t.Cleanup(func() { _, _ = e.capstan("down") }) // a test may have killed it
	return &cluster{e, e.node(t, "n1"), e.node(t, "n2"), e.node(t, "n3")}
}

func (e engine) node(t *testing.T, name string) node {
	holder := shell(t, "%s ps -q -f label=capstan.node=%s -f label=capstan.role=holder", e.command, name)
	pid, ip, _ := strings.Cut(shell(t, "%s inspect -f '{{.State.Pid}} {{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' %s",
		e.command, holder), " ")
	return node{"/proc/" + pid + "/ns/net", ip}
}

var faultNumber = regexp.MustCompile(`fault (\d+) `)

// add wants a fault to be proven, or masked by another. It returns a function that wants the heal to be proven.
func (c *cluster) add(t *testing.T, f fault) (heal func()) {
	t.Helper()
	out, err := c.capstan("fault", "add", f.text)
	if err != nil && !strings.Contains(out, "is masked") {
		t.Fatalf("%s: %v, want it proven\n%s", f.text, err, out)
	}
	return func() { c.must(t, "fault", "heal", faultNumber.FindStringSubmatch(out)[1]) }
}

// run gives each test a cluster without faults.
func (c *cluster) run(t *testing.T, name string, test func(*testing.T)) {
	if !t.Run(name, test) {
		c.must(t, "fault", "heal", "all")
	}
}

func number(text string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(text))
	return n
}
