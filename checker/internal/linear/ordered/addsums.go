package ordered

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// defaultSums is the maximum number of steps of the search for crashed adds, if
// the budget sets none.
const defaultSums = 2_000_000

// maxProof is the maximum number of operations in the conflict that is reported
// after a failed search.
const maxProof = 200

// pool holds the crashed adds with one absolute delta, sorted by call time. They are
// used from the beginning.
type pool struct {
	amount int64
	adds   []int32
	used   int
}

// poolCrashed returns the pools, the largest amount first.
func (d *addGet) poolCrashed() (pools []pool) {
	for _, i := range ranks.Sorted(d.crashed, func(i int32) int64 { return -d.sign * d.Ops[i].In.Delta }) {
		if amount := d.sign * d.Ops[i].In.Delta; pools == nil || pools[len(pools)-1].amount != amount {
			pools = append(pools, pool{amount: amount})
		}
		last := &pools[len(pools)-1]
		last.adds = append(last.adds, i)
	}
	return pools
}

// gapSearch finds out which crashed adds explain the gaps between the known
// values of the counter. If the adds have different deltas, this can take
// exponential time (subset sum problem), so the number of steps is limited.
type gapSearch struct {
	*addGet
	pools []pool
	dead  map[string]bool // the uses of the pools for which fillAll failed; their sum determines the gap
	steps int64
}

// fillDifferent fills the gaps before some levels with crashed adds that have different deltas.
func (d *addGet) fillDifferent(gaps []int32, pools []pool) {
	s := &gapSearch{d, pools, map[string]bool{}, cmp.Or(d.b.Steps, defaultSums)}
	switch {
	case s.fillAll(gaps):
	case d.b.Stopped():
		d.why = spec.OutOfTime
	case s.steps < 0:
		d.why = "it is unknown which adds without an answer took effect: " + spec.OutOfSteps
	default:
		d.reportNoSum(gaps)
	}
}

func (s *gapSearch) fillAll(gaps []int32) bool {
	if len(gaps) == 0 {
		return true
	}
	var key []byte
	for _, p := range s.pools {
		key = binary.AppendUvarint(key, uint64(p.used))
	}
	if !s.dead[string(key)] && s.fillFirst(gaps, s.pools, s.levels[gaps[0]].gap) {
		return true
	}
	s.dead[string(key)] = true
	return false
}

// fillFirst takes the sum that is left of the first gap from some pools, and then fills
// the other gaps. From each pool, it first tries to use as many adds as possible.
func (s *gapSearch) fillFirst(gaps []int32, pools []pool, left int64) bool {
	if left == 0 {
		return s.fillAll(gaps[1:])
	}
	for len(pools) > 0 && pools[0].amount > left {
		pools = pools[1:]
	}
	s.steps--
	if s.steps < 0 || s.b.Stopped() || len(pools) == 0 {
		return false
	}
	p, deadline := &pools[0], s.Ops[s.levels[gaps[0]].deadline].Return
	before, most := p.used, p.used
	for most < len(p.adds) && s.Ops[p.adds[most]].Call <= deadline && int64(most-before+1)*p.amount <= left {
		most++
	}
	for n := most; n >= before; n-- {
		p.used = n
		if s.fillFirst(gaps, pools[1:], left-int64(n-before)*p.amount) {
			for _, i := range p.adds[before:n] {
				s.group[i] = 3 * gaps[0]
			}
			return true
		}
	}
	return false
}

// reportNoSum reports that no choice of crashed adds fills all gaps.
func (d *addGet) reportNoSum(gaps []int32) {
	last := d.levels[gaps[len(gaps)-1]]
	of := slices.DeleteFunc(slices.Clone(d.crashed), func(i int32) bool { return d.Ops[i].Call > d.Ops[last.deadline].Return })
	for _, l := range d.levels[:gaps[len(gaps)-1]+1] {
		of = append(of, l.add)
		if l.gap > 0 {
			of = append(of, l.knownBy, l.deadline)
		}
	}
	if len(of) > maxProof {
		d.why = "adds without an answer, of different amounts, cannot explain all values, but it takes too many operations to show it"
		return
	}
	say := "some of the values up to that of {%d} need adds without an answer before them, at %d places, but no choice of those that had begun makes up the right sum at each"
	d.Refute(fmt.Sprintf(say, last.knownBy, len(gaps)), of...)
}
