package checker_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer/wr"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
)

// fields is an event as a line of JSON. It has the name of each field, followed
// by its value.
type fields []string

func (f fields) line() string {
	var parts []string
	for i := 0; i < len(f); i += 2 {
		parts = append(parts, fmt.Sprintf("%q: %s", f[i], f[i+1]))
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

func (f fields) get(name string) string {
	if i := slices.Index(f, name); i >= 0 && i%2 == 0 {
		return f[i+1]
	}
	return "null"
}

// step is an operation on one object.
type step struct{ f, key, arg, out string }

// refCall is an operation in the form that the reference implementation needs.
type refCall struct {
	process    string
	steps      []step
	number     int // its position in the order in which the calls began
	begin, end int // an end of -1 means that it may take effect at any time, or never
	failed     bool
	asked      fields
}

var errRefused = errors.New("refused")

// normalizeJSON returns the same text for equal JSON values. It shares no code
// with package history.
func normalizeJSON(v string) string {
	dec := json.NewDecoder(strings.NewReader(v))
	dec.UseNumber()
	var x any
	if dec.Decode(&x) != nil {
		return v
	}
	var plain func(any) any
	plain = func(x any) any {
		switch x := x.(type) {
		case json.Number:
			r, _ := new(big.Rat).SetString(string(x))
			return "number:" + r.String()
		case []any:
			for i := range x {
				x[i] = plain(x[i])
			}
		}
		return x
	}
	b, _ := json.Marshal(plain(x))
	return string(b)
}

// readAsDocumented reads a file as docs/checking.md describes it. The file has
// registers, with or without a key field, or transactions. If the documentation
// does not say what something means, readAsDocumented returns an error.
func readAsDocumented(lines []fields, object string) ([]refCall, error) {
	var order []int
	byIndex, index := map[string]int{}, true
	for i, e := range lines {
		for _, name := range []string{"index", "time", "process"} {
			if v := strings.Trim(e.get(name), `"`); v != "null" && v != "-1" && !isNatural(v) || name == "process" && v == "-1" {
				return nil, errRefused
			}
		}
		at := normalizeJSON(strings.Trim(e.get("index"), `"`))
		if _, twice := byIndex[at]; twice || at == "null" || e.get("index") == "-1" {
			index = false
		}
		byIndex[at] = i
		order = append(order, i)
	}
	number := func(i int, field string) int {
		n, _ := new(big.Rat).SetString(strings.Trim(lines[i].get(field), `"`))
		return int(n.Num().Int64())
	}
	times, untimed := make([]int, len(lines)), false
	for i, e := range lines {
		if e.get("time") != "null" && e.get("time") != "-1" {
			times[i] = number(i, "time")
		} else {
			untimed = true
			if i > 0 {
				times[i] = times[i-1] // it may have happened at the same time as the event before
			}
		}
	}
	moment := func(at, _ int) int { return at }
	if index {
		slices.SortFunc(order, func(a, b int) int { return number(a, "index") - number(b, "index") })
	} else if !slices.IsSorted(times) {
		if untimed {
			return nil, errRefused
		}
		slices.SortStableFunc(order, func(a, b int) int { return times[a] - times[b] })
		moment = func(_, i int) int { return times[i] }
	}
	var calls []refCall
	open := map[string]int{}
	for at, i := range order {
		e, at := lines[i], moment(at, i)
		p, kind := normalizeJSON(strings.Trim(e.get("process"), `"`)), e.get("type")
		n, busy := open[p]
		if kind == `"invoke"` {
			if busy {
				return nil, errRefused
			}
			open[p] = len(calls)
			calls = append(calls, refCall{process: p, begin: at, end: -1, number: len(calls), asked: e})
			continue
		}
		if !busy {
			return nil, errRefused
		}
		delete(open, p)
		c := &calls[n]
		if f := e.get("f"); f != "null" && f != c.asked.get("f") && (f != `"txn"` || c.asked.get("f") != "null") || e.get("key") != "null" && normalizeJSON(e.get("key")) != normalizeJSON(c.asked.get("key")) {
			return nil, errRefused
		}
		switch kind {
		case `"ok"`:
			c.end = at
		case `"fail"`:
			c.failed = true
		case `"info"`:
		default:
			return nil, errRefused
		}
		var err error
		c.steps, err = listSteps(c.asked, e, kind == `"ok"`, object)
		if err != nil {
			return nil, err
		}
	}
	for _, n := range open {
		var err error
		calls[n].steps, err = listSteps(calls[n].asked, nil, false, object)
		if err != nil {
			return nil, err
		}
	}
	return calls, nil
}

// isNatural reports whether a value is a natural number below 2^62.
func isNatural(v string) bool {
	n, ok := new(big.Rat).SetString(v)
	return ok && n.IsInt() && n.Sign() >= 0 && n.Num().BitLen() < 62
}

// listSteps returns the operations of a call.
func listSteps(asked, done fields, ok bool, object string) ([]step, error) {
	arg, out := normalizeJSON(asked.get("value")), "null"
	if done != nil {
		out = normalizeJSON(done.get("value"))
	}
	f := map[string]string{`"write"`: "w", `"add"`: "add"}[asked.get("f")]
	switch {
	case f != "" && (f == "add") == (object == "set"):
		if out != "null" && out != arg && ok {
			return nil, errRefused
		}
		return []step{{f, normalizeJSON(asked.get("key")), arg, ""}}, nil
	case asked.get("f") == `"read"`:
		if !ok {
			return nil, nil
		}
		if object == "set" {
			elements, fine := listMembers(out)
			if !fine {
				return nil, errRefused
			}
			out = fmt.Sprint(elements)
		}
		return []step{{"r", normalizeJSON(asked.get("key")), "", out}}, nil
	case asked.get("f") == `"txn"`, asked.get("f") == "null":
		if arg == "null" { // then only the completion has the steps
			arg = out
		}
		var in, back [][]any
		if json.Unmarshal([]byte(arg), &in) != nil || out != "null" && json.Unmarshal([]byte(out), &back) != nil || ok && len(back) != len(in) || back != nil && len(back) != len(in) || in == nil {
			return nil, errRefused
		}
		var all []step
		text := func(x any) string { b, _ := json.Marshal(x); return string(b) }
		for i := range in {
			if len(in[i]) != 3 {
				return nil, errRefused
			}
			s := step{fmt.Sprint(in[i][0]), text(in[i][1]), text(in[i][2]), ""}
			if back != nil {
				if len(back[i]) != 3 || text(back[i][0]) != text(in[i][0]) || text(back[i][1]) != s.key || s.f != "r" && text(back[i][2]) != s.arg {
					return nil, errRefused
				}
				s.out = text(back[i][2])
			}
			if s.f == "r" && !ok {
				continue
			}
			all = append(all, s)
		}
		return all, nil
	}
	return nil, errRefused
}

// listMembers returns the elements of a set, sorted. null is the empty set.
func listMembers(v string) (out []string, ok bool) {
	var all []any
	if json.Unmarshal([]byte(v), &all) != nil {
		return nil, false
	}
	for _, e := range all {
		b, _ := json.Marshal(e)
		out = append(out, string(b))
	}
	slices.Sort(out)
	return slices.Compact(out), true
}

// canExplainReads reports whether some order of the calls explains all reads.
// If a call ended before another one began, it must come first.
func canExplainReads(calls []refCall, state map[string]string, object string) bool {
	left := false
	for _, c := range calls {
		left = left || !c.failed && c.end >= 0
	}
	if !left {
		return true
	}
	for i, c := range calls {
		if c.failed || slices.ContainsFunc(calls, func(d refCall) bool {
			return !d.failed && d.end >= 0 && (d.end < c.begin || d.process == c.process && d.number < c.number)
		}) {
			continue
		}
		next, fits := map[string]string{}, true
		for k, v := range state {
			next[k] = v
		}
		for _, s := range c.steps {
			was := next[s.key]
			if was == "" {
				was = map[bool]string{true: "[]", false: "null"}[object == "set"]
			}
			switch s.f {
			case "r":
				fits = fits && was == s.out
			case "add":
				all := slices.DeleteFunc(append(strings.Fields(strings.Trim(was, "[]")), s.arg), func(e string) bool { return e == "" })
				slices.Sort(all)
				next[s.key] = fmt.Sprint(slices.Compact(all))
			default:
				next[s.key] = s.arg
			}
		}
		if fits && canExplainReads(slices.Concat(calls[:i], calls[i+1:]), next, object) {
			return true
		}
	}
	return false
}

// randomHistory returns a small random history of registers, of transactions on
// registers, or of sets. Some reads are wrong.
func randomHistory(r *rand.Rand, object string) []fields {
	txns := object == "txn"
	var lines []fields
	state := map[string]string{}
	type flight struct {
		process    int
		asked, out string
		key, f     string
	}
	var open []flight
	next, now := 1, 0
	keyed := !txns && r.IntN(2) == 0
	emit := func(kind string, x flight, value string) {
		now += 1 + r.IntN(3)
		e := fields{"index", fmt.Sprint(len(lines)), "time", fmt.Sprint(now), "process", fmt.Sprint(x.process), "type", `"` + kind + `"`, "f", x.f}
		if keyed {
			e = append(e, "key", x.key)
		}
		lines = append(lines, append(e, "value", value))
	}
	for asked := 0; asked < 5 || len(open) > 0; {
		if asked < 5 && len(open) < 2 && r.IntN(2) == 0 {
			x := flight{process: asked % 3, key: fmt.Sprint(r.IntN(2)), f: `"write"`}
			if !keyed && !txns {
				x.key = "0"
			}
			if slices.ContainsFunc(open, func(o flight) bool { return o.process == x.process }) {
				continue
			}
			asked++
			reads := r.IntN(2) == 0
			seen := state[x.key]
			if seen == "" || r.IntN(6) == 0 {
				seen = []string{"null", "1", "2"}[r.IntN(3)]
			}
			switch {
			case object == "set" && reads:
				x.f, x.asked, x.out = `"read"`, "null", "["+state[x.key]+"]"
				if r.IntN(6) == 0 {
					x.out = []string{"null", "[1]", "[2,1]"}[r.IntN(3)]
				}
			case object == "set":
				x.f, x.asked = `"add"`, fmt.Sprint(next)
			case txns && reads:
				x.f, x.asked, x.out = `"txn"`, fmt.Sprintf(`[["r",%s,null],["w",5,%d]]`, x.key, next), fmt.Sprintf(`[["r",%s,%s],["w",5,%d]]`, x.key, seen, next)
				next++
			case txns:
				x.f, x.asked = `"txn"`, fmt.Sprintf(`[["w",%s,%d]]`, x.key, next)
			case reads:
				x.f, x.asked, x.out = `"read"`, "null", seen
			default:
				x.asked = fmt.Sprint(next)
			}
			if !reads {
				if object == "set" && state[x.key] != "" {
					state[x.key] = fmt.Sprint(next) + "," + state[x.key]
				} else {
					state[x.key] = fmt.Sprint(next)
				}
				x.out = x.asked
				next++
			}
			emit("invoke", x, x.asked)
			open = append(open, x)
		} else if len(open) > 0 {
			at := r.IntN(len(open))
			x := open[at]
			open = slices.Delete(open, at, at+1)
			if r.IntN(10) == 0 {
				emit("info", x, x.asked)
			} else {
				emit("ok", x, x.out)
			}
		}
	}
	return lines
}

// changeHistory makes one change in a history. It removes a field, or gives it
// the value of another event or of another type. Or it repeats, removes or
// moves an event.
func changeHistory(r *rand.Rand, lines []fields) []fields {
	out := make([]fields, len(lines))
	for i := range lines {
		out[i] = slices.Clone(lines[i])
	}
	at, other := r.IntN(len(out)), r.IntN(len(out))
	f := 2 * r.IntN(len(out[at])/2)
	switch r.IntN(8) {
	case 0:
		out[at] = slices.Delete(out[at], f, f+2)
	case 1, 2:
		out[at][f+1] = out[other].get(out[at][f])
	case 3:
		out[at][f+1] = []string{"1", "1.0", "-1", `"1"`, "null", `"ok"`, `"invoke"`, `"fail"`, `"read"`, "[[\"w\",0,1]]", "18446744073709551616"}[r.IntN(11)]
	case 4:
		out = slices.Insert(out, other, slices.Clone(out[at]))
	case 5:
		out = slices.Delete(out, at, at+1)
	case 6:
		out[at], out[other] = out[other], out[at]
	case 7: // write the same value in another way, which must not matter
		for i := 1; i < len(out[at]); i += 2 {
			if v := out[at][i]; len(v) > 0 && v[0] >= '1' && v[0] <= '9' {
				out[at][i] = v + ".0"
			}
		}
	}
	if r.IntN(2) == 0 { // remove the indexes, as in files that were joined from the logs of several clients
		for i := range out {
			if j := slices.Index(out[i], "index"); j >= 0 {
				out[i] = slices.Delete(out[i], j, j+2)
			}
		}
		if r.IntN(2) == 0 {
			slices.SortStableFunc(out, func(a, b fields) int { return strings.Compare(a.get("process"), b.get("process")) })
		}
	}
	return out
}

// TestChangedFieldsCount makes one change in a history. The changed history
// must be refused, or checked by what it says now.
func TestChangedFieldsCount(t *testing.T) {
	path := filepath.Join(t.TempDir(), "history")
	counts := map[string]int{}
	for seed := range uint64(spectest.Histories(t) / 20) {
		r := rand.New(rand.NewPCG(seed, 1))
		object := []string{"txn", "register", "set"}[seed%3]
		lines := changeHistory(r, randomHistory(r, object))
		var text strings.Builder
		for _, e := range lines {
			text.WriteString(e.line() + "\n")
		}
		want := "refused"
		if calls, err := readAsDocumented(lines, object); err == nil {
			want = "invalid"
			if canExplainReads(calls, map[string]string{}, object) {
				want = "valid"
			}
		}
		if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		h, _, err := history.Open(path)
		models := map[string]checker.Checker{}
		switch object {
		case "set":
			models["grow-set"], _ = linear.New("grow-set", linear.Options{})
		case "txn":
			models["multi-register"], _ = linear.New("multi-register", linear.Options{})
			models["rw-register"], _ = txn.NewRWRegister("", wr.Options{})
		case "register":
			models["register"], _ = linear.New("register", linear.Options{})
		}
		for name, m := range models {
			got := "refused"
			if err == nil {
				if res := checker.Run(t.Context(), m, h); res.Malformed == nil {
					got = res.Verdict.String()
				}
			}
			counts[name+" "+got]++
			if got == want || got == "refused" || got == "unknown" {
				continue
			}
			t.Fatalf("seed %d: %s is %s, want %s\n%s", seed, name, got, want, text.String())
		}
	}
	t.Log(counts)
}
