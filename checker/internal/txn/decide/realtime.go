package decide

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/ranks"
	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
)

// withBarriers returns the history with barriers in place of Calls and Returns.
func (h History) withBarriers() *History {
	if h.Calls == nil {
		return &h
	}
	line := graph.Timeline{First: h.Txns + h.Barriers, Edges: slices.Clip(h.Known)}
	returned, ended := ranks.Ascending(h.Returns), int32(0)
	h.EndedBefore = make([]int32, h.Txns)
	for _, t := range ranks.Ascending(h.Calls) {
		for ; len(returned) > 0 && h.Returns[returned[0]] < h.Calls[t]; returned = returned[1:] {
			line.Complete(returned[0])
			ended = max(ended, returned[0]+1)
		}
		line.Invoke(t)
		h.EndedBefore[t] = ended
	}
	h.Known, h.Barriers, h.Calls, h.Returns = line.Edges, h.Barriers+line.Barriers, nil, nil
	return &h
}
