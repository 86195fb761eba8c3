package bank

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// maxMoney keeps all sums far from the limits of 64 bits.
const maxMoney = 1 << 40

// booking is a transfer of a history.
type booking struct {
	history.Pair
	move
	// outcome is unknown also if the answer is neither the argument nor a confirmation.
	outcome history.Kind
}

// ledger has the transfers of a history, and numbers their accounts.
type ledger struct {
	bookings []booking
	accounts []string // as messages show them
	numbers  map[string]int
}

func (l *ledger) numberOf(account string) int {
	n, known := l.numbers[account]
	if !known {
		n = len(l.accounts)
		l.numbers[account], l.accounts = n, append(l.accounts, humanize.Name(account))
	}
	return n
}

func (l *ledger) addTransfer(p history.Pair) error {
	m, ok := l.parseMove(p.Invoke.Value)
	if !ok && p.Outcome() != history.Fail {
		return fmt.Errorf("event %d transfers %.60s, want a map with from, to and amount", p.Invoke.Index, p.Invoke.Value)
	}
	b := booking{Pair: p, move: m, outcome: p.Outcome()}
	if b.outcome == history.OK && !l.confirms(b) {
		b.outcome = history.Info
	}
	if m.from != m.to && m.amount != 0 {
		l.bookings = append(l.bookings, b)
	}
	return nil
}

func (l *ledger) confirms(b booking) bool {
	answer := b.Complete.Value
	if string(answer) == string(b.Invoke.Value) || slices.Contains([]string{"", "null", "true", `"ok"`}, strings.ToLower(string(answer))) {
		return true
	}
	repeated, ok := l.parseMove(answer)
	return ok && repeated == b.move
}

func (l *ledger) parseMove(v json.RawMessage) (m move, ok bool) {
	var t struct{ From, To, Amount json.RawMessage }
	if json.Unmarshal(v, &t) != nil {
		return m, false
	}
	from, hasFrom := accountName(t.From)
	to, hasTo := accountName(t.To)
	amount, whole := parseMoney(t.Amount)
	if !hasFrom || !hasTo || !whole {
		return m, false
	}
	return move{l.numberOf(from), l.numberOf(to), amount}, true
}

// accountName returns the name that an account has in a read.
func accountName(v json.RawMessage) (name string, ok bool) {
	if jsonvalue.IsNull(v) || v[0] == '[' || v[0] == '{' {
		return "", false
	}
	if json.Unmarshal(v, &name) != nil {
		return string(v), true
	}
	return name, true
}

func parseMoney(v json.RawMessage) (int64, bool) {
	n, err := strconv.ParseInt(string(v), 10, 64)
	return n, err == nil && -maxMoney < n && n < maxMoney
}

// balances returns the balances of each read, by the numbers of the accounts. Some systems
// leave out the accounts without money.
func (l *ledger) balances(reads []*balancesRead) ([][]int64, error) {
	out := make([][]int64, len(reads))
	named, seen := len(l.accounts), map[int]bool{}
	for i, r := range reads {
		all, _ := accountsOf(r.Complete) // it was already decoded without an error
		for _, account := range slices.Sorted(maps.Keys(all)) {
			balance, ok := parseMoney(all[account])
			if !ok {
				return nil, fmt.Errorf("event %d has the balance %.40s, want less than 2^40", r.Complete.Index, all[account])
			}
			n := l.numberOf(account)
			out[i] = append(out[i], make([]int64, len(l.accounts)-len(out[i]))...)
			out[i][n], seen[n] = balance, true
		}
	}
	for i := range out {
		out[i] = append(out[i], make([]int64, len(l.accounts)-len(out[i]))...)
	}
	isList, foreign := reads[0].Complete.Value[0] == '[', len(l.accounts)-named == len(seen)
	for _, b := range l.bookings {
		if b.outcome != history.Fail && (foreign || isList && !(seen[b.from] && seen[b.to])) {
			return nil, fmt.Errorf("the reads do not have the accounts that event %d names", b.Invoke.Index)
		}
	}
	return out, nil
}

func (l *ledger) describe(b booking) string {
	return fmt.Sprintf("the transfer of %d from account %s to account %s", b.amount, l.accounts[b.from], l.accounts[b.to])
}
