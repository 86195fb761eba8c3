package nemesis

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// Clock returns the fault kind that shifts the wall clock of nodes.
func Clock() Kind {
	return Kind{Name: "clock",
		Doc: "shift the wall clock of nodes by an offset; " +
			"without an offset, by a random one from 0.1 s to 100 s in either direction (log-uniform)",
		Needs: Clocks, Effects: ShiftsClock,
		Params: []Param{nodesParam("of", ""), signedParam("offset", "")},
		make: func(name string, v values) (Fault, error) {
			offset := v.duration("offset")
			return clock{name: name, spec: v.nodes("of"), skew: func(rng *rand.Rand) cluster.Skew {
				if offset != 0 {
					return cluster.Skew{Offset: offset}
				}
				return cluster.Skew{Offset: drawOffset(rng)}
			}}, nil
		}}
}

// drawOffset returns a random offset, log-uniform between 0.1 s and 100 s, with
// a random sign.
func drawOffset(rng *rand.Rand) time.Duration {
	s := math.Pow(10, 3*rng.Float64()-1)
	if rng.IntN(2) == 0 {
		s = -s
	}
	return time.Duration(s * float64(time.Second)).Round(time.Millisecond)
}

// clock is a fault of wall clocks. Each node gets a random skew, which a script
// may change later.
type clock struct {
	name string
	spec nodeSpec
	skew func(*rand.Rand) cluster.Skew
	// settle is how long a clock must drift until its offset can be
	// measured.
	settle time.Duration
	script func(nodes []string, skews map[string]cluster.Skew) func(context.Context, *ScriptRunner) error
}

func (f clock) Name() string { return f.name }

func (f clock) Applicable(c *cluster.Cluster) error {
	if c.Clocks == nil {
		return missingInterface(c, "Clocks", "cannot shift its nodes' clocks")
	}
	return f.spec.check(c)
}

// Resolve implements Fault.
func (f clock) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error) {
	nodes, err := f.spec.chooseNodes(ctx, c, rng, before)
	if err != nil {
		return Action{}, err
	}
	skews := map[string]cluster.Skew{}
	for _, n := range nodes {
		skews[n] = f.skew(rng)
	}
	a := Action{Fault: f.name, Nodes: nodes, Desired: DesiredState{Clocks: skews}, Settle: f.settle}
	if f.script != nil {
		a.Script = f.script(nodes, skews)
	}
	return a, nil
}

// Jump returns the fault kind that makes wall clocks jump repeatedly.
func Jump() Kind {
	return Kind{Name: "jump", Doc: "make the wall clock of nodes jump repeatedly, in either direction; the distances and the times between jumps are exponentially distributed, with means mean and every",
		Needs: Clocks, Effects: ShiftsClock,
		Params: []Param{nodesParam("of", ""), durationParam("mean", "1s"), durationParam("every", "1s")},
		make: func(name string, v values) (Fault, error) {
			mean, every := v.duration("mean"), v.duration("every")
			if mean < time.Millisecond || every < time.Millisecond {
				return nil, errors.New("mean and every: want at least 1ms")
			}
			draw := func(rng *rand.Rand) cluster.Skew {
				d := drawDuration(rng, mean)
				if rng.IntN(2) == 0 {
					d = -d
				}
				return cluster.Skew{Offset: d}
			}
			return clock{name: name, spec: v.nodes("of"), skew: draw, script: jumpScript(draw, every)}, nil
		}}
}

func jumpScript(draw func(*rand.Rand) cluster.Skew, every time.Duration) func([]string, map[string]cluster.Skew) func(context.Context, *ScriptRunner) error {
	return func(nodes []string, skews map[string]cluster.Skew) func(context.Context, *ScriptRunner) error {
		return func(ctx context.Context, s *ScriptRunner) error {
			for {
				if err := s.Sleep(ctx, drawDuration(s.Rand, every)); err != nil {
					return err
				}
				next := map[string]cluster.Skew{}
				for _, n := range nodes {
					next[n] = mergeSkew(skews[n], draw(s.Rand))
				}
				skews = next
				if err := s.applyAndProve(ctx, DesiredState{Clocks: skews}); err != nil {
					return err
				}
			}
		}
	}
}

// Strobe returns the fault kind that switches wall clocks between a wrong time
// and the true time.
func Strobe() Kind {
	return Kind{Name: "strobe", Doc: "switch the wall clock of nodes between an offset and the true time, at the interval every",
		Needs: Clocks, Effects: ShiftsClock,
		Params: []Param{nodesParam("of", ""), signedParam("offset", "200ms"), durationParam("every", "50ms")},
		make: func(name string, v values) (Fault, error) {
			offset, every := v.duration("offset"), v.duration("every")
			if every < time.Millisecond || offset == 0 {
				return nil, errors.New("want an offset, and every at least 1ms")
			}
			fixed := func(*rand.Rand) cluster.Skew { return cluster.Skew{Offset: offset} }
			return clock{name: name, spec: v.nodes("of"), skew: fixed, script: strobeScript(every)}, nil
		}}
}

// proveStrobe is the time between two measurements of a strobe. The clock is
// not measured after every change, because a measurement takes longer than the
// time between two changes.
const proveStrobe = time.Second

func strobeScript(every time.Duration) func([]string, map[string]cluster.Skew) func(context.Context, *ScriptRunner) error {
	return func(nodes []string, skews map[string]cluster.Skew) func(context.Context, *ScriptRunner) error {
		return func(ctx context.Context, s *ScriptRunner) error {
			var since time.Duration
			for flip := 1; ; flip++ {
				if err := s.Sleep(ctx, every); err != nil {
					return err
				}
				next := DesiredState{}
				if flip%2 == 0 {
					next.Clocks = skews
				}
				if err := s.Apply(ctx, next); err != nil {
					return err
				}
				since += every
				if since >= proveStrobe && flip%2 == 0 {
					since = 0
					if err := s.Prove(ctx); err != nil {
						return err
					}
				}
			}
		}
	}
}

// Drift returns the fault kind that makes wall clocks run too fast or too slow.
func Drift() Kind {
	return Kind{Name: "drift", Doc: "make the wall clock of nodes too fast or too slow; rate: seconds gained per second, negative to lose time",
		Needs: Clocks, Effects: ShiftsClock,
		Params: []Param{nodesParam("of", ""), numberParam("rate", "0.1", -0.9, 100)},
		make: func(name string, v values) (Fault, error) {
			rate := v.number("rate")
			if rate == 0 {
				return nil, errors.New("rate: must not be 0")
			}
			visible := time.Duration(float64(visibleDrift) / math.Abs(rate))
			return clock{name: name, spec: v.nodes("of"), settle: min(visible, maxSettle),
				skew: func(*rand.Rand) cluster.Skew { return cluster.Skew{Drift: rate} }}, nil
		}}
}

// visibleDrift is the offset that a drifting clock must have before it is
// measured.
const visibleDrift = 150 * time.Millisecond

// maxSettle is the longest time between the start of a drift and its first
// measurement. A slower drift cannot be proven.
const maxSettle = 5 * time.Second
