package consistency

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// lacksOrder reports whether some of the steps are enough to show that there is no order.
func lacksOrder(ctx context.Context, steps []step, kept, init []int32, memory int64) bool {
	part := withSources(steps, kept, true)
	_, err := newInterleaving(part, init).attempt(ctx, part[len(part)-1].Call-part[0].Call, briefPatience, memory)
	return errors.Is(err, errNoOrder)
}

// unorderedProcess returns the steps of a process whose answers are impossible whatever the others
// have seen, or nil. One process has few orders, so this finds violations that the whole search cannot reach.
func unorderedProcess(ctx context.Context, steps []step, init []int32, memory int64) []int32 {
	byProcess := map[int32][]int32{}
	for i := range steps {
		byProcess[steps[i].Process] = append(byProcess[steps[i].Process], int32(i))
	}
	for _, p := range slices.Sorted(maps.Keys(byProcess)) {
		if ctx.Err() == nil && lacksOrder(ctx, steps, byProcess[p], init, memory) {
			return byProcess[p]
		}
	}
	return nil
}

// shrinkUnordered returns few steps that have no sequential order, out of the kept ones, which
// have none. It leaves out ever smaller parts, the last ones first.
func shrinkUnordered(ctx context.Context, steps []step, kept, init []int32, memory int64) []step {
	const mostProbes = 2000
	probes := 0
	for size := (len(kept) + 1) / 2; size > 0; size /= 2 {
		for end := len(kept); end > 0 && probes < mostProbes && ctx.Err() == nil; end -= size {
			fewer := slices.Concat(kept[:max(end-size, 0)], kept[end:])
			probes++
			if len(fewer) > 0 && lacksOrder(ctx, steps, fewer, init, memory) {
				kept = fewer
			}
		}
	}
	return withSources(steps, kept, false)
}

// withSources returns the kept steps, and the writes that they can have seen. A cas among
// these writes loses its condition.
//
// In a probe, the added writes are optional. So if a probe has no order, the whole history has
// none. A witness, which is no probe, stays short: it adds the writes of a value only if they are few.
func withSources(steps []step, kept []int32, probe bool) []step {
	replaced, next := make([]int32, len(steps)), map[processKey]int32{}
	for i, o := range slices.Backward(steps) {
		replaced[i] = int32(len(steps))
		if o.Set == None || o.Crashed {
			continue
		}
		if later, some := next[processKey{o.Process, o.Key}]; some {
			replaced[i] = later
		}
		next[processKey{o.Process, o.Key}] = int32(i)
	}
	isKept := make([]bool, len(steps))
	readers := map[keyValue][]int32{} // under None: those that accept many values
	for _, i := range kept {
		isKept[i] = true
		if o := &steps[i]; o.unequal {
			readers[keyValue{o.Key, None}] = append(readers[keyValue{o.Key, None}], i)
		} else if o.See != None {
			readers[keyValue{o.Key, o.See}] = append(readers[keyValue{o.Key, o.See}], i)
		}
	}
	const mostShown = 4 // writes of one value
	writes := map[keyValue]int{}
	for _, w := range steps {
		writes[keyValue{w.Key, w.Set}]++
	}
	var part []step
	for i, w := range steps {
		canSee := func(r int32) bool {
			o := &steps[r]
			hidden := o.Process == w.Process && (replaced[i] < r || int32(i) > r && !o.Crashed)
			return o.accepts(w.Set) && !hidden
		}
		seenBy := func(value int32) bool { return slices.ContainsFunc(readers[keyValue{w.Key, value}], canSee) }
		switch {
		case isKept[i]:
			part = append(part, w)
		case w.Set == None, !probe && writes[keyValue{w.Key, w.Set}] > mostShown:
		case seenBy(w.Set), probe && seenBy(None):
			w.See, w.Crashed = None, w.Crashed || probe
			part = append(part, w)
		}
	}
	return part
}

// withoutOrder returns the violation of steps that have no order, with a trace that only
// serves to describe them.
func withoutOrder(steps []step) (*trace, violation) {
	const mostNamed = 24
	t := &trace{}
	var told []string // by process
	processes := numbering[int32]{}
	for i, o := range steps {
		t.ops = append(t.ops, o.Op)
		if i >= mostNamed {
			continue
		}
		if p, isNew := processes.of(o.Process); isNew {
			told = append(told, fmt.Sprintf("{%d}", i))
		} else {
			told[p] += fmt.Sprintf(", then its {.%d}", i)
		}
	}
	if len(steps) > mostNamed {
		told = append(told, fmt.Sprintf("and %d more", len(steps)-mostNamed))
	}
	return t, newViolation(Sequential, int32(len(steps)-1), ranks.Upto(len(steps)),
		"%s. No order of these operations explains their results, whichever other writes come between them", strings.Join(told, "; "))
}
