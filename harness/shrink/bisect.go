package shrink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/stats"
	"github.com/capstan-dev/capstan/plan"
)

// Releases are the versions or images of a system, the oldest first.
type Releases struct {
	Names []string
	// Choose changes a plan so that it uses the release with this name.
	Choose func(p *plan.Plan, name string)
}

// Bisect finds the release in which a violation first appears or disappears. If
// want is empty, Bisect uses the first violation that occurs in a run. If there
// is none, Bisect uses the first requirement that a run missed. The answer is a
// sentence. The run directory contains the latest run with the violation. This
// run used the release directly before or after the change.
func Bisect(ctx context.Context, catalog harness.Catalog, begin plan.Plan, want Anomaly, r Releases, o Options) (answer string, err error) {
	begin.Title, begin.Stop, begin.Repeat = "", nil, 0
	if begin.Expect == plan.Violation || want.Kind != "" {
		begin.Require = nil
	}
	if len(begin.Require) == 0 {
		begin.Expect = plan.Violation
	}
	o.Each.Reuse = new(harness.Reuse)
	p, err := newPlanRunner(ctx, catalog, want, o)
	if err != nil {
		return "", err
	}
	p.stopAfter(o.Budget)
	defer func() { err = errors.Join(err, p.close()) }()
	latest := begin
	c := newReleaseSearch(len(r.Names), p.isOver, func(i int) (bool, error) {
		one := begin
		r.Choose(&one, r.Names[i])
		p.failures, p.doubt = 0, nil
		_, found, err := p.runOnce(one)
		switch found {
		case isBad:
			latest = one
			p.keepLastRun(one)
		case noAnswer:
			err = cmp.Or(err, p.doubt)
		}
		return found == isBad, err
	})
	c.say = func(i int) {
		if !p.isOver() {
			o.Say(r.Names[i] + " " + c.describeRelease(i, p.want.nameInText()))
		}
	}
	left, right := c.findReleases()
	answer, err = c.explainResult(left, right, r.Names, p.want.nameInText()), p.err
	switch {
	case err != nil:
	case p.isOver() && !c.done:
		err = fmt.Errorf("%s before there was an answer", p.describeEnd())
		if c.provenToDiffer(left, right) {
			err = fmt.Errorf("%s: the change came after %s, with %s at the latest", p.describeEnd(), r.Names[left], r.Names[right])
		}
	case !c.differ(left, right):
		err = errors.New(strings.TrimSuffix(answer, "."))
	}
	if err != nil {
		answer = ""
	}
	if p.best == "" {
		return answer, err
	}
	latest.Title = answer
	_, failed := p.finish(latest)
	return answer, errors.Join(err, withBadData(failed))
}

// releaseSearch searches n releases for two neighbours of which only one shows a violation.
type releaseSearch struct {
	n      int
	run    func(release int) (shown bool, err error) // an error means that the run has no answer
	isOver func() bool
	say    func(release int) // is called after each run of a release

	runs   []stats.Share // for each release, the number of runs, and how many of them showed the violation
	rate   stats.Share   // how often the violation occurs on the first release that showed it
	errors []error       // for each release, why its last run has no answer; nil if it has one
	done   bool          // no release is left to try
}

func newReleaseSearch(n int, over func() bool, run func(int) (bool, error)) *releaseSearch {
	return &releaseSearch{n: n, isOver: over, run: run, say: func(int) {}, runs: make([]stats.Share, n), errors: make([]error, n)}
}

const (
	// hitsNeeded is the number of runs with the violation from which its rate is calculated.
	hitsNeeded = 4
	// maxAttempts is how many runs in a row may have no answer before a release is skipped.
	maxAttempts = 2
)

// findReleases returns the two releases between which the violation appeared or
// disappeared. left still behaves like the oldest release, and right already
// behaves like the newest release. All releases between them were skipped. If
// all releases behave alike, left is the oldest release, and right is the
// newest.
func (c *releaseSearch) findReleases() (left, right int) {
	left, right, found := c.testEnds()
	if !found {
		return left, right
	}
	for c.testRelease(left); left < right && c.errors[left] != nil; c.testRelease(left) {
		left++
	}
	for c.testRelease(right); left < right && c.errors[right] != nil; c.testRelease(right) {
		right--
	}
	if !c.differ(left, right) {
		return left, right
	}
	old := c.runs[left].N > 0
	for !c.isOver() {
		var open []int
		for i := left + 1; i < right; i++ {
			if c.errors[i] == nil {
				open = append(open, i)
			}
		}
		if len(open) == 0 {
			c.done = true
			break
		}
		middle := open[len(open)/2]
		switch shown := c.testRelease(middle); {
		case c.errors[middle] != nil:
		case shown == old:
			left = middle
		default:
			right = middle
		}
	}
	return left, right
}

