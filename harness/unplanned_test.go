package harness_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capstan-dev/capstan/checker/faults"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/history"
)

// servers tells the states of server processes, and starts dead ones.
type servers struct {
	cluster.Processes
	states map[string]cluster.State
}

func (s servers) State(_ context.Context, node string) (cluster.State, error) {
	return s.states[node], nil
}
func (s servers) Start(_ context.Context, node string) error {
	s.states[node] = cluster.Running
	return nil
}

// TestUnplannedEvents checks that everything that happens to the servers without
// capstan's doing becomes a fault of the history, with its time and its end.
func TestUnplannedEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		s := newSystem(sleepy(100 * time.Millisecond))
		up := servers{states: map[string]cluster.State{"n1": cluster.Running, "n2": cluster.Running, "n3": cluster.Gone}}
		s.cluster.Procs = up
		s.cluster.Incidents = func(ctx context.Context, report func(cluster.Incident)) {
			time.Sleep(3 * time.Second)
			up.states["n1"] = cluster.Dead
			report(cluster.Incident{Node: "n1", Fault: "kill", What: "somebody killed n1", Ago: time.Second})
			report(cluster.Incident{Node: "n2", Fault: "pause", What: "somebody paused n2"})
			time.Sleep(time.Second)
			report(cluster.Incident{Node: "n2", Over: true, What: "n2 was resumed"})
			report(cluster.Incident{Node: "n3", Fault: "stop", What: "somebody removed n3"})
			report(cluster.Incident{Node: "n3", Over: true, Fault: "pause", What: "this does not end the stop"})
			<-ctx.Done()
		}
		harness.Record(t.Context(), t.Context(), config(s, &j))
		r := faults.Summarize(&history.History{Events: j.events})
		b, _ := json.Marshal(r)
		if r == nil || len(r.Windows) != 3 || r.All != 0 {
			t.Fatalf("%s", b)
		}
		if said := r.String(); said != "No planned faults. Not planned: somebody killed n1 at 2.0 s; somebody paused n2 at 3.0 s; somebody removed n3 at 4.0 s" {
			t.Errorf("%s", said)
		}
		for i, want := range []struct{ fault, unhealed string }{{"unplanned kill(n1)", ""}, {"unplanned pause(n2)", ""}, {"unplanned stop(n3)", "the run ended before"}} {
			if w := r.Windows[i]; w.Fault != want.fault || w.State != history.InForce || w.NotHealed != want.unhealed {
				t.Errorf("%+v", w)
			}
		}
		ran, _ := harness.InjectedFaults(&history.History{Events: j.events}, 10*time.Second)
		if len(ran) != 3 || strings.Contains(ran[0].Fault, history.Unplanned) {
			t.Errorf("a repetition has the faults %+v", ran)
		}
	})
}
