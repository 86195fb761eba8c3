package health

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/plan"
)

// story builds a run of three nodes that had needed two seconds to start. Its times are in seconds.
type story struct {
	*testing.T
	Run
	calls, faults int
}

var nodes = []string{"n1", "n2", "n3"}

func newStory(t *testing.T) *story {
	s := &story{T: t, Run: Run{Dir: plan.Dir(t.TempDir()), Plan: plan.Default(), History: &history.History{}}}
	s.Info = plan.Info{Started: time.Unix(1e9, 0), Load: 20 * time.Second, Nodes: nodes}
	s.Info.Health = &plan.Health{Boot: 2 * time.Second, Serving: len(nodes), Watched: true, Compared: true}
	s.each(0, 5, nodes, answered("write", "1"), answered("read", "1"))
	return s
}

func second(t float64) time.Duration { return time.Duration(t * float64(time.Second)) }

// outcome is the completion of a call. Its time is how long the call took.
type outcome = history.Event

func answered(f, value string) outcome {
	return outcome{Kind: history.OK, F: f, Value: json.RawMessage(value), Time: time.Millisecond}
}
func refused(f string) outcome { return outcome{Kind: history.Fail, F: f, Time: time.Millisecond} }
func hung(f string) outcome {
	return outcome{Kind: history.Info, F: f, Time: time.Second, Err: "timeout"}
}
func unconnected(f string) outcome {
	return outcome{Kind: history.Fail, F: f, Time: time.Millisecond, Refusal: history.NotConnected}
}

// each makes calls with these outcomes to some nodes, once a second.
func (s *story) each(from, to float64, nodes []string, outcomes ...outcome) {
	for t := from; t < to; t++ {
		for _, node := range nodes {
			for _, end := range outcomes {
				s.calls++
				begin := history.Event{Time: second(t), Process: s.calls, Kind: history.Invoke, F: end.F, Node: node}
				end.Time, end.Process, end.Node = begin.Time+end.Time, s.calls, node
				s.History.Events = append(s.History.Events, begin, end)
			}
		}
	}
}

func (s *story) fault(from, to float64, name string, nodes ...string) {
	s.window(from, to, history.FaultDetail{Fault: name, Nodes: nodes, Proof: "measured"})
}

func (s *story) window(from, to float64, d history.FaultDetail) {
	s.faults++
	d.ID, d.Proven = s.faults, true
	value, _ := json.Marshal(d)
	for i, at := range []float64{from, from, to, to} {
		kind, verb := []history.Kind{history.Invoke, history.Info}[i%2], []string{"start-", "stop-"}[i/2]
		e := history.Event{Time: second(at), Process: history.Nemesis, Kind: kind, F: verb + d.Kind(), Value: value}
		s.History.Events = append(s.History.Events, e)
	}
}

// exit ends the server of n1 after some last words. It runs again after the load.
func (s *story) exit(at float64, how history.Exit, words string) { s.exitUntil(at, 30, how, words) }

func (s *story) exitUntil(at, back float64, how history.Exit, words string) {
	s.window(at, back, history.FaultDetail{Fault: "unplanned kill(n1)", Nodes: nodes[:1], Proof: "n1 ended", Exit: how})
	s.log(at-0.1, words)
}

// log gives n1 a file with one line.
func (s *story) log(at float64, words string) {
	dir := filepath.Join(s.Dir.Nodes(), "n1")
	line := fmt.Sprintf("%s %s\n", s.Info.Started.Add(second(at)).Format(time.RFC3339Nano), words)
	file := filepath.Join(dir, fmt.Sprint(s.faults, ".log"))
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(file, []byte(line), 0o644)); err != nil {
		s.Fatal(err)
	}
}

// stuck makes all calls hang after a partition, for so many seconds.
func (s *story) stuck(seconds float64) {
	s.fault(5, 10, "partition", "n1")
	s.each(5, 10+seconds, nodes, hung("write"), hung("read"))
}

// lagging makes n1 return another value after a partition, for so many seconds.
func (s *story) lagging(seconds float64) {
	s.fault(5, 10, "partition", "n1")
	s.each(11, 11+seconds, nodes[:1], answered("read", "[1]"))
	s.each(11, 11+seconds, nodes[1:], answered("read", "[1,2]"))
}

