package txnlog

import "slices"

// Subset returns a log with only some of the transactions. txns lists the
// numbers of these transactions, in ascending order.
func Subset(l *Log, txns []int32) *Log {
	var events []int32
	for _, t := range txns {
		events = append(events, l.Txns[t].Invoke, l.Txns[t].Complete)
	}
	events = slices.DeleteFunc(events, func(at int32) bool { return at == Never })
	slices.Sort(events)
	position := func(old int32) int32 {
		if at, ok := slices.BinarySearch(events, old); ok {
			return int32(at)
		}
		return Never
	}
	b := &builder{named: map[string]int32{}, log: Log{Texts: l.Texts, Nodes: l.Nodes, Sets: l.Sets, Initial: l.Initial, Events: len(events)}}
	for _, t := range txns {
		x := l.Txns[t]
		x.Invoke, x.Complete, x.First = position(x.Invoke), position(x.Complete), int32(len(b.log.Mops))
		for _, m := range l.MopsOf(t) {
			list := l.Elements(m)
			if m.Fun != Predicate {
				m.Key = b.namedKey([]byte(l.Keys[m.Key]))
			}
			if m.Fun == List || m.Fun == Odd {
				b.addList(&m, list)
			}
			b.log.Mops = append(b.log.Mops, m)
		}
		x.Last = int32(len(b.log.Mops))
		b.log.Txns = append(b.log.Txns, x)
	}
	return b.buildLog()
}
