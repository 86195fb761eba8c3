package register

import (
	"fmt"

	"github.com/capstan-dev/capstan/checker/internal/linear/judge"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// translation is a history as transactions of one step. A successful cas reads one
// version and writes another.
type translation struct {
	judge.History
	ops   []Op
	steps []step // by operation
	// The judge does not get these operations: the opaque ones, the crashed ones
	// whose values nobody found, and those whose answer is wrong in every order.
	opaque, wild, wrong []int32
}

type step struct {
	source   int32 // the operation whose value it must find, or must not find if it is opaque; or initial, or none
	version  int32 // what it writes, or 0
	writes   bool
	happened bool
}

// translate returns an error if a value is out of range, or if a value was set
// twice and some operation depends on it.
func (t *translation) translate(ops []Op, init int32, values int) error {
	*t = translation{History: t.History, ops: ops, steps: append(t.steps[:0], make([]step, len(ops))...)}
	if err := t.findSources(init, values); err != nil {
		return err
	}
	writes, reads := 0, 0
	for i := range ops {
		if t.steps[i].writes {
			writes++
		}
		if t.steps[i].source != none {
			reads++
		}
		if !ops[i].Crashed {
			t.markHappened(int32(i))
		}
	}
	t.Reset(1, len(ops), writes, reads)
	for i := range t.steps {
		switch s := &t.steps[i]; {
		case s.happened:
			if txn := t.AddOp(int32(i), ops[i].Call, ops[i].Return); s.writes {
				s.version = t.AddWrite(txn, 0)
			}
		case s.writes:
			t.wild = append(t.wild, int32(i))
		}
	}
	for txn, i := range t.Ops {
		if source := t.steps[i].source; source != none {
			t.AddRead(int32(txn), t.versionOf(source))
		}
	}
	return nil
}

func (t *translation) versionOf(setter int32) int32 {
	if setter == initial {
		return 0
	}
	return t.steps[setter].version
}

// findSources finds out which operations write, and whose value each one needs. A
// cas from a value to itself counts as a read.
func (t *translation) findSources(init int32, values int) error {
	const several = -3
	inRange := func(v int32) bool { return uint(v) < uint(values) }
	if !inRange(init) {
		return fmt.Errorf("the initial value %d is not one of the %d values", init, values)
	}
	slots := ranks.NewSlots(0, int32(values-1), len(t.ops))
	slots.Add(init)
	setters := append(make([]int32, 0, min(values, len(t.ops)+1)), initial) // by slot
	for i := range t.ops {
		o := &t.ops[i]
		v, writes := WrittenValue(o)
		if !writes || o.In.Verb == CAS && o.In.A == v {
			continue
		}
		if !inRange(v) {
			return fmt.Errorf("operation %d has the value %d, which is not one of %d", i, v, values)
		}
		t.steps[i].writes = true
		if slot, added := slots.Add(v); added {
			setters = append(setters, int32(i))
		} else {
			setters[slot] = several
		}
	}
	for i := range t.ops {
		o, s := &t.ops[i], &t.steps[i]
		v, _ := RequiredValue(o)
		s.source = none
		if o.Crashed && !s.writes || failedOnMatch(o) {
			continue
		}
		if slot := slots.Lookup(v); slot >= 0 {
			s.source = setters[slot]
			if s.source == several {
				return fmt.Errorf("value %d is set more than once", v)
			}
		}
	}
	return nil
}

func failedOnMatch(o *Op) bool {
	return o.In.Verb == CAS && !o.Crashed && !o.Out.OK && o.Out.V == o.In.A
}

// markHappened records that a completed operation took effect, and so did the
// crashed operations that led to the value that it found.
func (t *translation) markHappened(i int32) {
	if _, opaque := RequiredValue(&t.ops[i]); opaque {
		t.opaque = append(t.opaque, i)
		return
	}
	for {
		s := &t.steps[i]
		if s.source == none && t.ops[i].In.Verb != Write {
			t.wrong = append(t.wrong, i)
		}
		s.happened = s.writes || s.source != none
		i = s.source
		if i < 0 || !t.ops[i].Crashed || t.steps[i].happened {
			return
		}
	}
}
