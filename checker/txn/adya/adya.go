// Package adya is a deprecated name of package checker/isolation.
//
// Deprecated: Use package checker/isolation.
package adya

import (
	"github.com/capstan-dev/capstan/checker/isolation"
)

type Verdict = isolation.Verdict

const (
	CyclicVersions     = isolation.CyclicVersions
	DirtyUpdate        = isolation.DirtyUpdate
	DuplicateElements  = isolation.DuplicateElements
	FutureRead         = isolation.FutureRead
	G0                 = isolation.G0
	G1a                = isolation.G1a
	G1b                = isolation.G1b
	G1c                = isolation.G1c
	G2                 = isolation.G2
	G2Item             = isolation.G2Item
	GNonadjacent       = isolation.GNonadjacent
	GNonadjacentItem   = isolation.GNonadjacentItem
	GSingle            = isolation.GSingle
	GSingleItem        = isolation.GSingleItem
	GarbageRead        = isolation.GarbageRead
	IncompatibleOrder  = isolation.IncompatibleOrder
	Internal           = isolation.Internal
	LostUpdate         = isolation.LostUpdate
	PredicateReadMiss  = isolation.PredicateReadMiss
	Serializable       = isolation.Serializable
	StrictSerializable = isolation.StrictSerializable
	WithProcess        = isolation.WithProcess
	WithRealtime       = isolation.WithRealtime
)

func Checkable() []string                        { return isolation.Checkable() }
func Checked(model string) bool                  { return isolation.Checked(model) }
func CycleExists(model string) string            { return isolation.CycleExists(model) }
func Friendly(model string) string               { return isolation.Friendly(model) }
func Implied(anomaly string) map[string]bool     { return isolation.Implied(anomaly) }
func Judge(anomalies []string) isolation.Verdict { return isolation.Judge(anomalies) }
func Known(model string) bool                    { return isolation.Known(model) }
func Models() []string                           { return isolation.Models() }
func Names() []string                            { return isolation.Names() }
func Proscribed(model string, anomalies []string) map[string]bool {
	return isolation.Proscribed(model, anomalies)
}
func Rank(anomaly string) int             { return isolation.SeverityRank(anomaly) }
func Unabbreviated(name string) string    { return isolation.Unabbreviated(name) }
func Weaker(model string) map[string]bool { return isolation.Weaker(model) }

func Follows(model string, refuted []string) bool { return isolation.ImpliesAny(model, refuted) }

func JudgeBesides(anomalies, models []string) isolation.Verdict {
	return isolation.JudgeWithForms(anomalies, models)
}
