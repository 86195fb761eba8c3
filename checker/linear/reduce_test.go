package linear

import (
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// TestCrashedWriteMayExplainAFailedCAS checks that a crashed write whose value nobody read is
// kept if a cas failed without saying which value it found.
func TestCrashedWriteMayExplainAFailedCAS(t *testing.T) {
	ops := []registerOp{
		{In: register.In{Verb: register.Write, A: 2}, Call: 1, Return: spec.Never, Crashed: true},
		{In: register.In{Verb: register.CAS, A: 1, B: 3}, Out: register.Out{V: register.Opaque}, Call: 2, Return: 3},
	}
	if r := reduceRegister(Options{}, ops, 1, 4); len(r.ops) != 2 {
		t.Errorf("left: %v", r.ops)
	}
	ops[1].Out = register.Out{OK: true}
	if r := reduceRegister(Options{}, ops, 1, 4); len(r.ops) != 1 {
		t.Errorf("left after a successful cas: %v", r.ops)
	}
}
