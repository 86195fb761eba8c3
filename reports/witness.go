package reports

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/attribution"
	"github.com/capstan-dev/capstan/internal/humanize"
)

const (
	laneLeft, laneRight = 170.0, 1180.0
	laneTop, laneHeight = 8.0, 28.0
	labelHeight         = 16.0
	// maxDrawn is the largest number of operations of a witness that are drawn
	// and listed. The text report and results.json list all operations.
	maxDrawn = 40
	// maxAnomalies limits the anomalies of a check that are drawn. The first
	// anomaly of each kind is always drawn.
	maxAnomalies = 20
)

// witness is an anomaly with its operations as time intervals.
type witness struct {
	Number     int // counts from 1 over all checks
	Check      string
	Kind       string
	Key        string
	Text       string
	Log        string
	Meaning    string
	IsCascade  bool // true if the anomaly may only be a consequence of an earlier one
	IsFirst    bool // true for the first anomaly of its kind
	Ops        []operation
	Hidden     int
	Height     float64
	Left       float64
	Lanes      []lane
	Boxes      []box
	Ticks      []tick
	Bands      []band
	Cycle      *cycle
	Porcupine  string // the link to porcupine's picture, or empty
	InFault    string // the fault during which the last operation began
	Healed     string // the fault that was healed last, if none was in force
	SinceHeal  time.Duration
	SinceFault time.Duration
	Suspect    string // the fault that the operations belong to, if there is just one
}

type lane struct {
	Y, Bottom    float64
	Label, Title string

	process int
	right   float64 // right end of the last box or label in the lane
	tall    bool    // the lane has a label below a box
}

type box struct {
	X, Y, W, TextX, TextY float64
	Class                 string
	Label, Title          string
	Anchor                string

	lane        int
	below       bool    // the label is below the box
	left, right float64 // edges of the box together with its label
}

// At returns the time when the first operation of the anomaly began.
func (w *witness) At() time.Duration {
	if len(w.Ops) == 0 {
		return 0
	}
	return w.Ops[0].Start
}

// witnesses returns the anomalies that the checks found, with
// their operations. The first anomaly of each kind comes first. The other
// anomalies follow, up to a limit.
func witnesses(checks []checker.Result, windows []history.Window, ops *operationList, stale history.Indexes) []witness {
	var first, others []witness
	at := findOperations(checks, ops)
	for _, c := range checks {
		cycles, kinds := pictures(c), map[string]bool{}
		for n, a := range c.Anomalies {
			if kinds[a.Kind] && n >= maxAnomalies {
				continue
			}
			w := witness{Check: c.Name, Kind: showControls(a.Kind), Key: showControls(a.Key), Text: withoutTransactions(a.Text),
				IsCascade: a.Cascade, IsFirst: !kinds[a.Kind], Cycle: cycles[n],
				Log: showControls(strings.Join(slices.Concat(a.Log, a.SQL), "\n"))}
			kinds[a.Kind] = true
			if c.Name == consistency.Linearizable {
				w.Porcupine = porcupinePage(n)
			}
			w.Meaning = describeProblem(a.Kind, slices.ContainsFunc(a.Events, func(e int) bool {
				_, found := slices.BinarySearch(stale, e)
				return found
			}))
			w.collect(a.Events, ops, at)
			w.findFault(windows)
			w.arrangeLanes(windows)
			if w.IsFirst {
				first = append(first, w)
			} else {
				others = append(others, w)
			}
		}
	}
	all := append(first, others...)
	for i := range all {
		all[i].Number = i + 1
	}
	return all
}

// transactionLine matches a line of an anomaly's text that describes a
// transaction. The picture already shows all transactions.
var transactionLine = regexp.MustCompile(`(?m)\n  T[0-9]+ \((process|client) .*$`)

// withoutTransactions returns the text of an anomaly without its transactions,
// because the picture already shows them.
func withoutTransactions(text string) string {
	return showControls(transactionLine.ReplaceAllString(text, ""))
}

