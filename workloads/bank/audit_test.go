package bank_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/transcript"
	"github.com/capstan-dev/capstan/workloads/bank"
)

func read(process int, balances string) string {
	return fmt.Sprintf("%d invoke read\n%[1]d ok read %s\n", process, balances)
}

type transfer struct {
	outcome          string
	from, to, amount int
}

func (x transfer) String() string {
	value := fmt.Sprintf(`{"from":%d,"to":%d,"amount":%d}`, x.from, x.to, x.amount)
	return fmt.Sprintf("0 invoke transfer %s\n0 %s transfer %[1]s\n", value, x.outcome)
}

func (x transfer) apply(balances []int) {
	balances[x.from] -= x.amount
	balances[x.to] += x.amount
}

func list(balances []int) string { return strings.ReplaceAll(fmt.Sprint(balances), " ", ",") }

func TestTransfers(t *testing.T) {
	open := read(0, "[20,20,20]")
	done, failed, unknown := transfer{"ok", 0, 1, 7}.String(), transfer{"fail", 1, 2, 4}.String(), transfer{"info", 2, 0, 3}.String()
	for _, c := range []struct{ name, text, want, says string }{
		{"applied", open + done + failed + read(0, "[13,27,20]"), "valid", "the final balances follow from the transfers"},
		{"an unknown transfer happened", open + done + unknown + read(0, "[16,27,17]"), "valid", "follow from"},
		{"an unknown transfer did not", open + done + unknown + read(0, "[13,27,20]"), "valid", "follow from"},
		{"lost", open + done + read(0, "[20,20,20]"), "invalid wrong-balance[0 1 2 3 4 5]",
			"account 0 had 20 in the opening read at 0.001 s, and the acknowledged transfers leave it 13, but it has 20 in the final read"},
		{"lost beside an unknown one", open + done + unknown + read(0, "[23,20,17]"), "invalid wrong-balance[0 1 2 3 6 7]",
			"the transfer of 7 from account 0 to account 1, which was acknowledged to process 0 on n0 at 0.003 s, was lost"},
		{"twice", open + done + read(0, "[6,34,20]"), "invalid wrong-balance[0 1 2 3 4 5]", "was applied twice"},
		{"an unknown one twice", open + unknown + read(0, "[26,20,14]"), "invalid wrong-balance[0 1 4 5]",
			"no choice of the 1 transfer of unknown"},
		{"applied although it failed", open + failed + read(0, "[20,16,24]"), "invalid wrong-balance[0 1 2 3 4 5]", "which failed for process 0"},
		{"an unknown one after the final read", open + done + read(0, "[16,27,17]") + unknown, "invalid wrong-balance[0 1 4 5]", ""},
		{"no opening read", done + read(0, "[20,20,20]") + read(0, "[20,20,20]"), "valid", "did not look for lost transfers"},
		{"no final read", open + done + read(0, "[20,20,20]") + done, "valid", "did not look for lost transfers"},
		{"stale, and then right", open + done + read(0, "[20,20,20]") + read(0, "[13,27,20]"), "valid", "follow from"},
		{"one replica is late", open + done + read(1, "[20,20,20]") + read(0, "[13,27,20]"), "unknown", "this replica may only be late"},
		{"the node of the transfer was not read", open + done + read(1, "[20,20,20]"), "unknown", "n0 was not read at the end"},
		{"a fault remains", open + "nemesis info start\nnemesis info start\n" + done + read(0, "[20,20,20]"), "unknown", "still in force"},
		{"accounts without money are left out", read(0, `{"0":7}`) + done + read(0, `{"1":7}`), "valid", "follow from"},
		{"other names", read(0, `{"a":7,"b":0}`) + done + read(0, `{"a":0,"b":7}`), "valid", "do not have the accounts that event 2 names"},
		{"another form", open + "0 invoke transfer [0,1,7]\n0 ok transfer\n" + read(0, "[13,27,20]"), "valid", "want a map with from, to"},
		{"an answer that may be a refusal",
			open + `0 invoke transfer {"from":0,"to":1,"amount":70}` + "\n0 ok transfer false\n" + open, "valid", ""},
	} {
		res := checker.Run(t.Context(), bank.NewChecker(bank.Options{}), transcript.Parse(t, c.text))
		got, said := strings.TrimSpace(res.Verdict.String()+" "+transcript.Kinds(res)), fmt.Sprint(res.Reason, res.Notes)
		if got != c.want || !strings.Contains(said, c.says) {
			t.Errorf("%s: got %s: %s\nwant %s: %s", c.name, got, said, c.want, c.says)
		}
	}
}

