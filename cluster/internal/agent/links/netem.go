package links

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// netem writes the commands for `tc -batch` that shape the traffic to some
// peers. Each peer has its own class. All other traffic passes a class without
// limits. Classes are never removed while others are in use, so that a change
// does not affect packets that wait in other classes.
type netem struct {
	devices []string
	// classes maps the name of each peer to the class for its
	// traffic. A class is never reused for another peer. The map is nil if
	// there is no root qdisc.
	classes map[string]class
}

type class struct {
	number int
	shape  cluster.Shape
	// hasTable is true once the qdisc has a table of delays. `tc qdisc change` cannot remove that table.
	hasTable bool
}

func needsTable(s cluster.Shape) bool {
	return s.Jitter > 0 && (s.Distribution == cluster.Normal || s.Distribution == cluster.Pareto)
}

// unlimitedRate is faster than any virtual network.
const unlimitedRate = "100gbit"

// changeCommands returns the commands that apply the given rules, and the state
// after these commands.
func (n netem) changeCommands(rules []Rule) (next netem, batch []string) {
	next = netem{devices: n.devices}
	if len(rules) == 0 && n.classes == nil {
		return next, nil
	}
	add := func(format string, args ...any) {
		for _, d := range n.devices {
			batch = append(batch, strings.ReplaceAll(fmt.Sprintf(format, args...), "DEV", d))
		}
	}
	if len(rules) == 0 {
		add("qdisc del dev DEV root")
		return next, batch
	}
	next.classes = maps.Clone(n.classes)
	if n.classes == nil {
		next.classes = map[string]class{}
		add("qdisc replace dev DEV root handle 1: htb default 1")
		add("class add dev DEV parent 1: classid 1:1 htb rate %s quantum 60000", unlimitedRate)
	}
	want := map[string]cluster.Shape{}
	for _, r := range rules {
		want[r.Peer] = r.Shape
		if _, ok := next.classes[r.Peer]; ok {
			continue
		}
		c := class{number: len(next.classes) + 2, shape: r.Shape, hasTable: needsTable(r.Shape)}
		next.classes[r.Peer] = c
		add("class add dev DEV parent 1: classid 1:%x htb rate %s quantum 60000", c.number, unlimitedRate)
		add("qdisc add dev DEV %s", c.netemArgs())
		for _, a := range r.Addrs {
			add("%s", filterArguments(a, c.number))
		}
	}
	for _, peer := range slices.Sorted(maps.Keys(next.classes)) {
		c := next.classes[peer]
		if c.shape == want[peer] {
			continue
		}
		c.shape = want[peer]
		if c.hasTable && c.shape.Jitter > 0 && !needsTable(c.shape) {
			c.hasTable = false
			add("qdisc del dev DEV parent 1:%x", c.number)
			add("qdisc add dev DEV %s", c.netemArgs())
		} else {
			c.hasTable = c.hasTable || needsTable(c.shape)
			add("qdisc change dev DEV %s", c.netemArgs())
		}
		next.classes[peer] = c
	}
	return next, batch
}

// netemArgs returns the arguments of tc for the netem qdisc of a class.
func (c class) netemArgs() string {
	return fmt.Sprintf("parent 1:%x handle %x: netem %s", c.number, c.number+0x100, shapeArgs(c.shape))
}

// filterArguments returns the arguments of tc that assign the traffic for one
// address to a class.
func filterArguments(a netip.Addr, number int) string {
	protocol, match, priority := "ip", "ip", 1
	if a.Is6() {
		protocol, match, priority = "ipv6", "ip6", 2
	}
	return fmt.Sprintf("filter add dev DEV parent 1: protocol %s prio %d u32 match %s dst %s/%d flowid 1:%x",
		protocol, priority, match, a, a.BitLen(), number)
}

// shapeArgs returns the arguments of netem for a shape. The kernel keeps the former corruption and rate unless it gets new ones.
func shapeArgs(s cluster.Shape) string {
	b := "limit 200000 delay " + micros(s.Delay)
	if s.Jitter > 0 {
		b += " " + micros(s.Jitter)
	}
	if needsTable(s) {
		b += " distribution " + string(s.Distribution)
	}
	for _, p := range []struct {
		word  string
		share float64
	}{{"loss", s.Loss}, {"duplicate", s.Duplicate}, {"corrupt", s.Corrupt}, {"reorder", s.Reorder}} {
		if p.share > 0 || p.word == "corrupt" {
			b += fmt.Sprintf(" %s %s%%", p.word, strconv.FormatFloat(p.share*100, 'f', -1, 64))
		}
	}
	return b + fmt.Sprintf(" rate %dbit", s.Rate)
}

func micros(d time.Duration) string { return fmt.Sprintf("%dus", d.Microseconds()) }
