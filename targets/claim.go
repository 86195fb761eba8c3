package targets

import (
	"fmt"
	"maps"
	"slices"

	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/workloads"
)

// Claim is a guarantee that the documentation of a system makes.
type Claim struct {
	// Model is what the documentation promises: a consistency model for single
	// operations, e.g. "linearizable", an isolation level for transactions, or
	// plan.Durable. Model is empty if the documentation promises nothing.
	Model string
	// Source names the document and the chapter that contain the promise.
	Source string
	// Condition contains what the document says, in our own words, and under
	// which conditions the promise holds. If there is no promise, Condition
	// explains why. Condition consists of whole sentences, or is empty.
	Condition string
	// Except lists the kinds of faults that end the promise. New kinds need not be
	// listed, see Topology.WithKinds.
	Except []string
	// Stated is true if the users themselves stated the claim. Such a claim is
	// about the faults that they planned.
	Stated bool
}

// Claims are the promises for a topology at certain levels. Operations is for
// workloads of single operations, and Transactions is for workloads of
// transactions.
type Claims struct {
	Operations, Transactions Claim
	// Workloads contains the claims for workloads that are exceptions, by name.
	Workloads map[string]Claim
}

// Of returns the claim for a workload.
func (c Claims) Of(w workloads.Workload) Claim {
	if special, ok := c.Workloads[w.Name()]; ok {
		return special
	}
	if _, ok := w.(workloads.Transactional); ok {
		return c.Transactions
	}
	return c.Operations
}

// ClaimsOf returns the claims of a topology at the levels of a request. The
// result is empty if the documentation promises nothing.
func (t Topology) ClaimsOf(spec Spec) Claims {
	complete := func(c Claim) Claim {
		if c.Model != "" {
			c.Except = t.kinds.Alike(c.Except, t.Faults)
		}
		return c
	}
	all := t.ownClaims(spec)
	all.Operations, all.Transactions = complete(all.Operations), complete(all.Transactions)
	all.Workloads = maps.Clone(all.Workloads)
	for name, c := range all.Workloads {
		all.Workloads[name] = complete(c)
	}
	return all
}

func (t Topology) ownClaims(spec Spec) Claims {
	if stated := spec.Levels[LevelClaim]; t.External && stated != "" && stated != documented {
		return Stated(stated, "--level "+LevelClaim)
	}
	if t.Claims == nil {
		return Claims{}
	}
	return t.Claims(spec)
}

// dependsOnSetup returns the claims for a system whose promise depends on how
// it is set up. capstan cannot see the setup, so it assumes that the system
// promises nothing.
func dependsOnSetup(Spec) Claims {
	none := Claim{Condition: "The promise depends on how the system is set up. State it with --level claim=MODEL."}
	return Claims{Operations: none, Transactions: none}
}

// OperationModels returns the models that a claim about single operations can
// have.
func OperationModels() []string {
	return append([]string{"linearizable", "regular", plan.Durable}, append(consistency.Models(), plan.AtLeastOnce, plan.ExactlyOnce)...)
}

// Stated returns the claims that the users of a system have stated themselves.
// model is the name of one model, or empty.
func Stated(model, source string) Claims {
	c := Claim{Model: model, Source: source, Stated: true}
	switch {
	case model == "":
		return Claims{}
	case slices.Contains(consistency.Models(), model) && isolation.Known(model):
		return Claims{Operations: c, Transactions: c}
	case slices.Contains(OperationModels(), model):
		return Claims{Operations: c, Transactions: Claim{Condition: "The claim is only about single operations."}}
	case model == "strict-serializable":
		return Claims{Operations: Claim{Model: "linearizable", Source: source, Stated: true}, Transactions: c}
	}
	return Claims{Operations: Claim{Condition: "The claim is only about transactions."}, Transactions: c}
}

const (
	// LevelClaim is the level by which users state what their own system promises.
	LevelClaim = "claim"
	documented = "documented"
)

func claimLevel() Level {
	return Level{
		Name: LevelClaim, Doc: "what you promise for your system; documented: what its documentation promises for every setup",
		Values: slices.Concat([]string{documented}, OperationModels(),
			[]string{"strict-serializable", "serializable", "snapshot-isolation", "repeatable-read", "read-committed"}),
	}
}

// Under returns the claim that remains in a run with these faults. Each is the name
// of a kind, or the text of a fault, in which all faults of a mix count.
// If a fault ends the claim, the result `withdrawn` explains why. Damaged data
// ends every claim, because no documentation promises anything for
// data files that were changed from outside.
func (c Claim) Under(faults []string) (left Claim, withdrawn string) {
	if c.Model == "" {
		return c, ""
	}
	var kinds []string
	for _, text := range faults {
		kinds = append(kinds, faultkinds.InText(text)...)
	}
	for _, kind := range append(faultkinds.With(nemesis.DamagesData), c.Except...) {
		if slices.Contains(kinds, kind) {
			withdrawn = fmt.Sprintf("The documentation promises %q, but not under the fault %s.", c.Model, kind)
			return Claim{Source: c.Source, Condition: c.Condition}, withdrawn
		}
	}
	return c, ""
}

// Borrowed is implemented by systems whose containers may have been running
// before the run. Borrowed returns what was running, or an empty text. capstan
// leaves these containers running.
type Borrowed interface{ Borrowed() string }

// Withdrawal is implemented by systems whose claims may end during a run. A
// claim ends if capstan performs an action for which the documentation promises
// nothing, or if the outcome of capstan's action is unknown.
type Withdrawal interface {
	// Withdrawn explains why the claims no longer apply to this run. The text
	// is empty while the claims apply.
	Withdrawn() string
}
