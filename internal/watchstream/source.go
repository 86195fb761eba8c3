package watchstream

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

const (
	keys = 4
	// A watcher rests between two operations, while its stream goes on. A slow one sometimes rests
	// until the server's buffers are full.
	rest, slowRest = 20 * time.Millisecond, 3 * time.Second
	// These are the average times between two such acts of one watcher, and between two compactions.
	leaveEvery, slowEvery, progressEvery, compactEvery = time.Second, 2 * time.Second, 200 * time.Millisecond, 400 * time.Millisecond
	// maxRewind is how many revisions a watcher goes back at most.
	maxRewind = 300
	// At the end, the source tries lastWrites writes until one is acknowledged. Then each worker watches
	// until it has received that write, or nothing new in maxIdle watches.
	lastWrites, maxIdle = 20, 50
)

// source lets half of the workers of each node write, and the others watch. About half of the watchers keep their
// stream as long as they can. The others sometimes leave it, for an earlier revision or for the watch of another node.
type source struct {
	rng   *rand.Rand
	parts map[string]bool
	nodes int

	written       int
	first, latest int64 // the revisions of acknowledged writes
	lastDelete    int64
	nextCompact   time.Duration
	watchers      map[int]*watcher
}

type watcher struct {
	after                     int64
	restless                  bool
	next, leaves, slows, asks time.Duration
}

func newSource(p workloads.Params, parts map[string]bool) *source {
	return &source{rng: rand.New(rand.NewPCG(p.Seed, 0)), parts: parts, nodes: max(1, p.Nodes), watchers: map[int]*watcher{}}
}

func (s *source) Next(v gen.View) (gen.Step, gen.Status) {
	wake := history.Forever
	for _, worker := range v.Free {
		if !s.isWatcher(worker, len(v.All)) {
			return s.writeOrCompact(worker, v.Now), gen.Ready
		}
		if s.first == 0 { // a cluster may have a long past, so the watchers begin at the first write
			continue
		}
		w := s.watcherOf(worker)
		if w.next <= v.Now {
			return s.watch(worker, w, v), gen.Ready
		}
		wake = min(wake, w.next)
	}
	return gen.Step{At: wake}, gen.Wait
}

func (s *source) isWatcher(worker, workers int) bool {
	if workers < 2*s.nodes {
		return worker%2 == 1
	}
	return (worker/s.nodes)%2 == 1
}

func (s *source) watcherOf(worker int) *watcher {
	if s.watchers[worker] == nil {
		s.watchers[worker] = &watcher{after: max(0, s.first-1), restless: len(s.watchers)%2 == 1}
	}
	return s.watchers[worker]
}

// isDue returns true if the time has come, and then draws the next one.
func (s *source) isDue(at *time.Duration, now, every time.Duration) bool {
	if now < *at {
		return false
	}
	*at = now + time.Duration(s.rng.Int64N(int64(2*every)))
	return true
}

func (s *source) writeOrCompact(worker int, now time.Duration) gen.Step {
	if s.parts[Compaction] && s.latest > 0 && s.isDue(&s.nextCompact, now, compactEvery) {
		at := []int64{s.latest, max(s.first, s.lastDelete), s.recentRevision() + 1}[s.rng.IntN(3)]
		return gen.Step{Op: gen.Op{F: "compact", Value: encode(at)}, Worker: worker}
	}
	n := 1
	if s.parts[Txns] {
		n += s.rng.IntN(keys)
	}
	var w Write
	for _, key := range s.rng.Perm(keys)[:n] {
		if s.parts[Deletes] && s.rng.IntN(5) < 2 {
			w.Delete = append(w.Delete, key)
		} else {
			w.Put = append(w.Put, key)
		}
	}
	return s.write(worker, w)
}

func (s *source) write(worker int, w Write) gen.Step {
	s.written++
	w.ID = s.written
	return gen.Step{Op: gen.Op{F: "write", Value: encode(w)}, Worker: worker}
}

