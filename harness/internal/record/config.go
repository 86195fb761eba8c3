package record

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/harness/internal/load"
	"github.com/capstan-dev/capstan/harness/internal/stall"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// MinOK is the smallest number of ok operations for the verdict valid.
const MinOK = 100

// Config describes a run. harness.Config explains the fields that it has, too.
type Config struct {
	Plan       plan.Plan
	System     targets.System
	Workload   load.Workload
	Schedule   nemesis.Schedule
	Journal    history.Recorder
	Watch      func(history.Event)
	Phase      func(string)
	Short      bool
	Judge      *early.Judge
	Found      func(checker.Result) bool
	FinalReads bool
	Boot       time.Duration
	// JudgeOnlyTells is true if Found never ends the run. Then very fast clients do without the judge.
	JudgeOnlyTells bool
	// With NoRecovery and NoConvergence, the run does not wait until it can prove these findings.
	// With NoReadiness, it does not wait long for the system's word that it is whole.
	NoRecovery, NoConvergence, NoReadiness bool
	// Removed is true if the cluster is removed after the run, so that an
	// interruption need not wait for the heal.
	Removed bool
	// Remote, if set, makes the calls instead of this process.
	Remote Remote
	// Health, if set, returns the run's Health and the measure of its machine so far. The run
	// then waits for a sick system, and watches its leaders.
	Health func() plan.Info
	// OnBegin, if set, gets the nemesis of the run, before the first fault and the first check.
	OnBegin func(*nemesis.Nemesis)
}

// Remote clients run in other processes.
type Remote interface {
	load.Clients
	// Follow records their events in a timeline and reports their pauses, until `end`
	// is called.
	Follow(*load.Timeline, func(stall.Pause)) (end func())
}

// Outcome describes how a run ended. harness.Outcome explains the fields that it has, too.
type Outcome struct {
	Interrupted    bool
	Stopped, Limit string
	Problems       []string
	Duration, Load time.Duration
	// Cut is true if the clients were lost.
	Cut bool
	// NotReady and Compared are as in plan.Health. Ill is true if capstan gave up waiting for answers.
	NotReady      string
	Compared, Ill bool
	Leaders       *plan.Leaders
}

// AddProblem adds a problem. Lines that an earlier problem has are left out: an
// error of the disk, for example, comes back with each event.
func (o *Outcome) AddProblem(format string, args ...any) {
	var lines []string
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		if !slices.Contains(lines, line) && !slices.ContainsFunc(o.Problems, func(p string) bool { return strings.Contains(p, line) }) {
			lines = append(lines, line)
		}
	}
	if len(lines) > 0 {
		o.Problems = append(o.Problems, strings.Join(lines, "\n"))
	}
}

func (o *Outcome) noteClients(err error) {
	if err != nil {
		o.AddProblem("%v", err)
		o.Cut = errors.Is(err, load.ErrClientsLost)
	}
}
