package consistency

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
	txngraph "github.com/capstan-dev/capstan/checker/internal/txn/graph"
)

// A search gives up after this many dead ends without progress. It begins with
// firstPatience for all keys, so that a hard key cannot use up the time of the others.
const (
	firstPatience = 1 << 8
	briefPatience = 1 << 12
	fullPatience  = 1 << 24
)

var errSearchMemory = errors.New("the search for an order exceeds the memory limit")

// steps returns all operations, sorted by Call.
func (in *Input) steps() []step {
	all := make([]step, 0, len(in.Ops)+len(in.mismatches))
	for _, o := range in.Ops {
		all = append(all, step{Op: o})
	}
	all = append(all, in.mismatches...)
	slices.SortFunc(all, func(a, b step) int { return cmp.Compare(a.Call, b.Call) })
	return all
}

// resolve decides the models again that hold without the ambiguous reads. It chooses a
// write for each of these reads, key by key, and judges the history with this choice.
func (c *classifier) resolve(steps []step, patience int) {
	unrefuted := slices.DeleteFunc(Models(), func(m string) bool { return c.states[m] == refuted })
	if len(unrefuted) == 0 {
		return
	}
	for _, m := range unrefuted {
		c.states[m] = open
		c.why[m] = "not refuted, but some operations do not show which write they saw, and the likely choice does not fit"
	}
	if c.states[Sequential] == refuted {
		patience = firstPatience
	}
	sources := likelySources(steps, c.init)
	err := c.orderKeys(steps, sources, patience)
	c.judgeChoice(steps, sources)
	if err == nil && c.states[Sequential] == open {
		err = c.orderGroups(steps, [][]int32{ranks.Upto(len(steps))}, sources, patience)
		if err == nil {
			c.markHolds(Sequential)
		}
	}
	if err != nil && c.states[Sequential] == open {
		c.recordDecision(Sequential, nil, err)
	}
}

// orderKeys searches for an order of each key alone.
func (c *classifier) orderKeys(steps []step, sources []int32, patience int) error {
	rows := txngraph.NewRows(c.keys, func(add func(int32, int32)) {
		for i := range steps {
			add(steps[i].Key, int32(i))
		}
	})
	var keys [][]int32
	for key := range int32(c.keys) {
		if row := rows.Row(key); len(row) > 0 {
			keys = append(keys, row)
		}
	}
	return c.orderGroups(steps, keys, sources, patience)
}

// orderGroups searches for an order of each group of steps, and updates the sources of
// those that have one. If a group has none, the model sequential is refuted.
func (c *classifier) orderGroups(steps []step, groups [][]int32, sources []int32, patience int) (err error) {
	memory := cmp.Or(c.o.Memory, defaultMemory)
	for limit := firstPatience; limit <= patience && len(groups) > 0; limit <<= 4 {
		var left [][]int32
		for _, group := range groups {
			some := spec.Pick(steps, group)
			order, why := newInterleaving(some, c.init).find(c.ctx, limit, memory)
			if why == nil {
				why = replay(steps, group, spec.Pick(group, order), c.init, sources)
			}
			var unordered []int32
			switch {
			case why == nil || c.states[Sequential] != open:
			case errors.Is(why, errNoOrder):
				unordered = ranks.Upto(len(some))
			case limit == briefPatience:
				unordered = unorderedProcess(c.ctx, some, c.init, memory)
			}
			if unordered != nil {
				c.unordered = shrinkUnordered(c.ctx, some, unordered, c.init, memory)
				c.refuteFrom(Sequential)
			}
			if why != nil {
				left, err = append(left, group), why
			}
		}
		if c.states[Sequential] == refuted || c.ctx.Err() != nil {
			return cmp.Or(err, c.ctx.Err())
		}
		groups = left
	}
	if len(groups) == 0 {
		return nil
	}
	return err
}

