package kafka_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/kafka"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/transcript"
)

// parseShort returns a transcript for lines in a short form. "0 send 1 10@0"
// means that process 0 sent message 10 to key 1, and got the offset 0. "1 poll
// 1 10@0 11@1" means that process 1 polled two messages. Before the name of the
// operation, info or fail may say that the outcome is not ok.
func parseShort(text string) string {
	var out []string
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		kind := "ok"
		if f[1] == "info" || f[1] == "fail" {
			kind, f = f[1], append(f[:1:1], f[2:]...)
		}
		pair := func(m string) string {
			v, offset, ok := strings.Cut(m, "@")
			if !ok {
				return v
			}
			return "[" + offset + "," + v + "]"
		}
		switch f[1] {
		case "send":
			v, _, _ := strings.Cut(f[3], "@")
			out = append(out, fmt.Sprintf(`%s invoke send [["send",%s,%s]]`, f[0], f[2], v), fmt.Sprintf(`%s %s send [["send",%s,%s]]`, f[0], kind, f[2], pair(f[3])))
		case "poll":
			var got []string
			for _, m := range f[min(3, len(f)):] {
				got = append(got, pair(m))
			}
			answer := ""
			if len(f) > 2 {
				answer = fmt.Sprintf(`,{"%s":[%s]}`, f[2], strings.Join(got, ","))
			}
			out = append(out, f[0]+` invoke poll [["poll"]]`, fmt.Sprintf(`%s %s poll [["poll"%s]]`, f[0], kind, answer))
		default:
			out = append(out, fmt.Sprintf("%s invoke %s %s", f[0], f[1], f[2]), fmt.Sprintf("%s %s %s %s", f[0], kind, f[1], f[2]))
		}
	}
	return strings.Join(out, "\n")
}

func TestKafka(t *testing.T) {
	for _, c := range []struct{ name, text, want, reason string }{
		{"all came", "0 send 1 10@0\n0 send 1 11@1\n1 poll 1 10@0 11@1", "valid", "2 messages sent and 2 polled, on 1 key"},
		{"gaps are those of transactions", "0 send 1 10@0\n0 send 1 11@5\n1 poll 1 10@0\n1 poll 1 11@5", "valid", ""},
		{"lost", "0 send 1 10@0\n0 send 1 11@1\n1 poll 1 11@1", "invalid lost-write[0 1 5]", "message 10 of key 1 was acknowledged to process 0 on n0 at 0.001 s at offset 0 and never polled"},
		{"not polled yet", "0 send 1 10@0\n0 send 1 11@1\n1 poll 1 10@0", "unknown", "1 acknowledged messages were not polled"},
		{"a poll of unknown outcome may have taken it", "0 send 1 10@0\n0 send 1 11@1\n2 info poll\n1 poll 1 11@1", "unknown", "may have taken it"},
		{"but not if it was skipped", "0 send 1 10@0\n0 send 1 11@1\n0 send 1 12@2\n2 info poll\n1 poll 1 10@0 12@2", "invalid int-poll-skip[3 8 9] lost-write[2 3 9]", "skipped 1 messages, the first of which is 11 at offset 1"},
		{"two messages at an offset", "0 send 1 10@0\n1 send 1 11@0\n2 poll 1 10@0", "invalid inconsistent-offset[1 3] lost-write[2 3 5]", "offset 0 of key 1 has message 10 according to process 0 on n0 at 0.001 s, but message 11"},
		{"one message at two offsets", "0 send 1 10@0\n1 poll 1 10@0 10@1", "invalid duplicate[1 3]", "is at offset 0 according to"},
		{"aborted read", "0 fail send 1 10\n1 poll 1 10@0\n0 send 1 11@1\n1 poll 1 11@1", "invalid G1a[0 1 3]", "whose send by process 0 on n0 at 0.001 s failed"},
		{"out of nowhere", "0 send 1 11@1\n1 poll 1 10@0 11@1", "invalid unexpected[3]", "which nobody sent"},
		{"from the future", "1 poll 1 10@0\n0 send 1 10@0", "invalid unexpected[1 2]", "sent only later"},
		{"skipped", "0 send 1 10@0\n0 send 1 11@1\n0 send 1 12@2\n2 poll 1 10@0 11@1 12@2\n1 poll 1 10@0\n1 poll 1 12@2", "invalid poll-skip[3 9 10 11]", "skipped 1 messages"},
		{"again", "0 send 1 10@0\n0 send 1 11@1\n1 poll 1 10@0 11@1\n1 poll 1 11@1", "invalid nonmonotonic-poll[5 6 7]", "polled offset 1 of key 1, after it had polled offset 1"},
		{"back within one poll", "0 send 1 10@0\n0 send 1 11@1\n1 poll 1 11@1 10@0", "invalid int-nonmonotonic-poll[4 5]", ""},
		{"who subscribes may be sent elsewhere", "0 send 1 10@0\n0 send 1 11@1\n1 subscribe [1]\n1 poll 1 10@0 11@1\n1 poll 1 10@0", "valid", "repeated messages 1 times, as they may"},
		{"a key that was given up begins anew", "0 send 1 10@0\n0 send 1 11@1\n1 poll 1 10@0 11@1\n1 assign [2]\n1 assign [1]\n1 poll 1 10@0",
			"valid", ""},
		{"and then goes on", "0 send 1 10@0\n0 send 1 11@1\n1 subscribe [1]\n1 assign [1]\n1 poll 1 10@0 11@1\n1 poll 1 10@0", "invalid nonmonotonic-poll[9 10 11]", ""},
		{"sent in front of what was sent before", "0 send 1 10@1\n0 send 1 11@0\n1 poll 1 11@0 10@1", "invalid nonmonotonic-send[1 2 3]", "after it had sent message 10, which has the later offset"},
		{"sent twice", "0 send 1 10@0\n1 send 1 10@1", "unknown", "messages must be unique"},
		{"nothing", "1 poll", "unknown", "no send was acknowledged"},
		{"an unknown send was done", "0 info send 1 10\n0 send 1 11@1\n1 poll 1 10@0 11@1", "valid", ""},
	} {
		res := checker.Run(context.Background(), kafka.New(), transcript.Parse(t, parseShort(c.text)))
		got := strings.TrimSpace(res.Verdict.String() + " " + transcript.Kinds(res))
		if got != c.want || !strings.Contains(res.Reason, c.reason) {
			t.Errorf("%s: got %s: %s\nwant %s: %s", c.name, got, res.Reason, c.want, c.reason)
		}
	}
	own := `0 invoke txn [["send",1,10],["poll"]]
0 ok txn [["send",1,[0,10]],["poll",{"1":[[0,10]]}]]`
	if res := checker.Run(context.Background(), kafka.New(), transcript.Parse(t, own)); transcript.Kinds(res) != "precommitted-read[0 1]" {
		t.Errorf("its own message: %+v", res)
	}
}

