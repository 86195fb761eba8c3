package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

// stream turns lines of the form "SECOND ACTION TEST OUTPUT" into events. The test "-" is the package.
func stream(lines ...string) io.Reader {
	var b strings.Builder
	for _, line := range lines {
		f := append(strings.SplitN(line, " ", 4), "")
		if f[3] != "" {
			f[3] += "\n"
		}
		fmt.Fprintf(&b, `{"Time":"2026-01-01T00:00:%sZ","Package":"p","Action":%q,"Test":%q,"Output":%q}`+"\n",
			f[0], f[1], strings.TrimPrefix(f[2], "-"), f[3])
	}
	return strings.NewReader(b.String())
}

func parse(t *testing.T, lines ...string) []*test {
	var l log
	if err := l.read(stream(lines...), func(event) {}); err != nil {
		t.Fatal(err)
	}
	return l.tests
}

func wantText(t *testing.T, got *strings.Builder, want string) {
	t.Helper()
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestShowPrintsOnlyWhatFailed(t *testing.T) {
	var out strings.Builder
	err := show(io.MultiReader(strings.NewReader("no JSON\n"), stream(
		"00 output Good chatter", "01 pass Good",
		"01 output Bad === RUN Bad", "01 output Bad got 1, want 2", "02 fail Bad",
		"02 output Hung panic: test timed out", "09 output - FAIL p")), &out)
	if err != nil {
		t.Error(err)
	}
	wantText(t, &out, "no JSON\nFAIL p\n\nfail: p Bad\ngot 1, want 2\n\ncut off: p Hung\npanic: test timed out\n")
}

func TestShowFailsIfNothingRan(t *testing.T) {
	if err := show(stream("00 run A", "00 skip A", "00 pass -"), io.Discard); err == nil {
		t.Error("got no error, want one")
	}
}

func TestSummaryCountsSubtestsButNoWaiting(t *testing.T) {
	var out strings.Builder
	printSummary(&out, parse(t,
		"00 run Waits", "00 pause Waits", "00 run Table", "00 run Table/a", "00 run Table/b", "02 skip Table/a", "07 pass Table/b",
		"08 pass Table", "08 cont Waits", "09 pass Waits", "09 run Hung", "30 fail -"))
	wantText(t, &out, `The slowest tests:
   21.0 s  p Hung
    8.0 s  p Table (b: 7.0 s)
    1.0 s  p Waits

FAIL p Hung
3 passed, 1 failed, 1 skipped
`)
}

func TestSkippedMeansSkippedEverywhere(t *testing.T) {
	var out strings.Builder
	first := parse(t, "00 skip A", "00 output B needs an image", "00 output B --- SKIP: B", "00 skip B")
	printSkipped(&out, append(first, parse(t, "00 pass A", "00 skip B")...), "not asked")
	wantText(t, &out, "skipped p B: needs an image\n")
}

func TestSkipOfThePartThatAskedCounts(t *testing.T) {
	var out strings.Builder
	const notAsked = "not asked"
	unasked := parse(t, "00 output A "+notAsked, "00 skip A", "00 output B "+notAsked, "00 skip B")
	printSkipped(&out, append(unasked, parse(t, "00 output A takes hours", "00 skip A")...), notAsked)
	wantText(t, &out, "skipped p A: takes hours\nskipped p B: "+notAsked+"\n")
}
