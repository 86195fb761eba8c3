// Package isolation describes the isolation models and the anomalies of
// transactions. The package says which anomalies each model forbids. The
// package also says which other models a model implies, and which other
// anomalies an anomaly implies. The package does not look at histories.
//
// Sources: Adya, Weak Consistency (thesis, 1999); Cerone, Bernardi, Gotsman
// (CONCUR 2015); Bailis et al., Highly Available Transactions (VLDB 2013). The
// names and implications are from Elle (Kingsbury and Alvaro, VLDB 2020).
package isolation

import (
	"slices"
	"sync"
)

// These are the anomalies that are not cycles. infer.Found explains them.
const (
	Internal          = "internal"
	G1a               = "G1a"
	G1b               = "G1b"
	DirtyUpdate       = "dirty-update"
	DuplicateElements = "duplicate-elements"
	IncompatibleOrder = "incompatible-order"
	CyclicVersions    = "cyclic-versions"
	FutureRead        = "future-read"
	LostUpdate        = "lost-update"
	PredicateReadMiss = "predicate-read-miss"
	// GarbageRead is a read of a value that nobody wrote. GarbageRead is not in
	// the tables of Adya and Elle, but no model allows it.
	GarbageRead = "garbage-read"
)

// These are the anomalies that are cycles of dependencies. If a cycle also
// needs the order of processes or of real time, its name ends with -process or
// -realtime.
const (
	G0               = "G0"
	G1c              = "G1c"
	GSingleItem      = "G-single-item"
	GSingle          = "G-single"
	GNonadjacentItem = "G-nonadjacent-item"
	GNonadjacent     = "G-nonadjacent"
	G2Item           = "G2-item"
	G2               = "G2"
	WithProcess      = "-process"
	WithRealtime     = "-realtime"
	exists           = "-cycle-exists"
)

// These are the models that capstan's code mentions.
const (
	StrictSerializable = "strict-serializable"
	Serializable       = "serializable"
	ReadAtomic         = "read-atomic"
	// These models include the order of sessions, as Biswas and Enea define
	// them (OOPSLA 2019).
	StrongSessionCausal     = "strong-session-causal"
	StrongSessionReadAtomic = "strong-session-read-atomic"
)

// CycleExists returns the name of an anomaly which only says that some cycle
// refutes the model, but not which one.
func CycleExists(model string) string { return shortName(model) + exists }

// severity lists the anomalies, the most severe first.
var severity = []string{
	GarbageRead, DuplicateElements, CyclicVersions, IncompatibleOrder, G1a, DirtyUpdate, FutureRead, G1b, Internal,
	G0, G1c, LostUpdate, GSingleItem, GSingle, GNonadjacentItem, GNonadjacent, G2Item, PredicateReadMiss, G2,
}

// SeverityRank returns the rank of an anomaly. Reports sort the anomalies by
// this rank. A more severe anomaly has a lower rank. Cycles without the order
// in time come first, then cycles with the order of processes, then cycles with
// real time.
func SeverityRank(anomaly string) int {
	n := len(severity) + 1
	for i, suffix := range []string{"", WithProcess, WithRealtime} {
		if at := slices.Index(severity, trimSuffix(anomaly, suffix)); at >= 0 {
			return i*n + at
		}
	}
	return 3 * n
}

func trimSuffix(s, suffix string) string {
	if cut := len(s) - len(suffix); cut > 0 && s[cut:] == suffix {
		return s[:cut]
	}
	return ""
}

// impliedAnomalies gives the anomalies that each anomaly implies directly,
// without the suffixes -process and -realtime.
var impliedAnomalies = sync.OnceValue(func() map[string][]string {
	return map[string][]string{
		G0:                {G1c},
		G1c:               {"G1"},
		G1a:               {"G1"},
		G1b:               {"G1"},
		GSingleItem:       {GSingle, GNonadjacentItem},
		GSingle:           {GNonadjacent, "GSIb"},
		GNonadjacentItem:  {GNonadjacent, G2Item},
		GNonadjacent:      {G2},
		G2Item:            {G2},
		"GSIa":            {"GSI"},
		"GSIb":            {"GSI"},
		IncompatibleOrder: {G1a},
		DirtyUpdate:       {G1a},
		FutureRead:        {G1c},
		LostUpdate:        {"write-skew", G2Item},
		"write-skew":      {G2},
	}
})

// directlyImplied returns the anomalies that an anomaly implies directly. For
// example, G0 implies G0-process, and G0-process implies G0-realtime.
func directlyImplied(anomaly string) []string {
	direct := impliedAnomalies()
	out := slices.Clone(direct[anomaly])
	for _, suffix := range []string{WithProcess, WithRealtime} {
		if base := trimSuffix(anomaly, suffix); base != "" {
			for _, b := range direct[base] {
				if b != "GSIb" {
					out = append(out, b+suffix)
				}
			}
			if suffix == WithProcess {
				out = append(out, base+WithRealtime)
			}
			return out
		}
	}
	switch anomaly {
	case G0, "G1", G1c, GSingleItem, GSingle, GNonadjacentItem, GNonadjacent, G2Item, G2:
		out = append(out, anomaly+WithProcess)
	}
	return out
}

