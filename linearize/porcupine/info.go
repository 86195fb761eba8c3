package porcupine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/capstan-dev/capstan/linearize/internal/verdict"
)

// LinearizationInfo is what a check found out, for [Visualize].
type LinearizationInfo struct {
	parts          [][]Operation
	partials       [][][]int
	witness, given []Operation
	annotations    []Annotation
}

func newInfo(parts [][]Operation, verdicts []verdict.Verdict) LinearizationInfo {
	var info LinearizationInfo
	for p, v := range verdicts {
		var partials [][]int
		for _, order := range v.Partials {
			ids := make([]int, len(order))
			for k, op := range order {
				ids[k] = int(op)
			}
			if len(ids) > 0 {
				partials = append(partials, ids)
			}
		}
		info.parts, info.partials = append(info.parts, slices.Clone(parts[p])), append(info.partials, partials)
		if v.Witness != nil {
			info.witness, info.given = pick(parts[p], v.Witness), pick(parts[p], v.Given)
		}
	}
	return info
}

func pick[ID int | int32](ops []Operation, ids []ID) []Operation {
	picked := make([]Operation, len(ids))
	for k, id := range ids {
		picked[k] = ops[id]
	}
	return picked
}

// PartialLinearizations returns legal orders for each partition, as positions of
// its operations. A linearizable partition has one, which is complete. Any other
// has, for each operation, the longest order in which the search has had it.
func (li *LinearizationInfo) PartialLinearizations() [][][]int { return li.partials }

// PartialLinearizationsOperations is like
// [LinearizationInfo.PartialLinearizations], but returns the operations.
func (li *LinearizationInfo) PartialLinearizationsOperations() [][][]Operation {
	all := make([][][]Operation, len(li.parts))
	for p, partials := range li.partials {
		all[p] = make([][]Operation, len(partials))
		for k, ids := range partials {
			all[p][k] = pick(li.parts[p], ids)
		}
	}
	return all
}

// Witness returns the proof of a violation that [Check] found. The fields Witness
// and Given of [linearize.Result] explain it.
func (li *LinearizationInfo) Witness() (witness, given []Operation) { return li.witness, li.given }

// AddAnnotations adds annotations to the visualization.
func (li *LinearizationInfo) AddAnnotations(annotations []Annotation) {
	li.annotations = append(li.annotations, annotations...)
}

// Visualize writes a page of HTML that shows a history and its linearizations.
func Visualize(model Model, info LinearizationInfo, output io.Writer) error {
	shown := model
	if model.StepContext != nil {
		shown.StepContext = func(ctx context.Context, state, input, output any) (bool, any) {
			return model.StepContext(ctx, state, input.(numbered).input, output)
		}
	}
	if model.Step != nil {
		shown.Step = func(state, input, output any) (bool, any) { return model.Step(state, input.(numbered).input, output) }
	}
	shown.DescribeOperation = func(input, output any) string {
		if model.DescribeOperation == nil {
			return fmt.Sprintf("%v -> %v", input.(numbered).input, output)
		}
		return model.DescribeOperation(input.(numbered).input, output)
	}
	return porcupine.Visualize(shown, info.retrace(), output)
}

// VisualizePath is like [Visualize], but writes to a file.
func VisualizePath(model Model, info LinearizationInfo, path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(Visualize(model, info, f), f.Close())
}

// numbered is the input of an operation, with a number that no other one has.
type numbered struct {
	number int
	input  any
}

// retrace returns the information in porcupine's own type, which only a check by
// porcupine can fill. The model of this check allows nothing but the known orders,
// so porcupine does not search. Its states are the nodes of a tree of these orders.
func (li *LinearizationInfo) retrace() porcupine.LinearizationInfo {
	type edge struct{ node, number int }
	tree, first := map[edge]int{}, 0
	parts := make([][]Operation, len(li.parts))
	for p, ops := range li.parts {
		for id, o := range ops {
			o.Input, o.Return = numbered{first + id, o.Input}, max(o.Call, o.Return)
			parts[p] = append(parts[p], o)
		}
		for _, ids := range li.partials[p] {
			node := 0
			for _, id := range ids {
				e := edge{node, first + id}
				if tree[e] == 0 {
					tree[e] = len(tree) + 1
				}
				node = tree[e]
			}
		}
		first += len(ops)
	}
	_, info := porcupine.CheckOperationsVerbose(Model{
		Partition: func([]Operation) [][]Operation { return parts },
		Init:      func() any { return 0 },
		Step: func(node, input, _ any) (bool, any) {
			next, ok := tree[edge{node.(int), input.(numbered).number}]
			return ok, next
		},
	}, nil, 0)
	info.AddAnnotations(li.annotations)
	return info
}
