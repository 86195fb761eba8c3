package set_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/workloads/set"

	"github.com/google/go-cmp/cmp"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/lostwrites"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/transcript"
)

func TestSet(t *testing.T) {
	for _, c := range []struct {
		name, text, verdict, kinds, reason string
		linearizable                       bool
	}{
		{
			name: "all there", text: "1 invoke add 1\n1 ok add 1\n2 invoke add 2\n2 info add 2\n3 invoke read\n3 ok read [2,1]",
			verdict: "valid", reason: "no element lost of 1 acknowledged, in 1 read, 1 of them final",
		},
		{
			name: "lost", text: "1 invoke add 1\n1 ok add 1\n2 invoke add 2\n2 ok add 2\n1 invoke read\n1 ok read [2]\n2 invoke read\n2 ok read [2]",
			verdict: "invalid", kinds: "lost[0 1 6 7]",
			reason: "1 lost element: element 1, acknowledged to process 1 on n1 at 0.001 s, is missing from the read of process 2 on n2 that began at 0.006 s, and from all later ones",
		},
		{
			name: "its node was not read in the end", text: "1 invoke add 1\n1 ok add 1\n2 invoke add 2\n2 ok add 2\n2 invoke read\n2 ok read [2]",
			verdict: "unknown", reason: "1 elements may be lost: element 1, acknowledged to process 1 on n1 at 0.001 s, is in no final read, but n1 was not read then",
		},
		{
			name: "its node refuses to be read", text: "1 invoke add 1\n1 ok add 1\n2 invoke add 2\n2 ok add 2\n1 invoke read\n1 fail read\n2 invoke read\n2 ok read [2]",
			verdict: "invalid", kinds: "lost[0 1 6 7]", reason: "1 lost element",
		},
		{
			name: "its node was not read in the end, but all must have it", text: "1 invoke add 1\n1 ok add 1\n2 invoke add 2\n2 ok add 2\n2 invoke read\n2 ok read [2]", linearizable: true,
			verdict: "invalid", kinds: "stale[0 1 4 5]", reason: "element 1",
		},
		{
			name: "a replica is behind", text: "1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read [1]\n2 invoke read\n2 ok read []",
			verdict: "unknown", reason: "may only be late: n2 never got element 1, acknowledged to process 1 on n1 at 0.001 s",
		},
		{
			name: "whoever is read last", text: "1 invoke add 1\n1 ok add 1\n2 invoke read\n2 ok read []\n3 invoke read\n3 ok read [1]",
			verdict: "unknown", reason: "in the final reads, process 2 on n2 lacks 1 (1)",
		},
		{
			name: "a replica is behind, and must not", text: "1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read [1]\n2 invoke read\n2 ok read []", linearizable: true,
			verdict: "invalid", kinds: "diverged[0 1 4 5]", reason: "n2 never got element 1",
		},
		{
			name: "a replica has dropped it", linearizable: true,
			text:    "1 invoke add 1\n1 ok add 1\n2 invoke read\n2 ok read [1]\n2 invoke read\n2 ok read []\n3 invoke read\n3 ok read [1]",
			verdict: "invalid", kinds: "diverged[0 1 2 3 4 5]", reason: "n2 no longer has element 1, which it returned at 0.003 s",
		},
		{
			name: "lost on the node that had it", text: "1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read [1]\n1 invoke read\n1 ok read []\n3 invoke read\n3 ok read []",
			verdict: "invalid", kinds: "lost[0 1 6 7]", reason: "1 lost element",
		},
		{
			name: "there when its node was read last", text: "1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read [1]\n1 invoke add 2\n1 ok add 2\n1 invoke read\n1 ok read [2]",
			verdict: "unknown", reason: "1 elements may be lost: element 1, acknowledged to process 1 on n1 at 0.001 s, is in no final read, but n3 was not read then; it was in the last read of process 3 on n3, which returned at 0.003 s",
		},
		{
			name: "an element once read is lost too", text: "1 invoke add 1\n1 info add 1\n3 invoke read\n3 ok read [1]\n3 invoke add 2\n3 ok add 2\n1 invoke read\n1 ok read [2]\n3 invoke read\n3 ok read [2]",
			verdict: "invalid", kinds: "lost[0 1 8 9]", reason: "1 lost element (0 acknowledged, 1 only read): element 1, which process 3 on n3 had read at 0.003 s, is missing",
		},
		{
			name: "stale is only counted", text: "1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read []\n3 invoke read\n3 ok read [1]",
			verdict: "valid", reason: "reads lacked 1 element up to 0.001 s after the add was known",
		},
		{
			name: "stale", text: "1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read []\n3 invoke read\n3 ok read [1]", linearizable: true,
			verdict: "invalid", kinds: "stale[0 1 2 3]", reason: "1 stale element: element 1",
		},
		{
			name: "a read in flight may miss it", text: "3 invoke read\n1 invoke add 1\n1 ok add 1\n3 ok read []\n3 invoke read\n3 ok read [1]", linearizable: true,
			verdict: "valid", reason: "no element lost of 1",
		},
		{
			name: "out of nowhere", text: "1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read [1,9]",
			verdict: "invalid", kinds: "phantom[2 3]", reason: "element 9 is in the read of process 3 on n3 at 0.003 s, but nobody ever added it",
		},
		{
			name: "resurrected", text: "1 invoke add 1\n1 fail add 1\n1 invoke add 2\n1 ok add 2\n3 invoke read\n3 ok read [1,2]",
			verdict: "invalid", kinds: "phantom[0 1 4 5]", reason: "its add by process 1 on n1 failed at 0.001 s",
		},
		{
			name: "from the future", text: "3 invoke read\n3 ok read [1]\n1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read [1]",
			verdict: "invalid", kinds: "phantom[0 1 2 3]", reason: "began only at 0.002 s",
		},
		{
			name: "twice", text: "1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read [1,1]",
			verdict: "invalid", kinds: "duplicated[2 3]", reason: "element 1 is more than once",
		},
		{
			name: "never read", text: "3 invoke read\n3 ok read []\n1 invoke add 1\n1 ok add 1",
			verdict: "unknown", reason: "1 acknowledged elements were never read",
		},
		{
			name: "missing while adds go on is not lost yet", text: "1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read []\n1 invoke add 2\n1 ok add 2",
			verdict: "unknown", reason: "no read was invoked after the last add",
		},
		{
			name: "a read before the heal is not final", text: `1 invoke add 1
				1 ok add 1
				nemesis invoke start-partition {"id":1}
				nemesis info start-partition {"id":1,"proven":true}
				3 invoke read
				3 ok read []
				nemesis invoke stop-partition {"id":1}
				nemesis info stop-partition {"id":1,"proven":true}`,
			verdict: "unknown", reason: "the last fault was healed",
		},
		{name: "nothing acknowledged", text: "1 invoke add 1\n1 fail add 1\n3 invoke read\n3 ok read []", verdict: "unknown", reason: "no add was acknowledged"},
		{name: "empty", verdict: "unknown", reason: "no add was acknowledged"},
		{name: "not a set", text: "1 invoke write 1", verdict: "unknown", reason: "event 0 is a write, but a set knows add and read only"},
		{name: "not an array", text: "1 invoke read\n1 ok read 3", verdict: "unknown", reason: "event 1 read 3, want an array"},
		{
			name: "elements of any kind", text: "1 invoke add {\"a\":1,\"b\":2}\n1 ok add {\"a\":1,\"b\":2}\n1 invoke add \"x\"\n1 ok add \"x\"\n3 invoke read\n3 ok read [\"x\",{\"b\":2,\"a\":1}]",
			verdict: "valid", reason: "no element lost of 2",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			res := checker.Run(context.Background(), set.NewChecker(set.Options{Linearizable: c.linearizable}), transcript.Parse(t, c.text))
			if res.Verdict.String() != c.verdict || transcript.Kinds(res) != c.kinds || !strings.Contains(res.Reason, c.reason) {
				t.Errorf("got %s, %s: %s\nwant %s, %s: %s", res.Verdict, transcript.Kinds(res), res.Reason, c.verdict, c.kinds, c.reason)
			}
		})
	}
}

