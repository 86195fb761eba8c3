package shrink

import (
	"errors"
	"math/rand/v2"
	"testing"
)

// TestReleaseSearch tries every release in which a violation can appear or disappear, with every
// set of releases that do not run.
func TestReleaseSearch(t *testing.T) {
	const n = 7
	never := func() bool { return false }
	for _, comes := range []bool{true, false} {
		for first := 1; first < n; first++ {
			for broken := range 1 << n {
				runs := 0
				c := newReleaseSearch(n, never, func(i int) (bool, error) {
					runs++
					if broken&(1<<i) != 0 {
						return false, errors.New("it does not start")
					}
					return (i >= first) == comes, nil
				})
				left, right := c.findReleases()
				works := func(i int) bool { return broken&(1<<i) == 0 }
				before, after := -1, -1 // the right answer
				for i := range n {
					if i < first && works(i) {
						before = i
					}
					if i >= first && works(i) && after < 0 {
						after = i
					}
				}
				if before < 0 || after < 0 {
					if c.differ(left, right) {
						t.Errorf("comes %t, first %d, broken %b: found a change between %d and %d", comes, first, broken, left, right)
					}
					continue
				}
				if left != before || right != after || broken == 0 && runs > 16 {
					t.Errorf("comes %t, first %d, broken %b: found %d and %d in %d runs", comes, first, broken, left, right, runs)
				}
			}
		}
	}
}

// TestReleaseSearchByChance checks a violation that occurs in half of the runs. The answer may be
// wrong by chance, but only rarely.
func TestReleaseSearchByChance(t *testing.T) {
	const trials = 400
	rng, wrong := rand.New(rand.NewPCG(1, 2)), 0
	for trial := range trials {
		fixed := 1 + trial%6
		c := newReleaseSearch(7, func() bool { return false }, func(i int) (bool, error) { return i < fixed && rng.IntN(2) == 0, nil })
		if left, right := c.findReleases(); left != fixed-1 || right != fixed {
			wrong++
		}
	}
	if wrong > trials/20 {
		t.Errorf("%d of %d answers are wrong", wrong, trials)
	}
}

// TestOneRunIsProof checks that a release which has shown the violation counts, even if its later
// runs fail.
func TestOneRunIsProof(t *testing.T) {
	runs := 0
	c := newReleaseSearch(4, func() bool { return false }, func(i int) (bool, error) {
		if i < 3 {
			return false, nil
		}
		runs++
		if runs > 1 {
			return false, errors.New("it does not start")
		}
		return true, nil
	})
	if left, right := c.findReleases(); left != 2 || right != 3 || !c.differ(left, right) {
		t.Errorf("found %d and %d", left, right)
	}
}

// TestExplainReleaseSearch checks the sentences that describe the result.
func TestExplainReleaseSearch(t *testing.T) {
	names := []string{"1.0", "1.1", "1.2", "1.3"}
	for _, tt := range []struct{ releases, want string }{ // a letter for each release: b for bad, g for good, x if it does not start
		{"ggbb", "1.2 is the first release that shows X (1 of 1 run); 1.1 does not show it (3 runs)."},
		{"bbgg", "1.2 is the first release that does not show X (3 runs); 1.1 still shows it (1 of 1 run)."},
		{"bxxg", "1.3 does not show X (3 runs); 1.0 shows it (4 of 4 runs). Nothing is known of 1.1 and 1.2 between them: runs failed or had no verdict."},
		{"bbbb", "There is no difference: 1.3 shows X (4 of 4 runs), and 1.0 shows it (1 of 1 run)."},
		{"gggg", "There is no difference: 1.3 does not show X (10 runs), and 1.0 does not show it (10 runs)."},
		{"xxxx", "There is nothing to compare: all other releases were skipped, and 1.1 is skipped: it does not start."},
	} {
		c := newReleaseSearch(4, func() bool { return false }, func(i int) (bool, error) {
			if tt.releases[i] == 'x' {
				return false, errors.New("it does not start")
			}
			return tt.releases[i] == 'b', nil
		})
		left, right := c.findReleases()
		if got := c.explainResult(left, right, names, "X"); got != tt.want {
			t.Errorf("%s:\ngot  %s\nwant %s", tt.releases, got, tt.want)
		}
	}
}
