package bank

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
)

// move is a transfer between two different accounts, which are known by their numbers.
type move struct {
	from, to int
	amount   int64
}

// apply changes the balances as `times` such moves do.
func (m move) apply(balances []int64, times int64) {
	balances[m.from] -= times * m.amount
	balances[m.to] += times * m.amount
}

// reach describes the changes that some moves can make to one account.
type reach struct {
	low, high, divisor int64
	sums               []int64 // all of them, sorted; nil if there are too many
	moves              int
}

// Beyond these limits, a reach has no list of its sums.
const maxSums, maxSummed = 2048, 64

func (r reach) with(change int64) reach {
	next := reach{low: r.low + min(change, 0), high: r.high + max(change, 0), divisor: r.divisor, moves: r.moves + 1}
	for rest := max(change, -change); rest != 0; {
		next.divisor, rest = rest, next.divisor%rest
	}
	if r.sums == nil || len(r.sums) > maxSums || r.moves == maxSummed {
		return next
	}
	next.sums = slices.Clone(r.sums)
	for _, sum := range r.sums {
		next.sums = append(next.sums, sum+change)
	}
	slices.Sort(next.sums)
	next.sums = slices.Compact(next.sums)
	return next
}

// allows is true for every change that the moves can make.
func (r *reach) allows(change int64) bool {
	if r.sums != nil {
		_, found := slices.BinarySearch(r.sums, change)
		return found
	}
	return r.low <= change && change <= r.high && change%r.divisor == 0
}

var errTooMany = errors.New("there are too many combinations")

// subsets searches for some moves that together make given changes to the accounts. It decides
// all moves of one account before it turns to the next, so that a wrong choice shows early.
type subsets struct {
	moves  []move
	whole  []reach           // by account
	after  [][2]reach        // by move: what the later moves can do to its two accounts
	work   int               // the number of steps that are left
	room   int               // the number of bytes that `failed` may still take
	failed []map[string]bool // by move: the changes that it and the later moves cannot make
}

func newSubsets(moves []move, accounts, work int) *subsets {
	s := &subsets{moves: slices.Clone(moves), whole: make([]reach, accounts), after: make([][2]reach, len(moves)),
		work: work, room: 32 << 20, failed: make([]map[string]bool, len(moves))}
	slices.SortFunc(s.moves, func(a, b move) int {
		return cmp.Or(cmp.Compare(min(a.from, a.to), min(b.from, b.to)), cmp.Compare(b.amount, a.amount), cmp.Compare(a.from, b.from),
			cmp.Compare(a.to, b.to))
	})
	for i := range s.whole {
		s.whole[i].sums = []int64{0}
	}
	for i, m := range slices.Backward(s.moves) {
		s.after[i] = [2]reach{s.whole[m.from], s.whole[m.to]}
		s.whole[m.from], s.whole[m.to] = s.whole[m.from].with(-m.amount), s.whole[m.to].with(m.amount)
	}
	return s
}

// impossible returns an account whose change no moves can make, whatever happens to the others, or -1.
func (s *subsets) impossible(changes []int64) int {
	for account, change := range changes {
		if !s.whole[account].allows(change) {
			return account
		}
	}
	return -1
}

// make reports whether some of the moves make exactly these changes.
func (s *subsets) make(ctx context.Context, changes []int64) (bool, error) {
	if s.impossible(changes) >= 0 {
		return false, nil
	}
	return s.search(ctx, 0, slices.Clone(changes))
}

// search expects that the moves from number i on can make the change of each single account.
func (s *subsets) search(ctx context.Context, i int, left []int64) (bool, error) {
	if i == len(s.moves) {
		return true, nil
	}
	s.work--
	if s.work < 0 {
		return false, errTooMany
	}
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	if s.failed[i] != nil && s.failed[i][s.key(left)] {
		return false, nil
	}
	m, after := s.moves[i], &s.after[i]
	choices := [2]int64{0, 1}
	if left[m.to]-left[m.from] > m.amount { // the move brings both accounts nearer to their goals
		choices = [2]int64{1, 0}
	}
	for _, times := range choices {
		m.apply(left, -times)
		if after[0].allows(left[m.from]) && after[1].allows(left[m.to]) {
			if found, err := s.search(ctx, i+1, left); found || err != nil {
				return found, err
			}
		}
		m.apply(left, times)
	}
	s.remember(i, left)
	return false, nil
}

func (s *subsets) remember(i int, left []int64) {
	const entry = 64
	if s.room < 0 {
		return
	}
	if s.failed[i] == nil {
		s.failed[i] = map[string]bool{}
	}
	key := s.key(left)
	s.failed[i][key] = true
	s.room -= entry + len(key)
}

func (s *subsets) key(left []int64) string {
	s.work -= len(left) / 8
	key := make([]byte, 0, 64)
	for _, change := range left {
		key = binary.AppendVarint(key, change)
	}
	return string(key)
}
