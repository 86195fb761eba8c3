// Package linearize decides whether a history of concurrent operations is
// linearizable: whether each operation seems to take effect at one moment between
// its call and its return.
//
// Your test records each operation as an [Op]. A [Model] says which answers are
// right if operations run one after the other. [Check] then searches for an order
// that explains all answers. The example tests a key-value store. If you have a
// model for porcupine, use [github.com/capstan-dev/capstan/linearize/porcupine].
//
// # Operations without an answer
//
// If a call timed out, it may have taken effect, or may still do so later, or
// never. Record it with [Never] as its Return. Check tries all of these cases, and
// asks [Model.Lost] what the effect would be. Leave out reads without an answer,
// and calls that certainly failed.
//
// # Hints
//
// A hint tells the search what you know about the system. ReadOnly names the
// operations that change nothing. Order gives the system's own order, such as a
// revision or a log index. The search checks both, so a wrong one costs time, but
// never changes the verdict. Key splits the history into independent objects. It is
// part of what the model means: each key begins with Init and has its own state.
//
// # If it takes long
//
// The time can grow exponentially with the number of operations that overlap. Set
// Key first, then Order and ReadOnly. If you set Equal, also set Hash. Use fewer
// clients for each key, write each value only once, and read often. Give the context
// a deadline, and use [WithMemory]. If a limit ends the search, Check returns an
// error, which says nothing about the history.
package linearize

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/capstan-dev/capstan/linearize/internal/verdict"
)

// Never is the Return of an operation that got no answer.
const Never = math.MaxInt64

// Op is one operation of a history.
type Op[In, Out any] struct {
	In  In  // the request
	Out Out // the answer
	// Call and Return are times on one clock, in any unit. An operation comes
	// before another if its Return is less than the other's Call.
	Call, Return int64
}

// Model describes an object whose operations run one after the other. Only Step
// is required. The functions must not modify their arguments. For different keys,
// they are called concurrently.
type Model[State, In, Out any] struct {
	// Init is the state before the first operation.
	Init State
	// Step returns the state after an operation, and whether its answer is right.
	Step func(state State, in In, out Out) (next State, ok bool)
	// Lost returns the states that an operation without an answer leads to if it
	// takes effect. If Lost is nil, Step is asked with the Out of the operation.
	// That is enough if the answer is always the same, as for a put. If Step refuses
	// this answer and no linearization is found, there is no verdict.
	Lost func(state State, in In) []State

	// Equal reports whether two states are the same. The default compares them
	// deeply.
	Equal func(a, b State) bool
	// Hash must return the same number for equal states. States without maps,
	// slices, pointers and interfaces need neither Equal nor Hash.
	Hash func(state State) uint64

	// Key returns the object that an operation works on, as a comparable value.
	// Each key has its own state, and all keys are decided side by side.
	Key func(in In) any
	// ReadOnly is a hint that an operation changes no state.
	ReadOnly func(in In, out Out) bool
	// Order is a hint that operations with lower numbers come first. A read may
	// have the number of the write that it saw. Neither hint is asked about
	// operations without an answer.
	Order func(in In, out Out) int64
}

// Result is a verdict with its proof. It names operations by their positions in
// the history.
type Result struct {
	// OK reports whether the history is linearizable.
	OK bool
	// Order is a linearization if OK, and Check has replayed it on the model. It
	// lacks the unanswered operations whose effect it does not need. If not OK,
	// Order shows how far the search got on the key of the witness.
	Order []int
	// Witness proves the violation if not OK: these operations have no legal order,
	// whichever of the other operations took effect. They are sorted by Return, and
	// the last is the one that Order cannot explain. If Given is empty, the witness
	// is minimal: none of its operations can be spared.
	Witness []int
	// Given lists earlier operations that the witness takes for granted. A long
	// history has them if a proof without them would cost much more than the verdict.
	Given []int
}

// ErrMemory means that the search needs more memory than [WithMemory] allows.
var ErrMemory = verdict.ErrMemory

// An Option sets a limit for a check.
type Option func(*verdict.Settings)

// WithMemory ends a check with [ErrMemory] if the live heap of the process grows
// by more than this number of bytes.
func WithMemory(bytes int64) Option { return func(s *verdict.Settings) { s.Memory = bytes } }

// Check decides whether a history is linearizable. The operations may be in any
// order. An error means that there is no verdict: the context ended, the memory
// ran out, the model panicked, or the arguments are wrong.
func Check[State, In, Out any](ctx context.Context, model Model[State, In, Out], history []Op[In, Out], options ...Option) (Result, error) {
	var result Result
	err := verdict.Catch(func() (err error) {
		result, err = model.check(ctx, history, options)
		return err
	})
	if err != nil {
		return Result{}, fmt.Errorf("check linearizability: %w", err)
	}
	return result, nil
}

func (m Model[State, In, Out]) check(ctx context.Context, history []Op[In, Out], options []Option) (Result, error) {
	if m.Step == nil {
		return Result{}, errors.New("the model has no Step")
	}
	for i, o := range history {
		if o.Return < o.Call {
			return Result{}, fmt.Errorf("operation %d returns at %d, before its call at %d; without an answer, its Return is Never", i, o.Return, o.Call)
		}
	}
	keys := m.split(history)
	settings := verdict.Settings{Effort: verdict.Effort}
	if isPlain[State]() {
		settings.Effort *= 32 // such steps are cheap
	} else if m.Equal == nil && len(keys) > 0 {
		if err := m.checkPurity(history, keys[0]); err != nil {
			return Result{}, err
		}
	}
	for _, set := range options {
		set(&settings)
	}
	m.setDefaults()
	part := func(_ context.Context, key int) verdict.Part[State] { return m.part(history, keys[key]) }
	verdicts, illegal, err := verdict.Parts(ctx, len(keys), part, settings)
	if illegal >= 0 {
		v, at := verdicts[illegal], keys[illegal]
		return Result{Order: positions(v.Order, at), Witness: positions(v.Witness, at), Given: positions(v.Given, at)}, nil
	}
	if err != nil {
		return Result{}, err
	}
	return Result{OK: true, Order: merge(history, keys, verdicts)}, nil
}