// twin counts lost, stale, phantom and duplicated elements in a simple but slow
// way.
func twin(t *testing.T, h *history.History) map[string]int {
	t.Helper()
	raw, err := history.Calls[int, json.RawMessage](h)
	if err != nil {
		t.Fatal(err)
	}
	var calls []history.Call[int, []int]
	for _, c := range raw {
		x := history.Call[int, []int]{Process: c.Process, Node: c.Node, F: c.F, In: c.In, Outcome: c.Outcome, Invoke: c.Invoke, Complete: c.Complete}
		if c.F == "read" && c.Outcome == history.OK {
			if err := json.Unmarshal(c.Out, &x.Out); err != nil {
				t.Fatal(err)
			}
		}
		calls = append(calls, x)
	}
	type fact struct {
		known, begun int
		maybe        bool
	}
	facts := map[int]*fact{}
	settled := -1
	var reads []history.Call[int, []int]
	for _, c := range calls {
		if c.F == "read" {
			if c.Outcome == history.OK {
				reads = append(reads, c)
			}
			continue
		}
		f := &fact{known: 1 << 30, begun: c.Invoke, maybe: c.Outcome != history.Fail}
		switch c.Outcome {
		case history.OK:
			f.known = c.Complete
			settled = max(settled, c.Complete)
		case history.Info:
			settled = max(settled, c.Invoke)
		}
		facts[c.In] = f
	}
	last := map[string]history.Call[int, []int]{} // by node, or by process if there is no node
	for _, r := range reads {
		where := r.Node
		if where == "" {
			where = fmt.Sprint(r.Process)
		}
		last[where] = r
	}
	found := map[string]int{}
	for x := range 200 {
		f := facts[x]
		phantom := false
		for _, r := range reads {
			if n := len(slices.DeleteFunc(slices.Clone(r.Out), func(y int) bool { return y != x })); n > 0 {
				found["duplicated"] += n - 1
				if !phantom && (f == nil || !f.maybe || f.begun > r.Complete) && !seenBefore(reads, r, x) {
					phantom = true
					found["phantom"]++
				}
				if f != nil {
					f.known = min(f.known, r.Complete)
				}
			}
		}
		if f == nil || !f.maybe {
			continue
		}
		for i := len(reads) - 1; i >= 0; i-- {
			r := reads[i]
			if slices.Contains(r.Out, x) {
				continue
			}
			if f.known < r.Invoke {
				again := slices.ContainsFunc(reads, func(q history.Call[int, []int]) bool { return slices.Contains(q.Out, x) && q.Complete > r.Invoke })
				for _, q := range last {
					again = again || q.Invoke > settled && slices.Contains(q.Out, x)
				}
				unread := slices.ContainsFunc(history.Readable(h), func(node string) bool {
					q, read := last[node]
					return !read || q.Invoke < settled
				})
				behind := false
				for _, q := range last {
					crashed := q.Node == "" && slices.ContainsFunc(calls, func(c history.Call[int, []int]) bool {
						return c.Process == q.Process && c.Outcome == history.Info && c.Complete > q.Invoke
					})
					behind = behind || !crashed && q.Invoke > max(settled, f.known) && !slices.Contains(q.Out, x)
				}
				switch {
				case again && behind:
					found["diverged"]++
				case again:
					found["stale"]++
				case r.Invoke > settled && unread:
					found["possibly-lost"]++
				case r.Invoke > settled:
					found["lost"]++
				}
			}
			break
		}
	}
	for k, n := range found {
		if n == 0 {
			delete(found, k)
		}
	}
	return found
}

