package reports

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// Summary writes the result of a run in about 25 lines: its size and cost, the verdict,
// what to do, the first witness, the availability, and commands that show more.
func Summary(w io.Writer, r Run) error {
	b := paragraphs{columns: columnsOf(w)}
	first, all := firstWitness(r.Results)
	writeHead(&b, r)
	if first != nil {
		of := ""
		if all > 1 {
			of = fmt.Sprintf(" (1 of %d)", all)
		}
		writeAnomaly(&b, "Witness"+of, *first)
	}
	figures := describeDivergence(r.Results.Convergence)
	if a := r.Results.Availability; a != nil && (len(a.DuringFaults()) > 0 || hadLongOutage(r.Results)) {
		figures = strings.TrimSpace(summarize(*a) + "\n" + figures)
	}
	if figures != "" {
		fmt.Fprintf(&b, "\n%s\n", b.wrap(figures, 0))
	}
	writeFoot(&b, r)
	fmt.Fprintf(&b, "More    capstan report --verbose %s\n", quoteWord(string(r.Dir)))
	return writeString(w, &b)
}

// firstWitness returns the first anomaly of a violation, or nil if there is
// none, and the number of all anomalies.
func firstWitness(r Results) (first *checker.Anomaly, all int) {
	for _, c := range r.Checks {
		if c.Verdict != checker.Invalid {
			continue
		}
		if first == nil {
			first = &c.Anomalies[0]
		}
		all += len(c.Anomalies)
	}
	return first, all
}

func writeHead(b *paragraphs, r Run) {
	about := fmt.Sprintf("%s, workload %s, seed %d", r.Plan.Target, r.Plan.Workload, r.Plan.Seed)
	if r.Info.Recorded != nil {
		about = showControls(r.Info.Recorded.File)
	}
	fmt.Fprintf(b, "\n%s\n%s  %s\n", b.wrap(SizeAndCost(r), 0), Headline(r), about)
	for _, text := range []string{whyUnknown(r), describeClaim(r), describeIntent(r), settingsInShort(r.Results.Settings)} {
		if text != "" {
			fmt.Fprintln(b, b.wrap(text, 0))
		}
	}
	next := nextStep(r)
	fmt.Fprintf(b, "\nNext    %s\n", strings.TrimSpace(b.wrap(next.What, 8)))
	if next.Line != "" {
		fmt.Fprintf(b, "        %s\n", next.Line)
	}
	fmt.Fprintf(b, "\n%s\n", b.wrap(reasonAndScale(r), 0))
}

func writeFoot(b *paragraphs, r Run) {
	fmt.Fprintln(b)
	if _, err := os.Stat(r.Dir.Report()); err == nil { // the report is missing if the disk is full
		fmt.Fprintf(b, "Report  %s\n", humanize.Name(r.Dir.Report()))
	}
	fmt.Fprintf(b, "Rerun   %s\n", Rerun(r))
	if again := AsRun(r); again != "" {
		fmt.Fprintf(b, "Repeat  %s  (each fault at its time, on its nodes)\n", again)
	}
	if smaller := Shrink(r); smaller != "" {
		fmt.Fprintf(b, "Shrink  %s  (finds the smallest run that still shows it)\n", smaller)
	}
}

func writeString(w io.Writer, b *paragraphs) error {
	if _, err := io.WriteString(w, showControls(b.String())); err != nil {
		return fmt.Errorf("write text: %w", err)
	}
	return nil
}

// Text writes the complete result of a run for a terminal. The text contains
// every check and every figure of the report.
func Text(w io.Writer, r Run) error {
	b := paragraphs{columns: columnsOf(w)}
	writeHead(&b, r)
	writeWitnesses(&b, r.Results)
	fmt.Fprintln(&b, "\nChecks")
	for _, c := range r.Results.Checks {
		line := fmt.Sprintf("%s %s: %s", symbolOf(c.Verdict), c.Name, showControls(c.Reason))
		if len(c.Anomalies) > 0 && c.Verdict == r.Results.Verdict {
			line = fmt.Sprintf("%s %s: see above", symbolOf(c.Verdict), c.Name)
		}
		if second := secondOpinion(c); second != "" {
			line += "; " + second
		}
		fmt.Fprintln(&b, b.wrap(line, 2))
	}
	if r.Results.Faults != nil {
		writeSections(&b, []section{faultKinds(*r.Results.Faults)})
	}
	writeSections(&b, sections(r.Results))
	writeFoot(&b, r)
	return writeString(w, &b)
}

// Witnesses writes the anomalies of results as text.
func Witnesses(w io.Writer, r Results) error {
	b := paragraphs{columns: columnsOf(w)}
	writeWitnesses(&b, r)
	if r.Models != nil {
		writeSections(&b, []section{models(*r.Models)})
		writeWitnesses(&b, Results{Checks: refutationResult(r.Models)})
	}
	return writeString(w, &b)
}

// maxPrinted is the largest number of anomalies of a check that a terminal
// shows.
const maxPrinted = 3

func writeWitnesses(b *paragraphs, r Results) {
	for _, c := range r.Checks {
		for i, a := range c.Anomalies {
			if i == maxPrinted {
				fmt.Fprintf(b, "\n... and %d more\n", len(c.Anomalies)-maxPrinted)
				break
			}
			title := "Witness"
			if c.Verdict != checker.Invalid {
				title = "Noticed"
			}
			writeAnomaly(b, title, a)
		}
	}
}

func writeAnomaly(b *paragraphs, title string, a checker.Anomaly) {
	key := ""
	if a.Key != "" {
		key = " on key " + showControls(a.Key)
	}
	if a.Cascade {
		key += " (may follow from an earlier one)"
	}
	fmt.Fprintf(b, "\n%s: %s%s\n%s\n", title, showControls(a.Kind), key, b.wrap(showControls(a.Text), 2))
	for _, line := range slices.Concat(a.Log, a.SQL) {
		fmt.Fprintf(b, "    %s\n", showControls(line))
	}
	if len(a.Lines) > 0 {
		fmt.Fprintf(b, "%s\n", b.wrap("Lines in the file: "+strings.Trim(fmt.Sprint(a.Lines), "[]"), 2))
	}
}

// paragraphs collects text for a terminal. Its method wrap breaks long lines.
type paragraphs struct {
	strings.Builder
	columns int
}

// Very long lines are hard to read, even if the terminal is wide enough.
const (
	usualColumns = 96 // if there is no terminal
	mostColumns  = 110
)

// columnsOf returns the maximum length of a line. If w writes to a terminal, w
// has the method Columns.
func columnsOf(w io.Writer) int {
	if t, ok := w.(interface{ Columns() int }); ok && t.Columns() > 0 {
		return min(t.Columns(), mostColumns)
	}
	return usualColumns
}

// wrap breaks long lines at spaces, and indents all lines.
func (b *paragraphs) wrap(s string, indent int) string {
	pad := strings.Repeat(" ", indent)
	var out []string
	for line := range strings.SplitSeq(s, "\n") {
		prefix := pad + line[:len(line)-len(strings.TrimLeft(line, " "))]
		cur := prefix
		for i, word := range strings.Fields(line) {
			if i > 0 && utf8.RuneCountInString(cur)+1+utf8.RuneCountInString(word) > b.columns {
				out = append(out, cur)
				cur = prefix
			}
			if strings.TrimSpace(cur) != "" {
				cur += " "
			}
			cur += word
		}
		out = append(out, cur)
	}
	return strings.Join(out, "\n")
}
