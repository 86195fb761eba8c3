package gen

import (
	"github.com/capstan-dev/capstan/history"
)

// router remembers which source gave each worker its call. Events are sent only
// to that source.
type router struct {
	srcs  []Source // nil if a source has ended
	owner map[int]Source
}

func newRouter(srcs []Source) router {
	return router{srcs: srcs, owner: map[int]Source{}}
}

// askSource asks source i for an operation.
func (r *router) askSource(i int, v View) (Step, Status) {
	if r.srcs[i] == nil {
		return Step{}, Done
	}
	step, st := r.srcs[i].Next(v)
	switch st {
	case Ready:
		r.owner[step.Worker] = r.srcs[i]
	case Done:
		r.srcs[i] = nil
	}
	return step, st
}

func (r *router) Observe(w int, e history.Event) {
	if src, ok := r.owner[w]; ok {
		src.Observe(w, e)
	}
}

// firstReady asks the sources in the given order and returns the first
// operation. If no source has an operation, firstReady returns the shortest
// wait, or Done if all sources are done.
func firstReady(order []int, ask func(i int) (Step, Status)) (Step, Status) {
	best, status := Step{At: history.Forever}, Done
	for _, i := range order {
		step, st := ask(i)
		switch st {
		case Ready:
			return step, st
		case Wait:
			status = Wait
			best.At = min(best.At, step.At)
		}
	}
	return best, status
}

// turns holds the order in which n sources are asked for an
// operation. The order changes each time, so that no source is ignored for
// long.
type turns struct{ order []int }

func (t *turns) nextOrder(n int) []int {
	if len(t.order) != n {
		t.order = t.order[:0]
		for i := range n {
			t.order = append(t.order, i)
		}
	}
	if n > 0 {
		first := t.order[0]
		copy(t.order, t.order[1:])
		t.order[n-1] = first
	}
	return t.order
}

// Phases runs the sources one after another. Each source begins when the
// previous source has ended and all workers are free.
func Phases(srcs ...Source) Source {
	synced := make([]Source, len(srcs))
	for i, s := range srcs {
		synced[i] = Synchronize(s)
	}
	return &phases{router: newRouter(synced)}
}

type phases struct {
	router
	now int
}

func (p *phases) Next(v View) (Step, Status) {
	for ; p.now < len(p.srcs); p.now++ {
		if step, st := p.askSource(p.now, v); st != Done {
			return step, st
		}
	}
	return Step{}, Done
}

// Synchronize waits until all workers are free before it begins src.
func Synchronize(src Source) Source { return &synchronize{Source: src} }

type synchronize struct {
	Source
	begun bool
}

func (s *synchronize) Next(v View) (Step, Status) {
	if !s.begun && len(v.Free) < len(v.All) {
		return waitForEvent()
	}
	s.begun = true
	return s.Source.Next(v)
}

// restrictTo limits a view to some of its workers, which must be in ascending
// order.
func (v View) restrictTo(workers []int) View {
	if len(workers) == len(v.All) {
		return v
	}
	free := make([]int, 0, len(v.Free))
	for _, w := range v.Free {
		if contains(workers, w) {
			free = append(free, w)
		}
	}
	v.All, v.Free = workers, free
	return v
}
