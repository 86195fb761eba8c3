package nemesis

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/plan"
)

// Step is one entry of a schedule. The fault starts at the time At after the
// start of the run, or on the trigger On. The fault is healed after the
// duration For.
type Step struct {
	At, For time.Duration
	On      plan.Trigger
	Fault   Fault
}

// String returns a text such as "isolate:primary 5s @12s", which ParseStep can
// read.
func (s Step) String() string {
	when := s.At.String()
	if s.On != (plan.Trigger{}) {
		when = s.On.String()
	}
	return fmt.Sprintf("%s %v @%s", s.Fault.Name(), s.For, when)
}

// ParseStep parses a step of the form "FAULT FOR @WHEN". plan.ParseFault
// describes this form.
func ParseStep(kinds []Kind, text string) (Step, error) {
	e, err := plan.ParseFault(text)
	if err != nil {
		return Step{}, err
	}
	if !e.Once && e.On == (plan.Trigger{}) || e.For == 0 {
		return Step{}, errors.New("want a duration and a time, like partition 5s @12s")
	}
	f, err := Parse(kinds, e.Name)
	return Step{At: e.At, For: e.For, On: e.On, Fault: f}, err
}

// Schedule is a list of steps, sorted by start time. Steps with triggers come
// last. Several steps may be in force at the same time.
type Schedule []Step

// String returns one line per step.
func (s Schedule) String() string {
	var b strings.Builder
	for _, st := range s {
		fmt.Fprintln(&b, st)
	}
	return b.String()
}

// Rhythm describes how often faults recur.
type Rhythm struct {
	// Every is the average time between two starts. The field For is
	// the average duration of a fault.
	Every, For time.Duration
	// Jitter is the relative variation of starts and lengths, e.g. 0.2.
	Jitter float64
	// The fields From and Until are the bounds of the period with faults.
	From, Until time.Duration
}

// Check returns an error if the period can be too short for n faults, one after
// another.
func (r Rhythm) Check(n int) error {
	longest := time.Duration((1 + r.Jitter) * float64(r.Every))
	end := r.From + time.Duration(n)*longest + (r.Every-r.For)/2
	if end <= r.Until {
		return nil
	}
	return fmt.Errorf("between %v and %v there is no time for %s every %v for %v; want the time until %v, because there is a quiet time before and after each fault",
		r.From, r.Until, humanize.Count(n, "fault"), r.Every, r.For, end.Round(time.Millisecond))
}

// Periodic returns a schedule in which the faults follow each other in the
// given rhythm. Before the first fault and after each fault, there is a time
// without faults. All random choices come from rng.
func Periodic(rng *rand.Rand, faults []Fault, r Rhythm) Schedule {
	var turns []Recurring
	for _, f := range faults {
		turns = append(turns, Recurring{f, r})
	}
	return takeTurns(rng, turns)
}

// Recurring is a fault that is injected again and again.
type Recurring struct {
	Fault  Fault
	Rhythm Rhythm
}

// Recur returns the schedule of recurring faults. Faults with the same interval
// take turns if their periods overlap. Other faults may be in force at the same
// time. Recur returns an error if a period is too short. All random choices come
// from rng.
func Recur(rng *rand.Rand, all []Recurring) (Schedule, error) {
	var lanes [][]Recurring
	for _, f := range all {
		i := slices.IndexFunc(lanes, func(lane []Recurring) bool { return slices.ContainsFunc(lane, f.takesTurnsWith) })
		if i < 0 {
			i, lanes = len(lanes), append(lanes, nil)
		}
		lanes[i] = append(lanes[i], f)
	}
	var s Schedule
	for _, lane := range lanes {
		equal := map[Rhythm]int{}
		for _, f := range lane {
			equal[f.Rhythm]++
		}
		for _, f := range lane {
			if err := f.Rhythm.Check(equal[f.Rhythm]); err != nil {
				return nil, err
			}
		}
		s = append(s, takeTurns(rng, lane)...)
	}
	return s, nil
}

func (f Recurring) takesTurnsWith(o Recurring) bool {
	a, b := f.Rhythm, o.Rhythm
	return a.Every == b.Every && a.From < b.Until && b.From < a.Until
}

// takeTurns injects the faults in their order, again and again. It leaves out a
// fault whose period has not begun, or is over.
func takeTurns(rng *rand.Rand, faults []Recurring) (s Schedule) {
	faults = slices.DeleteFunc(slices.Clone(faults), func(f Recurring) bool {
		return f.Rhythm.Every <= 0 || f.Rhythm.For <= 0 || f.Rhythm.For >= f.Rhythm.Every
	})
	for at := time.Duration(-1); len(faults) > 0; {
		i := slices.IndexFunc(faults, func(f Recurring) bool { return f.Rhythm.From <= at })
		if i < 0 { // the next period has not begun
			first := slices.MinFunc(faults, func(a, b Recurring) int { return cmp.Compare(a.Rhythm.From, b.Rhythm.From) })
			at = first.Rhythm.From + first.Rhythm.vary(rng, first.Rhythm.quiet())
			continue
		}
		f := faults[i]
		r := f.Rhythm
		length := r.vary(rng, r.For)
		if at+length+r.quiet()/2 > r.Until {
			faults = slices.DeleteFunc(faults, func(o Recurring) bool { return o.Rhythm == r })
			continue
		}
		s = append(s, Step{At: at, For: length, Fault: PickFault(f.Fault, rng)})
		at += length + r.vary(rng, r.quiet())
		faults = append(slices.Delete(faults, i, i+1), f)
	}
	return s
}

// quiet is the average time between two faults.
func (r Rhythm) quiet() time.Duration { return r.Every - r.For }

// vary returns a random duration near d.
func (r Rhythm) vary(rng *rand.Rand, d time.Duration) time.Duration {
	share := (1 - r.Jitter) + 2*r.Jitter*rng.Float64()
	return max(time.Millisecond, time.Duration(float64(d)*share).Round(time.Millisecond))
}

// Sort sorts the steps by start time. Steps with triggers come last.
func (s Schedule) Sort() {
	slices.SortStableFunc(s, func(a, b Step) int {
		return cmp.Or(compareBools(a.On != plan.Trigger{}, b.On != plan.Trigger{}), cmp.Compare(a.At, b.At))
	})
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
