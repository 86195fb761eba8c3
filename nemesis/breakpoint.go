package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/task"
)

// Breakpoint returns the fault kind that holds one thread of a server, while its other threads go on.
func Breakpoint() Kind {
	return NewKind(Kind{
		Name: "breakpoint", Needs: Threads, Effects: StallsServer,
		Doc: "hold the first thread of a server that gets to the function at, by default one that runs now, while the others go on; " +
			"release it at the heal; within: how long to wait for it",
		Params: []Param{nodesParam("of", ""), textParam("at", "FUNCTION", ""), durationParam("within", breakpointWait.String())},
	}, func(_ context.Context, c Choice) (Action, error) {
		b := &breakpoint{c: c.Cluster, nodes: c.Nodes, same: c.args.nodes("of") == "same"}
		b.want = cluster.Breakpoint{Function: c.Text("at"), Seed: c.Rand.Uint64(), Within: c.Duration("within")}
		if b.want.Within <= 0 || b.want.Within > partTimeout {
			return Action{}, fmt.Errorf("within: want more than 0s, and at most %v", partTimeout)
		}
		return Action{Do: b.hold, Check: b.check, Undo: b.release, drawn: b.text}, nil
	})
}

const (
	breakpointWait = 5 * time.Second
	// othersWait is how long further nodes may take to get to a drawn function. The thread that
	// is held already may be the one that gives them work.
	othersWait = 250 * time.Millisecond
)

type breakpoint struct {
	c     *cluster.Cluster
	nodes []string
	same  bool

	mu   sync.Mutex
	want cluster.Breakpoint
	held []*cluster.HeldThread
}

// hold lets the first node draw the function, so that one name repeats the fault.
func (b *breakpoint) hold(ctx context.Context) (string, bool, error) {
	nodes, want := b.nodes, b.want
	if want.Function == "" {
		if err := b.holdOn(ctx, nodes[0], want); err != nil {
			return "", false, err
		}
		if len(b.held) == 0 {
			return fmt.Sprintf("no thread of %s got to a breakpoint within %v", nodes[0], want.Within), false, nil
		}
		b.want.Function = b.held[0].Function
		nodes, want = nodes[1:], cluster.Breakpoint{Function: b.want.Function, Seed: want.Seed, Within: othersWait}
	}
	err := task.Each(nodes, func(node string) error { return b.holdOn(ctx, node, want) })
	if err != nil && len(b.held) == 0 { // nodes with other roles may run other programs
		return "", false, err
	}
	return b.check(ctx)
}

func (b *breakpoint) holdOn(ctx context.Context, node string, want cluster.Breakpoint) error {
	held, err := b.c.HoldThread(ctx, node, want)
	if held != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.held = append(b.held, held)
	}
	return err
}

func (b *breakpoint) check(ctx context.Context) (string, bool, error) {
	if len(b.held) == 0 {
		return fmt.Sprintf("no thread got to %s within %v", cmp.Or(b.want.Function, "a breakpoint"), b.want.Within), false, nil
	}
	return b.askAll(ctx, func(t *cluster.HeldThread) Verb { return t.Check })
}

func (b *breakpoint) release(ctx context.Context) (string, bool, error) {
	return b.askAll(ctx, func(t *cluster.HeldThread) Verb { return t.Release })
}

func (b *breakpoint) askAll(ctx context.Context, verb func(*cluster.HeldThread) Verb) (string, bool, error) {
	var seen []string
	var errs []error
	all := true
	for _, t := range b.held {
		words, proven, err := verb(t)(ctx)
		seen, all, errs = append(seen, words), all && proven, append(errs, err)
	}
	slices.Sort(seen)
	return strings.Join(seen, ", "), all, errors.Join(errs...)
}

// text names the nodes and the function, or is empty if no thread was held.
func (b *breakpoint) text() string {
	if len(b.held) == 0 {
		return ""
	}
	args := []string{strings.Join(b.nodes, " "), "at=" + b.want.Function}
	if b.same {
		args[0] = "same"
	}
	if b.want.Within != breakpointWait {
		args = append(args, "within="+b.want.Within.String())
	}
	return "breakpoint(" + strings.Join(args, ", ") + ")"
}
