package linear

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/failedcas"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

type (
	registerOp     = spec.Op[register.In, register.Out]
	registerObject = object[int32, register.In, register.Out]
)

// requiredValue returns the value that o must find in the register, and whether
// there is one.
func requiredValue(o *registerOp) (int32, bool) {
	v, opaque := register.RequiredValue(o)
	return v, v >= 0 && !opaque
}

func isCAS(o *registerOp) bool {
	return o.In.Verb == register.CAS && (o.Crashed || o.Out.OK)
}

func isOpaque(o *registerOp) bool {
	_, opaque := register.RequiredValue(o)
	return opaque
}

// openRegister returns a function that decodes the calls of a register. If
// withCAS is true, the register has compare-and-set.
func openRegister(withCAS bool) func(*keyCalls) (problem, error) {
	return func(k *keyCalls) (problem, error) {
		values := k.spare.values.Reset(k.Len(k.key) / 2)
		init := values.NumberOf(k.o.Init)
		ops, at, err := decodeCalls(k, func(c call) (register.In, register.Out, bool, error) {
			return k.decodeRegisterCall(c, values, withCAS)
		})
		if err != nil {
			return nil, err
		}
		n := values.Len()
		x := &registerObject{
			calls: k, model: register.Model(init), ops: ops, at: at, values: values, named: "zones", state: values.Text,
			special: func(ops []registerOp, b spec.Budget) spec.Finding[register.Out] {
				f := k.spare.register.Decide(ops, init, n, b)
				if f.Outcome == spec.Inapplicable { // the text of f.Why contains internal numbers of values
					f.Why = "a value is set more than once, and seen"
				}
				return f
			},
			refute: func(b spec.Budget) []spec.Conflict { return k.spare.register.Refute(ops, init, n, b) },
			needs:  register.Needs,
			reduce: func(x *registerObject, ops []registerOp) reduction[register.In, register.Out] {
				return reduceRegister(k.o, ops, init, n)
			},
			relax: relaxCAS,
			tell: func(x *registerObject, c *candidate[register.In, register.Out], base describer, show []shownOp) (string, []shownOp) {
				t := newRegisterDescriber(x, c, base, show)
				t.values, t.init = values, init
				c.suffix = t.relaxedNote()
				return t.explainWitness(), t.support
			},
		}
		return x, nil
	}
}

// decodeRegisterCall decodes a call of a register. If the call can be ignored,
// `use` is false.
func (k *keyCalls) decodeRegisterCall(c call, values *jsonvalue.Names, withCAS bool) (in register.In, out register.Out, use bool, err error) {
	switch {
	case c.Invoke.F == "read":
		if !c.acknowledged() {
			return in, out, false, nil
		}
		out.V = values.NumberOf(c.out)
		return in, out, out.V != 0 || !k.nilSaysNothing(), nil
	case c.Invoke.F == "write":
		in = register.In{Verb: register.Write, A: values.NumberOf(c.in)}
		return in, out, !c.failed(), nil
	case c.Invoke.F == "cas" && withCAS:
		return k.decodeCAS(c, values)
	case withCAS:
		return in, out, false, k.unknownOpError(c, "read", "write", "cas")
	}
	return in, out, false, k.unknownOpError(c, "read", "write")
}

// nilSaysNothing reports whether reads of null are ignored.
func (k *keyCalls) nilSaysNothing() bool {
	return k.o.Nil == NilWildcard || k.o.Nil == "" && len(k.o.Init) > 0
}

func (k *keyCalls) decodeCAS(c call, values *jsonvalue.Names) (in register.In, out register.Out, use bool, err error) {
	old, new, ok := history.SplitPair(c.in)
	if !ok {
		return in, out, false, c.argumentError("[old, new]")
	}
	in = register.In{Verb: register.CAS, A: values.NumberOf(old), B: values.NumberOf(new)}
	if !c.failed() {
		return in, register.Out{OK: true}, true, nil
	}
	proof := failedcas.Rule(k.o.FailedCAS).Read(c.Complete, c.in, c.out)
	out.V = register.Opaque
	if proof.Found != nil {
		out.V = values.NumberOf(proof.Found)
	}
	return in, out, proof.Mismatch, nil
}

