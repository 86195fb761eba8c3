package docker

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/task"
)

// serverWatch reports what happens to the servers of a cluster without
// capstan's doing. Containers that end, start or freeze cause events of the
// engine. A server process that was stopped with SIGSTOP causes none, so
// serverWatch looks at the processes too, if they are on this machine.
type serverWatch struct {
	c      *Cluster
	report func(cluster.Incident)
	ahead  time.Duration // how far the engine's clock is ahead of this process

	mu      sync.Mutex
	signals map[string]string // by container: the last signal that was sent through the engine
	full    map[string]bool   // containers in which the kernel killed a process for its memory
	stopped map[string]bool   // nodes whose server process somebody stopped with SIGSTOP
}

// watchServers implements the function Incidents of cluster.Cluster.
func (c *Cluster) watchServers(ctx context.Context, report func(cluster.Incident)) {
	began := c.e.now(ctx)
	w := &serverWatch{c: c, report: report, ahead: time.Until(began).Round(time.Millisecond),
		signals: map[string]string{}, full: map[string]bool{}, stopped: map[string]bool{}}
	f := filters.NewArgs()
	for _, a := range []events.Action{events.ActionKill, events.ActionOOM, events.ActionDie, events.ActionStart, events.ActionPause, events.ActionUnPause} {
		f.Add("event", string(a))
	}
	var looking sync.WaitGroup
	if c.e.isLocal() {
		looking.Go(func() { w.watchProcesses(ctx) })
	}
	c.e.followEvents(ctx, began, f, func(m events.Message) { w.handleEvent(ctx, m) })
	looking.Wait()
}

// isLocal returns true if the engine runs on this machine, with the same clock
// and the same processes.
func (e *Engine) isLocal() bool {
	return runtime.GOOS == "linux" && e.ssh == nil && !e.isRemote()
}

// now returns the time on the clock of the engine.
func (e *Engine) now(ctx context.Context) time.Time {
	if e.isLocal() {
		return time.Now()
	}
	asked := time.Now()
	info, err := e.api.Info(ctx)
	answered := time.Now()
	if t, perr := time.Parse(time.RFC3339Nano, info.SystemTime); err == nil && perr == nil {
		return t.Add(answered.Sub(asked) / 2)
	}
	return answered
}

// nodeOf returns the node to which a container belongs, or nil. If somebody has
// replaced the container of a node, the new one belongs to the node.
func (w *serverWatch) nodeOf(ctx context.Context, m events.Message) *Node {
	id := m.Actor.ID
	i := slices.IndexFunc(w.c.Nodes, func(n *Node) bool { return n.ServerID() == id || n.HolderID == id })
	if i < 0 && m.Action == events.ActionStart && w.c.attached.matches(id, m.Actor.Attributes["name"], m.Actor.Attributes) {
		i = slices.IndexFunc(w.c.Nodes, func(n *Node) bool {
			now, err := w.c.currentContainer(ctx, n)
			return err == nil && now.ID == id
		})
	}
	if i < 0 {
		return nil
	}
	return w.c.Nodes[i]
}

func (w *serverWatch) handleEvent(ctx context.Context, m events.Message) {
	id, at := m.Actor.ID, time.Unix(0, m.TimeNano).Add(-w.ahead)
	n := w.nodeOf(ctx, m)
	if n == nil || n.foreign && n.HolderID == id { // the network of a foreign server is its own
		return
	}
	wanted := w.c.e.api.wantedAt(id, at)
	if !w.c.e.isLocal() { // the times are not exact
		wanted = max(wanted, w.c.e.api.wantedAt(id, at.Add(time.Second)))
	}
	i := cluster.Incident{Node: n.Name, Ago: time.Since(at)}
	w.mu.Lock()
	signal, full := w.signals[id], w.full[id]
	switch m.Action {
	case events.ActionKill:
		w.signals[id] = signalName(m.Actor.Attributes["signal"])
	case events.ActionOOM:
		w.full[id] = true
	case events.ActionStart:
		w.c.e.api.wantFrom(id, at, wantRunning) // perhaps somebody else has started it
		delete(w.signals, id)
		delete(w.full, id)
		delete(w.stopped, n.Name)
		i.Over, i.What = true, fmt.Sprintf("the container of %s was started again", n.Name)
	case events.ActionUnPause:
		i.Over, i.Fault, i.What = true, "pause", fmt.Sprintf("the container of %s was resumed", n.Name)
	case events.ActionPause:
		if wanted == wantRunning {
			i.Fault, i.What = "pause", fmt.Sprintf("somebody paused the container of %s", n.Name)
		}
	case events.ActionDie:
		if wanted != wantStopped {
			code := cmp.Or(m.Actor.Attributes["exitCode"], m.Actor.Attributes["containerExitCode"])
			i.Fault, i.What = describeEnd("the server of "+n.Name, code, signal, full)
			if n.HolderID == id && n.ServerID() != "" {
				_, i.What = describeEnd("the container with the network of "+n.Name, code, signal, full)
				i.Fault = "isolate"
			} else if number, err := strconv.Atoi(code); err == nil && signal == "" && !full {
				i.Exit = cluster.ExitOf(number)
			}
		}
	}
	w.mu.Unlock()
	if i.Over || i.Fault != "" {
		w.report(i)
	}
}

