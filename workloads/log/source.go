package log

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

const (
	consume = `[["poll"]]`
	// Of the polls of a member, one in rejoinEvery is replaced by a new subscription.
	// Of the transactions, one in abortEvery is rolled back.
	rejoinEvery, abortEvery = 50, 5
	longestTxn              = 4
)

// sends returns an operation that sends a new value to each of the keys.
func (w *workload) sends(f string, abort bool, keys ...int) gen.Op {
	var b []byte
	for _, key := range keys {
		w.sent++
		b = fmt.Appendf(b, `,["send",%d,%d]`, key, w.sent)
	}
	if abort {
		b = append(b, `,["abort"]`...)
	}
	b[0] = '['
	return gen.Op{F: f, Value: append(b, ']')}
}

func poll(key int, from int64) gen.Op {
	return gen.Op{F: "poll", Value: fmt.Appendf(nil, `[["poll",%d,%d]]`, key, from)}
}

// source generates the main phase. The workers of a node follow each log together.
type source struct {
	*workload
	rng             *rand.Rand
	next            [][Keys]int64 // by node and key: the offset of the next poll
	polling         map[int]int   // by worker: the key of its poll in flight
	member          map[int]int   // by worker: 1 + the process that has subscribed
	noTxns, noGroup bool
}

func newSource(w *workload, p workloads.Params) *source {
	return &source{workload: w, rng: rand.New(rand.NewPCG(p.Seed, 0)), next: make([][Keys]int64, max(1, p.Nodes)), polling: map[int]int{}, member: map[int]int{}}
}

func (s *source) Next(v gen.View) (gen.Step, gen.Status) {
	if len(v.Free) == 0 {
		return gen.Step{At: history.Forever}, gen.Wait
	}
	w := v.Free[0]
	return gen.Step{Op: s.choose(w, v.Processes[w]), Worker: w}, gen.Ready
}

func (s *source) choose(worker, process int) gen.Op {
	key := s.rng.IntN(Keys)
	switch n := s.rng.IntN(10); {
	case n == 0 && !s.noTxns:
		keys := []int{key}
		for range 1 + s.rng.IntN(longestTxn-1) {
			keys = append(keys, s.rng.IntN(Keys))
		}
		return s.sends("txn", s.rng.IntN(abortEvery) == 0, keys...)
	case n < 5:
		return s.sends("send", false, key)
	case n < 8 || s.noGroup:
		s.polling[worker] = key
		return poll(key, s.next[worker%len(s.next)][key])
	case s.member[worker] != 1+process || s.rng.IntN(rejoinEvery) == 0:
		return gen.Op{F: "subscribe", Value: []byte("null")}
	}
	return gen.Op{F: "poll", Value: []byte(consume)}
}

func (s *source) Observe(worker int, e history.Event) {
	key, polled := s.polling[worker]
	switch {
	case e.Kind == history.Invoke:
	case polled:
		delete(s.polling, worker)
		next := &s.next[worker%len(s.next)][key]
		for _, m := range decodePolled(e, key) {
			*next = max(*next, m[0]+1)
		}
	case e.F == "subscribe" && e.Kind == history.OK:
		s.member[worker] = 1 + e.Process
	case e.NotOffered():
		s.noTxns, s.noGroup = s.noTxns || e.F == "txn", s.noGroup || e.F == "subscribe"
	}
}

// After a call without progress, a worker of the final phase rests for a moment. After
// maxRests such calls in a row, it gives up.
const (
	rest     = 100 * time.Millisecond
	maxRests = 300
)

// final generates the last sends, and then the full reads.
type final struct {
	*workload
	readers int
	last    [Keys]int // by key: the value of the last message, if it was acknowledged
	sending bool
	of      map[int]*progress // by worker
}

// progress is the state of one worker in the final phase.
type progress struct {
	key, value int // of the call in flight; the value is 0 for a poll
	read       int // the number of keys that it has read to the end
	from       int64
	process    int
	rests      int
	wake       time.Duration
}

func (f *final) Next(v gen.View) (gen.Step, gen.Status) {
	unsent := slices.Index(f.last[:], 0)
	status, wake := gen.Done, history.Forever
	for _, w := range v.All[:min(f.readers, len(v.All))] {
		if f.of[w] == nil {
			f.of[w] = &progress{}
		}
		p := f.of[w]
		if p.read == Keys || p.rests == maxRests {
			continue
		}
		status = gen.Wait
		switch {
		case f.sending || !slices.Contains(v.Free, w):
		case p.wake > v.Now:
			wake = min(wake, p.wake)
		case unsent >= 0:
			op := f.sends("send", false, unsent)
			f.sending, p.key, p.value = true, unsent, f.sent
			return gen.Step{Op: op, Worker: w}, gen.Ready
		default:
			if p.process != v.Processes[w] { // a full read is the work of one process
				p.process, p.from = v.Processes[w], 0
			}
			p.key, p.value = p.read, 0
			return gen.Step{Op: poll(p.key, p.from), Worker: w}, gen.Ready
		}
	}
	return gen.Step{At: wake}, status
}

func (f *final) Observe(worker int, e history.Event) {
	p := f.of[worker]
	if p == nil || e.Kind == history.Invoke {
		return
	}
	advanced := false
	if p.value != 0 {
		f.sending, advanced = false, e.Kind == history.OK
		if advanced {
			f.last[p.key] = p.value
		}
	}
	for _, m := range decodePolled(e, p.key) {
		advanced, p.from = advanced || m[0] >= p.from, max(p.from, m[0]+1)
		if m[1] == int64(f.last[p.key]) {
			advanced, p.read, p.from = true, p.read+1, 0
			break
		}
	}
	if advanced {
		p.rests = 0
	} else {
		p.rests, p.wake = p.rests+1, e.Time+rest
	}
}