func TestFindings(t *testing.T) {
	const recovery, agreement, servers = "invalid recovery", "invalid agreement", "invalid servers"
	const terminated = "server process (PID 7) was terminated by signal "
	for _, c := range []struct {
		name, want, says string
		tell             func(*story)
	}{
		{"a healthy system", "", "", func(s *story) { s.each(5, 100, nodes, answered("write", "1")) }},
		{"standbys that always refuse", "", "", func(s *story) {
			s.each(5, 100, nodes[1:], refused("write"), refused("read"))
			s.each(5.5, 100, nodes[:1], answered("write", "1"))
		}},
		{"no answer after the heal", recovery, "the system did not come back", func(s *story) { s.stuck(70) }},
		{"no answer without a fault", recovery, "without any fault", func(s *story) { s.each(5, 70, nodes, hung("read")) }},
		{"only reads", recovery, "stopped taking writes", func(s *story) { s.each(5, 70, nodes, refused("write"), answered("read", "1")) }},
		{"one node hangs", recovery, "n3 stopped answering", func(s *story) {
			s.each(5, 70, nodes[2:], hung("read"))
			s.each(5, 72, nodes[:2], answered("read", "1"))
		}},
		{"only the node that hangs is asked", recovery, "n3 stopped", func(s *story) { s.each(5, 70, nodes[2:], hung("read")) }},
		{"one node refuses connections, but the system is ready", "unknown recovery", "says that it is ready", func(s *story) {
			s.each(5, 70, nodes[2:], unconnected("read"))
			s.each(5, 72, nodes[:2], answered("read", "1"))
		}},
		{"an answer at last", "", "", func(s *story) { s.stuck(70); s.each(82, 83, nodes, answered("write", "1")) }},
		{"too short a silence", "unknown recovery", "may need 65", func(s *story) { s.stuck(50) }},
		{"a slow start", "unknown recovery", "may need 185", func(s *story) { s.stuck(100); s.Info.Health.Boot = time.Minute }},
		{"a slow failover", "unknown recovery", "may need 95", func(s *story) { s.stuck(70); s.Info.Health.Failover = 30 * time.Second }},
		{"a busy machine", "unknown recovery", "too busy", func(s *story) {
			s.stuck(150)
			s.Info.ProcessorWait = slices.Repeat([]float64{0.7}, 160)
		}},
		{"a stalled engine", "unknown recovery", "too busy", func(s *story) {
			s.stuck(150)
			s.Info.EchoTime = slices.Repeat([]float64{1}, 160)
		}},
		{"a job for an operator", "unknown recovery", "bootstrap", func(s *story) { s.stuck(70); s.Info.Health.Operator = "bootstrap" }},
		{"a full disk", "unknown recovery", "disk-full may need", func(s *story) { s.fault(1, 2, "disk-full", "n1"); s.stuck(70) }},
		{"damage on a node that the system needs", "unknown recovery", "disk-damage may need", func(s *story) {
			s.fault(1, 2, "disk-damage", "n1")
			s.stuck(70)
		}},
		{"damage on a node that the system can spare", recovery, "did not come back", func(s *story) {
			s.Info.Health.Spare = 1
			s.fault(1, 2, "disk-damage", "n1")
			s.stuck(70)
		}},
		{"damage on more nodes than it can spare", "unknown recovery", "disk-damage may need", func(s *story) {
			s.Info.Health.Spare = 1
			s.fault(1, 2, "disk-damage", "n1")
			s.fault(2, 3, "crash", "n2")
			s.stuck(70)
		}},
		{"a kill for lack of memory", "unknown recovery", "measured", func(s *story) {
			s.fault(1, 2, "unplanned kill(n1)", "n1")
			s.stuck(70)
		}},
		{"servers out of sight", "unknown recovery", "cannot see", func(s *story) {
			s.each(5, 70, nodes, unconnected("read"))
			s.Info.Health.Watched = false
		}},
		{"a leader that nobody asks", "unknown recovery", "only 2 of 3", func(s *story) { s.each(5, 70, nodes[1:], refused("write")) }},
		{"final reads that only standbys repeat", "", "", func(s *story) { s.each(5, 70, nodes[:2], refused("read")) }},

		{"a stream that kills have deleted", "invalid objects", "has lost stream a", func(s *story) {
			s.fault(1, 2, "kill(all)", nodes...)
			s.Info.Health.Vanished = "stream a"
		}},
		{"a stream that damage has deleted", "", "", func(s *story) {
			s.fault(1, 2, "disk-damage", "n1")
			s.Info.Health.Vanished = "stream a"
		}},
		{"members that kills have set apart", "invalid states", "differ for good", func(s *story) {
			s.fault(1, 2, "kill", "n1")
			s.Info.Health.Disagreement = "n1 is at revision 4, and n2 at 5"
		}},
		{"members that damage has set apart", "", "", func(s *story) {
			s.fault(1, 2, "disk-damage", "n1")
			s.Info.Health.Disagreement = "n1 is at revision 4, and n2 at 5"
		}},

		{"a replica that never catches up", agreement, "differ for good", func(s *story) { s.lagging(70) }},
		{"a replica that catches up late", "", "", func(s *story) { s.lagging(70); s.each(81, 82, nodes, answered("read", "[1,2]")) }},
		{"a replica that still catches up", "unknown agreement", "unchanged for", func(s *story) {
			s.lagging(70)
			s.each(81, 90, nodes[:1], answered("read", "[2]"))
			s.each(81, 90, nodes[1:], answered("read", "[1,2]"))
		}},
		{"a former primary that refuses now", "", "", func(s *story) {
			s.lagging(15)
			s.each(26, 100, nodes[:1], refused("read"))
			s.each(26, 100, nodes[1:], answered("read", "[1,2]"))
		}},
		{"a node that only the load has read", "", "", func(s *story) { s.lagging(5); s.each(21, 100, nodes[1:], answered("read", "[1,2]")) }},
		{"replicas that nobody compared", "", "", func(s *story) { s.lagging(70); s.Info.Health.Compared = false }},
		{"replicas with wrong clocks", "", "", func(s *story) { s.fault(1, 2, "clock", "n1"); s.lagging(70) }},

		{"an exit without a fault", servers, "n1 ended", func(s *story) { s.exit(6, history.ExitError, "giving up") }},
		{"a panic during a partition", servers, "panic: oh", func(s *story) {
			s.fault(5, 10, "partition")
			s.exit(6, history.ExitError, "panic: oh")
		}},
		{"a segmentation fault during a partition", servers, "", func(s *story) {
			s.fault(5, 10, "partition")
			s.exit(6, history.ExitSignal, "")
		}},
		{"an assertion at a restart", servers, "Assertion", func(s *story) {
			s.fault(5, 10, "kill(n1)", "n1")
			s.exit(11, history.ExitError, "db.c:7: Assertion `n > 0' failed.")
		}},
		{"an exit during a partition", "unknown servers", "meant to give up", func(s *story) {
			s.fault(5, 10, "partition")
			s.exit(6, history.ExitError, "no quorum")
		}},
		{"an exit during a partition, with a policy of restarts", "", "", func(s *story) {
			s.fault(5, 10, "partition")
			s.exitUntil(6, 7, history.ExitError, "no quorum")
		}},
		{"a panic at a start without the others", "unknown servers", "kill(all)", func(s *story) {
			s.fault(5, 10, "kill(all)", nodes...)
			s.exit(11, history.ExitError, "panic: connection refused")
		}},
		{"a refusal to start, even later", servers, "n1 ended", func(s *story) {
			s.fault(5, 10, "kill(all)", nodes...)
			s.exitUntil(11, 20, history.ExitError, "bad file")
			s.exit(21, history.ExitError, "bad file")
		}},
		{"a refusal to start on damaged data", "", "", func(s *story) {
			s.fault(5, 10, "disk-damage", "n1")
			s.exit(21, history.ExitError, "bad file")
		}},
		{"a refusal to start after a loss that the manual allows", "", "", func(s *story) {
			s.Info.ClaimSource = "the manual"
			s.fault(5, 10, "crash", "n1")
			s.exit(21, history.ExitError, "bad file")
		}},
		{"a backend with a segmentation fault", servers, "n1 was terminated by signal 11", func(s *story) { s.log(3, terminated+"11") }},
		{"a backend that was killed", "", "", func(s *story) { s.log(3, terminated+"9") }},
		{"a backend that aborts as its machine crashes", "", "", func(s *story) { s.fault(2, 4, "crash", "n1"); s.log(2.1, terminated+"6") }},
		{"a backend that aborts on a full disk", "", "", func(s *story) { s.fault(2, 4, "disk-full", "n1"); s.log(3, terminated+"6") }},
		{"a removed member", "", "", func(s *story) { s.fault(5, 10, "remove", "n1"); s.exit(6, history.ExitError, "panic: removed") }},
		{"a full heap", "", "", func(s *story) { s.exit(6, history.ExitError, "java.lang.OutOfMemoryError: Java heap space") }},
		{"somebody's kill", "", "", func(s *story) { s.exit(6, "", "") }},
		{"an older run", "", "", func(s *story) { s.stuck(70); s.Info.Health = nil }},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newStory(t)
			c.tell(s)
			slices.SortStableFunc(s.History.Events, func(a, b history.Event) int { return cmp.Compare(a.Time, b.Time) })
			for i := range s.History.Events {
				s.History.Events[i].Index = i
			}
			var got, reasons []string
			for _, r := range Check(s.Run) {
				got, reasons = append(got, r.Verdict.String()+" "+r.Name), append(reasons, r.Reason)
				if r.Verdict == checker.Invalid && (len(r.Anomalies) == 0 || len(r.Anomalies[0].Events) == 0) {
					t.Errorf("%s has no witness", r.Name)
				}
			}
			if strings.Join(got, ", ") != c.want || !strings.Contains(strings.Join(reasons, "\n"), c.says) {
				t.Errorf("want %q because of %q, got %q because of %q", c.want, c.says, got, reasons)
			}
		})
	}
}