// TestOldSnapshot has a history without nodes that ends while the clients are busy.
func TestOldSnapshot(t *testing.T) {
	for pause, want := range map[time.Duration]checker.Verdict{0: checker.Unknown, 10 * time.Second: checker.Invalid} {
		h := transcript.Parse(t, read(1, "[20,20]")+transfer{"ok", 0, 1, 7}.String()+read(1, "[20,20]"))
		for i := range h.Events {
			h.Events[i].Node = ""
			h.Events[i].Time += []time.Duration{0, time.Minute, time.Minute + pause}[i/2]
		}
		if res := checker.Run(t.Context(), bank.NewChecker(bank.Options{}), h); res.Verdict != want {
			t.Errorf("after a pause of %v: got %s: %s; want %s", pause, res.Verdict, res.Reason, want)
		}
	}
}

// randomBank returns transfers, and the balances after them. Of the transfers with an unknown
// outcome, the share `applied` has happened.
func randomBank(rng *rand.Rand, outcomes []string, n, accounts, most int, applied float64) (all []transfer, final []int) {
	final = make([]int, accounts)
	for range n {
		x := transfer{outcomes[rng.IntN(len(outcomes))], rng.IntN(accounts), rng.IntN(accounts), 1 + rng.IntN(most)}
		if x.outcome == "ok" || x.outcome == "info" && rng.Float64() < applied {
			x.apply(final)
		}
		all = append(all, x)
	}
	return all, final
}

func historyOf(t *testing.T, all []transfer, final []int) *history.History {
	var text strings.Builder
	for _, x := range all {
		text.WriteString(x.String())
	}
	return transcript.Parse(t, read(0, list(make([]int, len(final))))+text.String()+read(0, list(final)))
}

// follows tries all choices of the transfers with an unknown outcome.
func follows(all []transfer, balances, final []int) bool {
	if len(all) == 0 {
		return slices.Equal(balances, final)
	}
	after := slices.Clone(balances)
	all[0].apply(after)
	return all[0].outcome != "ok" && follows(all[1:], balances, final) || all[0].outcome != "fail" && follows(all[1:], after, final)
}

func TestAgainstTwin(t *testing.T) {
	count := map[checker.Verdict]int{}
	for seed := range uint64(2000) {
		rng := rand.New(rand.NewPCG(seed, 1))
		all, final := randomBank(rng, []string{"ok", "fail", "info", "info"}, 1+rng.IntN(16), 2+rng.IntN(4), 1+rng.IntN(9), 0.5)
		for range rng.IntN(3) {
			all[rng.IntN(len(all))].apply(final)
		}
		want := checker.Invalid
		if follows(all, make([]int, len(final)), final) {
			want = checker.Valid
		}
		count[want]++
		if res := checker.Run(t.Context(), bank.NewChecker(bank.Options{NegativeBalances: true}), historyOf(t, all, final)); res.Verdict != want {
			t.Fatalf("seed %d: got %s: %s; want %s for %v and %v", seed, res.Verdict, res.Reason, want, all, final)
		}
	}
	if count[checker.Valid] < 500 || count[checker.Invalid] < 500 {
		t.Errorf("got the verdicts %v, want many of both kinds", count)
	}
}

// TestManyUnknownTransfers checks that healthy runs with many timeouts stay valid.
func TestManyUnknownTransfers(t *testing.T) {
	for _, n := range []int{20, 30, 40, 50, 60, 70, 85, 100, 150, 300, 2000} {
		for seed := range uint64(3) {
			all, final := randomBank(rand.New(rand.NewPCG(seed, 2)), []string{"info"}, n, 8, 50, []float64{0.1, 0.5, 0.95}[seed%3])
			res := checker.Run(t.Context(), bank.NewChecker(bank.Options{NegativeBalances: true}), historyOf(t, all, final))
			if res.Verdict != checker.Valid {
				t.Errorf("%d transfers, seed %d: got %s: %s; want valid", n, seed, res.Verdict, res.Reason)
			}
		}
	}
}

func TestSearchHasALimit(t *testing.T) {
	all, final := randomBank(rand.New(rand.NewPCG(1, 3)), []string{"info"}, 120, 3, 1e10, 0.5)
	res := checker.Run(t.Context(), bank.NewChecker(bank.Options{NegativeBalances: true}), historyOf(t, all, final))
	if res.Verdict != checker.Unknown || !strings.Contains(res.Reason, "too many combinations") {
		t.Errorf("got %s: %s; want unknown, because there are too many combinations", res.Verdict, res.Reason)
	}
}
