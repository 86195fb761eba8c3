package consistency

import (
	"context"
	"slices"
)

// maxShrink is the maximum number of operations in a witness that shrinkWitness
// accepts.
const maxShrink = 60

// shrinkWitness removes operations from a witness, one or two at a time, as
// long as the rest still refutes the model by itself. shrinkWitness also writes
// a new text for the smaller witness.
func (t *trace) shrinkWitness(v violation, init []int32) violation {
	if len(v.ops) > maxShrink || t.thinAirRead >= 0 {
		return v
	}
	ops, told := v.ops, violation{}
	try := func(leave ...int32) bool {
		left := slices.DeleteFunc(slices.Clone(ops), func(i int32) bool { return slices.Contains(leave, i) })
		found, ok := t.judgeAlone(context.Background(), left, init, 0)[v.model]
		if ok {
			told, ops = found, found.ops
		}
		return ok
	}
	if !try() {
		return v
	}
	for again := true; again; {
		again = false
		for _, i := range slices.Clone(ops) {
			if slices.Contains(ops, i) && try(i) {
				again = true
			}
		}
		for _, i := range slices.Clone(ops) { // remove a write together with its only reader
			if r := t.onlyReader(i, ops); r >= 0 && slices.Contains(ops, i) && try(i, r) {
				again = true
			}
		}
	}
	return told
}

// onlyReader returns the operation in ops that read the value of write w.
// onlyReader returns -1 if no operation or several operations read this value.
func (t *trace) onlyReader(w int32, ops []int32) int32 {
	only := int32(-1)
	for _, r := range ops {
		if r != w && t.writerOf[r] == w {
			if only >= 0 {
				return -1
			}
			only = r
		}
	}
	return only
}

// judgeAlone judges some operations as if the history had no others, and returns
// the violations by model. It returns none if the operations contain a read of a
// value without the write of this value.
func (t *trace) judgeAlone(ctx context.Context, ops, init []int32, memory int64) map[string]violation {
	keys, values := map[int32]int32{}, map[int32]int32{None: None}
	number := func(names map[int32]int32, n, first int32) int32 {
		id, known := names[n]
		if !known {
			id = int32(len(names)) - first
			names[n] = id
		}
		return id
	}
	var sub []Op
	var starts []int32
	for _, i := range ops {
		o := t.ops[i]
		if t.writerOf[i] == noRead { // also if the value was written several times
			o.See = None
		}
		key := o.Key
		o.Key = number(keys, key, 0)
		if int(o.Key) == len(starts) {
			starts = append(starts, number(values, init[key], 1))
		}
		o.See, o.Set = number(values, o.See, 1), number(values, o.Set, 1)
		sub = append(sub, o)
	}
	c, err := decideModels(ctx, sub, starts, Options{Memory: memory})
	if err != nil || c.t.thinAirRead >= 0 || len(c.t.ops) != len(sub) || c.t.ambiguous > 0 {
		return nil
	}
	for model, v := range c.found {
		v.ops = slices.Clone(v.ops)
		for n, i := range v.ops {
			v.ops[n] = ops[i]
		}
		v.accused = ops[v.accused]
		v.template = placeholder.ReplaceAllStringFunc(v.template, func(p string) string { return renumberPlaceholder(p, ops) })
		c.found[model] = v
	}
	return c.found
}
