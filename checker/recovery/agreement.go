package recovery

import (
	"encoding/json"
	"slices"
	"sort"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// keyCalls has the calls of one key, in the order of their invocations.
type keyCalls struct {
	*history.Table
	key     int
	updates []span // all that did not fail
	reads   []span // those that were answered by a known node
	bag     bool   // the key is a set
}

type span struct {
	begin, end time.Duration // for a crashed update, both are the time of its invocation
	call       int
}

func (k *keyCalls) load(key int) {
	k.key, k.updates, k.reads, k.bag = key, k.updates[:0], k.reads[:0], true
	for i := range k.Len(key) {
		p := k.Pair(key, i)
		k.bag = k.bag && (p.F() == "read" || p.F() == "add")
		s := span{p.Invoke.Time, p.Invoke.Time, i}
		if p.Outcome() == history.OK {
			s.end = p.Complete.Time
		}
		switch {
		case p.Outcome() == history.Fail:
		case p.F() != "read":
			k.updates = append(k.updates, s)
		case p.Outcome() == history.OK && p.Invoke.Node != "":
			k.reads = append(k.reads, s)
		}
	}
}

// readsFrom returns the reads that were not invoked before a time.
func (k *keyCalls) readsFrom(t time.Duration) []span {
	return k.reads[sort.Search(len(k.reads), func(i int) bool { return k.reads[i].begin >= t }):]
}

// agreement says on which values the nodes settled, as the package comment defines it.
type agreement struct {
	names   *jsonvalue.Names
	answers []answer
	settled []settledNode // the nodes that were read, by name
	latest  answer        // the read with which the last of them settled
	differ  bool
}

type answer struct {
	value, event int32
	end          time.Duration
}

type settledNode struct {
	node   string
	answer     // the read with which it settled
	last   int // the index of its last answer
}

func (k *keyCalls) agreementOf(reads []span, nodes []string) agreement {
	a := agreement{names: jsonvalue.NewNames()}
	at := map[string]settledNode{}
	for _, r := range reads {
		p := k.Pair(k.key, r.call)
		x := answer{a.names.NumberOf(comparableValue(k.Value(k.key, p.Complete), k.bag)), int32(p.Complete.Index), r.end}
		a.answers = append(a.answers, x)
		if old, known := at[p.Invoke.Node]; known && old.value == x.value && old.end <= x.end {
			x = old.answer
		}
		at[p.Invoke.Node] = settledNode{p.Invoke.Node, x, p.Complete.Index}
	}
	for _, node := range nodes {
		s, known := at[node]
		if !known {
			continue
		}
		a.settled = append(a.settled, s)
		if len(a.settled) == 1 || s.end > a.latest.end {
			a.latest = s.answer
		}
		a.differ = a.differ || s.value != a.settled[0].value
	}
	return a
}

// comparableValue returns a value as text. Equal values get the same text. For
// a set, comparableValue sorts the elements, because reads may return them in
// any order.
func comparableValue(v json.RawMessage, bag bool) json.RawMessage {
	var elements []json.RawMessage
	if !bag || !jsonvalue.Elements(v, func(e json.RawMessage) { elements = append(elements, e) }) {
		return v
	}
	slices.SortFunc(elements, func(a, b json.RawMessage) int { return slices.Compare(a, b) })
	b, err := json.Marshal(elements)
	if err != nil {
		return v
	}
	return b
}