// replay verifies an order of a group of steps, and notes which write each step saw.
func replay(steps []step, group, order, init, sources []int32) error {
	latest := map[int32]int32{} // by key: its last write
	waiting := map[int32][]int32{}
	for _, i := range group {
		if o := &steps[i]; !o.Crashed {
			waiting[o.Process] = append(waiting[o.Process], i)
		}
	}
	for _, i := range order {
		o := &steps[i]
		source, written := latest[o.Key]
		if !written {
			source = initial
		}
		next := waiting[o.Process]
		if !o.accepts(valueOf(steps, source, init[o.Key])) || len(next) > 0 && next[0] < i || !o.Crashed && !slices.Contains(next, i) {
			return fmt.Errorf("verify order: operation %d does not fit", i)
		}
		if !o.Crashed {
			waiting[o.Process] = next[1:]
		}
		if o.See != None {
			sources[i] = source
		}
		if o.Set != None {
			latest[o.Key] = i
		}
	}
	for _, left := range waiting {
		if len(left) > 0 {
			return errors.New("verify order: operations are missing")
		}
	}
	return nil
}

func valueOf(steps []step, source, init int32) int32 {
	if source == initial {
		return init
	}
	return steps[source].Set
}

type processKey struct{ process, key int32 }

// likelySources guesses which write each step saw: the one that its process knew last if
// that fits, or else the latest one that fits.
func likelySources(steps []step, init []int32) []int32 {
	byValue, byKey := map[keyValue][]int32{}, map[int32][]int32{}
	for i, o := range steps {
		if o.Set != None {
			byValue[keyValue{o.Key, o.Set}] = append(byValue[keyValue{o.Key, o.Set}], int32(i))
			byKey[o.Key] = append(byKey[o.Key], int32(i))
		}
	}
	known := map[processKey]int32{}
	sources := slices.Repeat([]int32{noRead}, len(steps))
	for i := range steps {
		o := &steps[i]
		last, some := known[processKey{o.Process, o.Key}]
		if !some {
			last = initial
		}
		switch {
		case o.See == None:
		case o.accepts(valueOf(steps, last, init[o.Key])):
			sources[i] = last
		case o.unequal:
			sources[i] = latestFitting(steps, o, byKey[o.Key], init[o.Key])
		default:
			sources[i] = latestFitting(steps, o, byValue[keyValue{o.Key, o.See}], init[o.Key])
		}
		if !o.Crashed && o.Set != None {
			known[processKey{o.Process, o.Key}] = int32(i)
		} else if !o.Crashed && sources[i] != thinAir {
			known[processKey{o.Process, o.Key}] = sources[i]
		}
	}
	return sources
}

// latestFitting returns the last of some writes that began before o returned and has a
// value that o accepts. If there is none, it returns the initial value, or a later write.
func latestFitting(steps []step, o *step, writes []int32, init int32) int32 {
	fits := func(w int32) bool { return o.accepts(steps[w].Set) && &steps[w] != o }
	begun, _ := slices.BinarySearchFunc(writes, o.Return, func(w int32, t int64) int { return cmp.Compare(steps[w].Call, t) })
	for _, w := range slices.Backward(writes[:begun]) {
		if fits(w) {
			return w
		}
	}
	if o.accepts(init) {
		return initial
	}
	for _, w := range writes[begun:] {
		if fits(w) && steps[w].Process != o.Process {
			return w
		}
	}
	return thinAir
}

// judgeChoice gives each write a value of its own, and each read the value of its source.
// The models that allow this history also allow the real one.
func (c *classifier) judgeChoice(steps []step, sources []int32) {
	ops := make([]Op, len(steps))
	nobody := int32(len(steps)) + 1
	for i := range steps {
		ops[i] = steps[i].Op
		if ops[i].Set != None {
			ops[i].Set = int32(i) + 1
		}
		switch source := sources[i]; source {
		case noRead:
		case initial:
			ops[i].See = 0
		case thinAir:
			ops[i].See = nobody
		default:
			ops[i].See = source + 1
		}
	}
	chosen, err := decideModels(c.ctx, ops, make([]int32, c.keys), Options{Memory: c.o.Memory})
	if err != nil {
		return
	}
	for _, m := range Models() {
		if chosen.states[m] == holds {
			c.markHolds(m)
		}
	}
}
