package watchstream

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/transcript"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// store is a correct server, except that it has its bug once.
type store struct {
	rng       *rand.Rand
	log       [][]Event // revision i+1 is at i
	exists    [keys]bool
	compacted int64
	bug       string
	planted   bool
}

func (s *store) has(bug string) bool {
	now := s.bug == bug && !s.planted && len(s.log) > 20
	s.planted = s.planted || now
	return now
}

func (s *store) WriteKeys(_ context.Context, w Write) (Write, error) {
	for _, key := range w.Delete {
		if s.exists[key] {
			w.Deleted = append(w.Deleted, key)
		}
		s.exists[key] = false
	}
	for _, key := range w.Put {
		s.exists[key] = true
	}
	w.Revision = int64(len(s.log) + 1)
	if events := (&write{Write: w}).events(); len(events) > 0 {
		s.log = append(s.log, events)
		return w, nil
	}
	w.Revision--
	if s.has("backwards") {
		w.Revision -= 10
	}
	return w, nil
}

func (s *store) Compact(_ context.Context, revision int64) error {
	s.compacted = max(s.compacted, revision)
	return nil
}

func (s *store) WatchKeys(_ context.Context, w Watch) (Watch, error) {
	if w.After+1 < s.compacted {
		w.Responses = []Response{{Compacted: s.compacted}}
		return w, nil
	}
	rest := s.log[min(w.After, int64(len(s.log))):]
	rest = slices.Clone(rest[:min(len(rest), 1+s.rng.IntN(30))])
	progress := min(w.After+int64(len(rest)), int64(len(s.log)))
	if len(rest) > 1 && rest[0][0].Value != 0 { // a delete may be known to nobody else
		switch {
		case s.has("gap"):
			rest = rest[1:]
		case s.has("repeat"):
			rest = append(rest, rest[0])
		case s.has("early-progress"):
			rest, w.Progress = nil, true
		case len(rest[0]) > 1 && s.has("torn-transaction"):
			rest[0] = rest[0][:1]
		case s.has("disagreement"):
			rest[0] = []Event{{rest[0][0].Revision, keys, 0}}
		case progress == int64(len(s.log)) && s.has("phantom"):
			rest = append(rest, []Event{{progress + 1e6, 0, 1e6}})
		}
	}
	if len(rest) > 0 {
		w.Responses = []Response{{Events: slices.Concat(rest...)}}
	}
	if w.Progress {
		w.Responses = append(w.Responses, Response{Progress: progress})
	}
	return w, nil
}

// run makes one call after another. A correct store loses some of its answers to writes.
func run(t *testing.T, seed uint64, s *store) *history.History {
	w := Extend(nil, map[string]string{Level: "deletes+txns+compaction+progress+moves"})
	p := workloads.Params{Seed: seed, Concurrency: 6, Nodes: 3}
	v := gen.View{All: []int{0, 1, 2, 3, 4, 5}}
	h := &history.History{}
	record := func(src gen.Source, step gen.Step, kind history.Kind, value json.RawMessage) {
		e := history.Event{Index: len(h.Events), Time: v.Now, Process: v.Processes[step.Worker], Kind: kind, F: step.F, Value: value}
		h.Events = append(h.Events, e)
		src.Observe(step.Worker, e)
	}
	v.Processes = slices.Clone(v.All)
	drive := func(src gen.Source, until time.Duration) {
		for ; v.Now < until; v.Now += 5 * time.Millisecond {
			v.Free = s.rng.Perm(len(v.All))
			step, status := src.Next(v)
			if status != gen.Ready {
				return
			}
			record(src, step, history.Invoke, step.Value)
			value, err := client{s}.Invoke(t.Context(), step.Op)
			switch {
			case err != nil:
				t.Fatal(err)
			case step.F == "write" && s.bug == "" && s.rng.IntN(10) == 0:
				record(src, step, history.Info, step.Value)
				v.Processes[step.Worker] += len(v.All)
			default:
				record(src, step, history.OK, value)
			}
		}
	}
	drive(w.Source(p), 3*time.Second)
	drive(w.Final(p), time.Minute)
	return h
}

func judge(t *testing.T, h *history.History) (checker.Result, error) {
	pairs, err := history.Pairs(h)
	if err != nil || !Recognizes(pairs) {
		t.Fatalf("got %v, want a history of this package", err)
	}
	return Check(t.Context(), pairs)
}

func TestPlantedBugsAreFound(t *testing.T) {
	for _, bug := range []string{"", "gap", "repeat", "early-progress", "torn-transaction", "disagreement", "phantom", "backwards"} {
		for seed := range uint64(4) {
			s := &store{rng: rand.New(rand.NewPCG(seed, 1)), bug: bug}
			res, err := judge(t, run(t, seed, s))
			found := res.Totals()
			if err != nil || bug == "" && res.Verdict != checker.Valid || bug != "" && found[bug] == 0 || bug != "phantom" && len(found) > 1 {
				t.Errorf("seed %d: got %v %v (%s), %v; want only the bug %q", seed, res.Verdict, found, res.Reason, err, bug)
			}
		}
	}
}

func TestCheck(t *testing.T) {
	const writes = `
		0 invoke write {"id":1,"put":[0]}
		0 ok write {"id":1,"put":[0],"revision":5}
		0 invoke write {"id":2,"delete":[0]}
		0 info write {"id":2,"delete":[0]}
		3 invoke write {"id":3,"put":[1]}
		3 ok write {"id":3,"put":[1],"revision":7}
		`
	const first, second, third = `{"revision":5,"key":0,"value":1}`, `{"revision":6,"key":0}`, `{"revision":7,"key":1,"value":3}`
	told := func(process, after, responses string) string {
		invoke := process + ` invoke watch {"after":` + after + "}\n"
		return invoke + process + ` ok watch {"after":` + after + `,"responses":[` + responses + "]}\n"
	}
	all := told("1", "4", `{"events":[`+first+","+second+","+third+"]}")
	for _, c := range []struct {
		name, history string
		verdict       checker.Verdict
		kinds         string
	}{
		{"resumed after a compaction", all + told("2", "0", `{"compacted":7}`) + told("2", "6", `{"events":[`+third+"]}"), checker.Valid, ""},
		{"a delete lost by a compaction", all + told("2", "5", `{"events":[`+third+"]}"), checker.Invalid, "gap[6 7 8 9]"},
		{"the progress of a late member", all + told("2", "6", `{"progress":5},{"events":[`+third+"]}"), checker.Valid, ""},
		{"the past for a watch on the future", all + told("2", "9", `{"events":[`+third+"]}"), checker.Invalid, "repeat[8 9]"},
		{"a delete that nobody asked for", told("1", "5", `{"events":[{"revision":6,"key":2}]}`), checker.Invalid, "phantom[6 7]"},
		{"one observer", all, checker.Unknown, ""},
		{"not there yet", told("1", "4", `{"events":[`+first+"]}") + told("2", "4", `{"events":[`+first+"]}"), checker.Unknown, ""},
	} {
		res, err := judge(t, transcript.Parse(t, writes+c.history))
		if got := transcript.Kinds(res); err != nil || res.Verdict != c.verdict || got != c.kinds {
			t.Errorf("%s: got %v %s (%s), %v; want %v %s", c.name, res.Verdict, got, res.Reason, err, c.verdict, c.kinds)
		}
	}
	if _, err := judge(t, transcript.Parse(t, writes+told("1", "4", `{"values":[1]}`))); err == nil {
		t.Error("an answer with an unknown field: got no error, want one")
	}
}
