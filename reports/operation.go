package reports

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// operation is a call of a client, with everything that reports show.
type operation struct {
	Call, Done *history.Event // the two events; nil if missing
	Start, End time.Duration
	// Open is true if nobody knows when the call ended, or whether it ended.
	Open bool

	keyed   bool
	clients map[int]string // the names of the clients that have no number
}

// operationList has the operations of a history, in the order of their invocations. It
// stores only their events, because there may be many millions.
type operationList struct {
	pairs   []history.Pair
	end     time.Duration
	keyed   bool
	clients map[int]string
}

// operations pairs the events of clients. The history may be malformed,
// because there must be a report for every history. An event without a partner becomes a
// separate operation.
func operations(h *history.History) *operationList {
	l := &operationList{make([]history.Pair, 0, len(h.Events)/2+len(h.Events)/64), lastTime(h), history.Keyed(h), h.Clients}
	open := map[int]int{} // process -> position in pairs
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process < 0 {
			continue
		}
		if e.Kind == history.Invoke {
			open[e.Process] = len(l.pairs)
			l.pairs = append(l.pairs, history.Pair{Invoke: e})
		} else if at, called := open[e.Process]; called {
			l.pairs[at].Complete = e
			delete(open, e.Process)
		} else {
			l.pairs = append(l.pairs, history.Pair{Complete: e})
		}
	}
	return l
}

func (l *operationList) at(i int) operation {
	o := operation{Call: l.pairs[i].Invoke, Done: l.pairs[i].Complete, End: l.end, keyed: l.keyed, clients: l.clients}
	o.Start, o.Open = o.firstEvent().Time, o.Call != nil && o.Outcome() == history.Info
	if !o.Open {
		o.End = o.Done.Time
	}
	return o
}

// all yields each operation with its position. The operation is valid only until the next one.
func (l *operationList) all(yield func(int, *operation) bool) {
	var o operation
	for i := range l.pairs {
		o = l.at(i)
		if !yield(i, &o) {
			return
		}
	}
}

func lastTime(h *history.History) time.Duration {
	var last time.Duration
	for i := range h.Events {
		last = max(last, h.Events[i].Time)
	}
	return last
}

// firstEvent returns the first event of the operation.
func (o *operation) firstEvent() *history.Event { return cmp.Or(o.Call, o.Done) }

// Number returns the index of the first event. Links to the operation contain
// this number.
func (o *operation) Number() int { return o.firstEvent().Index }

// Outcome returns the kind of the completion. Without a completion, the outcome
// is unknown.
func (o *operation) Outcome() history.Kind {
	if o.Done == nil {
		return history.Info
	}
	return o.Done.Kind
}

// Err returns why the call failed, or why its outcome is unknown.
func (o *operation) Err() string {
	if o.Done == nil {
		return ""
	}
	return showControls(o.Done.Err)
}

// latency returns how long the call took, and whether this is known.
func (o *operation) latency() (time.Duration, bool) {
	if o.Call == nil || o.Open {
		return 0, false
	}
	return o.End - o.Start, true
}

// Label returns a short text for the operation, like `write k3 17` or `read k3
// → 16`.
func (o *operation) Label() string { return cutText(string(o.appendLabel(nil)), maxShown) }

// Who returns the client and its node, like `process 3 on n2`.
func (o *operation) Who() string {
	e := o.firstEvent()
	if name := o.clients[e.Process]; name != "" {
		return showControls(humanize.Client(name, e.Node))
	}
	return showControls(humanize.Process(e.Process, e.Node))
}

// maxShown is the greatest length of a value in a report, in bytes.
const maxShown = 200

// cutText shortens a text, and adds its original length.
func cutText(s string, most int) string {
	if len(s) <= most {
		return s
	}
	at := most
	for !utf8.RuneStart(s[at]) {
		at--
	}
	return fmt.Sprintf("%s… (%d bytes)", s[:at], len(s))
}

// showControls makes control characters and invalid UTF-8 visible. After this
// change, a text from outside cannot control the terminal, and cannot make XML
// invalid.
func showControls(s string) string {
	if plainASCII(s) || utf8.ValidString(s) && !strings.ContainsFunc(s, isControl) {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); {
		r, n := utf8.DecodeRuneInString(s[i:])
		switch {
		case r == utf8.RuneError && n == 1:
			fmt.Fprintf(&b, `\x%02x`, s[i])
		case isControl(r):
			fmt.Fprintf(&b, `\x%02x`, r)
		default:
			b.WriteRune(r)
		}
		i += n
	}
	return b.String()
}

func plainASCII(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

// isControl returns true for control characters, except tabs and line breaks.
// Direction marks also count as control characters, because they change the
// order of the visible text.
func isControl(r rune) bool {
	return r < ' ' && r != '\n' && r != '\t' || r >= 0x7f && r < 0xa0 || r == 0xfffe || r == 0xffff ||
		r == 0x200e || r == 0x200f || r == 0x061c || // direction marks
		r >= 0x202a && r <= 0x202e || r >= 0x2066 && r <= 0x2069
}

// formatSecondsWithin formats a time with enough digits to distinguish times
// within a short span.
func formatSecondsWithin(t, span time.Duration) string {
	digits := 3
	for ; digits < 9 && span < 50*time.Millisecond; span *= 10 {
		digits++
	}
	return humanize.PreciseTime(t, digits)
}
