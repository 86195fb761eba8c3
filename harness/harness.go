// Package harness runs a plan and judges the result. Catalog.Resolve turns a plan into
// an Experiment, and Experiment.Run starts its cluster, records a history, judges it,
// and writes the reports.
//
// Record is the middle part alone, for a system that runs already. A run in the
// simulator uses the same code, but its cluster has a Runtime with virtual time.
package harness

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness/internal/load"
	"github.com/capstan-dev/capstan/harness/internal/record"
	"github.com/capstan-dev/capstan/harness/internal/streams"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads"
)

// Rand returns the random numbers of one stream of a seed.
func Rand(seed uint64, stream uint64) *rand.Rand { return streams.Stream(stream).Of(seed) }

// SystemSeed returns the seed for a target, derived from the seed of the plan.
func SystemSeed(seed uint64) uint64 { return streams.System.Of(seed).Uint64() }

// Config describes a run on a system that has been started and is ready.
type Config struct {
	Plan   plan.Plan
	System targets.System
	// Workload is a workloads.Workload. Instead of NewClient, it may have the method
	// Bind of the first release.
	Workload workload
	Schedule nemesis.Schedule
	Journal  history.Recorder
	// Watch, if set, is called with every event, from any task. Phase, if set,
	// is called with the name of each new phase.
	Watch func(history.Event)
	Phase func(string)
	// If Short is true, a run that would have no verdict is not extended.
	Short bool
	// Judge, if set, judges the history while it grows. Found is called with the
	// violations that Judge finds, and returns true to end the run.
	Judge *early.Judge
	Found func(checker.Result) bool
	// If FinalReads is true, Record makes the final reads even if Found ended
	// the run. These reads show whether a system that promises to keep writes
	// has lost any.
	FinalReads bool
	// Boot is how long the system took to start. On a slow machine, the system
	// may need the same time again to recover from the faults.
	Boot time.Duration
	// Log has no effect.
	//
	// Deprecated: Use Phase and Watch.
	Log *slog.Logger
}

// workload is the part of a workloads.Workload that a run needs, besides its client.
type workload interface{ load.Workload }

// Outcome describes how a run ended, apart from its history.
type Outcome struct {
	// Interrupted is true if the run was stopped before its time limit.
	Interrupted bool
	// Stopped describes the violation that ended the run early. Stopped is
	// empty if no violation ended the run.
	Stopped string
	// Limit says which bound of the plan ended the run early. Limit is empty if
	// no bound ended the run.
	Limit string
	// Problems lists reasons not to trust a valid verdict. For example, a heal
	// failed, the system did not recover, or the journal could not be written.
	Problems []string
	// Duration is the duration of the whole history. Load is the duration of
	// the first part of the history, until the heal of all faults. In this
	// part, the clients sent the operations of the workload.
	Duration, Load time.Duration
}

// Record runs the workload while the nemesis injects the scheduled faults. Then
// Record heals all faults, waits until the system is ready and quiet, and
// performs the final reads.
//
// When the context `stop` ends, Record starts no more operations and continues
// with the heal. When `ctx` ends, Record also cancels the calls in flight and
// skips the final reads, but it still heals all faults.
func Record(ctx, stop context.Context, c Config) Outcome {
	out := record.Run(ctx, stop, record.Config{
		Plan: c.Plan, System: c.System, Workload: c.Workload, Schedule: c.Schedule, Journal: c.Journal,
		Watch: c.Watch, Phase: c.Phase, Short: c.Short, Judge: c.Judge, Found: c.Found, FinalReads: c.FinalReads, Boot: c.Boot,
	})
	return Outcome{
		Interrupted: out.Interrupted, Stopped: out.Stopped, Limit: out.Limit,
		Problems: out.Problems, Duration: out.Duration, Load: out.Load,
	}
}

// Prepare creates the data that a workload needs before its first operation, if
// the workload is a workloads.Preparer. Prepare tries one node after the other,
// primaries first, until one of them accepts the data. Then Prepare waits until
// the system is ready again. The history does not contain these calls.
func Prepare(ctx context.Context, sys targets.System, w workloads.Workload) error {
	return load.Prepare(ctx, sys, w)
}

// Loop gives the operations of a source to its workers, and records their calls. Each
// worker has at most one call in flight. Set its fields, call Start, then Drive, and
// at last Close.
type Loop = load.Loop

// RealTime returns a runtime that uses goroutines and the monotonic clock.
func RealTime() cluster.Runtime { return load.RealTime() }

// NewNemesis returns a nemesis for a cluster on which no fault is in force. The
// nemesis uses the cluster's own runtime, or real time if there is none.
func NewNemesis(c *cluster.Cluster, seed uint64) *nemesis.Nemesis {
	return nemesis.New(c, load.RuntimeOf(c), seed)
}
