package reports

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/faults"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// faultsInShort describes how many faults there were, and their states if these
// are known.
func faultsInShort(r Run) string {
	if r.Results.Faults != nil {
		return showControls(r.Results.Faults.String())
	}
	if r.History != nil {
		if n := len(history.Windows(r.History)); n > 0 {
			return humanize.Count(n, "fault") + " of another tool"
		}
	}
	if r.Info.Recorded != nil {
		return "The file has no faults"
	}
	return "No faults"
}

// faultKinds returns a table of the kinds of faults. The table shows whether
// the faults were in force, whether they affected the system, and which share
// of the calls was answered during the faults.
func faultKinds(r faults.Report) section {
	s := section{ID: "faults", Title: "Faults", Head: []string{"fault", "windows", "in force", "masked", "not proven", "felt", "not felt", "calls", "answered"},
		Lead: fmt.Sprintf("%s. Before the first one %s of %d calls were answered.", showControls(r.String()), percent(r.Before.Answered, r.Before.Asked), r.Before.Asked)}
	for _, k := range r.Kinds {
		row := []string{showControls(k.Kind)}
		for _, n := range []int{k.All, k.InForce, k.Masked, k.NotProven, k.Felt, k.NotFelt, k.Asked} {
			row = append(row, fmt.Sprint(n))
		}
		s.Rows = append(s.Rows, append(row, percent(k.Answered, k.Asked)))
	}
	return s
}

// windowRow describes one fault.
type windowRow struct {
	ID              int
	Fault, From, To string
	State           history.FaultState
	InForce, Healed bool
	Proof, HealErr  string
	Felt, Met       string
	Masks           []string
	Calls           string
	// Measured lists the measurements before the fault, during the fault, and
	// after it, if the history has them.
	Measured []fact
	Links    []linkRow
}

// linkRow contains the measurements of one link with canaries. The fields
// First, Last and After contain measurements from three moments: when the fault
// came into force, right before the heal, and after the heal.
type linkRow struct{ Link, Want, First, Last, After string }

// windowRows combines the faults in the history with their states in the faults
// report.
func windowRows(windows []history.Window, r *faults.Report) (rows []windowRow) {
	if r == nil || len(r.Windows) != len(windows) {
		return nil
	}
	for i, w := range windows {
		rows = append(rows, makeWindowRow(w, r.Windows[i]))
	}
	return rows
}

func makeWindowRow(w history.Window, f faults.Window) windowRow {
	proof := f.Why
	if proof == "" {
		proof = w.Proof
	}
	r := windowRow{ID: w.ID, Fault: showControls(w.Fault), From: humanize.Time(w.Start), To: humanize.Time(w.Stop),
		State: f.State, InForce: f.State == history.InForce, Healed: f.NotHealed == "", Proof: showControls(proof), HealErr: showControls(f.NotHealed),
		Felt: string(f.Felt), Met: showControls(f.Met), Calls: fmt.Sprintf("%s of %d", percent(f.Answered, f.Asked), f.Asked), Links: linkRows(w)}
	for _, m := range f.Masks {
		r.Masks = append(r.Masks, fmt.Sprintf("masked from %s to %s: %s", humanize.Time(m.From), humanize.Time(m.To), showControls(m.By)))
	}
	for _, m := range []struct {
		when string
		d    history.FaultDetail
	}{{"in force", w.FaultDetail}, {"before the heal", w.Last}, {"after the heal", w.After}} {
		if m.d.Proof != "" && m.d.State != "" {
			r.Measured = append(r.Measured, fact{m.when, showControls(m.d.Proof)})
		}
	}
	if w.Before != "" {
		r.Measured = slices.Insert(r.Measured, 0, fact{"before", showControls(w.Before)})
	}
	return r
}

// linkRows returns one row for each link, with its three measurements.
func linkRows(w history.Window) []linkRow {
	type link struct{ from, to string }
	rows := map[link]*linkRow{}
	var order []link
	for i, d := range []history.FaultDetail{w.FaultDetail, w.Last, w.After} {
		for _, l := range d.Links {
			k := link{l.From, l.To}
			r := rows[k]
			if r == nil {
				r = &linkRow{Link: showControls(l.From + " → " + l.To), Want: showControls(l.Want)}
				rows[k] = r
				order = append(order, k)
			}
			*[]*string{&r.First, &r.Last, &r.After}[i] = describeQuality(l)
		}
	}
	out := make([]linkRow, len(order))
	for i, k := range order {
		out[i] = *rows[k]
	}
	return out
}

// describeQuality describes the measurement of a link in a few words.
func describeQuality(l history.LinkProof) string {
	switch {
	case !l.Open && l.Sent > 0:
		return fmt.Sprintf("none of %d arrived", l.Sent)
	case !l.Open:
		return "nothing arrived"
	case l.Sent == 0:
		return "open"
	}
	s := fmt.Sprintf("p50 %s, p99 %s", humanize.Duration(l.P50), humanize.Duration(l.P99))
	if lost := l.Sent - l.Arrived; lost > 0 {
		s += fmt.Sprintf(", %.1f %% lost", 100*float64(lost)/float64(l.Sent))
	}
	for _, n := range []struct {
		count int
		what  string
	}{{l.Duplicates, "twice"}, {l.Reordered, "out of order"}, {l.Corrupted, "corrupted"}} {
		if n.count > 0 {
			s += fmt.Sprintf(", %.1f %% %s", 100*float64(n.count)/float64(l.Sent), n.what)
		}
	}
	return fmt.Sprintf("%s (%d sent)", s, l.Sent)
}
