// Package objects is a deprecated name of an internal package.
//
// Deprecated: It only keeps old programs working.
package objects

import (
	"github.com/capstan-dev/capstan/checker/internal/linear/objects"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

type (
	In       = objects.In
	Permits  = objects.Permits
	Step     = objects.Step
	StepVerb = objects.StepVerb
	Verb     = objects.Verb
)

const (
	AppendToKey = objects.AppendToKey
	None        = objects.None
	Put         = objects.Put
	ReadKey     = objects.ReadKey
	Take        = objects.Take
	WriteKey    = objects.WriteKey
)

func Needs(ops []spec.Op[In, int32]) [][]int32                       { return objects.Needs(ops) }
func NeedsSemaphore(ops []spec.Op[Permits, bool]) [][]int32          { return objects.NeedsSemaphore(ops) }
func PreferStack(ops []spec.Op[In, int32]) func(op, due int32) int64 { return objects.PreferStack(ops) }
func Semaphore(permits int32) spec.Model[int32, Permits, bool]       { return objects.Semaphore(permits) }

func Priority() spec.Model[objects.SetState, In, int32] { return objects.Priority() }
func Stack() spec.Model[objects.StackState, In, int32]  { return objects.Stack() }
