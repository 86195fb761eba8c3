package health

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// readsOfKey has what each node answered to the same read, after the last update and the last fault.
type readsOfKey map[string]*replica

type replica struct {
	value json.RawMessage
	// first is the first read that returned the value, and last the latest one.
	first, last call
	// seen has all values so far, and grew says when the last of them was new. A node
	// that goes back and forth between the same values does not catch up.
	seen []json.RawMessage
	grew time.Duration
}

func (w *Watch) addRead(c call, e *history.Event) {
	if e.F == "read" && e.Kind == history.Fail { // a former primary no longer stands by its old answer
		delete(w.reads[string(c.asked)], c.node)
	}
	if e.F != "read" || e.Kind != history.OK || c.From < w.lastChange || !w.isCalm(c.From) {
		return
	}
	key := string(c.asked)
	if w.reads[key] == nil {
		w.reads[key] = readsOfKey{}
	}
	r := w.reads[key][c.node]
	if r == nil {
		r = &replica{}
		w.reads[key][c.node] = r
	}
	same := func(v json.RawMessage) bool { return bytes.Equal(v, e.Value) }
	if !slices.ContainsFunc(r.seen, same) {
		r.seen, r.grew = append(r.seen, e.Value), c.To
	}
	if !same(r.value) {
		r.value, r.first = e.Value, c
	}
	r.last = c
}

// Divergence is the keys for which the latest reads of two nodes differ.
type Divergence struct {
	// Still is the period in which no node returned anything new, until a pair was last seen to differ.
	Still Span
	pairs [][2]replica // one for each key
}

// Divergence returns false if the nodes agree that were read after the end of the load.
func (w *Watch) Divergence(load time.Duration) (d Divergence, differ bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(w.reads)) {
		var replicas []replica
		for _, r := range w.reads[key] {
			if r.last.From >= load {
				replicas, d.Still.From = append(replicas, *r), max(d.Still.From, r.grew)
			}
		}
		slices.SortFunc(replicas, func(a, b replica) int { return b.last.invoke - a.last.invoke })
		other := slices.IndexFunc(replicas, func(r replica) bool { return !bytes.Equal(r.value, replicas[0].value) })
		if other > 0 {
			d.pairs = append(d.pairs, [2]replica{replicas[other], replicas[0]})
			d.Still.To = max(d.Still.To, replicas[other].last.From)
		}
	}
	d.Still.To = max(d.Still.From, d.Still.To)
	return d, len(d.pairs) > 0
}

// maxWitnesses limits the witnesses of one result.
const maxWitnesses = 5

// agreement finds nodes that keep returning different values, although nobody writes and no fault is left.
func (c check) agreement() checker.Result {
	d, differ := c.watch.Divergence(c.Info.Load)
	h := c.Info.Health
	if !differ || !h.Compared || c.lastingFault() != "" {
		return checker.Result{}
	}
	if why := cmp.Or(h.Operator, c.tooShort(d.Still)); why != "" {
		return doubt("agreement", "the replicas still differed at the end, unchanged for %s, but %s", seconds(d.Still.Length()), why)
	}
	result := checker.Result{Name: "agreement", Verdict: checker.Invalid}
	for _, pair := range d.pairs {
		if len(result.Anomalies) < maxWitnesses && c.tooShort(Span{d.Still.From, pair[0].last.From}) == "" {
			result.Anomalies = append(result.Anomalies, c.witnessOfPair(pair[0], pair[1]))
		}
	}
	keys := ""
	if len(c.watch.reads) > 1 {
		keys = fmt.Sprintf(" in %s of %s", humanize.Number(len(d.pairs)), humanize.Count(len(c.watch.reads), "key"))
	}
	result.Reason = "the replicas differ for good" + keys
	return result
}

func (c check) witnessOfPair(a, b replica) checker.Anomaly {
	if b.last.node < a.last.node {
		a, b = b, a
	}
	text := fmt.Sprintf("%s, from %s to %s. Nobody wrote after %s. %s", describeDifference(a, b),
		humanize.PreciseTime(max(a.first.To, b.first.To), 1), humanize.PreciseTime(min(a.last.From, b.last.From), 1),
		humanize.PreciseTime(c.watch.lastChange, 1), c.setting())
	return checker.Anomaly{Kind: "no-convergence", Events: eventsOf(a.first, b.first, a.last, b.last), Text: text}
}

// describeDifference quotes short values. Of long lists, it names what only one node has.
func describeDifference(a, b replica) string {
	const short = 60
	var x, y []json.RawMessage
	isList := json.Unmarshal(a.value, &x) == nil && json.Unmarshal(b.value, &y) == nil
	var parts []string
	if isList && max(len(a.value), len(b.value)) > short {
		parts = slices.Concat(describeLack(a.last.node, x, b.last.node, y), describeLack(b.last.node, y, a.last.node, x))
	}
	if len(parts) == 0 {
		return fmt.Sprintf("%s returned %.*s and %s returned %.*s", a.last.node, short, a.value, b.last.node, short, b.value)
	}
	return strings.Join(parts, ", and ")
}

func describeLack(node string, has []json.RawMessage, other string, wanted []json.RawMessage) []string {
	present := map[string]bool{}
	for _, e := range has {
		present[string(e)] = true
	}
	lacks := slices.DeleteFunc(slices.Clone(wanted), func(e json.RawMessage) bool { return present[string(e)] })
	if len(lacks) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s lacked %s that %s returned, like %.20s", node, humanize.Count(len(lacks), "element"), other, lacks[0])}
}
