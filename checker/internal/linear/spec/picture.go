package spec

import (
	"bytes"
	"html"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"
)

// Labels are the texts of a picture.
type Labels[S any] struct {
	// Op returns the text of an operation, the text for its tooltip, and its process.
	Op    func(i int) (text, details string, process int)
	State func(S) string
}

// Picture returns porcupine's own page about operations that have no linearization. It
// returns nil if porcupine does not find that out within the budget.
func Picture[S, In, Out any](m Model[S, In, Out], ops []Op[In, Out], b Budget, labels Labels[S]) []byte {
	model, history := forPorcupine(m, ops)
	texts := map[*Op[In, Out]]string{nil: "end of the history"}
	lanes := map[int]int{} // by process
	next := 0
	for i := range history {
		o := &history[i]
		process := -1
		if i < len(ops) {
			var details string
			texts[&ops[i]], details, process = labels.Op(i)
			o.Metadata = html.EscapeString(details) // the page inserts it as HTML
		}
		if _, known := lanes[process]; !known {
			lanes[process] = next
			next++
		}
		o.ClientId = lanes[process]
		if o.Return == Never { // it fills the rest of its lane
			delete(lanes, process)
		}
	}
	meter := newMeter(b, len(ops))
	result, info := porcupine.CheckOperationsVerbose(meter.limit(model), history, 0)
	if meter.outcome(result) != Illegal {
		return nil
	}
	for _, partials := range info.PartialLinearizations() { // they come from a map
		slices.SortFunc(partials, slices.Compare)
	}
	model.DescribeOperation = func(input, _ any) string { return texts[input.(*Op[In, Out])] }
	model.DescribeState = func(state any) string { return html.EscapeString(describeState(state, labels.State)) }
	var page bytes.Buffer
	if porcupine.Visualize(model, info, &page) != nil {
		return nil
	}
	return page.Bytes()
}

// describeState describes a state of the models of forPorcupine.
func describeState[S any](state any, describe func(S) string) string {
	switch s := state.(type) {
	case []any:
		var all []string
		for _, possible := range s {
			all = append(all, describeState(possible, describe))
		}
		return strings.Join(all, " or ")
	case S:
		return describe(s)
	}
	return "the history has ended"
}