// FuzzKafka checks that no history makes the checker panic.
func FuzzKafka(f *testing.F) {
	for _, v := range []string{`[["send",1,2]]`, `[["send",1,[0,2]]]`, `[["poll",{"1":[[0,2],[1,3]]}]]`, `[["poll"]]`, `[["poll",null]]`, `[[]]`, `[["send"]]`, `[1]`, `null`} {
		f.Add(v, v, uint8(1))
	}
	f.Fuzz(func(t *testing.T, asked, answered string, kind uint8) {
		if !json.Valid([]byte(asked)) || !json.Valid([]byte(answered)) {
			return
		}
		h := &history.History{}
		for i, v := range []string{asked, answered, answered, asked} {
			e := history.Event{Index: i, Process: i / 2, F: "txn", Value: json.RawMessage(v)}
			if i%2 == 1 {
				e.Kind = history.Kind(1 + kind%3)
			}
			h.Events = append(h.Events, e)
		}
		h.Events = h.Events[:3+int(kind/3)%2]
		if res := checker.Run(context.Background(), kafka.New(), h); strings.Contains(res.Reason, "panicked") {
			t.Fatal(res.Reason)
		}
	})
}

// simulateLog returns a history of a log that works correctly, or that has one
// kind of fault.
func simulateLog(r *rand.Rand, n int, fault string) *history.History {
	h := &history.History{}
	add := func(p int, kind history.Kind, f, v string) {
		h.Events = append(h.Events, history.Event{Index: len(h.Events), Time: time.Duration(len(h.Events)), Process: p, Kind: kind, F: f, Value: json.RawMessage(v)})
	}
	const keys, readers = 3, 3
	var logs [keys][]string // [offset,message]
	var next [keys]int
	var at [readers][keys]int
	poll := func(p, k, most int) {
		from := at[p][k]
		to := min(from+most, len(logs[k]))
		got := logs[k][from:to]
		at[p][k] = to
		if fault == "skip" && len(got) > 2 {
			got = append(append([]string{}, got[0]), got[2:]...)
		}
		add(10+p, history.Invoke, "poll", `[["poll"]]`)
		add(10+p, history.OK, "poll", fmt.Sprintf(`[["poll",{"%d":[%s]}]]`, k, strings.Join(got, ",")))
	}
	for i := range n {
		k := r.IntN(keys)
		if r.IntN(2) == 0 {
			poll(r.IntN(readers), k, 1+r.IntN(9))
			continue
		}
		next[k] += 1 + r.IntN(2)
		m := fmt.Sprintf("[%d,%d]", next[k], i)
		add(0, history.Invoke, "send", fmt.Sprintf(`[["send",%d,%d]]`, k, i))
		add(0, history.OK, "send", fmt.Sprintf(`[["send",%d,%s]]`, k, m))
		if fault == "lose" && r.IntN(20) == 0 {
			continue
		}
		logs[k] = append(logs[k], m)
	}
	for p := range readers {
		for k := range keys {
			poll(p, k, len(logs[k]))
		}
	}
	return h
}

func TestServed(t *testing.T) {
	for fault, want := range map[string]checker.Verdict{"": checker.Valid, "skip": checker.Invalid, "lose": checker.Invalid} {
		for seed := range uint64(50) {
			if res := checker.Run(context.Background(), kafka.New(), simulateLog(rand.New(rand.NewPCG(seed, 1)), 500, fault)); res.Verdict != want {
				t.Fatalf("%q, seed %d: %s: %s", fault, seed, res.Verdict, res.Reason)
			}
		}
	}
}

func BenchmarkKafka(b *testing.B) {
	for _, n := range []int{1e3, 1e4, 1e5, 1e6} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			h := simulateLog(rand.New(rand.NewPCG(1, 1)), n, "")
			b.ReportAllocs()
			for b.Loop() {
				if res := checker.Run(context.Background(), kafka.New(), h); res.Verdict != checker.Valid {
					b.Fatal(res.Reason)
				}
			}
		})
	}
}
