//go:build linux && amd64

// Package machine compares what capstan proves with what really happens, inside the machine of .ci/machine.
// It is in another module, so its probes share no code with the proofs.
package machine

import (
	"errors"
	"flag"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

var (
	images = flag.String("images", "", "archive with the images of the target redis")
	redis  = flag.String("redis", "", "name of its server's image")
)

// fault has a probe that says whether it is in force.
type fault struct {
	text, family string
	isInForce    func() bool
}

func (c *cluster) faults(t *testing.T) map[string]fault {
	const link, ms = "between=n1..n2, way=in)", time.Millisecond
	onLink := func(f func(traffic) bool) func() bool { return func() bool { return f(c.n1.sendTo(t, c.n2)) } }
	isLossy := onLink(func(got traffic) bool { return got.arrived < packets*9/10 })
	isSilent := func() bool { return len(c.n1.ask("PING", 500*ms)) == 0 }
	failsWith := func(want error) func() bool {
		return func() bool {
			_, err := c.n1.write()
			return errors.Is(err, want)
		}
	}
	return map[string]fault{
		"isolate":   {"isolate(n1)", "cut", onLink(func(got traffic) bool { return got.arrived == 0 })},
		"clients":   {"clients(n1)", "clients", isSilent},
		"delay":     {"delay(50ms, " + link, "shape", onLink(func(got traffic) bool { return got.fastest > 45*ms })},
		"loss":      {"loss(0.4, " + link, "shape", isLossy},
		"corrupt":   {"corrupt(0.4, " + link, "shape", isLossy},
		"duplicate": {"duplicate(0.3)", "shape", onLink(func(got traffic) bool { return got.doubled > 0 })},
		"reorder":   {"reorder(0.25, delay=40ms, " + link, "shape", onLink(func(got traffic) bool { return got.overtaken > 0 })},
		"rate":      {"rate(1mbit, " + link, "shape", onLink(func(got traffic) bool { return got.slowest > 200*ms })},
		"slow-rate": {"rate(100kbit, " + link, "shape", onLink(func(got traffic) bool { return got.slowest > 400*ms })},
		"other-link": {"delay(50ms, between=n1..n3, way=in)", "shape", func() bool {
			return c.n1.sendTo(t, c.n3).fastest > 45*ms
		}},
		"kill":          {"kill(n1)", "death", func() bool { return c.n1.server() == "" }},
		"stop":          {"stop(n1)", "death", func() bool { return c.n1.server() == "" }},
		"pause":         {"pause(n1)", "freeze", isSilent},
		"suspend":       {"suspend(n1)", "freeze", isSilent},
		"clock":         {"clock(n1, offset=30s)", "clock", func() bool { return c.n1.clockOffset() > 25*time.Second }},
		"cpu":           {"cpu(0.1, of=n1)", "limit", func() bool { return c.n1.cpuShare() < 0.25 }},
		"memory":        {"memory(8MiB, of=n1)", "limit", func() bool { return c.n1.memoryLimit() < 64<<20 }},
		"disk-full":     {"disk-full(n1)", "disk", failsWith(syscall.ENOSPC)},
		"disk-readonly": {"disk-readonly(n1)", "disk", failsWith(syscall.EROFS)},
		"disk-slow": {"disk-slow(100ms, of=n1)", "disk", func() bool {
			took, _ := c.n1.write()
			return took > 90*ms
		}},
	}
}

// hides returns true if the probe of another fault says nothing while this one lasts.
func (f fault) hides(other fault) bool {
	hidden := map[string][]string{
		"cut": {"shape"}, "death": {"freeze", "clock", "limit", "disk"}, "freeze": {"freeze", "clock", "limit"},
	}
	return slices.Contains(hidden[f.family], other.family)
}

// want tries a few times, because a server needs a moment to start.
func (f fault) want(t *testing.T, inForce bool) {
	t.Helper()
	for range 8 {
		if f.isInForce() == inForce {
			return
		}
		time.Sleep(250 * time.Millisecond)
	}
	t.Errorf("%s: in force by the proof: %t, by the probe: %t", f.text, inForce, !inForce)
}

func (c *cluster) awaitServer(t *testing.T) { c.faults(t)["pause"].want(t, false) }

func (c *cluster) tryAlone(t *testing.T, names ...string) {
	for _, name := range names {
		c.run(t, name, func(t *testing.T) {
			f := c.faults(t)[name]
			heal := c.add(t, f)
			f.want(t, true)
			heal()
			c.awaitServer(t)
			f.want(t, false)
		})
	}
}

// tryPair lets each fault end while the other lasts.
func (c *cluster) tryPair(t *testing.T, first, second string) {
	c.run(t, first+"+"+second, func(t *testing.T) {
		a, b := c.faults(t)[first], c.faults(t)[second]
		healA := c.add(t, a)
		for range 2 {
			healB := c.add(t, b)
			if !a.hides(b) {
				b.want(t, true)
			}
			healA()
			if b.family != "death" && b.family != "freeze" {
				c.awaitServer(t)
			}
			b.want(t, true)
			if !b.hides(a) && a.family != "death" { // a server that froze at its start is no Redis yet
				a.want(t, false)
			}
			a, b, healA = b, a, healB
		}
		healA()
		c.awaitServer(t)
		a.want(t, false)
		b.want(t, false)
	})
}

func (c *cluster) tryCrash(t *testing.T) {
	shell(t, "d=%s; echo kept >$d/synced; sync $d/synced $d; echo kept >$d/unsynced", c.n1.data())
	c.add(t, fault{text: "crash(n1)"})()
	c.awaitServer(t)
	if synced, unsynced := read(c.n1.data()+"/synced"), read(c.n1.data()+"/unsynced"); synced != "kept" || unsynced != "" {
		t.Errorf("the files have %q and %q, want only the first to be kept", synced, unsynced)
	}
}

func (c *cluster) tryKilledCapstan(t *testing.T) {
	all, names := c.faults(t), []string{"clock", "cpu", "memory", "disk-full", "delay", "isolate", "pause"}
	for _, name := range names {
		c.add(t, all[name])
	}
	_, after, _ := strings.Cut(c.must(t, "fault", "ls"), "process ")
	shell(t, "kill -9 %s", after[:strings.IndexFunc(after, func(r rune) bool { return r < '0' || r > '9' })])
	for _, name := range slices.Backward(names) {
		all[name].want(t, false)
	}
	c.must(t, "clean")
	const look = "%[1]s ps -aq; %[1]s volume ls -q; losetup -a; { %[1]s network ls; cat /proc/1/mountinfo; ps -eo comm; } | grep capstan || true"
	if left := shell(t, look, c.command); left != "" {
		t.Errorf("want nothing left, got:\n%s", left)
	}
}

func docker(t *testing.T) engine {
	if *images == "" {
		t.Skip("runs only inside the machine: .ci/machine test")
	}
	return engine{command: "docker"}
}

func TestDocker(t *testing.T) {
	c := docker(t).up(t)
	for name := range c.faults(t) {
		c.tryAlone(t, name)
	}
	c.run(t, "crash", c.tryCrash)
	for _, shape := range []string{"rate", "corrupt", "duplicate", "reorder", "loss"} {
		c.tryPair(t, "other-link", shape)
	}
	c.tryPair(t, "delay", "duplicate")
	families := []string{"isolate", "delay", "kill", "pause", "suspend", "clock", "cpu", "disk-slow"}
	for i, first := range families {
		for _, second := range families[i+1:] {
			c.tryPair(t, first, second)
		}
	}
	t.Run("killed-capstan", c.tryKilledCapstan)
}

// TestPodman starts the service as from a terminal. Only then does conmon get a control group with the container's id.
func TestPodman(t *testing.T) {
	docker(t)
	shell(t, "iptables -P FORWARD ACCEPT") // Docker's policy drops the packets on Podman's bridges
	t.Cleanup(func() { shell(t, "iptables -P FORWARD DROP") })
	const socket = "/run/podman-for-user.sock"
	pid := shell(t, "rm -f %[1]s; env -u INVOCATION_ID podman system service --time=0 unix://%[1]s >/dev/null 2>&1 & echo $!", socket)
	t.Cleanup(func() { shell(t, "kill %s", pid) })
	shell(t, "for try in $(seq 60); do chown user %s && break; sleep 1; done", socket)
	c := engine{"podman", []string{"DOCKER_HOST=unix://" + socket}}.up(t)
	shell(t, "grep libpod-conmon /proc/$(pgrep -n conmon)/cgroup")
	c.tryAlone(t, "isolate", "clients", "delay", "kill", "pause", "suspend", "clock", "cpu", "memory", "disk-full")
	c.run(t, "crash", c.tryCrash)
	c.tryPair(t, "pause", "clock")
	t.Run("killed-capstan", c.tryKilledCapstan)
}

func TestFirstCommands(t *testing.T) {
	e := docker(t)
	e.load(t)
	if out := e.must(t, "doctor"); !strings.Contains(out, "verdict   all") {
		t.Errorf("want all faults to work:\n%s", out)
	}
	out := e.must(t, "run", "redis/single", "--rate", "30", "--concurrency", "3", "--time-limit", "12s",
		"--fault", "clients 2s @1s", "--fault", "cpu(0.05, of=n1) + clock(n1, offset=30s) 3s @5s")
	if strings.Contains(out, "Not planned") {
		t.Errorf("want no unplanned fault:\n%s", out)
	}
}
