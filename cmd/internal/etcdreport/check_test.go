package etcdreport

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/reports"
)

func check(t testing.TB, dir string) reports.Results {
	res, err := Check(t.Context(), dir, time.Hour, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	return res
}

// TestLegal judges simulated reports, with and without watches. CAPSTAN_REPORTS
// sets their number.
func TestLegal(t *testing.T) {
	for seed := range testneeds.Count(t, "CAPSTAN_REPORTS", testneeds.Size(16, 300)) {
		ops, events := simulate(uint64(seed), 400, 8+seed%4*10)
		if res := check(t, save(t, ops, events[:len(events)*(seed%3)/2])); res.Verdict != checker.Valid {
			t.Fatalf("seed %d: %s: %+v", seed, res.Verdict, res.Checks)
		}
	}
}

func TestViolations(t *testing.T) {
	isList := func(o *operation) bool { return o.Input.Range != nil && o.Input.Range.Limit > 0 }
	isPut := func(o *operation) bool { return o.Input.Txn != nil && o.actions()[0].Type == putAction }
	for _, c := range []struct {
		kind, text string
		pick       func(*operation) bool
		spoil      func(o *operation, earlier []*operation, events []event)
	}{
		{"revision-goes-back", "yet B got the older revision", isList, func(o *operation, earlier []*operation, _ []event) {
			o.Output = earlier[slices.IndexFunc(earlier, isList)].Output
		}},
		{"revision-used-twice", "made", isPut, func(o *operation, _ []*operation, _ []event) { o.Output.Revision-- }},
		{"revision-disputed", `to "lost", yet B says`, isPut, func(o *operation, _ []*operation, _ []event) { o.actions()[0].Put.Value.Value = "lost" }},
		{"revision-disputed", "an event of this watch", isPut, func(_ *operation, _ []*operation, events []event) { events[9].Key = "other" }},
		{"future-read", "from the later revision", isList, func(o *operation, _ []*operation, _ []event) { o.Output.Range.KVs[0].ModRevision += 1000 }},
		{"stale-read", "B still found this key", isList, func(o *operation, earlier []*operation, _ []event) {
			o.Output.Range = earlier[30+slices.IndexFunc(earlier[30:], isList)].Output.Range
		}},
		{"lost-write", "B did not find this key", isList, func(o *operation, _ []*operation, _ []event) { o.Output.Range.KVs = nil }},
		{"nonlinearizable", "its answer would be", isList, func(o *operation, _ []*operation, _ []event) { o.Output.Range.KVs[0].Version++ }},
		{"nonlinearizable", "can make the next revision", isList, func(o *operation, _ []*operation, _ []event) {
			*o.Call, *o.Return = 1, 1e12
			o.Output.Revision = 5000
			o.Input.Range.Revision = 1
			o.Output.Range = &result{}
		}},
	} {
		ops, events := simulate(1, 300, 1000)
		at := 200 + slices.IndexFunc(ops[200:], c.pick)
		c.spoil(ops[at], ops[:at], events)
		res := check(t, save(t, ops, events))
		if a := res.Checks[0].Anomalies; res.Verdict != checker.Invalid || a[0].Kind != c.kind || !strings.Contains(a[0].Text, c.text) || len(a[0].Events) > 3 {
			t.Errorf("want %s with %q, got %+v", c.kind, c.text, res.Checks)
		}
	}
}

func TestNoVerdict(t *testing.T) {
	ops, events := simulate(1, 100, 1000)
	if res := check(t, save(t, ops[30:], nil)); res.Verdict != checker.Unknown || !strings.Contains(res.Reason, "at the beginning") {
		t.Errorf("without the beginning: %s, %s", res.Verdict, res.Reason)
	}
	dir := save(t, ops, events)
	if res, err := Check(t.Context(), dir, time.Nanosecond, 0); err != nil || res.Shortfall() != checker.OutOfTime {
		t.Errorf("without time: %s, %v", res.Reason, err)
	}
	if res, err := Check(t.Context(), dir, time.Hour, 100); err != nil || res.Verdict != checker.Unknown || !strings.Contains(res.Reason, "memory") {
		t.Errorf("without memory: %s, %v", res.Reason, err)
	}
	if err := os.RemoveAll(filepath.Join(dir, "client-3")); err != nil {
		t.Fatal(err)
	}
	if res := check(t, dir); res.Verdict != checker.Unknown || !strings.Contains(res.Reason, "client-3 seems to be missing") {
		t.Errorf("without a client: %s, %s", res.Verdict, res.Reason)
	}
}

func TestFiles(t *testing.T) {
	const good = `{"Input":{"Type":"range","Range":{"Start":"}\"{"}},"Call":1,"Return":2,"Output":{"Range":{},"Revision":1}}`
	with := func(old, new string) string { return strings.Replace(good, old, new, 1) }
	for text, want := range map[string]string{
		good + good + "\n\n" + good:                       "",
		"\ufeff" + strings.ReplaceAll(good, ",", ",\r\n"): "",
		with(`}\"{`, strings.Repeat("   k", 1<<15)):       "",
		"":                                     "found none",
		good + "\n" + good[:40]:                "operations.json:2: the file ends inside",
		"[" + good + "]":                       "operations.json:1: want objects",
		with(`"Call":1`, "\n\"Call\":\n\"1\""): "operations.json:3: field Call: want a whole number",
		with(`"Call":1`, "\"Metadata\": {\n\"a\": [\n]\n},\nCall"): "operations.json:5: want the name of a field",
		with(`"Start"`, "\n\"Sort\""):                              `operations.json:2: field Input.Range.Sort`,
		with(`"range"`, `"scan"`):                                  "field Input.Type",
		with(`"range"`, `"txn"`):                                   "arguments of a txn",
		with(`"Call":1`, `"Call":3`):                               "Call first",
		with(`"Range":{},`, ""):                                    "field Output.Range",
		with(`,"Revision":1`, ""):                                  "field Output.Revision",
		`{"Input":{"Type":"txn","Txn":{}},"Call":1,"Return":2,"Output":{"Revision":1}}`: "field Output.Txn",
	} {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, "client-1"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "client-1/operations.json"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		res, err := Check(t.Context(), dir, time.Hour, 0)
		if !Is(dir) || (res.Verdict == checker.Valid) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.200s: got %s, %v, want %q", text, res.Verdict, err, want)
		}
	}
}

