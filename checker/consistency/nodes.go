package consistency

import (
	"slices"
)

// nodeState holds the known facts about one node and one key while judgeNodes
// runs. nodeState covers only operations that have returned.
type nodeState struct {
	read []served // the values that were returned last, at most valuesPerKey
	last int32    // the write through this node that was called last, or -1
}

// served is a value that a node returned. source is the write of the value.
type served struct {
	source int32
	ret    int64 // when the first read that returned it ended
	call   int64 // when the last read that returned it was called
}

// valuesPerKey is the maximum number of values in a nodeState.
const valuesPerKey = 16

// judgeNodes counts the violations of each node. judgeNodes treats all
// operations through one node as if they came from one client. Operation a
// comes before operation b if a returned before b was called.
func (in *Input) judgeNodes(t *trace) []Node {
	nodes := make([]Node, len(in.nodes))
	states := slices.Repeat([]nodeState{{last: -1}}, len(in.nodes)*len(in.keys))
	at := func(o *Op) *nodeState { return &states[int(o.Node)*len(in.keys)+int(o.Key)] }
	var flight []int32 // operations that had not returned when the current one was called
	first := int64(Never)
	for i := range t.ops {
		o := &t.ops[i]
		if first < o.Call {
			first = Never
			flight = slices.DeleteFunc(flight, func(f int32) bool {
				p := &t.ops[f]
				if p.Return >= o.Call {
					first = min(first, p.Return)
					return false
				}
				at(p).recordOp(t, f)
				return true
			})
		}
		n := &nodes[o.Node]
		n.Node, n.Operations = in.nodes[o.Node], n.Operations+1
		if o.Crashed {
			continue
		}
		if t.sawValue(int32(i)) {
			at(o).checkRead(t, int32(i), n)
		}
		flight = append(flight, int32(i))
		first = min(first, o.Return)
	}
	return slices.DeleteFunc(nodes, func(n Node) bool { return n.Node == "" })
}

// checkRead counts the violations that read r shows. It is a violation if the
// value is older than a completed write through the same node. It is also a
// violation if the value is older than a value that the node had already
// returned.
func (s *nodeState) checkRead(t *trace, r int32, n *Node) {
	w := t.writerOf[r]
	own := w >= 0 && t.ops[w].Node == t.ops[r].Node && !t.ops[w].Crashed
	if s.last >= 0 && (w == initial || own && t.ops[w].Return < t.ops[s.last].Call) {
		n.ReadYourWrites++
	}
	mine := s.findServed(w)
	for i := range s.read {
		if other := &s.read[i]; other.source != w && (w == initial || mine != nil && other.call > mine.ret) {
			n.MonotonicReads++
			s.read = s.read[:0]
			return
		}
	}
}

func (s *nodeState) findServed(w int32) *served {
	for i := range s.read {
		if s.read[i].source == w {
			return &s.read[i]
		}
	}
	return nil
}

func (s *nodeState) recordOp(t *trace, i int32) {
	o := &t.ops[i]
	if t.sawValue(i) {
		s.remember(t.writerOf[i], o)
	}
	if t.writer(i) && (s.last < 0 || t.ops[s.last].Call < o.Call) {
		s.last = i
	}
}

func (s *nodeState) remember(w int32, o *Op) {
	if v := s.findServed(w); v != nil {
		v.call = max(v.call, o.Call)
		return
	}
	if len(s.read) == valuesPerKey {
		oldest := 0
		for i := range s.read {
			if s.read[i].call < s.read[oldest].call {
				oldest = i
			}
		}
		s.read = slices.Delete(s.read, oldest, oldest+1)
	}
	s.read = append(s.read, served{w, o.Return, o.Call})
}
