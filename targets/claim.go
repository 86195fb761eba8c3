package targets

import (
	"maps"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/internal/guarantee"
	"github.com/capstan-dev/capstan/workloads"
)

// Claim is what the documentation of a system guarantees: its strongest promise,
// and in Also the others. Each has its own source and its own exceptions.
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
	// Extents lists the faults that end the promise only if they go far enough.
	Extents []Extent
	// Lag is how far all reads may be behind the writes. The promise counts only
	// if the quiet time before the final reads is longer.
	Lag time.Duration
	// Stated is true if the users themselves stated the claim. Such a claim is
	// about the faults that they planned.
	Stated bool
	// Also lists further promises. They remain if a fault ends only this one.
	Also []Claim
}

// All returns the promises of a claim one by one, the strongest first.
func (c Claim) All() (all []Claim) {
	also := c.Also
	c.Also = nil
	if c.Model != "" {
		all = append(all, c)
	}
	for _, other := range also {
		all = append(all, other.All()...)
	}
	slices.SortStableFunc(all, func(a, b Claim) int { return guarantee.Rank(b.Model) - guarantee.Rank(a.Model) })
	return all
}

// join makes one claim of a result of All that is not empty.
func join(all []Claim) Claim {
	c := all[0]
	c.Also = append(c.Also, all[1:]...)
	return c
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
		promises := c.All()
		if len(promises) == 0 {
			return c
		}
		for i := range promises {
			p := &promises[i]
			p.Except, p.Extents = t.kinds.Alike(p.Except, t.Faults), slices.Clone(p.Extents)
			for j, e := range p.Extents {
				p.Extents[j].Faults = t.kinds.Alike(e.Faults, t.Faults)
				if len(e.With) > 0 {
					p.Extents[j].With = t.kinds.Alike(e.With, t.Faults)
				}
			}
		}
		return join(promises)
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
func OperationModels() []string { return guarantee.OfOperations() }

// Stated returns the claims that the users of a system have stated themselves.
// model is the name of one model, or empty.
func Stated(model, source string) Claims {
	c := Claim{Model: model, Source: source, Stated: true}
	switch {
	case model == "":
		return Claims{}
	case slices.Contains(consistency.Models(), model) && isolation.Known(model) && isolation.Checked(isolation.Unabbreviated(model)):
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
		Name: LevelClaim, Fixed: true, Doc: "what you promise for your system; documented: what its documentation promises for every setup",
		Values: slices.Concat([]string{documented}, OperationModels(),
			[]string{"strict-serializable", "serializable", "snapshot-isolation", "repeatable-read", "read-committed"}),
	}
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
