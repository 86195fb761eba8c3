package nemesis_test

import (
	"cmp"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
)

func TestBreakpointIsRecordedWithItsFunction(t *testing.T) {
	kinds := []nemesis.Kind{nemesis.Breakpoint(), nemesis.Kill(), nemesis.Pause()}
	for text, want := range map[string]string{
		"breakpoint(n2)":                         "breakpoint(n2, at=a.io/b/v3.T.Put)",
		"breakpoint(n2) + 1ms kill(same)":        "breakpoint(n2, at=a.io/b/v3.T.Put) + 1ms kill:same",
		"pause(n1) + breakpoint(all, within=1s)": "pause:n1 + breakpoint(n1 n2, at=a.io/b/v3.T.Put, within=1s)",
		"breakpoint(n1, at=never)":               "breakpoint(n1, at=never)",
	} {
		c, _ := newWorld(2)
		released := 0
		c.HoldThread = func(_ context.Context, _ string, b cluster.Breakpoint) (*cluster.HeldThread, error) {
			if b.Function == "never" {
				return nil, nil
			}
			return &cluster.HeldThread{
				Function: cmp.Or(b.Function, "a.io/b/v3.T.Put"),
				Check:    func(context.Context) (string, bool, error) { return "held", true, nil },
				Release: func(context.Context) (string, bool, error) {
					released++
					return "runs", true, nil
				},
			}, nil
		}
		f, err := nemesis.Parse(kinds, text)
		if err != nil {
			t.Fatal(err)
		}
		n := nemesis.New(c, runtime{start: time.Now()}, 1)
		arrives := !strings.Contains(text, "never")
		d, err := n.Start(t.Context(), n.Number(), f)
		if err != nil || d.Proven != arrives {
			t.Errorf("%s: got %+v, %v; want it proven only if a thread arrives", text, d, err)
		}
		if got := nemesis.RecordedFault(kinds, history.Window{FaultDetail: d}); got != want {
			t.Errorf("%s is recorded as %s, want %s", text, got, want)
		}
		if healed, err := n.Heal(t.Context(), d.ID); err != nil || !healed.Proven || (released > 0) != arrives {
			t.Errorf("heal %s: got %+v, %v, %d releases; want each held thread released", text, healed, err, released)
		}
	}
}