func (s *source) recentRevision() int64 { return max(s.first, s.latest-s.rng.Int64N(maxRewind)) - 1 }

func (s *source) watch(worker int, w *watcher, v gen.View) gen.Step {
	w.next = v.Now + rest
	if s.parts[Slow] && s.isDue(&w.slows, v.Now, slowEvery) {
		w.next += time.Duration(s.rng.Int64N(int64(slowRest)))
		w.slows += w.next - v.Now
	}
	if w.restless && s.isDue(&w.leaves, v.Now, leaveEvery) {
		w.after = s.elsewhere(v.All)
	}
	progress := s.parts[Progress] && s.isDue(&w.asks, v.Now, progressEvery)
	return gen.Step{Op: gen.Op{F: "watch", Value: encode(Watch{After: w.after, Progress: progress})}, Worker: worker}
}

// elsewhere returns where a watcher continues who leaves its stream. To the servers, taking over the revision
// of another watcher is a client that has changed its node. For a node that lags, the revision is in the future.
func (s *source) elsewhere(workers []int) int64 {
	if !s.parts[Moves] || s.rng.IntN(4) == 0 {
		return s.recentRevision()
	}
	if other := s.watchers[workers[s.rng.IntN(len(workers))]]; other != nil {
		return other.after
	}
	return s.latest + s.rng.Int64N(maxRewind)
}

func (s *source) Observe(worker int, e history.Event) {
	var write Write
	var watch Watch
	switch {
	case e.Kind != history.OK:
	case e.F == "write" && json.Unmarshal(e.Value, &write) == nil && len(write.Put)+len(write.Deleted) > 0:
		if s.first == 0 {
			s.first = write.Revision
		}
		s.latest = max(s.latest, write.Revision)
		if len(write.Deleted) > 0 {
			s.lastDelete = write.Revision
		}
	case e.F == "watch" && json.Unmarshal(e.Value, &watch) == nil:
		w := s.watcherOf(worker)
		for _, r := range watch.Responses {
			w.after = r.Advance(w.after)
		}
	}
}

// lastWrite makes writes until one of them is acknowledged.
type lastWrite struct {
	*source
	tries int
	done  bool
}

func (s *lastWrite) Next(v gen.View) (gen.Step, gen.Status) {
	switch {
	case s.done || s.tries == lastWrites:
		return gen.Step{}, gen.Done
	case len(v.Free) < len(v.All):
		return gen.Step{At: history.Forever}, gen.Wait
	}
	s.tries++
	return s.write(v.Free[0], Write{Put: []int{0}}), gen.Ready
}

func (s *lastWrite) Observe(worker int, e history.Event) {
	s.source.Observe(worker, e)
	s.done = s.done || e.Kind == history.OK
}

// lastWatches lets every watcher continue up to the last write. One writer of each node reads
// all that the node still has, and the others rest.
type lastWatches struct {
	*source
	idle map[int]int
}

func (s *lastWatches) Next(v gen.View) (gen.Step, gen.Status) {
	goesOn := func(worker int) bool {
		watches := worker < s.nodes || s.isWatcher(worker, len(v.All))
		return watches && s.watcherOf(worker).after < s.latest && s.idle[worker] < maxIdle
	}
	if i := slices.IndexFunc(v.Free, goesOn); i >= 0 {
		worker := v.Free[i]
		s.idle[worker]++
		return gen.Step{Op: gen.Op{F: "watch", Value: encode(Watch{After: s.watcherOf(worker).after})}, Worker: worker}, gen.Ready
	}
	if slices.ContainsFunc(v.All, goesOn) {
		return gen.Step{At: history.Forever}, gen.Wait
	}
	return gen.Step{}, gen.Done
}

func (s *lastWatches) Observe(worker int, e history.Event) {
	before := s.watcherOf(worker).after
	s.source.Observe(worker, e)
	if s.watcherOf(worker).after > before {
		s.idle[worker] = 0
	}
}
