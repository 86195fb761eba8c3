package gen

import (
	"slices"
	"time"
)

// Limit ends src after n operations.
func Limit(n int, src Source) Source { return &limit{Source: src, left: n} }

type limit struct {
	Source
	left int
}

func (l *limit) Next(v View) (Step, Status) {
	if l.left <= 0 {
		return Step{}, Done
	}
	step, st := l.Source.Next(v)
	if st == Ready {
		l.left--
	}
	return step, st
}

// TimeLimit ends src when the time d has passed since the first call of Next.
// Operations that have already started continue.
func TimeLimit(d time.Duration, src Source) Source {
	return &timeLimit{Source: src, d: d, end: -1}
}

type timeLimit struct {
	Source
	d, end time.Duration
}

func (t *timeLimit) Next(v View) (Step, Status) {
	if t.end < 0 {
		t.end = v.Now + t.d
	}
	if v.Now >= t.end {
		return Step{}, Done
	}
	step, st := t.Source.Next(v)
	if st == Wait {
		step.At = min(step.At, t.end)
	}
	return step, st
}

// ProcessLimit ends src before more than n different processes have been used.
// After each crashed call, a new process is needed, and each process makes the
// checks slower.
func ProcessLimit(n int, src Source) Source {
	return &processLimit{Source: src, n: n, seen: map[int]bool{}}
}

type processLimit struct {
	Source
	n    int
	seen map[int]bool
	// all and processes are copies from the last view. If the next view has the same, Next need not count again.
	all, processes []int
}

func (p *processLimit) Next(v View) (Step, Status) {
	if slices.Equal(v.All, p.all) && slices.Equal(v.Processes, p.processes) {
		return p.Source.Next(v)
	}
	// Count all processes that src may choose, because its choice is not known
	// yet.
	fresh := 0
	for _, w := range v.All {
		if !p.seen[v.Processes[w]] {
			fresh++
		}
	}
	if len(p.seen)+fresh > p.n {
		return Step{}, Done
	}
	for _, w := range v.All {
		p.seen[v.Processes[w]] = true
	}
	p.all, p.processes = slices.Clone(v.All), slices.Clone(v.Processes)
	return p.Source.Next(v)
}