func seenBefore(reads []history.Call[int, []int], r history.Call[int, []int], x int) bool {
	for _, q := range reads {
		if q.Invoke == r.Invoke {
			return false
		}
		if slices.Contains(q.Out, x) {
			return true
		}
	}
	return false
}

func TestAgainstTwin(t *testing.T) {
	invalid := 0
	for seed := range 3000 {
		h := random(rand.New(rand.NewPCG(uint64(seed), 1)))
		res := checker.Run(context.Background(), set.NewChecker(set.Options{}), h)
		var d struct{ Found map[string]int }
		if err := json.Unmarshal(res.Data, &d); err != nil {
			t.Fatal(err, res.Reason)
		}
		delete(d.Found, "never-read")
		if diff := cmp.Diff(twin(t, h), d.Found); diff != "" {
			for _, e := range h.Events {
				t.Log(e.Index, e.Process, e.Kind, e.F, string(e.Value))
			}
			t.Fatalf("seed %d: %s", seed, diff)
		}
		if res.Verdict == checker.Invalid {
			invalid++
		}
	}
	t.Logf("%d of 3000 invalid", invalid)
}

func random(rng *rand.Rand) *history.History {
	h := &history.History{}
	const procs = 3
	id := [procs]int{0, 1, 2}
	next, element, node := procs, 0, []string{"", "n%d"}[rng.IntN(2)]
	var inflight [procs]*history.Event
	var present []int
	for range 4 + rng.IntN(40) {
		w := rng.IntN(procs)
		if inflight[w] == nil {
			e := history.Event{Process: id[w], Kind: history.Invoke, F: "read", Value: json.RawMessage("null")}
			if node != "" {
				e.Node = fmt.Sprintf(node, w)
			}
			if rng.IntN(2) == 0 {
				element++
				e.F, e.Value = "add", json.RawMessage(strconv.Itoa(element))
			}
			inflight[w] = &e
		} else {
			e := *inflight[w]
			e.Kind = []history.Kind{history.OK, history.OK, history.OK, history.Info, history.Fail}[rng.IntN(5)]
			n, _ := strconv.Atoi(string(e.Value))
			switch {
			case e.F == "add" && rng.IntN(10) < 8 && e.Kind != history.Fail || e.F == "add" && rng.IntN(12) == 0:
				present = append(present, n)
			case e.F == "read" && e.Kind == history.OK:
				seen := slices.DeleteFunc(slices.Clone(present), func(int) bool { return rng.IntN(15) == 0 })
				if rng.IntN(15) == 0 {
					seen = append(seen, 1+rng.IntN(element+2))
				}
				b, _ := json.Marshal(append([]int{}, seen...))
				e.Value = b
			}
			if e.Kind == history.Info {
				id[w] = next
				next++
			}
			inflight[w] = nil
			h.Events = append(h.Events, e)
			h.Events[len(h.Events)-1].Index = len(h.Events) - 1
			h.Events[len(h.Events)-1].Time = time.Duration(len(h.Events) / 2)
			continue
		}
		h.Events = append(h.Events, *inflight[w])
		h.Events[len(h.Events)-1].Index = len(h.Events) - 1
		h.Events[len(h.Events)-1].Time = time.Duration(len(h.Events) / 2)
	}
	return h
}