// describeEnd describes how a container ended, and returns the kind of fault
// with the same effect. `signal` is the last signal that somebody sent through
// the engine.
func describeEnd(what, code, signal string, full bool) (fault, text string) {
	n, _ := strconv.Atoi(code)
	own := ""
	if n > 128 {
		own = signalName(strconv.Itoa(n - 128))
	}
	switch {
	case full && own == "SIGKILL":
		return "kill", fmt.Sprintf("the kernel killed %s, because its memory was full", what)
	case signal == "SIGKILL":
		return "kill", fmt.Sprintf("somebody killed %s through the container engine (SIGKILL)", what)
	case signal != "":
		return "stop", fmt.Sprintf("somebody stopped %s through the container engine (%s, exit code %s)", what, signal, code)
	case own == "SIGKILL":
		return "kill", fmt.Sprintf("%s was killed (SIGKILL, not through the container engine)", what)
	case own == "SIGTERM" || own == "SIGINT":
		return "stop", fmt.Sprintf("%s was stopped (%s, not through the container engine)", what, own)
	case own != "":
		return "kill", fmt.Sprintf("%s crashed (%s)", what, own)
	case n == 0:
		return "stop", fmt.Sprintf("%s ended by itself (exit code 0)", what)
	}
	return "kill", fmt.Sprintf("%s ended by itself (exit code %s)", what, code)
}

// signalName returns the name of a signal, which may be a number of Linux.
func signalName(signal string) string {
	names := map[string]string{"1": "HUP", "2": "INT", "3": "QUIT", "4": "ILL", "6": "ABRT", "7": "BUS", "8": "FPE", "9": "KILL", "11": "SEGV", "15": "TERM", "18": "CONT", "19": "STOP"}
	return "SIG" + strings.TrimPrefix(cmp.Or(names[signal], signal), "SIG")
}

// processEvery is how often watchProcesses looks at the server processes.
const processEvery = 200 * time.Millisecond

// watchProcesses looks for server processes that somebody has stopped with
// SIGSTOP, until ctx ends.
func (w *serverWatch) watchProcesses(ctx context.Context) {
	pids := map[string]int{} // by container
	for task.Sleep(ctx, processEvery) == nil {
		for _, n := range w.c.Nodes {
			id, looked := n.ServerID(), time.Now()
			state := processState(pids[id], id)
			if state == 0 && id != "" { // the server has another process now, or none
				if s, err := w.c.e.state(ctx, id); err == nil && s.Running {
					pids[id] = s.Pid
				}
				continue
			}
			isOurs := w.c.e.api.wantedAt(id, looked) != wantRunning || w.c.e.api.wantedAt(id, time.Now()) != wantRunning ||
				w.c.Clocks.mayHaveStopped(n.Name, looked)
			w.mu.Lock()
			was := w.stopped[n.Name]
			is := state == 'T' && (was || !isOurs)
			w.stopped[n.Name] = is
			w.mu.Unlock()
			switch {
			case is && !was:
				w.report(cluster.Incident{Node: n.Name, Fault: "suspend", What: fmt.Sprintf("somebody stopped the server process of %s (SIGSTOP)", n.Name)})
			case was && !is:
				w.report(cluster.Incident{Node: n.Name, Over: true, Fault: "suspend", What: fmt.Sprintf("the server process of %s goes on", n.Name)})
			}
		}
	}
}

// processState returns the state of a process as the kernel writes it, e.g. T
// if the process is stopped. processState returns 0 if there is no such process
// in the container.
func processState(pid int, container string) byte {
	dir := "/proc/" + strconv.Itoa(pid)
	if groups, err := os.ReadFile(dir + "/cgroup"); pid == 0 || err != nil || !bytes.Contains(groups, []byte(container)) {
		return 0
	}
	stat, _ := os.ReadFile(dir + "/stat")
	if i := bytes.LastIndexByte(stat, ')'); i >= 0 && i+2 < len(stat) {
		return stat[i+2]
	}
	return 0
}
