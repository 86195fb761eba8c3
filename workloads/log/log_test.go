package log_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
	"github.com/capstan-dev/capstan/workloads/log"
)

// broker keeps logs in memory. It is correct, unless it has a bug.
type broker struct {
	rng       *rand.Rand
	bug       string
	logs      [log.Keys][]log.Message
	end       [log.Keys]int64
	owner     [log.Keys]*member
	committed [log.Keys]int64
	late      []log.Message // sends that are still on their way
	final     bool
}

// member is a connection to the broker.
type member struct {
	*broker
	got []log.Message
}

var (
	errLost    = errors.New("no answer")
	errRefused = fmt.Errorf("refused: %w", history.ErrNotApplied)
)

func (b *broker) bites(bug string) bool { return b.bug == bug && !b.final && b.rng.IntN(10) == 0 }

// disturb makes a call. The request or its answer may get lost.
func (b *broker) disturb(call func()) error {
	switch b.rng.IntN(40) {
	case 0:
		return errRefused
	case 1:
		return errLost
	case 2:
		call()
		return errLost
	}
	call()
	return nil
}

func (b *broker) append(m *log.Message) {
	m.Offset = b.end[m.Key] + b.rng.Int64N(2)
	b.logs[m.Key], b.end[m.Key] = append(b.logs[m.Key], *m), m.Offset+1
}

func (b *broker) Close() error { return nil }

func (b *broker) Send(_ context.Context, key, value int) (int64, error) {
	m := log.Message{Key: key, Value: value}
	if b.rng.IntN(40) == 0 {
		b.late = append(b.late, m)
		return 0, errLost
	}
	if len(b.late) > 3 {
		b.append(&b.late[0])
		b.late = b.late[1:]
	}
	if b.bug == "takes no last message" && b.final {
		return 0, errRefused
	}
	if b.bug == "forgets all" && b.final {
		b.bug, b.logs = "", [log.Keys][]log.Message{}
	}
	if b.bites("stores what it refuses") {
		b.append(&m)
		return 0, errRefused
	}
	err := b.disturb(func() {
		b.append(&m)
		switch l := b.logs[key]; {
		case b.bites("drops"):
			b.logs[key] = l[:len(l)-1]
		case b.bites("truncates"):
			b.logs[key], b.end[key] = l[:len(l)-1], m.Offset
		case b.bites("doubles"):
			b.append(&log.Message{Key: key, Value: value})
		case b.bites("invents"):
			b.append(&log.Message{Key: key, Value: -value})
		}
	})
	if b.bug == "tells no offsets" {
		return log.NoOffset, err
	}
	return m.Offset, err
}

func (b *broker) SendAll(_ context.Context, messages []log.Message, commit bool) error {
	if b.bites("tears") && commit {
		b.append(&messages[0])
		return errLost
	}
	return b.disturb(func() {
		if commit || b.bug == "shows aborted" {
			for i := range messages {
				b.append(&messages[i])
			}
		}
	})
}

func (b *broker) read(key int, from int64, most int) []log.Message {
	l := b.logs[key]
	i, _ := slices.BinarySearchFunc(l, from, func(m log.Message, from int64) int { return int(m.Offset - from) })
	return l[i:min(len(l), i+most)]
}

func (b *broker) Poll(_ context.Context, key int, from int64) (got []log.Message, err error) {
	if b.bug == "hides its end" && b.final {
		return b.read(key, from, int(max(0, 10-from))), nil
	}
	if b.bites("rewinds") {
		from -= 3
	}
	got = b.read(key, from, b.rng.IntN(1000))
	if len(got) > 1 && b.bites("skips") {
		got = got[1:]
	}
	if b.final && len(b.logs[key]) > 1000 { // a long read would never end
		return got, nil
	}
	return got, b.disturb(func() {})
}

func (m *member) Subscribe(context.Context) error {
	return m.disturb(func() { m.owner[m.rng.IntN(log.Keys)], m.got = m, nil })
}

func (m *member) Consume(context.Context) (got []log.Message, err error) {
	commit := func() {
		for _, done := range m.got {
			m.committed[done.Key] = done.Offset + 1
		}
	}
	err = m.disturb(func() {
		commit()
		for key, owner := range m.owner {
			if owner == m {
				got = append(got, m.read(key, m.committed[key], 20)...)
			}
		}
		m.got = got
	})
	if m.bug == "commits early" && m.rng.IntN(3) == 0 {
		commit()
		return nil, errLost
	}
	return got, err
}

