package nemesis

import (
	"context"
	"math/rand/v2"

	"github.com/capstan-dev/capstan/cluster"
)

// These are the former names of DesiredState, ProcessState and Reconciler.
//
// Deprecated: Use the new names.
type (
	Want  = DesiredState
	Fate  = ProcessState
	Board = Reconciler
)

// NewBoard is the former name of NewReconciler.
//
// Deprecated: Use NewReconciler.
func NewBoard(c *cluster.Cluster, rt cluster.Runtime) *Board { return NewReconciler(c, rt) }

// Uses is the former name of KindNames.
//
// Deprecated: Use KindNames.
func Uses(f Fault) []string { return KindNames(f) }

// Want is the former name of DesiredState.
//
// Deprecated: Use DesiredState.
func (n *Nemesis) Want() Want { return n.DesiredState() }

// Want is the former name of DesiredState.
//
// Deprecated: Use DesiredState.
func (r *Reconciler) Want() Want { return r.DesiredState() }

// Set is the former name of Apply.
//
// Deprecated: Use Apply.
func (r *Reconciler) Set(ctx context.Context, owner int, w Want) error { return r.Apply(ctx, owner, w) }

// State is the former name of ClusterState.
//
// Deprecated: Use ClusterState.
func (s ProcessState) State() cluster.State { return s.ClusterState() }

// Run is the former name of Running.
//
// Deprecated: Use Running.
const Run = Running

// Stage is the former name of ScriptRunner.
//
// Deprecated: Use ScriptRunner.
type Stage = ScriptRunner

// Set is the former name of Apply.
//
// Deprecated: Use Apply.
func (s *ScriptRunner) Set(ctx context.Context, w Want) error { return s.Apply(ctx, w) }

// Resolve is the former name of PickFault.
//
// Deprecated: Use PickFault.
func Resolve(f Fault, rng *rand.Rand) Fault { return PickFault(f, rng) }