// findOperations returns the positions of the operations that belong to the
// anomalies' events.
func findOperations(checks []checker.Result, ops *operationList) map[int]int {
	at := map[int]int{}
	for _, c := range checks {
		for _, a := range c.Anomalies {
			for _, e := range a.Events {
				at[e] = -1
			}
		}
	}
	if len(at) == 0 {
		return at
	}
	for i, p := range ops.pairs {
		for _, e := range []*history.Event{p.Invoke, p.Complete} {
			if e == nil {
				continue
			}
			if _, wanted := at[e.Index]; wanted {
				at[e.Index] = i
			}
		}
	}
	return at
}

func (w *witness) collect(events []int, ops *operationList, at map[int]int) {
	seen := map[int]bool{}
	for _, e := range events {
		if i := at[e]; i >= 0 && !seen[i] {
			seen[i] = true
			w.Ops = append(w.Ops, ops.at(i))
		}
	}
	slices.SortStableFunc(w.Ops, func(a, b operation) int { return int(a.Start - b.Start) })
	w.Hidden = max(len(w.Ops)-maxDrawn, 0)
	if w.Hidden > 0 {
		w.Ops = w.Ops[:maxDrawn]
	}
}

// findFault finds the fault that was in force when the last operation began. If
// no fault was in force, findFault finds the fault that was healed last before
// this operation.
func (w *witness) findFault(windows []history.Window) {
	if len(w.Ops) == 0 {
		return
	}
	last := w.Ops[len(w.Ops)-1].Start
	for _, f := range windows {
		name := nameFault(f)
		switch {
		case f.Start <= last && last < f.End:
			w.InFault, w.SinceFault = name, last-f.Start
		case f.End <= last && (w.Healed == "" || last-f.End < w.SinceHeal):
			w.Healed, w.SinceHeal = name, last-f.End
		}
	}
	var times []time.Duration
	for _, o := range w.Ops {
		times = append(times, o.firstEvent().Time)
		if o.Done != nil {
			times = append(times, o.Done.Time)
		}
	}
	slices.Sort(times)
	if s := attribution.Find(windows, times); len(s.Faults) == 1 {
		w.Suspect = nameFault(s.Faults[0])
	}
}

func nameFault(f history.Window) string {
	kind, _, _ := strings.Cut(f.Fault, ":")
	return showControls(fmt.Sprintf("fault %d (%s)", f.ID, kind))
}

// arrangeLanes arranges the operations in lanes, sorted by time. Each process
// has its own lane. If labels would overlap, a process gets several lanes. A
// call without an end continues to the right edge.
func (w *witness) arrangeLanes(windows []history.Window) {
	if len(w.Ops) == 0 {
		return
	}
	w.Left = laneLeft
	from, to := w.span()
	x := func(t time.Duration) float64 {
		return roundCoordinate(laneLeft + (laneRight-laneLeft)*float64(min(max(t, from), to)-from)/float64(to-from))
	}
	for i := range w.Ops {
		o := &w.Ops[i]
		b, process := makeBox(o, x), o.firstEvent().Process
		b.lane = slices.IndexFunc(w.Lanes, func(l lane) bool { return l.process == process && l.right <= b.left })
		if b.lane < 0 {
			b.lane = len(w.Lanes)
			w.Lanes = append(w.Lanes, lane{Label: shortenLabel(o.Who(), laneLeft-10), Title: o.Who(), process: process})
		}
		l := &w.Lanes[b.lane]
		l.right, l.tall = b.right, l.tall || b.below
		w.Boxes = append(w.Boxes, b)
	}
	w.Height = w.stackLanes() + 20
	for _, win := range windows {
		if win.Begin < to && win.End > from {
			w.Bands = append(w.Bands, faultBands([]history.Window{win}, x, 0)...)
		}
	}
	for i := range 5 { // leave out the label at the right edge, because it would be cut off
		t := from + (to-from)*time.Duration(i)/5
		w.Ticks = append(w.Ticks, tick{x(t), formatSecondsWithin(t, to-from)})
	}
}

// stackLanes sets the vertical positions of the lanes and of their boxes. The
// result is the vertical position at which the last lane ends.
func (w *witness) stackLanes() float64 {
	y := laneTop
	for i := range w.Lanes {
		l := &w.Lanes[i]
		l.Y = y
		y += laneHeight
		if l.tall {
			y += labelHeight
		}
		l.Bottom = y - 3
	}
	for i := range w.Boxes {
		b := &w.Boxes[i]
		b.Y = w.Lanes[b.lane].Y
		b.TextY = b.Y + 15
		if b.below {
			b.TextY += labelHeight + 3
		}
	}
	return y
}