// run returns the history of about n operations, and of the final reads.
func run(w workloads.Workload, bug string, seed uint64, n int) *history.History {
	b := &broker{rng: rand.New(rand.NewPCG(seed, 1)), bug: bug}
	p := workloads.Params{Seed: seed, Concurrency: 10, Nodes: 3}
	clients, calls := map[int]workloads.Client{}, 0
	events := gen.Simulate(gen.Phases(gen.Limit(n, w.Source(p)), w.Final(p)), gen.Simulated{
		Workers: p.Concurrency, Until: time.Hour,
		Latency: func(gen.Op, int) time.Duration { return time.Duration(1+b.rng.IntN(5)) * time.Millisecond },
		Answer: func(op gen.Op, worker int) (history.Kind, json.RawMessage) {
			calls++
			if clients[worker] == nil {
				clients[worker], _ = w.NewClient(&member{broker: b})
			}
			b.final = calls > n
			v, err := clients[worker].Invoke(context.Background(), op)
			switch {
			case errors.Is(err, history.ErrNotApplied):
				return history.Fail, op.Value
			case err != nil:
				delete(clients, worker)
				return history.Info, op.Value
			case v == nil:
				v = op.Value
			}
			return history.OK, v
		},
	})
	return &history.History{Events: events}
}

func judge(t testing.TB, w workloads.Workload, h *history.History) checker.Result {
	checks, err := w.Checks()
	if err != nil {
		t.Fatal(err)
	}
	return checker.Run(t.Context(), checks[0], h)
}

// TestBrokers checks that each bug is found, and nothing else. All brokers refuse
// calls, lose requests and answers, and delay sends.
func TestBrokers(t *testing.T) {
	for _, c := range []struct {
		bug        string
		duplicates bool
		verdict    checker.Verdict
		must, may  string
	}{
		{bug: ""},
		{bug: "tells no offsets"},
		{bug: "doubles", duplicates: true},
		{bug: "takes no last message", verdict: checker.Unknown},
		{bug: "hides its end", verdict: checker.Unknown},
		{"drops", true, checker.Invalid, "lost-write", "poll-skip int-poll-skip"},
		{"forgets all", true, checker.Invalid, "lost-write", "poll-skip torn-transaction"},
		{"truncates", true, checker.Invalid, "inconsistent-offset", "lost-write poll-skip int-poll-skip group-skip nonmonotonic-send"},
		{"doubles", false, checker.Invalid, "duplicate", ""},
		{"invents", false, checker.Invalid, "unexpected", ""},
		{"stores what it refuses", false, checker.Invalid, "G1a", ""},
		{"shows aborted", false, checker.Invalid, "G1a", ""},
		{"tears", false, checker.Invalid, "torn-transaction", ""},
		{"skips", false, checker.Invalid, "poll-skip", ""},
		{"rewinds", false, checker.Invalid, "nonmonotonic-poll", ""},
		{"commits early", false, checker.Invalid, "group-skip", ""},
	} {
		for seed := range uint64(testneeds.Count(t, "CAPSTAN_TRIALS", 5)) {
			w := log.New(log.Options{Duplicates: c.duplicates})
			res := judge(t, w, run(w, c.bug, seed, 1500))
			found := c.must == ""
			for _, a := range res.Anomalies {
				found = found || a.Kind == c.must
				if a.Kind != c.must && !slices.Contains(strings.Fields(c.may), a.Kind) {
					t.Fatalf("%q, seed %d: %s: %s", c.bug, seed, a.Kind, a.Text)
				}
			}
			if res.Verdict != c.verdict || !found {
				t.Fatalf("%q, seed %d: %s: %s; want %s %s", c.bug, seed, res.Verdict, res.Reason, c.verdict, c.must)
			}
		}
	}
}

// BenchmarkLog measures the way from the file of a history to its verdict.
func BenchmarkLog(b *testing.B) {
	for _, n := range []int{1e4, 1e6} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			w, file := log.New(log.Options{}), filepath.Join(b.TempDir(), "history.jsonl")
			if err := history.WriteFile(file, run(w, "", 1, n)); err != nil {
				b.Fatal(err)
			}
			defer testneeds.ReportCPU(b)()
			for b.Loop() {
				h, err := history.ReadFile(file)
				if err != nil {
					b.Fatal(err)
				}
				if res := judge(b, w, h); res.Verdict != checker.Valid {
					b.Fatal(res.Reason)
				}
			}
		})
	}
}
