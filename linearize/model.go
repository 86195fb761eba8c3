package linearize

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"reflect"
	"slices"

	"github.com/capstan-dev/capstan/internal/search"
	"github.com/capstan-dev/capstan/linearize/internal/verdict"
)

// part returns the problem for the operations at these positions.
func (m Model[State, In, Out]) part(history []Op[In, Out], at []int) verdict.Part[State] {
	var p verdict.Part[State]
	p.Init, p.Equal, p.Hash = func() []State { return []State{m.Init} }, m.Equal, m.Hash
	p.Ops = make([]search.Op, len(at))
	if m.Order != nil {
		p.Order = make([]int64, len(at))
	}
	for k, i := range at {
		o := &history[i]
		p.Ops[k] = search.Op{Call: o.Call, Return: o.Return, Crashed: o.Return == Never}
		if o.Return == Never {
			continue
		}
		p.Ops[k].Reads = m.ReadOnly == nil || m.ReadOnly(o.In, o.Out)
		if m.Order != nil {
			p.Order[k] = m.Order(o.In, o.Out)
		}
	}
	refused := -1
	p.Step = func(to []State, from State, op int32) []State {
		o := &history[at[op]]
		if o.Return == Never && m.Lost != nil {
			return append(to, m.Lost(from, o.In)...)
		}
		if next, ok := m.Step(from, o.In, o.Out); ok {
			return append(to, next)
		}
		if o.Return == Never {
			refused = at[op]
		}
		return to
	}
	p.Doubt = func() error {
		if refused < 0 {
			return nil
		}
		return fmt.Errorf("operation %d has no answer, and Step does not accept its Out; give the model a function Lost", refused)
	}
	if isPlain[In]() && isPlain[Out]() {
		p.Class = func(op int32) any { return history[at[op]].In }
		p.Twins = func(a, b int32) bool {
			x, y := &history[at[a]], &history[at[b]]
			return any(x.In) == any(y.In) && any(x.Out) == any(y.Out) && (x.Return == Never) == (y.Return == Never)
		}
	}
	return p
}

func (m *Model[State, In, Out]) setDefaults() {
	switch {
	case m.Equal != nil:
	case isPlain[State]():
		m.Equal = func(a, b State) bool { return any(a) == any(b) }
		if seed := maphash.MakeSeed(); m.Hash == nil {
			m.Hash = func(s State) uint64 { return maphash.Comparable(seed, any(s)) }
		}
	default:
		m.Equal = func(a, b State) bool { return reflect.DeepEqual(a, b) }
	}
}

func isPlain[T any]() bool { return verdict.IsPlain(reflect.TypeFor[T]()) }

// checkPurity looks for the most common mistake in a model: a Step that writes to
// the map or slice that it was given. It tries the first operations of one key.
func (m Model[State, In, Out]) checkPurity(history []Op[In, Out], at []int) error {
	at = slices.SortedFunc(slices.Values(at), func(a, b int) int { return cmp.Compare(history[a].Return, history[b].Return) })
	state := m.Init
	for _, i := range at[:min(len(at), 16)] {
		if history[i].Return == Never {
			break
		}
		before := fmt.Sprintf("%#v", state)
		next, ok := m.Step(state, history[i].In, history[i].Out)
		if fmt.Sprintf("%#v", state) != before {
			return fmt.Errorf("for operation %d, Step modified the state that it was given; it must return a changed copy", i)
		}
		if !ok {
			break
		}
		state = next
	}
	return nil
}
