package shrink

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/plan"
)

// TestFindsWhatIsNeeded checks that the search finds exactly the faults that an artificial anomaly
// needs. It must need far fewer runs than there are sets of faults.
func TestFindsWhatIsNeeded(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 15 {
		need := map[string]bool{}
		for range rng.IntN(4) {
			need[fmt.Sprintf("kill:n%d", 1+rng.IntN(20))] = true
		}
		runs := 0
		s := example(20, func(p plan.Plan) (time.Duration, bool) {
			runs++
			left := len(need)
			for _, f := range p.Faults {
				if need[f.Name] && f.For >= time.Second {
					left--
				}
			}
			return p.TimeLimit + time.Second, left == 0 && p.Concurrency >= 3
		})
		s.run()
		if len(s.best.Faults) != len(need) || s.best.Concurrency < 3 || s.best.Concurrency > 6 {
			t.Errorf("need %v and 3 clients, found %v and %d", need, s.best.Faults, s.best.Concurrency)
		}
		for _, f := range s.best.Faults {
			if f.For < time.Second || f.For > 2*time.Second {
				t.Errorf("%v: the fault needs 1s", f)
			}
		}
		if runs > 200 {
			t.Errorf("%d runs", runs)
		}
	}
}

// TestKeepsTheBestWhenTimeIsUp checks a search whose runs all fail after some time. It must end
// soon, and its result must be a plan that has shown the anomaly.
func TestKeepsTheBestWhenTimeIsUp(t *testing.T) {
	for last := range 12 {
		runs, shown := 0, map[string]bool{}
		s := example(20, func(p plan.Plan) (time.Duration, bool) {
			runs++
			ok := runs <= last && len(p.Faults) > 2
			shown[string(p.YAML())] = ok
			return 0, ok
		})
		before := string(s.best.YAML())
		s.run()
		if got := string(s.best.YAML()); got != before && !shown[got] {
			t.Fatalf("after %d good runs, the best plan never showed the anomaly:\n%s", last, got)
		}
	}
}

// TestNoAnswerIsNoProof checks runs without one fault that have no verdict. In this case, it
// is unknown whether the anomaly needs the fault.
func TestNoAnswerIsNoProof(t *testing.T) {
	for _, without := range []state{isGood, noAnswer} {
		s := example(3, nil)
		s.testPlan = func(p plan.Plan) (witness, state) {
			if len(p.Faults) == 0 {
				return witness{}, without
			}
			return witness{to: time.Second}, isBad
		}
		s.run()
		if len(s.best.Faults) != 1 || s.allNeeded != (without == isGood) {
			t.Errorf("without faults %v: %d faults left, all needed: %t", without, len(s.best.Faults), s.allNeeded)
		}
	}
}

func example(faults int, shows func(plan.Plan) (time.Duration, bool)) *search {
	answer := func(p plan.Plan) (witness, state) {
		known, shown := shows(p)
		return witness{to: known}, map[bool]state{true: isBad, false: isGood}[shown]
	}
	c := candidate{Plan: plan.Default()}
	for i := range faults {
		node := fmt.Sprintf("n%d", i+1)
		c.nodes = append(c.nodes, node)
		w := history.Window{Begin: time.Duration(i) * 3 * time.Second}
		w.ID, w.Fault, w.Nodes, w.For = i+1, "kill:one", []string{node}, 2*time.Second
		c.faults = append(c.faults, w)
	}
	return &search{kinds: parts.Faults(), best: c, tried: map[string]state{}, tolerance: 2, seeds: 1, otherSeeds: 1, testPlan: answer, isOver: func() bool { return false }}
}

func TestDropsPartsAndThresholds(t *testing.T) {
	s := example(0, func(p plan.Plan) (time.Duration, bool) {
		forms := p.Level["forms"]
		return 0, strings.Contains(forms, "merge") && strings.Contains(forms, "pause") && p.Set["needed"] != ""
	})
	s.sets, s.thresholds = []string{"forms"}, map[string][]string{"needed": {"1"}, "drawn": {"2"}}
	s.best.Level = map[string]string{"forms": "gin+merge+scan+retry+pause"}
	s.best.Set = map[string]string{"needed": "1", "drawn": "2", "users": "3"}
	before := s.best
	s.run()
	if got, want := strings.Join(s.describeParts(before), ", "), "2 of 5 forms (merge+pause), 2 of 3 settings"; got != want {
		t.Errorf("got %s, with the settings %v; want %s", got, s.best.Set, want)
	}
}
