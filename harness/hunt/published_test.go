package hunt_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/hunt"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports/overview"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// publishedBug says how to recognize a bug among the findings. The hunt learns nothing of it.
type publishedBug struct {
	name string
	// title has words that the title of the finding must all have. A "|" separates alternatives.
	title string
	habit habit
}

type habit int

const (
	// mended: the control does not have the bug. stays: it has.
	mended habit = iota
	stays
	// chance: it stays, and ten minutes need not show it.
	chance
)

// release has published bugs. Its control is a later release, or empty if there is none without them.
type release struct {
	target, version, control string
	bugs                     []publishedBug
}

// trackRecord has the rows of docs/found.md.
func trackRecord() []release {
	const loss = "lost|diverged|stale|inconsistent-offset"
	return []release{
		{"postgres", "12.3", "13.2", []publishedBug{{"write-skew", "G2-item|G2 serializable: append,|wr,", mended}}},
		{"postgres", "15.3", "15.18", []publishedBug{{"merge", "violation snapshot-isolation:|serializable: merge", mended}}},
		{"mysql", "8.0.33", "", []publishedBug{{"repeatable-read", "allows G-single|lost-update !isolation=", stays}}},
		{"mysql", "11.8", "", []publishedBug{
			{"galera-all-killed", loss + " mysql/galera, kill", stays},
			{"rebuilt-table", "violation snapshot-isolation: maintain", chance},
		}},
		{"mongodb", "4.2.6", "4.2.8", []publishedBug{{"aborted-commit", "G1a mongodb/sharded,", mended}}},
		{"etcd", "3.5.2", "3.5.5", []publishedBug{
			{"skipped-entry", loss + "|incompatible-order|no-convergence !node, kill|storm !fsync= !maintain", mended},
			{"early-acknowledgment", loss + "|incompatible-order node, crash !fsync=", mended},
			{"lock-held-twice", "held-twice|lost-update lock,", stays},
			{"death-in-defragmentation", "no-convergence|duplicate kill|crash maintain", chance},
			{"early-progress", "early-progress", stays},
			{"lost-delete", "gap|torn-transaction deletes", stays},
		}},
		{"nats", "2.12.1", "", []publishedBug{
			{"power-failure", loss + " crash !isolate", stays},
			{"one-power-failure", loss + "|no-recovery crash isolate|partition|pause", stays},
		}},
	}
}

// isShownBy takes a word that begins with "!" as one that the title must not have.
func (b publishedBug) isShownBy(r overview.Run) bool {
	return r.Finding && !slices.ContainsFunc(strings.Fields(b.title), func(word string) bool {
		word, isForbidden := strings.CutPrefix(word, "!")
		return isForbidden == slices.ContainsFunc(strings.Split(word, "|"), func(w string) bool { return strings.Contains(r.Title, w) })
	})
}

func (b publishedBug) findIn(h *hunt.Hunt) (r overview.Run, after time.Duration, found bool) {
	for _, g := range h.Groups {
		if b.isShownBy(g.Run) {
			return g.Run, g.After, true
		}
	}
	return r, 0, false
}

// huntRelease hunts for ten minutes, or until isDone.
func huntRelease(t *testing.T, target, version string, seed uint64, isDone func(*hunt.Hunt) bool) *hunt.Hunt {
	t.Helper()
	p := plan.Default()
	p.Target, p.Version, p.Seed, p.Workload, p.Faults, p.TimeLimit = target, version, seed, "", nil, 0
	h, err := hunt.Explore(catalog.All(), p, nil, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	stop, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	err = h.Search(t.Context(), hunt.Options{
		Each: harness.Options{Stop: stop}, Warn: func(err error) { t.Log(err) }, Count: func(string) {},
		Found: func(text string) {
			t.Log(text)
			if isDone(h) {
				cancel()
			}
		},
	})
	if err != nil {
		t.Error(err)
	}
	t.Logf("%v. %s", h, h.Effort())
	return h
}

// comesAgain repeats the plan of a finding up to three times.
func comesAgain(t *testing.T, finding overview.Run) bool {
	t.Helper()
	p, err := plan.Dir(finding.Dir).ReadPlan()
	if err != nil {
		t.Fatal(err)
	}
	if _, longer, found := strings.Cut(finding.Rerun, "--time-limit "); found {
		p.TimeLimit, _ = time.ParseDuration(longer)
	}
	s, err := catalog.All().Resolve(p)
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		run, err := s.Run(t.Context(), harness.Options{
			Dir: t.TempDir(), VerdictOnly: true, Haste: harness.Haste{Convergence: true},
			StopAtFirst: true, OnlyBrokenPromises: finding.Outcome == overview.Broken,
		})
		for _, c := range run.Results.Checks {
			for _, a := range c.Anomalies {
				if strings.Contains(finding.Title, " "+a.Kind) {
					return true
				}
			}
		}
		t.Logf("a repetition shows %q, %v", run.Results.Reason, err)
	}
	return false
}

// TestPublishedBugs takes hours, and needs the machine to itself. CAPSTAN_BUGS is the number of seeds.
// A bug must be found with more than half of them.
func TestPublishedBugs(t *testing.T) {
	seeds, _ := strconv.Atoi(os.Getenv("CAPSTAN_BUGS"))
	if seeds == 0 {
		t.Skip("set CAPSTAN_BUGS to a number of seeds, or run .ci/night bugs")
	}
	targettest.Engine(t)
	for _, r := range trackRecord() {
		t.Run(r.target+"-"+r.version, func(t *testing.T) { huntBugs(t, r, seeds) })
		if r.control != "" {
			t.Run(r.target+"-"+r.control+"-control", func(t *testing.T) {
				h := huntRelease(t, r.target, r.control, 1, func(*hunt.Hunt) bool { return false })
				for _, g := range h.Groups {
					isKnown := slices.ContainsFunc(r.bugs, func(b publishedBug) bool { return b.habit != mended && b.isShownBy(g.Run) })
					if g.Run.Outcome == overview.Broken && !isKnown {
						t.Errorf("want no broken promise in the control, or a new row for it: %s", g.Run.Title)
					}
				}
			})
		}
	}
}

func huntBugs(t *testing.T, r release, seeds int) {
	times := map[string][]string{}
	hasAll := func(h *hunt.Hunt) bool {
		return !slices.ContainsFunc(r.bugs, func(b publishedBug) bool {
			_, _, found := b.findIn(h)
			return !found && b.habit != chance
		})
	}
	for seed := range uint64(seeds) {
		h := huntRelease(t, r.target, r.version, seed+1, hasAll)
		for _, b := range r.bugs {
			if finding, after, found := b.findIn(h); found && comesAgain(t, finding) {
				times[b.name] = append(times[b.name], fmt.Sprintf("%.1f min", after.Minutes()))
			}
		}
	}
	for _, b := range r.bugs {
		t.Logf("%s: found and repeated after %v", b.name, times[b.name])
		if 2*len(times[b.name]) <= seeds && b.habit != chance {
			t.Errorf("%s came with %d of %d seeds, want more than half", b.name, len(times[b.name]), seeds)
		}
	}
}
