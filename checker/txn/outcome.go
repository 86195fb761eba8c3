// Package txn checks histories of transactions. The package finds the anomalies
// of Adya and Elle, and the isolation models that these anomalies refute.
package txn

import "github.com/capstan-dev/capstan/checker/internal/txn/infer"

// Outcome is the result of a check.
type Outcome struct {
	OK, Info, Fail int // numbers of transactions
	// Anomalies lists the most severe anomalies first. Within a kind, the
	// shortest cycle comes first.
	Anomalies []infer.Anomaly
	// Counts gives the number of anomalies of each kind. For cycles, Counts
	// includes one cycle of each kind in each strongly connected component.
	// Counts also includes a few more cycles: those whose form refutes further
	// models.
	Counts map[string]int
	// Refuted lists the weakest models that the kinds of the anomalies refute.
	// AlsoRefuted lists the models that are stronger than those in Refuted, and
	// the models that a cycle refutes by its form. NotRefuted lists all other
	// models. Strongest lists the strongest models in NotRefuted.
	Refuted, AlsoRefuted, NotRefuted, Strongest []string
	// Some models are refuted by the form of a cycle, but not by the kind of
	// any anomaly. RefutedByForm lists the weakest of these models.
	RefutedByForm []string
	// Deprecated: Use RefutedByForm.
	Besides []string `json:"-"`
	// Open explains in sentences what could not be decided, and why.
	Open []string
	// Notes lists sentences about the limits of the check, for example that the
	// order of real time is unknown.
	Notes []string
}
