package consistency

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/internal/humanize"
)

var placeholder = regexp.MustCompile(`\{\.?-?\d+\}`)

// renderWitness returns the text of a witness. renderWitness replaces {3} by a
// description of operation 3, and {.3} by the same description without the
// process. When the text mentions an operation for the first time, the node and
// the time of the operation follow. If two operations of the witness have the
// same description, the text always adds the node and the time of these
// operations.
func (in *Input) renderWitness(t *trace, v violation) string {
	same := map[string]int{}
	for _, i := range v.ops {
		same[in.opName(t, i)]++
	}
	told := map[int]bool{}
	text := placeholder.ReplaceAllStringFunc(v.template, func(p string) string {
		n, ok := parsePlaceholder(p)
		if !ok {
			return "an operation"
		}
		i := int32(n)
		name := in.opName(t, i)
		if p[1] == '.' {
			name = in.describeOp(t, i)
		}
		if told[n] && same[in.opName(t, i)] < 2 {
			return name
		}
		told[n] = true
		return name + in.whereAndWhen(t, i)
	})
	return text + "."
}

// opName returns a description like "process 4's read of 17".
func (in *Input) opName(t *trace, i int32) string {
	return humanize.Process(int(t.ops[i].Process), "") + "'s " + in.describeOp(t, i)
}

// describeOp returns a description like "read of 17".
func (in *Input) describeOp(t *trace, i int32) string {
	o := &t.ops[i]
	on := ""
	if len(in.keys) > 1 {
		on = " on key " + in.keys[o.Key]
	}
	isCAS := in.h.Events[in.Calls[o.Note][0]].F == "cas"
	switch {
	case !isCAS && o.Set == None:
		return "read of " + in.values.Text(o.See) + on
	case !isCAS:
		return "write of " + in.values.Text(o.Set) + on
	case o.See == None: // the witness does not depend on the value that it found
		return "cas to " + in.values.Text(o.Set) + on
	case o.Set != None:
		return "cas from " + in.values.Text(o.See) + " to " + in.values.Text(o.Set) + on
	case o.See == impossible:
		return "cas" + on
	case slices.ContainsFunc(in.mismatches, func(m step) bool { return m.Note == o.Note }):
		return "failed cas" + on + " that did not find " + in.values.Text(o.See)
	}
	return "failed cas" + on + " that found " + in.values.Text(o.See)
}

// whereAndWhen returns the node and the time of an operation, like "(n2, 12.004
// s)". If the history has no times, it returns the event, like "(n2, event
// 12)".
func (in *Input) whereAndWhen(t *trace, i int32) string {
	o := &t.ops[i]
	e := &in.h.Events[in.Calls[o.Note][0]]
	at := humanize.Time(e.Time)
	if in.timeless {
		at = fmt.Sprintf("event %d", e.Index)
	}
	if e.Node != "" {
		at = humanize.Name(e.Node) + ", " + at
	}
	if o.Crashed {
		at += ", never answered"
	}
	return " (" + at + ")"
}

// parsePlaceholder returns the operation number in a placeholder.
func parsePlaceholder(p string) (n int, ok bool) {
	n, err := strconv.Atoi(strings.Trim(p, "{.}"))
	return n, err == nil && n >= 0
}

// renumberPlaceholder replaces the operation number in a placeholder.
func renumberPlaceholder(p string, ops []int32) string {
	n, ok := parsePlaceholder(p)
	if !ok {
		return p
	}
	return strings.Replace(p, strconv.Itoa(n), fmt.Sprint(ops[n]), 1)
}
