package simulate_test

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/txn/explain"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	lists "github.com/capstan-dev/capstan/checker/internal/txn/infer/append"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer/set"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer/wr"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/checker/simulate"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

var (
	valid    = flag.Int("valid", testneeds.Size(500, 2000), "valid transactions to judge, for each level and workload")
	campaign = flag.Uint64("campaign", 1, "seed of the campaigns")
)

func workloads() []simulate.Workload { return simulate.Workloads() }

// readHistory reads a history in one of the formats.
func readHistory(t testing.TB, text []byte, w simulate.Workload, format string) *txnlog.Log {
	t.Helper()
	path := filepath.Join(t.TempDir(), "history."+format)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	defer os.Remove(path)
	read := txnlog.Open
	if w == simulate.SetAdd {
		read = txnlog.OpenSets
	}
	l, err := read(path)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// checkLog checks a log of a workload.
func checkLog(t testing.TB, l *txnlog.Log, w simulate.Workload, o wr.Options) *txn.Outcome {
	t.Helper()
	return judgeModel(t, l, w, o, "")
}

// judgeModel is like checkLog, but also decides whether the log satisfies a
// model.
func judgeModel(t testing.TB, l *txnlog.Log, w simulate.Workload, o wr.Options, model string) *txn.Outcome {
	t.Helper()
	inference := lists.Infer
	switch w {
	case simulate.SetAdd:
		inference = set.Infer
	case simulate.RWRegister:
		inference = func(l *txnlog.Log) (*infer.Inference, error) { return wr.Infer(l, o) }
	}
	out, err := txn.Check(context.Background(), l, inference, model)
	if err != nil {
		t.Fatal(err)
	}
	if len(out.Open) > 0 {
		t.Errorf("left open: %v", out.Open)
	}
	return out
}

func anyOptions(rng *rand.Rand, level string, w simulate.Workload) simulate.Options {
	o := simulate.Default()
	o.Isolation, o.Workload, o.Seed = level, w, rng.Uint64()
	o.Processes = 1 + rng.IntN(30)
	o.Keys = 1 + rng.IntN(20)
	o.WritesPerKey = 1 << rng.IntN(9)
	o.Zipf = rng.Float64() * 1.5
	o.MaxLength = 1 + rng.IntN(8)
	o.Writes = 0.1 + 0.8*rng.Float64()
	o.ReadOnly, o.WriteOnly = 0.4*rng.Float64(), 0.4*rng.Float64()
	o.Fail, o.Info = 0.1*rng.Float64(), 0.1*rng.Float64()
	return o
}

// impliedModels returns the friendly names of all models that a level implies.
func impliedModels(level string) map[string]bool {
	out := map[string]bool{}
	for m := range isolation.Weaker(level) {
		out[isolation.Friendly(m)] = true
	}
	return out
}

// TestNoFalseAccusation checks that a history never refutes its own isolation
// level, or a weaker one. With -args -valid 340000, this takes minutes.
func TestNoFalseAccusation(t *testing.T) {
	for _, w := range workloads() {
		for _, level := range simulate.Levels() {
			t.Run(w.String()+"/"+level, func(t *testing.T) {
				t.Parallel()
				rng := rand.New(rand.NewPCG(*campaign, 1))
				kept := impliedModels(level)
				for done := 0; done < *valid; {
					o := anyOptions(rng, level, w)
					o.Transactions = min(1+rng.IntN(1<<(1+rng.IntN(16))), *valid)
					done += o.Transactions
					accuse(t, o, kept, namings[rng.IntN(len(namings))])
				}
			})
		}
	}
}

// namings lists functions that rename keys and values. Each gives different
// names to different numbers. Together, they use all kinds of JSON values.
var namings = []func(n int) string{
	strconv.Itoa,
	func(n int) string { return strconv.Itoa(n + 1<<20 - 2) },
	func(n int) string { return strconv.Itoa(n + 1<<31 - 2) },
	func(n int) string { return strconv.Itoa(n + 1<<53 - 2) },
	func(n int) string { return strconv.FormatUint(uint64(n)+1<<63-2, 10) },
	func(n int) string { return fmt.Sprintf("%d%020d", n+1, n) },
	func(n int) string { return strconv.Itoa(-1 - n) },
	func(n int) string { return fmt.Sprintf(`"%08x-0000-4000-8000-000000000000"`, n) },
	func(n int) string { return strconv.Itoa(n * (1<<20 + 7) * (1 - n%2*2)) },
}

var parseValues = regexp.MustCompile(`\b\d+\b`)

// renameHistory returns a history whose keys and values have other names.
func renameHistory(text []byte, name func(n int) string) []byte {
	var out bytes.Buffer
	for line := range bytes.Lines(text) {
		at := bytes.Index(line, []byte(`"value":`))
		out.Write(line[:at])
		out.Write(parseValues.ReplaceAllFunc(line[at:], func(number []byte) []byte {
			n, _ := strconv.Atoi(string(number))
			return []byte(name(n))
		}))
	}
	return out.Bytes()
}

func accuse(t *testing.T, o simulate.Options, kept map[string]bool, name func(int) string) {
	text, _ := generateText(t, o, "jsonl")
	l := readHistory(t, renameHistory(text, name), o.Workload, "jsonl")
	if !slices.ContainsFunc(l.Txns, func(x txnlog.Txn) bool { return x.Outcome == txnlog.OK }) {
		return // nothing can be checked
	}
	for _, assume := range listAssumptions(o.Workload, kept) {
		out := judgeModel(t, l, o.Workload, assume, isolation.Friendly(o.Isolation))
		for _, m := range slices.Concat(out.Refuted, out.AlsoRefuted) {
			if kept[m] {
				t.Errorf("%+v, %+v: %s is refuted by %v", o, assume, m, slices.Sorted(maps.Keys(out.Counts)))
			}
		}
	}
}

// listAssumptions returns assumptions about registers that hold at a level:
// none, and all that hold.
func listAssumptions(w simulate.Workload, kept map[string]bool) []wr.Options {
	all := []wr.Options{{}}
	if w == simulate.RWRegister && kept["update-atomic"] {
		all = append(all, wr.Options{
			WritesFollowReads: true,
			Sequential:        kept["strong-session-serializable"],
			Linearizable:      kept["strict-serializable"],
		})
	}
	return all
}

// TestNoStronger checks that no level is stronger than its name says: its
// histories must refute certain stronger models.
func TestNoStronger(t *testing.T) {
	for level, refuted := range map[string][]string{
		"strict-serializable":               nil,
		"strong-session-serializable":       {"strong-snapshot-isolation"},
		"serializable":                      {"strong-session-snapshot-isolation"},
		"strong-snapshot-isolation":         {"repeatable-read"},
		"strong-session-snapshot-isolation": {"repeatable-read", "strong-snapshot-isolation"},
		"snapshot-isolation":                {"repeatable-read", "strong-session-snapshot-isolation"},
		"parallel-snapshot-isolation":       {"snapshot-isolation"},
		"prefix":                            {"update-atomic", "consistent-view"},
		"causal-cerone":                     {"update-atomic", "consistent-view"},
		"update-atomic":                     {"snapshot-isolation", "consistent-view"},
		"read-atomic":                       {"update-atomic", "consistent-view"},
		"monotonic-atomic-view":             {"update-atomic", "consistent-view"},
		"read-committed":                    {"read-atomic", "cursor-stability"},
		"read-uncommitted":                  {"read-committed"},
	} {
		o := simulate.Default()
		o.Isolation, o.Transactions, o.Keys = level, 3000, 5
		text, _ := generateText(t, o, "edn")
		out := checkLog(t, readHistory(t, text, o.Workload, "edn"), o.Workload, wr.Options{})
		for _, m := range refuted {
			if !slices.Contains(slices.Concat(out.Refuted, out.AlsoRefuted), m) {
				t.Errorf("%s: %s is not refuted, only %v", level, m, out.Refuted)
			}
		}
		if level == "strict-serializable" && len(out.Refuted) > 0 {
			t.Errorf("%s: %v is refuted", level, out.Refuted)
		}
	}
}

// TestPlanted checks that each planted anomaly is found. The result must name
// only transactions of this anomaly.
func TestPlanted(t *testing.T) {
	for _, w := range workloads() {
		found := 0
		for _, name := range simulate.Anomalies(w) {
			for seed := range uint64(testneeds.Size(2, 5)) {
				o := simulate.Default()
				o.Workload, o.Transactions, o.Anomalies, o.Seed = w, int(seed)*100, []string{name}, *campaign+seed
				text, planted := generateText(t, o, "edn")
				l := readHistory(t, text, o.Workload, "edn")
				out := checkLog(t, l, w, wr.Options{WritesFollowReads: name == "cyclic-versions"})
				if err := findsPlanted(l, out, planted[0]); err != nil {
					t.Errorf("%s in %s, seed %d: %v", name, w, o.Seed, err)
					continue
				}
				found++
			}
		}
		t.Logf("%s: %d planted anomalies found", w, found)
	}
}

// findsPlanted returns an error if the outcome does not have exactly the
// planted anomaly.
func findsPlanted(l *txnlog.Log, out *txn.Outcome, p simulate.Planted) error {
	kinds := []string{simulate.Finding(p.Anomaly)}
	if base, ok := strings.CutSuffix(kinds[0], isolation.WithProcess); ok {
		kinds = append(kinds, base+isolation.WithRealtime)
	}
	if !slices.ContainsFunc(kinds, func(k string) bool { return out.Counts[k] > 0 }) {
		return fmt.Errorf("found %v, want %v", out.Counts, kinds)
	}
	for _, a := range out.Anomalies {
		for _, x := range explain.Transactions(a) {
			if !slices.Contains(p.Transactions, int(l.Txns[x].CompleteIndex)) {
				return fmt.Errorf("%s accuses the transaction that ends at %d", a.Kind, l.Txns[x].CompleteIndex)
			}
		}
	}
	refuted := slices.Concat(out.Refuted, out.AlsoRefuted)
	for _, m := range isolation.Judge(kinds[len(kinds)-1:]).Refuted {
		if !slices.Contains(refuted, m) {
			return fmt.Errorf("%s is not refuted, only %v", m, out.Refuted)
		}
	}
	return nil
}

// TestLaws checks changes of a history that must not change the outcome.
func TestLaws(t *testing.T) {
	for _, w := range workloads() {
		for i, level := range simulate.Levels() {
			for seed := range uint64(testneeds.Size(2, 5)) {
				o := simulate.Default()
				o.Isolation, o.Workload, o.Transactions, o.Keys, o.Seed = level, w, 60, 3, *campaign+seed*100+uint64(i)
				laws(t, o)
			}
		}
	}
}

func laws(t *testing.T, o simulate.Options) {
	events := recordEvents(t, o)
	want := outcomeOf(t, events, o.Workload)
	same := func(law string, changed []simulate.Event) {
		t.Helper()
		if got := outcomeOf(t, changed, o.Workload); !maps.Equal(got.Counts, want.Counts) || !slices.Equal(got.Refuted, want.Refuted) {
			t.Errorf("%s, %s, seed %d: %s: %v %v, before it was %v %v", o.Isolation, o.Workload, o.Seed, law,
				got.Counts, got.Refuted, want.Counts, want.Refuted)
		}
	}
	same("other names", mapMops(events, func(e *simulate.Event, m *simulate.Mop) {
		e.Process = 1000 - e.Process
		m.Key = 5000 - 3*m.Key
		if m.Value != 0 {
			m.Value = 7*m.Value + 11
		}
		for i := range m.List {
			m.List[i] = 7*m.List[i] + 11
		}
	}))
	same("a failed read less", slices.DeleteFunc(clone(events), selectReaders(events, simulate.Fail)))
	other := o
	other.Isolation, other.Seed = "strict-serializable", o.Seed+1
	more := mapMops(recordEvents(t, other), func(e *simulate.Event, m *simulate.Mop) { e.Process += 100_000; m.Key += 100_000 })
	same("a valid history after it", slices.Concat(clone(events), more))

	timeless := slices.DeleteFunc(clone(events), func(e simulate.Event) bool { return e.Type == simulate.Invoke })
	got := outcomeOf(t, timeless, o.Workload)
	if a, b := refutedWithoutTime(got), refutedWithoutTime(want); !slices.Equal(a, b) {
		t.Errorf("%s, %s, seed %d: completions only: refuted %v, before %v", o.Isolation, o.Workload, o.Seed, a, b)
	}
	if o.Isolation == "strict-serializable" {
		same("no readers", slices.DeleteFunc(clone(events), selectReaders(events, simulate.OK)))
	}
}

// refutedWithoutTime returns the refuted models that do not depend on real
// time. It uses only the kinds of the anomalies, because the reported cycle of
// a kind depends on the order of the history.
func refutedWithoutTime(o *txn.Outcome) []string {
	all := slices.Concat(o.Refuted, o.AlsoRefuted)
	slices.Sort(all)
	return slices.DeleteFunc(all, func(m string) bool {
		return !isolation.ImpliesAny(m, o.Refuted) || m == "strict-serializable" || strings.HasPrefix(m, "strong-") && !strings.HasPrefix(m, "strong-session")
	})
}

// selectReaders returns a function that selects the events of transactions
// which only read and have the given outcome.
func selectReaders(events []simulate.Event, end simulate.Type) func(simulate.Event) bool {
	drop := map[int]bool{}
	open := map[int]int{}
	for _, e := range events {
		if e.Type == simulate.Invoke {
			open[e.Process] = e.Index
		} else if e.Type == end && !slices.ContainsFunc(e.Mops, func(m simulate.Mop) bool { return m.Write }) {
			drop[e.Index], drop[open[e.Process]] = true, true
		}
	}
	return func(e simulate.Event) bool { return drop[e.Index] }
}

// recordEvents returns the events of a simulation.
func recordEvents(t testing.TB, o simulate.Options) []simulate.Event {
	t.Helper()
	var events []simulate.Event
	if _, err := simulate.Run(o, func(e *simulate.Event) error {
		events = append(events, clone([]simulate.Event{*e})...)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return events
}

func clone(events []simulate.Event) []simulate.Event {
	return mapMops(events, func(*simulate.Event, *simulate.Mop) {})
}

// mapMops calls f for each micro-operation, so that f can change it. In the
// first call for an event, f can also change the event.
func mapMops(events []simulate.Event, f func(*simulate.Event, *simulate.Mop)) []simulate.Event {
	out := slices.Clone(events)
	for i := range out {
		e := &out[i]
		process := e.Process
		e.Mops = slices.Clone(e.Mops)
		for k := range e.Mops {
			e.Process = process
			e.Mops[k].List = slices.Clone(e.Mops[k].List)
			f(e, &e.Mops[k])
		}
	}
	return out
}

// encodeEvents writes events in the given order.
func encodeEvents(t testing.TB, events []simulate.Event, w simulate.Workload, format string) []byte {
	t.Helper()
	var buf bytes.Buffer
	out, err := simulate.NewWriter(&buf, format, w)
	if err != nil {
		t.Fatal(err)
	}
	for i := range events {
		e := events[i]
		e.Index = i
		if err := out.Write(&e); err != nil {
			t.Fatal(err)
		}
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	return buf.Bytes()
}

func outcomeOf(t testing.TB, events []simulate.Event, w simulate.Workload) *txn.Outcome {
	t.Helper()
	return checkLog(t, readHistory(t, encodeEvents(t, events, w, "jsonl"), w, "jsonl"), w, wr.Options{})
}

// TestFormats checks that a history has the same meaning in every format.
func TestFormats(t *testing.T) {
	for _, w := range workloads() {
		for _, level := range []string{"read-uncommitted", "snapshot-isolation"} {
			o := simulate.Default()
			o.Isolation, o.Workload, o.Anomalies = level, w, []string{"G1a", "internal"}
			var outcomes []string
			for _, format := range []string{"edn", "jsonl"} {
				text, _ := generateText(t, o, format)
				b, err := json.Marshal(checkLog(t, readHistory(t, text, w, format), w, wr.Options{}))
				if err != nil {
					t.Fatal(err)
				}
				outcomes = append(outcomes, string(b))
			}
			if outcomes[0] != outcomes[1] {
				t.Errorf("%s, %s: EDN and JSON lines differ", level, w)
			}
		}
	}
}