// relaxCAS turns a successful cas into a write of its new value.
func relaxCAS(o registerOp) (registerOp, bool) {
	if !isCAS(&o) {
		return o, false
	}
	return register.Blind(o), true
}

// reduceRegister removes or shortens crashed operations, without changing the
// verdict.
//
// reduceRegister removes a crashed write or cas if no other operation finds its
// value. Even if such an operation took effect, the next operation that depends
// on the state is a write. So the order without the crashed operation is legal
// too. Perhaps only a removed cas had found the value of another crashed write.
// Then this write can be removed too, so reduceRegister repeats the removal
// until nothing changes. There is one exception: if a cas failed without
// reporting the value that it found, a crashed write may be the reason for this
// failure, so the crashed write must stay.
//
// reduceRegister shortens a crashed write or cas if a completed operation found
// its value. This value must not be the initial value, and no other operation
// may set it. These conditions prove that the crashed operation took effect
// before the completed operation returned. So the crashed operation counts as
// an operation that returned at that time. If the crashed operation is a cas,
// the value that it found was also set by that time.
func reduceRegister(o Options, ops []registerOp, init int32, values int) reduction[register.In, register.Out] {
	r := registerReduction{init: init}
	r.ops = ops
	if !slices.ContainsFunc(ops, func(o registerOp) bool { return o.Crashed }) {
		return r.reduction
	}
	r.ops = slices.Clone(ops)
	r.origin = make([]int32, len(ops))
	for i := range r.origin {
		r.origin[i] = int32(i)
	}
	if !o.skipsStep(StepDrop) && !slices.ContainsFunc(ops, func(o registerOp) bool { return isOpaque(&o) }) {
		r.dropUnseen(make([]int32, values))
	}
	if !o.skipsStep(StepTruncate) {
		r.truncateObserved(make([]int32, values))
	}
	return r.reduction
}

type registerReduction struct {
	reduction[register.In, register.Out]
	init int32
}

func (r *registerReduction) dropUnseen(seen []int32) {
	for i := range r.ops {
		if v, ok := requiredValue(&r.ops[i]); ok {
			seen[v]++
		}
	}
	for again := true; again; {
		again = false
		n := 0
		for i, o := range r.ops {
			if o.Crashed && (seen[crashedWriteValue(&o)] == 0 || isCAS(&o) && o.In.A == o.In.B) {
				if isCAS(&o) {
					seen[o.In.A]--
					again = true
				}
				r.steps.dropped++
				continue
			}
			r.ops[n], r.origin[n] = o, r.origin[i]
			n++
		}
		r.ops, r.origin = r.ops[:n], r.origin[:n]
	}
}

// crashedWriteValue returns the value that a crashed write or cas sets.
func crashedWriteValue(o *registerOp) int32 {
	v, _ := register.WrittenValue(o)
	return v
}

// truncateObserved shortens each crashed operation whose value was found. After
// this, the crashed operation counts as completed: it ends when the first
// operation that found its value returned. If the crashed operation is a cas,
// its new end may shorten another crashed operation: the one that set the value
// which the cas found.
func (r *registerReduction) truncateObserved(setters []int32) {
	setters[r.init]++
	for i := range r.ops {
		if v, ok := register.WrittenValue(&r.ops[i]); ok {
			setters[v]++
		}
	}
	setter := map[int32]int{} // by value: the only operation that sets it, if that one crashed
	var work []int
	for i := range r.ops {
		if !r.ops[i].Crashed {
			work = append(work, i)
		} else if v := crashedWriteValue(&r.ops[i]); setters[v] == 1 {
			setter[v] = i
		} else {
			r.steps.ambiguous++
		}
	}
	for len(work) > 0 {
		o := r.ops[work[len(work)-1]]
		work = work[:len(work)-1]
		v, ok := requiredValue(&o)
		i, only := setter[v]
		if !ok || !only || o.Return >= r.ops[i].Return {
			continue
		}
		if r.ops[i].Crashed {
			r.ops[i].Crashed, r.ops[i].Out.OK = false, r.ops[i].In.Verb == register.CAS
			r.steps.truncated++
		}
		// If the value was found before the operation was called, the history
		// is illegal. The shortened history must be illegal too.
		r.ops[i].Return = max(o.Return, r.ops[i].Call)
		work = append(work, i)
	}
}
