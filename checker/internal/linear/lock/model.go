// Package lock decides whether the history of a lock is linearizable. The lock
// is a mutex. There are variants: only the owner may release it, the owner may
// acquire it several times (reentrant), or each acquire returns a greater token
// than the acquires before it (fenced).
//
// A hold is the time from an acquire to its release. The history is
// linearizable if no two holds must overlap.
package lock

import (
	"math"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// Verb is the kind of an operation.
type Verb uint8

// These are the operations of a lock.
const (
	Acquire Verb = iota
	Release
)

// In is the input of an operation. Owner is the number of the process.
// If one client uses several processes, Owner can be the number of the client
// instead.
type In struct {
	Verb  Verb
	Owner int32
}

// Out is the answer to an acquire. Token is 0 if the lock returns no tokens, or
// if the token is unknown.
type Out struct {
	Token int64
}

// Lock describes the rules of a lock.
type Lock struct {
	Name string
	// Owned means that only the owner may release the lock.
	Owned bool
	// Limit is how many times the owner may acquire the lock before it releases
	// the lock. Limit may be more than 1 only if Owned is true.
	Limit int
	// Fenced means that each hold has a token that is greater than all earlier
	// tokens. If the owner acquires the lock again during the hold, it gets the
	// same token. Fenced may be true only if Owned is true.
	Fenced bool
}

// Mutex returns a lock that anyone may release.
func Mutex() Lock { return Lock{Name: "mutex", Limit: 1} }

// Owned returns a lock that only its owner may release.
func Owned() Lock { return Lock{Name: "owned-mutex", Owned: true, Limit: 1} }

// Reentrant returns a lock that its owner may acquire up to `limit` times
// before it releases the lock.
func Reentrant(limit int) Lock { return Lock{Name: "reentrant-mutex", Owned: true, Limit: limit} }

// Fenced returns a lock whose acquires return increasing tokens.
func Fenced() Lock { return Lock{Name: "fenced-mutex", Owned: true, Limit: 1, Fenced: true} }

// ReentrantFenced returns a lock that is both reentrant and fenced.
func ReentrantFenced(limit int) Lock {
	return Lock{Name: "reentrant-fenced-mutex", Owned: true, Limit: limit, Fenced: true}
}

// State is the state of a lock between two operations. All variants of locks
// use it.
type State struct {
	Count int32 // how many acquires have not been released
	Owner int32 // 0 if the lock is free or has no owners
	Token int64 // the token of the current hold; 0 if unknown
	Last  int64 // the greatest known token
}

// Model returns the sequential specification of a lock. If the answer to an
// acquire has no token, the model accepts the answer, even if no number is free
// between the previous token and the next one.
func Model(l Lock) spec.Model[State, In, Out] {
	return spec.Model[State, In, Out]{
		Name:   l.Name,
		Init:   State{Last: math.MinInt64},
		Step:   l.transition,
		Outs:   l.possibleOuts,
		Pure:   func(In, Out) bool { return false },
		Equal:  spec.Same[State],
		Hash:   State.hashState,
		Object: l.newObject,
	}
}

func (s State) hashState() uint64 {
	x := uint64(uint32(s.Owner))<<32 | uint64(uint32(s.Count))
	return (x*0x9e3779b97f4a7c15+uint64(s.Token))*0xbf58476d1ce4e5b9 + uint64(s.Last)
}

func (l Lock) transition(s State, in In, out Out) (State, bool) {
	if !l.Owned {
		in.Owner = 0
	}
	mine := s.Count > 0 && s.Owner == in.Owner
	if in.Verb == Release {
		switch {
		case !mine:
			return s, false
		case s.Count > 1:
			s.Count--
			return s, true
		}
		return State{Last: s.Last}, true
	}
	if s.Count > 0 && !mine || int(s.Count) == l.Limit {
		return s, false
	}
	s.Count++
	s.Owner = in.Owner
	switch {
	case !l.Fenced || out.Token == 0 || out.Token == s.Token:
		return s, true
	case s.Token != 0 || out.Token <= s.Last:
		return s, false
	}
	s.Token, s.Last = out.Token, out.Token
	return s, true
}

// possibleOuts returns an answer without a token. For an acquire of a fenced
// lock, it also returns answers with the next possible tokens.
func (l Lock) possibleOuts(s State, in In) []Out {
	outs := []Out{{}}
	if _, ok := l.transition(s, in, outs[0]); !ok {
		return nil
	}
	switch {
	case !l.Fenced || in.Verb == Release:
	case s.Token != 0:
		outs = append(outs, Out{s.Token})
	case s.Last < 0:
		outs = append(outs, Out{1})
	default:
		outs = append(outs, Out{s.Last + 1}, Out{s.Last + 2})
	}
	return outs
}

// newObject returns a second implementation of the lock for spec.Verify.
// newObject does not use State.
func (l Lock) newObject() func(In, Out) bool {
	var holders []int32 // the owner, once for each acquire
	var token int64
	var tokens []int64
	return func(in In, out Out) bool {
		held := len(holders) > 0
		if held && l.Owned && holders[0] != in.Owner {
			return false
		}
		if in.Verb == Release {
			if held {
				holders = holders[1:]
			}
			if len(holders) == 0 {
				token = 0
			}
			return held
		}
		if len(holders) >= l.Limit {
			return false
		}
		holders = append(holders, in.Owner)
		if !l.Fenced || out.Token == 0 {
			return true
		}
		if token != 0 {
			return token == out.Token
		}
		token = out.Token
		tokens = append(tokens, token)
		return len(tokens) < 2 || tokens[len(tokens)-2] < token
	}
}
