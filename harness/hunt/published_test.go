package hunt_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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
	// title has words that the title or the faults of the finding must all have. A "|" separates alternatives.
	// A form in brackets must be in every witness.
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
		{"postgres", "12.3", "13.2", []publishedBug{
			{"write-skew", "G2-item|G2 serializable: append,|wr, ![new-tables]|[gist]|[hash]", mended},
		}},
		{"postgres", "15.3", "15.18", []publishedBug{
			{"merge", "violation snapshot-isolation:|serializable: merge+|merge, !G2-item", mended},
			{"tid-range", "G2-item|G2 serializable: [tid-range]", chance},
		}},
		{"mysql", "8.0.33", "", []publishedBug{{"repeatable-read", "allows G-single|lost-update !isolation=", stays}}},
		{"mysql", "11.8", "", []publishedBug{
			{"galera-all-killed", loss + " mysql/galera, kill", stays},
			{"rebuilt-table", "violation snapshot-isolation: maintain", chance},
		}},
		{"mongodb", "4.2.6", "4.2.8", []publishedBug{{"aborted-commit", "G1a mongodb/sharded,", mended}}},
		{"etcd", "3.5.2", "3.5.5", []publishedBug{
			{"skipped-entry", loss + "|incompatible-order|no-convergence !node, kill|storm !fsync= !defragment", mended},
			{"early-acknowledgment", loss + "|incompatible-order|-realtime node, crash !fsync=", mended},
			{"lock-held-twice", "held-twice|lost-update lock,", stays},
			{"death-in-defragmentation", "no-convergence|duplicate kill|crash|storm defragment", chance},
			{"watch-goes-back", "repeat|backwards watch,", chance},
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
func (b publishedBug) isShownBy(r overview.Run, suspects []string) bool {
	text := r.Title + " " + strings.Join(r.Faults, " ") + " [" + strings.Join(suspects, "] [") + "]"
	return r.Finding && !slices.ContainsFunc(strings.Fields(b.title), func(word string) bool {
		word, isForbidden := strings.CutPrefix(word, "!")
		return isForbidden == slices.ContainsFunc(strings.Split(word, "|"), func(w string) bool { return strings.Contains(text, w) })
	})
}

func (b publishedBug) findIn(h *hunt.Hunt) (r overview.Run, after time.Duration, found bool) {
	for _, g := range h.Groups {
		if b.isShownBy(g.Run, g.Suspects) {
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
	h, err := hunt.Explore(catalog.All(), p, nil, filepath.Join(t.ArtifactDir(), fmt.Sprint("seed-", seed)))
	if err != nil {
		t.Fatal(err)
	}
	stop, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	err = h.Search(t.Context(), hunt.Options{
		Each: harness.Options{Stop: stop}, Warn: func(err error) { t.Log(err) }, Found: func(text string) { t.Log(text) },
		Count: func(string) {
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

// comesAgain repeats the plan of a finding up to three times. Only the first
// repetition stops at its first anomaly, since that may be a more frequent bug.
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
	for i := range 3 {
		run, err := s.Run(t.Context(), harness.Options{
			Dir: t.TempDir(), VerdictOnly: true, Haste: harness.Haste{Convergence: true},
			StopAtFirst: i == 0, OnlyBrokenPromises: finding.Outcome == overview.Broken,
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
// A bug must be found with more than half of them. The controls come last, and side by side. With -artifacts, the hunts stay.
func TestPublishedBugs(t *testing.T) {
	seeds := seedsOfBugs(t)
	for _, r := range trackRecord() {
		buildImages(t, r.target, r.version)
		t.Run(r.target+"-"+r.version, func(t *testing.T) { huntBugs(t, r, seeds) })
		if r.control != "" {
			t.Run(r.target+"-"+r.control+"-control", func(t *testing.T) {
				buildImages(t, r.target, r.control)
				t.Parallel()
				h := huntRelease(t, r.target, r.control, seedOfToday(), func(*hunt.Hunt) bool { return false })
				for _, g := range h.Groups {
					isKnown := slices.ContainsFunc(r.bugs, func(b publishedBug) bool {
						return b.habit != mended && b.isShownBy(g.Run, g.Suspects)
					})
					if g.Run.Outcome == overview.Broken && !isKnown {
						t.Errorf("want no broken promise in the control, or a new row for it: %s", g.Run.Title)
					}
				}
			})
		}
	}
}

// buildImages keeps the builds out of the ten minutes.
func buildImages(t *testing.T, target, version string) {
	t.Helper()
	build := exec.Command("go", "run", "../../cmd/capstan", "images", "build", target, "--version", version)
	if out, err := build.CombinedOutput(); err != nil {
		t.Errorf("want the images of %s %s: %v\n%s", target, version, err, out)
	}
}

// huntBugs stops once more than half of the seeds have shown each bug.
func huntBugs(t *testing.T, r release, seeds int) {
	repeated, minutes := map[string]int{}, map[string][]string{}
	isWanted := func(b publishedBug) bool { return b.habit != chance && 2*repeated[b.name] <= seeds }
	hasAll := func(h *hunt.Hunt) bool {
		return !slices.ContainsFunc(r.bugs, func(b publishedBug) bool {
			_, _, found := b.findIn(h)
			return !found && isWanted(b)
		})
	}
	for seed := 1; seed <= seeds && slices.ContainsFunc(r.bugs, isWanted); seed++ {
		h := huntRelease(t, r.target, r.version, seedOfToday()+uint64(seed), hasAll)
		for _, b := range r.bugs {
			finding, after, found := b.findIn(h)
			result := fmt.Sprintf("%.1f", after.Minutes())
			switch {
			case !found:
				result = fmt.Sprintf("not in %.1f", h.Swarm.Total.Time.Minutes())
			case !isWanted(b):
				result += " (not tried again)"
			case comesAgain(t, finding):
				repeated[b.name]++
			default:
				result += " (did not come again)"
			}
			minutes[b.name] = append(minutes[b.name], result)
		}
	}
	for _, b := range r.bugs {
		t.Logf("minutes to %s in %s %s: %s", b.name, r.target, r.version, strings.Join(minutes[b.name], ", "))
		if isWanted(b) {
			t.Errorf("%s came with %d of %d seeds, want more than half", b.name, repeated[b.name], seeds)
		}
	}
}

// TestPlansOfPublishedBugs gives each plan in examples/bugs three runs to break a promise.
func TestPlansOfPublishedBugs(t *testing.T) {
	seedsOfBugs(t)
	files, err := filepath.Glob("../../examples/bugs/*.yaml")
	if len(files) == 0 {
		t.Fatalf("want plans in examples/bugs: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			p, err := plan.ReadFile(file, plan.Default())
			targettest.Must(t, err)
			for p.Seed = 1; p.Seed <= 3; p.Seed++ {
				s, err := catalog.All().Resolve(p)
				targettest.Must(t, err)
				run, err := s.Run(t.Context(), harness.Options{Dir: t.TempDir(), VerdictOnly: true})
				targettest.Must(t, err)
				t.Logf("seed %d: %s", p.Seed, run.Results.Reason)
				if overview.Describe("", run, nil).Outcome == overview.Broken {
					return
				}
			}
			t.Error("want a broken promise in one of three runs")
		})
	}
}

// seedOfToday changes daily, so that nobody can tune the hunt to it.
func seedOfToday() uint64 { return uint64(time.Now().YearDay()) * 10 }

func seedsOfBugs(t *testing.T) int {
	seeds, _ := strconv.Atoi(os.Getenv("CAPSTAN_BUGS"))
	if seeds == 0 {
		t.Skip("set CAPSTAN_BUGS to a number of seeds, or run .ci/night bugs")
	}
	targettest.Engine(t)
	return seeds
}