// TestDecoder compares the decoder with encoding/json, on a record and on damaged
// copies of it.
func TestDecoder(t *testing.T) {
	ops, _ := simulate(1, 60, 10)
	r, shape := rand.New(rand.NewPCG(1, 2)), shapeOf(reflect.TypeFor[operation]())
	for i := range 3000 {
		text, _ := json.MarshalIndent(ops[i%len(ops)], "", " ")
		if damage := `{}[]",:\ 0-.en` + "\x00"; i >= len(ops) {
			text[r.IntN(len(text))] = damage[r.IntN(len(damage))]
		}
		var got, want operation
		d := decoder{text: text}
		ok, err := d.value(reflect.ValueOf(&got).Elem(), shape), json.Unmarshal(text, &want)
		if err != nil {
			continue // the decoder may overlook mistakes in what it skips
		}
		if a, b := answerText(&got), answerText(&want); !ok || a != b {
			t.Fatalf("%s\ngot %s, %s\nwant %s", text, a, d.problem, b)
		}
	}
}

// answerText returns all that the judges use of an operation.
func answerText(o *operation) string {
	all := []any{o.ClientID, o.Input, o.Call, o.Return}
	if out := o.Output; out != nil {
		all = append(all, out.Txn, out.Range, out.ClientError, out.Revision, out.Error)
	}
	text, _ := json.Marshal(all)
	return string(text)
}

// BenchmarkCheck reads and judges folders in which one request in fifty has no
// answer.
func BenchmarkCheck(b *testing.B) {
	for _, n := range []int{1e3, 1e4, 1e5} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			ops, events := simulate(1, n, 50)
			dir := save(b, ops, events)
			b.ReportAllocs()
			for b.Loop() {
				res := check(b, dir)
				b.ReportMetric(res.Checked.Seconds(), "s-judging")
				if res.Verdict != checker.Valid {
					b.Fatal(res.Reason)
				}
			}
		})
	}
}
