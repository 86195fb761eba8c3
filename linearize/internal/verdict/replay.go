package verdict

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/capstan-dev/capstan/internal/search"
)

// placed is an operation of a linearization, with the state after it.
type placed[S any] struct {
	op    int32
	state S
}

// tries is the number of places at which complete tries an operation, apart from
// the end.
const tries = 16

// complete returns the linearization that a search found, with the operations
// added that it left out only because of relax. Each one goes where it makes no
// difference, or else to the end.
func (p Part[S]) complete(s *search.Search[S]) (path []placed[S], ok bool) {
	found, taken := make([]placed[S], 0, len(p.Ops)), make([]bool, len(p.Ops))
	for op, state := range s.Path() {
		found, taken[op] = append(found, placed[S]{op, state}), true
	}
	var missing []int32
	for i, o := range p.Ops {
		if !taken[i] && !o.Crashed {
			missing = append(missing, int32(i))
		}
	}
	if missing == nil {
		return found, true
	}
	slices.SortStableFunc(missing, func(a, b int32) int { return cmp.Compare(p.Ops[a].Call, p.Ops[b].Call) })
	due := make([]int64, len(found)) // the earliest return from this place on
	for k, earliest := len(found)-1, int64(math.MaxInt64); k >= 0; k-- {
		earliest = min(earliest, p.Ops[found[k].op].Return)
		due[k] = earliest
	}
	state, tried := s.Start(), map[int32]int{}
	var waiting, late []int32
	for k, next := range found {
		for len(missing) > 0 && p.Ops[missing[0]].Call <= due[k] {
			waiting, missing = append(waiting, missing[0]), missing[1:]
		}
		waiting = slices.DeleteFunc(waiting, func(op int32) bool {
			for _, between := range p.Step(nil, state, op) {
				if p.Equal(between, state) || p.index(p.Step(nil, between, next.op), next.state) >= 0 {
					path, state = append(path, placed[S]{op, between}), between
					return true
				}
			}
			tried[op]++
			if tried[op] == tries {
				late = append(late, op)
			}
			return tried[op] == tries
		})
		path, state = append(path, next), next.state
	}
	for _, op := range slices.Concat(late, waiting, missing) {
		next := p.Step(nil, state, op)
		if len(next) == 0 || p.Stop.Load() {
			return nil, false
		}
		path, state = append(path, placed[S]{op, next[0]}), next[0]
	}
	return path, true
}

func (p Part[S]) index(states []S, want S) int {
	return slices.IndexFunc(states, func(s S) bool { return p.Equal(s, want) })
}

// replay checks a linearization against the definition, and returns its
// operations. Of the search's states it only takes which way to go at a fork.
func (p Part[S]) replay(start S, path []placed[S]) ([]int32, error) {
	order, seen := make([]int32, len(path)), make([]bool, len(p.Ops))
	states, want, latest := slices.Clone(p.Init()), start, int64(math.MinInt64)
	for k, next := range path {
		o := p.Ops[next.op]
		if seen[next.op] || !o.Crashed && o.Return < latest {
			return nil, errors.New("replay linearization: it breaks the order in time, which is a bug in the search")
		}
		order[k], seen[next.op], latest = next.op, true, max(latest, o.Call)
		state := states[0]
		if len(states) > 1 {
			state = states[max(0, p.index(states, want))]
		}
		states, want = p.Step(states[:0], state, next.op), next.state
		if len(states) == 0 || p.Stop.Load() {
			return nil, fmt.Errorf("replay linearization: the model refuses step %d, which it had accepted; Step must not modify its arguments, and Equal must tell different states apart", k+1)
		}
	}
	for i, o := range p.Ops {
		if !seen[i] && !o.Crashed {
			return nil, errors.New("replay linearization: it lacks an operation, which is a bug in the search")
		}
	}
	return order, nil
}