// span returns the time that the witness covers, with a margin.
func (w *witness) span() (from, to time.Duration) {
	from, to = history.Forever, 0
	for _, o := range w.Ops {
		from, to = min(from, o.Start), max(to, o.Start)
		if !o.Open {
			to = max(to, o.End)
		}
	}
	margin := max((to-from)/20, time.Microsecond)
	return max(0, from-margin), to + 2*margin
}

// glyphWidth is the width of a letter in a label. All letters have the same
// width.
const glyphWidth = 7.3

// shortenLabel shortens a label to a width. The caller shows the whole text in
// the title.
func shortenLabel(label string, width float64) string {
	letters := []rune(label)
	if most := max(int(width/glyphWidth), 1); len(letters) > most {
		return string(letters[:most-1]) + "…"
	}
	return label
}

func makeBox(o *operation, x func(time.Duration) float64) box {
	left, right := x(o.Start), x(o.End)
	width := max(right-left, 3)
	whole := o.Label()
	if o.firstEvent().F == "txn" && o.Done != nil { // the text of the anomaly uses this name
		whole = fmt.Sprintf("T%d: %s", o.Done.Index, whole)
	}
	b := box{X: left, W: width, TextX: left + 4, Class: o.Outcome().String(), Label: shortenLabel(whole, laneRight-laneLeft-24)}
	end := humanize.Time(o.End)
	if o.Open {
		end = "never known"
	}
	b.Title = fmt.Sprintf("%s by %s, %s, from %s to %s", whole, o.Who(), o.Outcome(), humanize.Time(o.Start), end)
	// The label is inside the box if it fits there. A longer label is to the
	// right of the box, to the left, or below.
	text := glyphWidth*float64(len([]rune(b.Label))) + 8
	b.left, b.right = left, left+max(width, text)
	switch {
	case width >= text:
	case laneRight-left-width >= text:
		b.TextX, b.right = left+width+4, left+width+text
	case left-laneLeft >= text:
		b.TextX, b.Anchor = left-4, "end"
		b.left, b.right = left-text, left+width
	default:
		b.below, b.TextX = true, max(min(left, laneRight-text), laneLeft)+4
		b.left, b.right = min(left, b.TextX), max(left+width, b.TextX+text)
	}
	return b
}

// describeTime describes when the violation became visible, and during which
// fault. faults says whether the history has faults.
func (w *witness) describeTime(faults bool) string {
	if len(w.Ops) == 0 {
		return ""
	}
	first, last := w.At(), w.Ops[len(w.Ops)-1].Start
	switch {
	case w.InFault != "":
		return fmt.Sprintf("At %s, %s into %s.", humanize.Time(last), humanize.Duration(w.SinceFault), w.InFault)
	case last-first > time.Second && w.Suspect != "":
		return fmt.Sprintf("Between %s and %s, around %s.", humanize.Time(first), humanize.Time(last), w.Suspect)
	case last-first > time.Second:
		return fmt.Sprintf("Between %s and %s.", humanize.Time(first), humanize.Time(last))
	}
	if w.Healed != "" {
		return fmt.Sprintf("At %s, %s after the heal of %s.", humanize.Time(last), humanize.Duration(w.SinceHeal), w.Healed)
	}
	if faults {
		return "At " + humanize.Time(last) + ", before any fault was in force."
	}
	return "At " + humanize.Time(last) + "."
}

// notDrawn describes how many anomalies of a check have no picture.
func notDrawn(checks []checker.Result, drawn []witness) string {
	var parts []string
	for _, c := range checks {
		n := 0
		for _, w := range drawn {
			if w.Check == c.Name {
				n++
			}
		}
		if n < len(c.Anomalies) {
			parts = append(parts, fmt.Sprintf("Showing %d of %d anomalies of %s; results.json has all.", n, len(c.Anomalies), c.Name))
		}
	}
	return strings.Join(parts, " ")
}