func BenchmarkSet(b *testing.B) {
	for _, n := range []int{1e3, 1e4, 1e5} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			h := &history.History{}
			add := func(p int, k history.Kind, f, v string) {
				h.Events = append(h.Events, history.Event{Index: len(h.Events), Time: time.Duration(len(h.Events)), Process: p, Kind: k, F: f, Value: json.RawMessage(v)})
			}
			var all []byte
			for i := range n {
				v := strconv.Itoa(i)
				add(1, history.Invoke, "add", v)
				add(1, history.OK, "add", v)
				if i > 0 {
					all = append(all, ',')
				}
				all = append(all, v...)
				if i%(n/50) == 0 || i == n-1 { // 50 reads in total
					add(2, history.Invoke, "read", "null")
					add(2, history.OK, "read", "["+string(all)+"]")
				}
			}
			b.ReportAllocs()
			for b.Loop() {
				if res := checker.Run(context.Background(), set.NewChecker(set.Options{}), h); res.Verdict != checker.Valid {
					b.Fatal(res.Reason)
				}
			}
		})
	}
}

// TestSameAsDurability checks that this checker and package lostwrites agree on
// lost elements, if the elements were acknowledged and the nodes are known.
func TestSameAsDurability(t *testing.T) {
	lost := 0
	for seed := range 3000 {
		h := random(rand.New(rand.NewPCG(uint64(seed), 2)))
		unsure := 0
		for i, e := range h.Events {
			h.Events[i].Time = time.Duration(i) // the other checker treats equal times as concurrent
			if e.Kind == history.Info && e.F == "add" {
				unsure++
			}
		}
		res := checker.Run(context.Background(), set.NewChecker(set.Options{}), h)
		var d struct{ Found map[string]int }
		if err := json.Unmarshal(res.Data, &d); err != nil {
			t.Fatal(err, res.Reason)
		}
		r, ok, err := lostwrites.Measure(context.Background(), h, lostwrites.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if !ok || h.Events[0].Node == "" { // nothing was added or nothing was read
			continue
		}
		if n := d.Found["lost"]; n < r.All.Lost || n > r.All.Lost+unsure {
			t.Fatalf("seed %d: %d lost here, %d there, %d never acknowledged", seed, n, r.All.Lost, unsure)
		}
		lost += r.All.Lost
	}
	if lost == 0 {
		t.Error("nothing was ever lost")
	}
}

// TestStaleReads checks the list of stale reads. A read in progress may lack an
// element, and a lost element makes no read stale.
func TestStaleReads(t *testing.T) {
	for text, want := range map[string]string{
		"1 invoke add 1\n1 ok add 1\n2 invoke read\n2 ok read []\n2 invoke read\n2 ok read []\n3 invoke read\n3 ok read [1,1]": "2 4",
		"2 invoke read\n1 invoke add 1\n1 ok add 1\n2 ok read []\n3 invoke read\n3 ok read [1]":                                "",
		"1 invoke add 1\n1 ok add 1\n1 invoke read\n1 ok read []\n3 invoke read\n3 ok read []":                                 "",
	} {
		res := checker.Run(t.Context(), set.NewChecker(set.Options{}), transcript.Parse(t, text))
		var got struct {
			Reads string `json:"stale_reads"`
		}
		if err := json.Unmarshal(res.Data, &got); err != nil || got.Reads != want {
			t.Errorf("stale reads %q, %v; want %q\n%s", got.Reads, err, want, text)
		}
	}
}
