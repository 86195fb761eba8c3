package shrink_test

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/shrink"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
)

// TestSaysWhatIsNotKnown checks a search that ends after its first run. It must not say which
// faults matter. Its plan must be a plan for a single run.
func TestSaysWhatIsNotKnown(t *testing.T) {
	first := violatingRun(t)
	first.Plan.Repeat = 4
	stop, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := options(t)
	o.Each.Stop, o.Say = stop, func(string) { cancel() }
	r, err := shrink.Run(t.Context(), catalog.All(), first, o)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{r.Matters, r.Run.Plan.Title} {
		if !strings.Contains(text, "not known what matters") {
			t.Errorf("%q, after one probe", text)
		}
	}
	if r.Run.Plan.Repeat != 0 {
		t.Errorf("the smallest plan makes %d runs", r.Run.Plan.Repeat)
	}
}

func TestRunWithoutViolation(t *testing.T) {
	if r, err := shrink.Run(t.Context(), catalog.All(), reports.Run{}, options(t)); err == nil || !strings.Contains(err.Error(), "no violation") {
		t.Errorf("%v, %v", r.Matters, err)
	}
}

// TestFullDiskIsNoAnswer checks that a run which cannot be saved does not count.
func TestFullDiskIsNoAnswer(t *testing.T) {
	o := options(t)
	o.Dir = filepath.Join(o.Dir, strings.Repeat("x", 255)) // the names of the runs are longer, so they cannot be saved
	_, err := shrink.Run(t.Context(), catalog.All(), violatingRun(t), o)
	var e *harness.Error
	if !errors.As(err, &e) || e.Cause != harness.BadData || strings.Contains(err.Error(), "did not show") {
		t.Errorf("got %v", err)
	}
}

// TestBisectSkipsWhatHasNoVerdict checks a release that refuses all calls. It does not show the
// violation, but it must not count as good either.
func TestBisectSkipsWhatHasNoVerdict(t *testing.T) {
	all := catalog.All()
	for i, target := range all.Targets {
		if target.Name() == "sim" {
			all.Targets[i] = releases{target}
		}
	}
	begin := plan.Default()
	begin.Target, begin.Workload = "sim/async", "register"
	r := shrink.Releases{Names: []string{"old", "middle", "new"}, Choose: func(p *plan.Plan, name string) { p.Version = name }}
	answer, err := shrink.Bisect(t.Context(), all, begin, shrink.Anomaly{}, r, options(t))
	if err == nil || !strings.Contains(err.Error(), "middle shows it") || !strings.Contains(err.Error(), "new shows the violation nonlinearizable") {
		t.Errorf("got %q, %v", answer, err)
	}
}

// releases is the simulator with several releases. The system of the oldest release refuses all
// calls.
type releases struct{ targets.Target }

func (releases) Images() []cluster.Image { return make([]cluster.Image, 2) }

func (r releases) Start(ctx context.Context, s targets.Spec) (targets.System, error) {
	sys, err := r.Target.Start(ctx, s)
	if s.Version == "old" && err == nil {
		return refusing{sys}, nil
	}
	return sys, err
}

type refusing struct{ targets.System }

func (refusing) Open(context.Context, string, int) (io.Closer, error) {
	return nil, errors.New("refused")
}

func options(t *testing.T) shrink.Options {
	return shrink.Options{Dir: filepath.Join(t.TempDir(), "small"), Budget: 10 * time.Minute, Say: func(s string) { t.Log(s) }, Each: harness.Options{Stop: t.Context()}}
}

// violatingRun makes a run with a violation and several faults.
func violatingRun(t *testing.T) reports.Run {
	t.Helper()
	p := plan.Default()
	p.Target, p.Workload = "sim/async", "register"
	run := runPlan(t, p, "red")
	if _, found := shrink.AnomalyOf(run); !found {
		t.Fatal("the run has no violation")
	}
	return run
}

// TestCutRunIsNoAnswer checks a simulated run that was interrupted. It must not count, even if it
// has the violation, because only complete runs of a plan always have the same result.
func TestCutRunIsNoAnswer(t *testing.T) {
	stop, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := options(t)
	o.Each = harness.Options{Stop: stop, Progress: cutAtEnd{cancel}}
	if r, err := shrink.Run(t.Context(), catalog.All(), violatingRun(t), o); err == nil {
		t.Errorf("got %s", r.Rate())
	}
}

// cutAtEnd interrupts a run shortly before its end.
type cutAtEnd struct{ cancel func() }

func (cutAtEnd) Phase(string) {}
func (cutAtEnd) Step(string)  {}
func (cutAtEnd) Warn(string)  {}
func (cutAtEnd) Found(string) {}

func (c cutAtEnd) Event(e history.Event) {
	if e.Time > 55*time.Second {
		c.cancel()
	}
}
