// Package register translates the history of a register for the judge of
// transactions, and explains what the judge finds. The operations are read, write
// and compare-and-set (cas). A value that somebody found must be written only
// once, so that it is known which operation set it.
//
// An opaque operation is a failed cas that does not report the value that it
// found. It cannot be translated, so the general search finds its place.
package register

import "github.com/capstan-dev/capstan/checker/internal/linear/spec"

// Verb is the kind of an operation.
type Verb uint8

// CAS is a compare-and-set. Comments call it cas.
const (
	Read Verb = iota
	Write
	CAS
)

// Opaque is the value of Out.V for a failed cas that does not report the value
// that it found.
const Opaque = -1

// In is the input of an operation: a read, a write of A, or a cas from
// A to B. Values are numbers from 0.
type In struct {
	Verb Verb
	A, B int32
}

// Out is the answer to an operation. V is the value that a read or a
// failed cas found, or Opaque. OK is true if a cas succeeded.
type Out struct {
	V  int32
	OK bool
}

// Op is one operation on one register.
type Op = spec.Op[In, Out]

// Model returns a register that initially holds init. Values may repeat.
func Model(init int32) spec.Model[int32, In, Out] {
	return spec.Model[int32, In, Out]{
		Name: "register",
		Init: init,
		Step: transition,
		Outs: func(s int32, in In) []Out {
			switch {
			case in.Verb == Read:
				return []Out{{V: s}}
			case in.Verb == CAS && s != in.A:
				return []Out{{V: s}, {V: Opaque}}
			case in.Verb == CAS:
				return []Out{{OK: true}}
			}
			return []Out{{}}
		},
		Pure: func(in In, out Out) bool {
			return in.Verb == Read || in.Verb == CAS && (!out.OK || in.A == in.B)
		},
		Equal: spec.Same[int32],
		Hash:  func(s int32) uint64 { return (uint64(uint32(s)) + 1) * 0x9e3779b97f4a7c15 },
		Object: func() func(In, Out) bool {
			r := register{held: init}
			return r.apply
		},
	}
}

func transition(s int32, in In, out Out) (int32, bool) {
	switch in.Verb {
	case Read:
		return s, out.V == s
	case Write:
		return in.A, true
	}
	if out.OK {
		return in.B, s == in.A
	}
	return s, s != in.A && (out.V == s || out.V == Opaque)
}

// register is a second implementation of the register, which spec.Verify uses.
type register struct{ held int32 }

func (r *register) apply(in In, out Out) bool {
	if in.Verb == Read {
		return r.held == out.V
	}
	if in.Verb == Write {
		r.held = in.A
		return true
	}
	found := r.held == in.A
	switch {
	case found:
		r.held = in.B
		return out.OK
	case out.OK:
		return false
	}
	return out.V == Opaque || out.V == r.held
}

// RequiredValue returns the value that an operation must find, or -1. If `other`
// is true, the operation is opaque, and must find a value other than v.
func RequiredValue(o *Op) (v int32, other bool) {
	switch {
	case o.In.Verb == Write || o.Crashed && o.In.Verb == Read:
		return none, false
	case o.In.Verb == Read:
		return o.Out.V, false
	case o.Crashed || o.Out.OK:
		return o.In.A, false
	case o.Out.V == Opaque:
		return o.In.A, true
	}
	return o.Out.V, false
}

// WrittenValue returns the value that an operation sets if it takes effect.
func WrittenValue(o *Op) (v int32, ok bool) {
	switch {
	case o.In.Verb == Write:
		return o.In.A, true
	case o.In.Verb == CAS && (o.Crashed || o.Out.OK):
		return o.In.B, true
	}
	return none, false
}

// Blind turns a cas into a write of its new value. If the cas is legal at some
// place in the order, this write is legal there too.
func Blind(o Op) Op {
	if o.In.Verb == CAS {
		o.In = In{Verb: Write, A: o.In.B}
		o.Out = Out{}
	}
	return o
}

const (
	none    = -1 // no operation, no value
	initial = -2 // stands for the operation that set the initial value
)
