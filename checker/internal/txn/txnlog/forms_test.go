package txnlog_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/history"
)

// writer writes random transactions as EDN or JSON.
type writer struct {
	*rand.Rand
	json bool
	out  strings.Builder
}

func (w *writer) word(s string) string {
	if w.json {
		return `"` + s + `"`
	}
	return ":" + s
}

func (w *writer) null() string {
	if w.json {
		return "null"
	}
	return "nil"
}

func (w *writer) list(parts ...string) string {
	if w.json {
		return "[" + strings.Join(parts, ",") + "]"
	}
	return "[" + strings.Join(parts, " ") + "]"
}

// writeOp writes an operation with the given fields.
func (w *writer) writeOp(fields ...string) {
	var parts []string
	for i := 0; i < len(fields); i += 2 {
		name := w.word(fields[i])
		if w.json {
			name += ":"
		}
		parts = append(parts, name+" "+fields[i+1])
	}
	w.out.WriteString("{" + strings.Join(parts, ", ") + "}\n")
}

// randomNumber returns a number near a power of two, or a smaller one.
func randomNumber(r *rand.Rand) int64 {
	bits := r.IntN(63)
	if r.IntN(3) == 0 {
		return r.Int64N(int64(1) << bits)
	}
	return max(int64(1)<<bits+r.Int64N(3)-1, 0)
}

// randomName returns a random key or value in one of the possible forms.
func (w *writer) randomName() string {
	n := randomNumber(w.Rand)
	switch w.IntN(12) {
	case 0:
		return fmt.Sprint(-n)
	case 1:
		return fmt.Sprintf("%d%018d", n+1, n%1e18) // a number with more than 64 bits
	case 2:
		return fmt.Sprintf("%d.0", n)
	case 3:
		return fmt.Sprintf(`"%d"`, n)
	case 4:
		return w.word(fmt.Sprintf("k%d", n%50))
	case 5:
		return fmt.Sprintf(`"%08x-%04x é]"`, n, n%1000)
	case 6:
		return w.list(fmt.Sprint(n%3), `"]"`)
	case 7:
		return fmt.Sprintf(`"\u0061%d"`, n%3)
	}
	return fmt.Sprint(n)
}

// writeHistory writes the operations of several clients on lists, or on
// registers. Sometimes it breaks a rule.
func (w *writer) writeHistory(lists bool) string {
	keys, processes := make([]string, 1+w.IntN(4)), make([]string, 1+w.IntN(3))
	for i := range keys {
		keys[i] = w.randomName()
	}
	for i := range processes {
		processes[i] = fmt.Sprint(randomNumber(w.Rand) % (1 << 31))
	}
	stored := map[string][]string{}
	open := map[string][2]string{} // by process: the values of its invocation and of its completion
	indexed, timed, broken := w.IntN(2) == 0, w.IntN(2) == 0, w.IntN(3) == 0
	index, time := randomNumber(w.Rand)%(1<<30), randomNumber(w.Rand)%(1<<60)
	for range w.IntN(20) {
		p := processes[w.IntN(len(processes))]
		fields := []string{"process", p}
		if indexed {
			index += 1 + w.Int64N(3)
			fields = append(fields, "index", fmt.Sprint(index))
		}
		if timed {
			time += randomNumber(w.Rand) % 1000
			fields = append(fields, "time", fmt.Sprint(time))
		}
		call, busy := open[p]
		delete(open, p)
		kind, value := []string{"ok", "ok", "ok", "fail", "info"}[w.IntN(5)], call[1]
		if !busy {
			call = w.randomTxn(lists, keys, stored)
			open[p] = call
			kind, value = "invoke", call[0]
		} else if kind != "ok" {
			value = []string{w.null(), call[0]}[w.IntN(2)]
		}
		fields = append(fields, "type", w.word(kind), "f", w.word("txn"), "value", value)
		if broken && w.IntN(8) == 0 { // give a field a wrong value or another name
			at := 2 * w.IntN(len(fields)/2)
			other := w.randomTxn(lists, keys, stored)
			fields[at+1] = []string{other[1], other[0], w.randomName(), processes[0], w.null(), w.word("ok"), w.word("read")}[w.IntN(7)]
			if w.IntN(4) == 0 {
				fields[at] = []string{"note", "debug", "key", "session", "value"}[w.IntN(5)]
			}
		}
		if w.IntN(3) == 0 { // write the fields in another order
			w.Shuffle(len(fields)/2, func(i, j int) {
				fields[2*i], fields[2*j] = fields[2*j], fields[2*i]
				fields[2*i+1], fields[2*j+1] = fields[2*j+1], fields[2*i+1]
			})
		}
		w.writeOp(fields...)
	}
	return w.out.String()
}

// randomTxn returns the text of a transaction in its invocation and in its
// completion.
func (w *writer) randomTxn(lists bool, keys []string, stored map[string][]string) [2]string {
	var asked, done []string
	for range 1 + w.IntN(3) {
		k := keys[w.IntN(len(keys))]
		if w.IntN(2) == 0 {
			asked = append(asked, w.list(w.word("r"), k, w.null()))
			seen := w.null()
			if all := stored[k]; lists && len(all) > 0 {
				seen = w.list(all[:w.IntN(len(all)+1)]...)
			} else if len(all) > 0 {
				seen = all[len(all)-1]
			}
			done = append(done, w.list(w.word("r"), k, seen))
			continue
		}
		v, f := w.randomName(), map[bool]string{true: "append", false: "w"}[lists]
		stored[k] = append(stored[k], v)
		step := w.list(w.word(f), k, v)
		asked, done = append(asked, step), append(done, step)
	}
	return [2]string{w.list(asked...), w.list(done...)}
}

func times(l *txnlog.Log) string {
	var out strings.Builder
	for _, t := range l.Txns {
		fmt.Fprintln(&out, t.Start, t.End, l.Nodes[t.Node])
	}
	return out.String()
}

// TestStreamAndHistoryAgree writes random files. Their keys, values,
// indexes, times and processes may have any size, and some of their input is
// unusual. If a file can be streamed, reading it as a whole must give the same log.
func TestStreamAndHistoryAgree(t *testing.T) {
	taken, refused := 0, 0
	for seed := range uint64(max(10_000, spectest.Histories(t)) / 10) {
		w := &writer{Rand: rand.New(rand.NewPCG(seed, 1)), json: seed%2 == 0}
		text := w.writeHistory(seed%4 < 2)
		read := history.ReadEDN
		if w.json {
			read = history.Read
		}
		h, err := read(strings.NewReader(text))
		var want *txnlog.Log
		if err == nil {
			want, err = txnlog.FromHistory(h)
		}
		if err != nil {
			refused++
		}
		switch got := stream(t, text, false); {
		case got == nil:
		case err != nil:
			t.Fatalf("seed %d: streamed, but refused: %v\n%s", seed, err, text)
		case showLog(got) != showLog(want) || times(got) != times(want):
			t.Fatalf("seed %d:\n%s%s\nwant\n%s%s\n%s", seed, showLog(got), times(got), showLog(want), times(want), text)
		default:
			taken++
		}
	}
	if taken < 500 || refused < 50 {
		t.Errorf("%d were streamed, %d refused: too few", taken, refused)
	}
	t.Logf("%d taken, %d refused", taken, refused)
}
