package startwatch_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/startwatch"
)

type usage struct {
	cluster.Resources
	cpus float64
}

func (u usage) Usage(context.Context, string) (cluster.Usage, error) {
	return cluster.Usage{CPU: u.cpus}, nil
}

func TestOnlyAStartWithoutProgressEnds(t *testing.T) {
	const never = 600
	refused := errors.New("n1: connection refused")
	fixed := func(line string) func(int) string { return func(int) string { return line } }
	for name, c := range map[string]struct {
		log      func(second int) string
		cpus     float64
		cause    error
		hasLimit bool
		want     int
	}{
		"outlived by its supervisor": {fixed("FATAL: too many options"), 0, refused, false, 24},
		"a loop of crashes":          {func(s int) string { return fmt.Sprintf("pid %d exited", s) }, 1, refused, false, 24},
		"a broken client program":    {fixed("ready"), 0, startwatch.Failure{Err: refused}, false, 24},
		"the wrong port":             {fixed("listening"), 0, refused, false, 93},
		"computes after an error":    {fixed("cannot lock memory"), 1, refused, false, never},
		"a long replay":              {func(s int) string { return fmt.Sprintf("replayed %d", s) }, 1, refused, false, never},
		"new lines":                  {func(s int) string { return "error " + strings.Repeat("x", s/10) }, 0, refused, false, never},
		"the user's own limit":       {fixed("FATAL"), 0, refused, true, never},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, second := t.Context(), 0
			if !c.hasLimit {
				ctx = startwatch.Enable(ctx)
			}
			w := startwatch.Watch{
				Cluster: &cluster.Cluster{Nodes: []string{"n1"}, Limits: usage{cpus: c.cpus}},
				Tail:    func(context.Context, string, int) (string, error) { return c.log(second), nil },
			}
			err := w.Check(ctx, c.cause)
			for err == nil && second < never {
				time.Sleep(time.Second)
				second++
				err = w.Check(ctx, c.cause)
			}
			if second != c.want || err != nil && !strings.Contains(err.Error(), c.log(second)) {
				t.Errorf("%s: after %d s: %v; want the end after %d s, with the log", name, second, err, c.want)
			}
		})
	}
}