// Implied returns an anomaly, together with all anomalies that it implies.
func Implied(anomaly string) map[string]bool { return reachableNames(anomaly, directlyImplied) }

// reachableNames returns all names that can be reached from one name by calling
// `step` repeatedly. The result includes the name itself.
func reachableNames(from string, step func(string) []string) map[string]bool {
	seen := map[string]bool{from: true}
	for todo := []string{from}; len(todo) > 0; {
		name := todo[0]
		todo = todo[1:]
		for _, next := range step(name) {
			if !seen[next] {
				seen[next] = true
				todo = append(todo, next)
			}
		}
	}
	return seen
}

// Proscribed returns those of the given anomalies that a model forbids. `model`
// can be any name of the model. A model forbids the anomalies in its own
// definition, those that weaker models forbid, and all anomalies that imply one
// of these.
func Proscribed(model string, anomalies []string) map[string]bool {
	forbidden := map[string]bool{}
	for weaker := range Weaker(model) {
		forbidden[weaker+exists] = true
		for _, a := range forbiddenDirectly()[weaker] {
			forbidden[a] = true
		}
	}
	out := map[string]bool{}
	for _, a := range anomalies {
		for b := range Implied(a) {
			if forbidden[b] {
				out[a] = true
			}
		}
	}
	return out
}

// Verdict says which models the anomalies of a history refute.
type Verdict struct {
	// Refuted lists the weakest refuted models. AlsoRefuted lists all models
	// that are stronger than a model in Refuted. NotRefuted lists all other
	// models. Strongest lists the strongest models in NotRefuted.
	Refuted, AlsoRefuted, NotRefuted, Strongest []string
	// RefutedByForm lists the weakest models that only the form of a cycle
	// refutes, see JudgeWithForms.
	RefutedByForm []string
	// Unchecked lists the models that cannot be refuted by anomalies of
	// transactions, for example linearizable.
	Unchecked []string

	// Deprecated: Use AlsoRefuted, RefutedByForm and NotRefuted.
	Also, Besides, Not []string `json:"-"`
}

// Judge returns the models that the given anomalies refute. The models have
// their friendly names and are sorted by name.
func Judge(anomalies []string) Verdict {
	l := modelLattice()
	var refuted uint64
	for _, a := range anomalies {
		refuted |= l.refutedBy(a)
	}
	weakest := findExtremes(refuted, l.weaker)
	every := uint64(1)<<len(l.names) - 1
	v := Verdict{
		Refuted: l.modelNames(weakest), AlsoRefuted: l.modelNames(refuted &^ weakest), NotRefuted: l.modelNames(l.checked &^ refuted),
		Strongest: l.modelNames(findExtremes(every&^refuted, l.stronger) & l.checked), Unchecked: l.modelNames(every &^ l.checked &^ refuted),
	}
	v.Also, v.Not = v.AlsoRefuted, v.NotRefuted
	return v
}

// JudgeWithForms is like Judge, but has a second argument: models that are
// refuted by the form of a cycle, and not by its kind. These models are only in
// AlsoRefuted, because Refuted should be the same as Elle's result. Elle
// considers only the kinds of cycles.
func JudgeWithForms(anomalies, models []string) Verdict {
	all := slices.Clone(anomalies)
	for _, m := range models {
		all = append(all, CycleExists(m))
	}
	told, v := Judge(anomalies), Judge(all)
	follows := func(m string) bool { return ImpliesAny(m, told.Refuted) }
	v.RefutedByForm = slices.DeleteFunc(slices.Clone(v.Refuted), follows)
	v.Besides = v.RefutedByForm
	v.AlsoRefuted = slices.DeleteFunc(slices.Concat(v.Refuted, v.AlsoRefuted), func(m string) bool { return slices.Contains(told.Refuted, m) })
	slices.Sort(v.AlsoRefuted)
	v.Refuted, v.Also = told.Refuted, v.AlsoRefuted
	return v
}

// ImpliesAny reports whether a model implies one of the refuted models. Such a
// model is refuted too.
func ImpliesAny(model string, refuted []string) bool {
	l := modelLattice()
	at, known := l.number[shortName(model)]
	return known && slices.ContainsFunc(refuted, func(m string) bool {
		weaker, known := l.number[shortName(m)]
		return known && l.weaker[at]>>weaker&1 == 1
	})
}

// Checked reports whether there is an anomaly of transactions that can refute a
// model.
func Checked(model string) bool {
	l := modelLattice()
	at, known := l.number[shortName(model)]
	return known && l.checked>>at&1 == 1
}

// Checkable returns the friendly names of all models for which Checked returns
// true, sorted.
func Checkable() []string {
	return slices.DeleteFunc(Models(), func(m string) bool { return !Checked(m) })
}

// Weaker returns the canonical names of a model and of all models that it
// implies.
func Weaker(model string) map[string]bool {
	return reachableNames(shortName(model), func(m string) []string { return nextWeaker()[m] })
}

// Models returns the friendly names of all models, sorted.
func Models() []string { return slices.Clone(modelLattice().names) }
