package txn

import "github.com/capstan-dev/capstan/checker/internal/txn/predicate"

// Of is the former name of ForUniverse.
//
// Deprecated: Use ForUniverse.
func (c *Predicates) Of(u *predicate.Universe) *Isolation { return c.ForUniverse(u) }
