package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
)

// activePart is one step of a fault, from its injection to its heal.
type activePart struct {
	n      *Nemesis
	owner  int
	rng    *rand.Rand
	action Action
	base   *baseline
	before string
	script *ScriptRunner
	// restarted lists the nodes whose servers died because of the
	// fault and were restarted.
	restarted []string
	felt      history.Felt
	met       string
}

// retryResolve is the pause between two attempts to find the primary.
const retryResolve = 100 * time.Millisecond

// resolvePart makes the random choices of a part. If the choices depend on the
// primary and there is no primary, resolvePart waits for a primary.
func (n *Nemesis) resolvePart(ctx context.Context, f Fault, rng *rand.Rand, before []string) (Action, error) {
	limit, cancel := n.rt.WithTimeout(ctx, partTimeout)
	defer cancel()
	for {
		action, err := f.Resolve(limit, n.c, rng, before)
		if err == nil {
			slices.Sort(action.Nodes)
			return action, nil
		}
		waits := errors.Is(err, errNoPrimary) || errors.Is(err, errNoAnswer)
		if !waits || n.rt.Sleep(limit, retryResolve) != nil {
			return Action{}, fmt.Errorf("draw %s: %w", f.Name(), err)
		}
	}
}

// prepare measures the state of the cluster before the injection
// of a part.
func (n *Nemesis) prepare(ctx context.Context, action Action, rng *rand.Rand) (*activePart, error) {
	a := &activePart{n: n, owner: n.newOwner(), rng: rng, action: action}
	r, base, err := n.reconciler.prove(ctx, action.Desired.touches(), action.Desired, nil)
	if err != nil {
		return nil, fmt.Errorf("measure before %s: %w", action.Fault, err)
	}
	a.base, a.before = base, r.summarize()
	return a, nil
}

// timeLimit returns the time limit for the injection. The heal has the same
// time limit.
func (a *activePart) timeLimit() time.Duration {
	if a.action.Do != nil || a.action.Undo != nil {
		return verbTimeout
	}
	return partTimeout
}

// detail returns the description of the part for the history, without its
// proof.
func (a *activePart) detail() history.FaultDetail {
	d := history.FaultDetail{Fault: a.action.Fault, Nodes: a.action.Nodes, Before: a.before, State: history.Prepared}
	for _, l := range slices.SortedFunc(maps.Keys(a.action.Desired.Links.Cut), compareLinks) {
		d.Cut = append(d.Cut, [2]string{l.From, l.To})
	}
	if cut := cutsAmong(a.n.c.Nodes, a.action.Desired.Links.Cut); len(cut) > 0 {
		d.Sides = sidesOf(a.n.c.Nodes, cut, a.action.Nodes)
	}
	return d
}

// inject brings the part into force, and checks by measurements
// that it is in force.
func (a *activePart) inject(ctx context.Context) (history.FaultDetail, error) {
	d := a.detail()
	d.State = history.Injected
	var seen reading
	if a.action.Do != nil {
		words, proven, err := a.action.Do(ctx)
		if err != nil {
			return d, err
		}
		seen.addVerbResult(words, proven)
	}
	if err := a.n.reconciler.Apply(ctx, a.owner, a.action.Desired); err != nil {
		return d, err
	}
	if err := a.n.rt.Sleep(ctx, a.action.Settle); err != nil {
		return d, err
	}
	if err := a.prove(ctx, &seen); err != nil {
		return d, err
	}
	a.fillDetail(&d, seen, history.InForce)
	a.reportFelt(&d, seen, false)
	if a.action.Script != nil {
		a.startScript()
	}
	return d, nil
}

// verify measures again whether the part is in force.
func (a *activePart) verify(ctx context.Context) (history.FaultDetail, error) {
	d := a.detail()
	d.State = history.Injected
	var seen reading
	if a.action.Check != nil {
		words, proven, err := a.action.Check(ctx)
		if err != nil {
			return d, err
		}
		seen.addVerbResult(words, proven)
		if proven {
			seen.addHit("the system has confirmed it")
		}
	}
	if err := a.prove(ctx, &seen); err != nil {
		return d, err
	}
	if err := a.n.reconciler.Lapsed(a.owner); err != nil {
		seen.addProblem("%v", err)
		seen.masked = false
	}
	if a.script != nil {
		a.script.reportTo(&seen)
	}
	a.fillDetail(&d, seen, history.InForce)
	a.reportFelt(&d, seen, true)
	return d, nil
}

// heal ends this part of the fault, and checks by measurements
// that it is gone.
func (a *activePart) heal(ctx context.Context) (history.FaultDetail, error) {
	d := a.detail()
	d.State = history.Injected
	if err := a.stopScript(ctx); err != nil {
		return d, err
	}
	var seen reading
	err := a.n.reconciler.Release(ctx, a.owner)
	if a.action.Undo != nil {
		words, proven, undone := a.action.Undo(ctx)
		err = errors.Join(err, undone)
		seen.addVerbResult(words, proven)
	}
	if err != nil {
		return d, err
	}
	a.base.gone = true
	t := a.n.reconciler.touchedBy(a.owner)
	mortal := t.union(touched{disks: t.limit}).disks
	a.n.expectDeaths(mortal)
	revived, err := a.n.restartDead(ctx, mortal)
	a.restarted = append(a.restarted, revived...)
	if err != nil {
		return d, err
	}
	if len(a.restarted) > 0 {
		seen.observe("%s had died of the fault and was restarted", strings.Join(a.restarted, ", "))
	}
	if err := a.prove(ctx, &seen); err != nil {
		return d, err
	}
	if a.action.Reset && seen.proven() {
		if err := a.n.c.Net.Reset(ctx, a.n.reconciler.touchedBy(a.owner).links); err != nil {
			return d, fmt.Errorf("reset connections: %w", err)
		}
		seen.observe("stale connections were reset")
	}
	a.fillDetail(&d, seen, history.Healed)
	return d, nil
}