// testEnds runs the newest and the oldest release in turn until one of them
// shows the violation. Then found is true, and testEnds measures how often the
// violation occurs.
func (c *releaseSearch) testEnds() (left, right int, found bool) {
	left, right = 0, c.n-1
	for turn := 0; turn < 2*replays && !c.isOver(); turn++ {
		for left < right && c.errors[left] != nil {
			left++
		}
		for left < right && c.errors[right] != nil {
			right--
		}
		end := right
		if turn%2 == 1 {
			end = left
		}
		if c.errors[end] != nil {
			return left, right, false
		}
		c.runRelease(end)
		if c.runs[end].N > 0 {
			for c.runs[end].N < hitsNeeded && c.runs[end].All < replays && c.errors[end] == nil && !c.isOver() {
				c.runRelease(end)
			}
			c.errors[end] = nil // the violation stays proven, even if a later run had no answer
			c.rate = c.runs[end]
			if c.rate.N == hitsNeeded { // the series ended because of its last hit, so that hit does not count for the rate
				c.rate.N, c.rate.All = c.rate.N-1, c.rate.All-1
			}
			return left, right, true
		}
	}
	return left, right, false
}

// runRelease repeats the run on a release until it is known whether a run
// showed the violation. After too many runs without an answer, runRelease
// records an error for the release.
func (c *releaseSearch) runRelease(i int) {
	defer c.say(i)
	for range maxAttempts {
		shown, err := c.run(i)
		if c.isOver() && !shown {
			return
		}
		if err == nil {
			c.runs[i].Add(shown)
			c.errors[i] = nil
			return
		}
		c.errors[i] = err
	}
}

// testRelease returns true if a release shows the violation. One run with the
// violation is enough. If no run shows the violation, testRelease continues
// until chance can hardly explain this.
func (c *releaseSearch) testRelease(i int) bool {
	for c.errors[i] == nil && !c.isDecided(i) && !c.isOver() {
		c.runRelease(i)
	}
	return c.runs[i].N > 0
}

// runsNeeded returns how many runs without the violation show that a release
// does not have it. This number depends on how often the violation occurs on
// the first release that showed it.
func (c *releaseSearch) runsNeeded() int { return c.rate.CleanRuns() }

func (c *releaseSearch) differ(left, right int) bool {
	return c.errors[left] == nil && c.errors[right] == nil && (c.runs[left].N > 0) != (c.runs[right].N > 0)
}

// provenToDiffer returns true if there were enough runs to prove that two releases differ.
func (c *releaseSearch) provenToDiffer(a, b int) bool {
	return c.differ(a, b) && c.isDecided(a) && c.isDecided(b)
}

func (c *releaseSearch) isDecided(i int) bool {
	return c.runs[i].N > 0 || c.runs[i].All >= c.runsNeeded()
}

// describeRelease says in how many runs a release showed the violation. The
// argument `what` is the name of the violation.
func (c *releaseSearch) describeRelease(i int, what string) string {
	s := c.runs[i]
	switch {
	case s.N > 0:
		return fmt.Sprintf("shows %s (%d of %s)", what, s.N, humanize.Count(s.All, "run"))
	case c.errors[i] != nil:
		return fmt.Sprintf("is skipped: %v", c.errors[i])
	}
	return fmt.Sprintf("does not show %s (%s)", what, humanize.Count(s.All, "run"))
}

// explainResult describes the result of the search in one or two sentences.
func (c *releaseSearch) explainResult(left, right int, names []string, what string) string {
	var skipped []string
	for i := left + 1; i < right; i++ {
		if c.errors[i] != nil {
			skipped = append(skipped, names[i])
		}
	}
	after, before := c.describeRelease(right, what), names[left]+" "+c.describeRelease(left, "it")
	switch {
	case left == right:
		return fmt.Sprintf("There is nothing to compare: all other releases were skipped, and %s %s.", names[right], after)
	case !c.differ(left, right):
		return fmt.Sprintf("There is no difference: %s %s, and %s.", names[right], after, before)
	case len(skipped) > 0:
		return fmt.Sprintf("%s %s; %s. Nothing is known of %s between them: runs failed or had no verdict.", names[right], after, before, strings.Join(skipped, " and "))
	}
	return fmt.Sprintf("%s is the first release that %s; %s.", names[right], after, strings.Replace(before, " shows ", " still shows ", 1))
}
