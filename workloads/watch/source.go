package watch

import (
	"encoding/json"
	"slices"
	"strconv"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads/gen"
)

const (
	// At the end, the source tries at most lastWrites writes until one is
	// acknowledged. Then each worker watches at most maxWatches times until it
	// receives that write.
	lastWrites, maxWatches = 20, 100
)

// watchers generates watches, and writes of 1, 2, 3, ... Each watch
// continues where the last watch of the same worker ended.
type watchers struct {
	nodes   int
	written int           // the last written value
	next    map[int]int64 // for each worker, the revision from which its next watch begins
}

func (s *watchers) Next(v gen.View) (gen.Step, gen.Status) {
	if len(v.Free) == 0 {
		return gen.Step{At: history.Forever}, gen.Wait
	}
	w := v.Free[0]
	if s.isWatcher(w, len(v.All)) {
		return s.watch(w), gen.Ready
	}
	return s.write(w), gen.Ready
}

// isWatcher reports whether a worker watches. If there are enough workers, each
// node has some workers that watch and some workers that write.
func (s *watchers) isWatcher(worker, workers int) bool {
	if workers < 2*s.nodes {
		return worker%2 == 1
	}
	return (worker/s.nodes)%2 == 1
}

func (s *watchers) write(worker int) gen.Step {
	s.written++
	return gen.Step{Op: gen.Op{F: "write", Value: strconv.AppendInt(nil, int64(s.written), 10)}, Worker: worker}
}

func (s *watchers) watch(worker int) gen.Step {
	return gen.Step{Op: gen.Op{F: "watch", Value: strconv.AppendInt(nil, s.next[worker], 10)}, Worker: worker}
}

func (s *watchers) Observe(worker int, e history.Event) { s.recordWatch(worker, e) }

// recordWatch returns the values from the answer to a watch. The worker's next
// watch begins at the revision in this answer.
func (s *watchers) recordWatch(worker int, e history.Event) (values []int) {
	var t Result
	if e.Kind != history.OK || e.F != "watch" || json.Unmarshal(e.Value, &t) != nil {
		return nil
	}
	s.next[worker] = max(s.next[worker], t.Revision)
	return t.Values
}

// The source lastWrite makes writes until one of them is acknowledged.
type lastWrite struct {
	*watchers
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
	return s.write(v.Free[0]), gen.Ready
}

func (s *lastWrite) Observe(_ int, e history.Event) { s.done = s.done || e.Kind == history.OK }

// lastWatches lets every worker watch until it has received the last write.
type lastWatches struct {
	*watchers
	asked map[int]int
	told  map[int]bool
}

func (s *lastWatches) Next(v gen.View) (gen.Step, gen.Status) {
	for _, w := range v.Free {
		if !s.finished(w) {
			s.asked[w]++
			return s.watch(w), gen.Ready
		}
	}
	if slices.ContainsFunc(v.All, func(w int) bool { return !s.finished(w) }) {
		return gen.Step{At: history.Forever}, gen.Wait
	}
	return gen.Step{}, gen.Done
}

func (s *lastWatches) finished(w int) bool { return s.told[w] || s.asked[w] >= maxWatches }

func (s *lastWatches) Observe(worker int, e history.Event) {
	if slices.Contains(s.watchers.recordWatch(worker, e), s.written) {
		s.told[worker] = true
	}
}