// prove measures the links and nodes that the part has changed,
// and adds the results to `seen`.
func (a *activePart) prove(ctx context.Context, seen *reading) error {
	masked := a.n.reconciler.isMasked(a.owner)
	r, _, err := a.n.reconciler.prove(ctx, a.n.reconciler.touchedBy(a.owner), a.action.Desired, a.base)
	seen.problems = append(seen.problems, r.problems...)
	seen.seen = append(seen.seen, r.seen...)
	seen.links = append(seen.links, r.links...)
	seen.hits = append(seen.hits, r.hits...)
	seen.misses = append(seen.misses, r.misses...)
	seen.masked = masked || a.n.reconciler.isMasked(a.owner) || r.asked > 0 && r.idle == r.asked
	return err
}

// addVerbResult adds the result of a Verb to the reading.
func (r *reading) addVerbResult(words string, proven bool) {
	if !proven {
		r.addProblem("%s", cmp.Or(words, "no effect was observed"))
		return
	}
	if words != "" {
		r.observe("%s", words)
	}
}

// fillDetail stores the measurements in the history's description of the fault.
// `state` is the state that they can prove. If another fault hides this one,
// the state becomes Masked instead of InForce.
func (a *activePart) fillDetail(d *history.FaultDetail, r reading, state history.FaultState) {
	d.Proven, d.Proof, d.Links = r.proven(), r.summarize(), r.links
	if a.action.Words != "" {
		d.Proof = a.action.Words + ": " + d.Proof
	}
	d.Masks = a.n.reconciler.masksOf(a.owner)
	switch {
	case r.masked && state == history.InForce:
		d.Proven, d.State = false, history.Masked
	case d.Proven:
		d.State = state
	}
}

// ScriptRunner lets the script of a fault change the fault while it is in
// force.
type ScriptRunner struct {
	part *activePart
	// Rand gives the random numbers for this fault. Other faults use other
	// random numbers.
	Rand *rand.Rand

	mu     sync.Mutex
	cancel context.CancelFunc
	done   bool
	err    error
	steps  int
	proofs int
	wrong  []string
	met    []string // the latest signs that the fault affected the system
}

// startScript runs the script in its own task, which continues after the
// injection.
func (a *activePart) startScript() {
	ctx, cancel := context.WithCancel(context.Background())
	s := &ScriptRunner{part: a, Rand: a.rng, cancel: cancel}
	a.script = s
	a.n.rt.Go(func() {
		err := a.runScript(ctx, s)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.done = true
		if err != nil && ctx.Err() == nil {
			s.err = err
		}
	})
}

func (a *activePart) runScript(ctx context.Context, s *ScriptRunner) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = panicError("play "+a.action.Fault, p)
		}
	}()
	return a.action.Script(ctx, s)
}

// stopScript cancels the script and waits until it has ended.
func (a *activePart) stopScript(ctx context.Context) error {
	if a.script == nil {
		return nil
	}
	a.script.cancel()
	for !a.script.finished() {
		if err := a.n.rt.Sleep(ctx, pollLock); err != nil {
			return fmt.Errorf("wait for %s to stop: %w", a.action.Fault, err)
		}
	}
	return nil
}

func (s *ScriptRunner) finished() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.done
}

// Sleep waits for the time d. If the heal of the fault begins earlier, Sleep
// returns an error at once.
func (s *ScriptRunner) Sleep(ctx context.Context, d time.Duration) error {
	return s.part.n.rt.Sleep(ctx, d)
}

// stepTimeout is the time limit for one change or measurement of a script.
const stepTimeout = 30 * time.Second

// Apply replaces the desired state of the fault. If the fault must be healed
// while Apply runs, Apply still completes the change.
func (s *ScriptRunner) Apply(ctx context.Context, w DesiredState) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	limit, cancel := s.part.n.rt.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()
	err := s.part.n.reconciler.Apply(limit, s.part.owner, w)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		s.steps++
	}
	return err
}

// Prove measures whether the cluster is in the state that was applied last. If
// the cluster is in another state, the fault counts as unproven, but Prove
// returns no error.
func (s *ScriptRunner) Prove(ctx context.Context) error {
	limit, cancel := s.part.n.rt.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()
	var r reading
	err := s.part.prove(limit, &r)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.proofs++
	if len(r.hits) > 0 {
		s.met = r.hits
	}
	if err == nil && !r.proven() && !r.masked {
		s.wrong = append(s.wrong, r.summarize())
	}
	return err
}

// reportTo adds to r what the script has observed so far.
func (s *ScriptRunner) reportTo(r *reading) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		r.addProblem("stopped after %d changes: %v", s.steps, s.err)
	}
	if len(s.wrong) > 0 {
		r.addProblem("%d of %d measured changes were not in force: %s", len(s.wrong), s.proofs, s.wrong[0])
	}
	r.observe("%d changes, %d of them measured", s.steps, s.proofs)
	if len(r.hits) == 0 {
		r.hits = s.met
	}
}

// cutsAmong returns the cut links between nodes. cutsAmong leaves out the links
// to and from clients.
func cutsAmong(nodes []string, cut map[cluster.Link]cluster.Cut) []cluster.Link {
	var links []cluster.Link
	for l, how := range cut {
		if how != cluster.Open && slices.Contains(nodes, l.From) && slices.Contains(nodes, l.To) {
			links = append(links, l)
		}
	}
	slices.SortFunc(links, compareLinks)
	return links
}
