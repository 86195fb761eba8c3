package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

const slowestShown = 20

// show prints about what `go test` prints without -json.
func show(r io.Reader, w io.Writer) error {
	var l log
	err := l.read(r, func(e event) {
		if e.Output != "PASS\n" && !strings.HasSuffix(e.Output, "[no test files]\n") {
			fmt.Fprint(w, e.Output)
		}
	})
	if err != nil {
		return fmt.Errorf("read the output of go test: %w", err)
	}
	for _, t := range l.tests {
		if t.failed() {
			fmt.Fprintf(w, "\n%s: %s\n%s", cmp.Or(t.result, "cut off"), t, strings.Join(t.output, ""))
		}
	}
	if !slices.ContainsFunc(l.tests, func(t *test) bool { return t.result == "pass" }) {
		return errors.New("no test has passed")
	}
	return nil
}

func printSummary(w io.Writer, tests []*test) {
	slowest := slices.SortedStableFunc(slices.Values(tests), func(a, b *test) int { return cmp.Compare(b.took(), a.took()) })
	whole := slices.DeleteFunc(slices.Clone(slowest), (*test).isSubtest)
	fmt.Fprintln(w, "The slowest tests:")
	for _, t := range whole[:min(slowestShown, len(whole))] {
		fmt.Fprintf(w, "%7.1f s  %s", t.took().Seconds(), t)
		i := slices.IndexFunc(slowest, func(sub *test) bool { return sub.pkg == t.pkg && strings.HasPrefix(sub.name, t.name+"/") })
		if i >= 0 {
			fmt.Fprintf(w, " (%s: %.1f s)", strings.TrimPrefix(slowest[i].name, t.name+"/"), slowest[i].took().Seconds())
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w)
	count := map[string]int{}
	for _, t := range tests {
		count[t.result]++
		if t.failed() {
			fmt.Fprintln(w, "FAIL", t)
		}
	}
	fmt.Fprintf(w, "%d passed, %d failed, %d skipped\n", count["pass"], count["fail"]+count[""], count["skip"])
}

// printSkipped prints the tests that never ran, each with a reason. A reason that contains
// notAsked is printed only if the test has no other.
func printSkipped(w io.Writer, tests []*test, notAsked string) {
	ran, reasons := map[string]bool{}, map[string]string{}
	for _, t := range tests {
		known, seen := reasons[t.String()]
		switch {
		case t.result != "skip":
			ran[t.String()] = true
		case !seen || strings.Contains(known, notAsked):
			reasons[t.String()] = skipReason(t)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(reasons)) {
		if !ran[name] {
			fmt.Fprintf(w, "skipped %s: %.140s\n", name, reasons[name])
		}
	}
}

// skipReason returns the last line that the test has logged.
func skipReason(t *test) string {
	for _, line := range slices.Backward(t.output) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "--- SKIP") {
			return line
		}
	}
	return "no reason given"
}
