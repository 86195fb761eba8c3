package own

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/bank"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/lock"
	"github.com/capstan-dev/capstan/workloads/log"
	"github.com/capstan-dev/capstan/workloads/queue"
	"github.com/capstan-dev/capstan/workloads/register"
	"github.com/capstan-dev/capstan/workloads/set"
	"github.com/capstan-dev/capstan/workloads/txn"
)

// keySpace separates the data of a run from older data in the same system. A
// system that somebody else runs may have data of earlier runs. Without
// keySpace, capstan would report this data as violations. If the system has no
// older data, the zero value is enough.
type keySpace struct {
	// base is added to all keys, and to all elements of sets.
	base int
	// count is the value of the counter before the run.
	count int
}

const (
	// perRun is the maximum number of keys or elements of a run.
	perRun = 1 << 22
	// probeKey is the key, or the element, that is written before the run to
	// test the operations.
	probeKey = perRun - 1
	// absentKey is a key that is never written.
	absentKey = perRun - 2
	// The keys from ownKeys on are for such tests. Some systems keep keys and elements in one place.
	ownKeys = perRun - 1000
)

// newKeySpace returns keys that no earlier run has used. The keys fit into 53
// bits, because greater numbers are not exact in JSON.
func newKeySpace(now time.Time) keySpace {
	return keySpace{base: int(now.Unix()-time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Unix()) * perRun}
}

// ownElements returns the elements that this run has added.
func (f keySpace) ownElements(all []int) []int {
	some := []int{}
	for _, e := range all {
		e -= f.base
		if e >= 0 && e < ownKeys || f.base == 0 && (e < 0 || e >= perRun) {
			some = append(some, e)
		}
	}
	return some
}

// wrap returns a store that uses the keys of this run. The
// parameter `store` comes from the calling program.
func (f keySpace) wrap(store any) any {
	switch s := store.(type) {
	case register.Store:
		return shiftedRegister{s, f}
	case set.Store:
		return shiftedSet{s, f}
	case counter.Store:
		return shiftedCounter{s, f}
	case bank.Store:
		return bankOfRun{s, f}
	case lock.Store:
		return shiftedLock{s, f}
	case txn.Appender:
		return shiftedAppender{s, f}
	case txn.Registers:
		return shiftedRegisters{s, f}
	case log.Store:
		if f.base != 0 {
			return shiftedLog{s, f}
		}
	case queue.Store:
		return shiftedQueue{s, f}
	}
	return store
}

type shiftedRegister struct {
	register.Store
	keySpace
}

func (s shiftedRegister) Read(ctx context.Context, key int) (int, bool, error) {
	return s.Store.Read(ctx, s.base+key)
}

func (s shiftedRegister) Write(ctx context.Context, key, v int) error {
	return s.Store.Write(ctx, s.base+key, v)
}

func (s shiftedRegister) CAS(ctx context.Context, key, old, new int) (register.Swap, error) {
	return s.Store.CAS(ctx, s.base+key, old, new)
}

type shiftedSet struct {
	set.Store
	keySpace
}

func (s shiftedSet) Add(ctx context.Context, element int) error {
	return s.Store.Add(ctx, s.base+element)
}

func (s shiftedSet) ReadAll(ctx context.Context) ([]int, error) {
	all, err := s.Store.ReadAll(ctx)
	return s.ownElements(all), err
}

type shiftedCounter struct {
	counter.Store
	keySpace
}

func (s shiftedCounter) Get(ctx context.Context) (int, error) {
	n, err := s.Store.Get(ctx)
	return n - s.count, err
}

// bankOfRun is a store that returns an error if the accounts of an earlier run
// exist, because some money may already be missing there. The numbers of
// accounts are always the same, so keySpace cannot separate them.
type bankOfRun struct {
	bank.Store
	keySpace
}

func (b bankOfRun) OpenAccounts(ctx context.Context, n, balance int) error {
	if err := b.Store.OpenAccounts(ctx, n, balance); err != nil || b.base == 0 {
		return err
	}
	all, err := b.Balances(ctx)
	if err != nil {
		return err
	}
	total := 0
	for _, balance := range all {
		total += balance
	}
	if len(all) != n || total != n*balance || slices.Min(all) < 0 {
		return fmt.Errorf("the new accounts have the balances %v, want %d in each of %d; if they are from an earlier run, "+
			"put the number of the run into all requests, as {run}, so that each run has its own accounts", all, balance, n)
	}
	return nil
}

type shiftedLock struct {
	lock.Store
	keySpace
}

func (s shiftedLock) Acquire(ctx context.Context, key int, owner string, lease time.Duration) (int64, bool, error) {
	return s.Store.Acquire(ctx, s.base+key, owner, lease)
}

func (s shiftedLock) Release(ctx context.Context, key int, owner string) error {
	return s.Store.Release(ctx, s.base+key, owner)
}

func (s shiftedLock) Load(ctx context.Context, key int) ([]int, error) {
	return s.Store.Load(ctx, s.base+key)
}

func (s shiftedLock) Save(ctx context.Context, key int, list []int, token int64) (bool, error) {
	return s.Store.Save(ctx, s.base+key, list, token)
}

// shiftKeys returns the operations with the keys of this run.
func shiftKeys(mops []txn.Mop, by int) []txn.Mop {
	var all []txn.Mop
	for _, m := range mops {
		m.Key += by
		all = append(all, m)
	}
	return all
}

type shiftedAppender struct {
	txn.Appender
	keySpace
}

func (s shiftedAppender) AppendTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	done, err := s.Appender.AppendTxn(ctx, shiftKeys(mops, s.base))
	return shiftKeys(done, -s.base), err
}

type shiftedRegisters struct {
	txn.Registers
	keySpace
}

func (s shiftedRegisters) WriteTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	done, err := s.Registers.WriteTxn(ctx, shiftKeys(mops, s.base))
	return shiftKeys(done, -s.base), err
}

const (
	// The test write must succeed within probeTime, and the node must return
	// the written value within another probeTime. One read may take probeCall.
	probeTime = 5 * time.Second
	probeCall = time.Second
)

// probeOperations tests the operations before the run. A node must return the
// value that was written to it. If the file had a wrong path or field, this
// mistake would otherwise look like lost data. One working node is enough,
// because other nodes may refuse writes. If no node works yet, for example
// during an election, probeOperations tries again until ctx ends.
// probeOperations also reads the current value of the counter.
func (c *clients) probeOperations(ctx context.Context, nodes []string) error {
	if c.probed {
		return nil
	}
	for {
		err := c.probeNodes(ctx, nodes)
		if err == nil || !mayPass(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(probeCall):
		}
	}
}

// mayPass returns true for the errors of a system that is starting, or electing a leader.
func mayPass(err error) bool {
	return slices.ContainsFunc([]error{errBusy, history.ErrNotConnected, context.DeadlineExceeded}, func(e error) bool { return errors.Is(err, e) })
}

func (c *clients) probeNodes(ctx context.Context, nodes []string) error {
	var errs []error
	for _, n := range nodes {
		err := c.probeNode(ctx, n)
		if err == nil {
			err = c.checkOthers(ctx, n, nodes)
			if err != nil {
				return fmt.Errorf("try the operations before the run: %w", err)
			}
			c.probed = true
			c.usual.finish()
			return nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", n, err))
	}
	return fmt.Errorf("try the operations before the run: %w", errors.Join(errs...))
}

// isTested returns true if the run may use the operations of a workload.
func (c *clients) isTested(workload string) bool {
	return c.spec.Workload == workload || !slices.Contains(workloadNames(), c.spec.Workload)
}

func (c *clients) probeNode(ctx context.Context, node string) error {
	p := &prober{clients: c, node: node}
	defer p.close()
	if err := p.reconnect(ctx); err != nil {
		return err
	}
	if _, err := workloads.StoreOf[counter.Store](p.conn, "a counter"); err == nil && !c.counted && c.isTested("counter") {
		var n int
		err := callWithin(ctx, probeCall, func(ctx context.Context) (err error) {
			// This shows how the system acknowledges an add.
			_, _ = probe(ctx, p, func(s counter.Store, ctx context.Context) (any, error) { return nil, s.AddTo(ctx, 0) })
			n, err = probe(ctx, p, counter.Store.Get)
			return err
		})
		if err != nil {
			return fmt.Errorf("counter: %w", err)
		}
		c.keySpace.count, c.counted = n, true
		c.usual.tried(c.s.requests["counter"]["read"])
	}
	if _, err := workloads.StoreOf[set.Store](p.conn, "a set"); err == nil && c.isTested("set") {
		err := writeAndRead(ctx, "set: add", func(ctx context.Context) error {
			add := func(s set.Store, ctx context.Context) (any, error) { return nil, s.Add(ctx, probeKey) }
			_, err := probe(ctx, p, add)
			if err == nil { // some systems answer differently if the set is new
				_, _ = probe(ctx, p, add)
			}
			return err
		}, func(ctx context.Context) error {
			if _, err := probe(ctx, p, set.Store.ReadAll); err != nil {
				return fmt.Errorf("set: read: %w", err)
			}
			return nil
		})
		if err != nil {
			return err
		}
		c.usual.tried(c.s.requests["set"]["read"])
	}
	if load := c.s.requests["lock"]["load"]; load != nil && c.isTested("lock") {
		err := callWithin(ctx, probeCall, func(ctx context.Context) error {
			_, err := probe(ctx, p, func(l lock.Store, ctx context.Context) ([]int, error) { return l.Load(ctx, absentKey) })
			return err
		})
		if err == nil { // some systems only allow this to the owner of the lock
			c.usual.tried(load)
		}
	}
	if c.isTested("lock") {
		if err := callWithin(ctx, probeTime, p.tryLock); err != nil {
			return err
		}
	}
	if _, err := workloads.StoreOf[register.Store](p.conn, "registers"); err == nil && c.isTested("register") {
		err := writeAndRead(ctx, "register: write", func(ctx context.Context) error {
			// Some systems answer differently if the key is new.
			_, _ = p.write(ctx, 2)
			_, err := p.write(ctx, 1)
			return err
		}, p.readRegisters)
		if err != nil {
			return err
		}
		return callWithin(ctx, probeTime, p.tryCAS)
	}
	return nil
}

func (p *prober) write(ctx context.Context, v int) (any, error) {
	return probe(ctx, p, func(r register.Store, ctx context.Context) (any, error) { return nil, r.Write(ctx, probeKey, v) })
}

// tryCAS finds out how the system answers a cas that finds another value. The
// register holds 1.
func (p *prober) tryCAS(ctx context.Context) error {
	swap := func(old, new int) (bool, error) {
		return probe(ctx, p, func(r register.Store, ctx context.Context) (bool, error) {
			s, err := r.CAS(ctx, probeKey, old, new)
			return s.Done, err
		})
	}
	if q := p.s.requests["register"]["cas"]; q != nil && len(q.before) > 0 {
		return p.tryCASInSteps(ctx)
	}
	if done, err := swap(3, 4); err != nil || !done {
		return nil // the outcome is unknown or right
	}
	v, err := probe(ctx, p, func(r register.Store, ctx context.Context) (int, error) {
		v, _, err := r.Read(ctx, probeKey)
		return v, err
	})
	if err != nil || v != 1 {
		return nil // the system is wrong, and the run will show it
	}
	p.usual.learnRefusal(p.s.requests["register"]["cas"])
	wrong, err := swap(3, 4)
	done, err2 := swap(1, 2)
	if !wrong && done || err != nil || err2 != nil {
		return nil
	}
	return errors.New("register: a cas that found another value gets the same answer as a successful one; write into the field unmet how capstan can tell, like \"unmet: swapped=false\"; an SQL statement or a client program must return false instead; or leave out the cas")
}

// tryCASInSteps finds out how the steps of a cas are answered if they find no value,
// and if they succeed. A wrong field would make each cas look as if it had found another value.
func (p *prober) tryCASInSteps(ctx context.Context) error {
	swap := func(key int) (register.Swap, error) {
		return probe(ctx, p, func(r register.Store, ctx context.Context) (register.Swap, error) { return r.CAS(ctx, key, 1, 2) })
	}
	if s, err := swap(absentKey); err != nil {
		return fmt.Errorf("register: cas of a key without a value: %w", err)
	} else if s.Done {
		return errors.New("register: a cas succeeds although the key has no value; want a step like \"{now} = {old}\"")
	}
	if s, err := swap(probeKey); err != nil {
		return fmt.Errorf("register: cas: %w", err)
	} else if !s.Done {
		return errors.New("register: a cas is refused although the key has the old value; are the fields that its steps keep right?")
	}
	return nil
}

// tryLock finds out how the system answers if somebody else has a lock.
func (p *prober) tryLock(ctx context.Context) error {
	const lease = 2 * time.Second
	acquire := func(owner string) bool {
		got, err := probe(ctx, p, func(l lock.Store, ctx context.Context) (bool, error) {
			_, ok, err := l.Acquire(ctx, probeKey, owner, lease)
			return ok, err
		})
		return got && err == nil
	}
	q := p.s.requests["lock"]["acquire"]
	if q == nil || !acquire("capstan-1") {
		return nil
	}
	granted := p.usual.last
	if acquire("capstan-2") && p.usual.last != granted { // if the answers are equal, the lock is probably wrong
		p.usual.learnRefusal(q)
	}
	_, _ = probe(ctx, p, func(l lock.Store, ctx context.Context) (any, error) {
		_, err := l.Save(ctx, probeKey, []int{1}, 0)
		return nil, errors.Join(err, l.Release(ctx, probeKey, "capstan-1"))
	})
	return nil
}

// prober tries the operations on a node. If its connection closes, for example
// after a slow answer, prober opens a new one.
type prober struct {
	*clients
	node string
	conn io.Closer
	// waited is true after prober has waited for the end of a connection.
	waited bool
}

func (p *prober) close() {
	if p.conn != nil {
		_ = p.conn.Close()
	}
}

func (p *prober) reconnect(ctx context.Context) error {
	if p.conn != nil && !p.conn.(connection).Closed() {
		return nil
	}
	var conn io.Closer
	err := callWithin(ctx, probeTime, func(ctx context.Context) (err error) {
		conn, err = p.open(ctx, p.node)
		return err
	})
	if err == nil {
		p.close()
		p.conn = conn
	}
	return err
}

// probe performs one operation of the store S.
func probe[S, V any](ctx context.Context, p *prober, call func(S, context.Context) (V, error)) (none V, err error) {
	if err := p.reconnect(ctx); err != nil {
		return none, err
	}
	s, err := workloads.StoreOf[S](p.conn, "the operations")
	if err != nil {
		return none, err
	}
	v, err := call(s, ctx)
	if h, ok := p.conn.(*conn).connection.(*httpConn); ok && err == nil && !p.waited {
		time.Sleep(closeDelay) // some servers close the connection without an announcement
		p.waited = true
		p.single.Store(h.Ended())
	}
	return v, err
}

// readRegisters reads the register that was written, and one that was never written.
func (p *prober) readRegisters(ctx context.Context) error {
	type value struct {
		n     int
		known bool
	}
	read := func(key int) (value, error) {
		return probe(ctx, p, func(r register.Store, ctx context.Context) (value, error) {
			n, known, err := r.Read(ctx, key)
			return value{n, known}, err
		})
	}
	v, err := read(probeKey)
	switch {
	case err != nil:
		return err
	case !v.known:
		return errors.New("register: a value was written, and a read returns none; is the request for read right?")
	case v.n != 1:
		return fmt.Errorf("register: the value 1 was written, and a read returns %d", v.n)
	}
	v, err = read(absentKey)
	if err != nil {
		return fmt.Errorf("register: the read of a key without a value fails, so nobody would notice a lost value; want null, status 404, or \"-> ?\" after the request if the answer is empty: %w", err)
	} else if v.known {
		return fmt.Errorf("register: a key that was never written has the value %d; want null, or status 404", v.n)
	}
	p.usual.tried(p.s.requests["register"]["read"])
	return nil
}

// writeAndRead writes a value, and then reads until the value is there.
func writeAndRead(ctx context.Context, what string, write, read func(context.Context) error) error {
	// The first call of a client may have to load its libraries.
	if err := callWithin(ctx, probeTime, write); err != nil && !errors.As(err, new(accepted)) {
		return fmt.Errorf("%s: %w", what, err)
	}
	limit, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	last := error(nil)
	err := deploy.Poll(limit, deploy.PollEvery, func() error {
		err := callWithin(limit, probeCall, read)
		if err != nil && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, history.ErrNotApplied) || last == nil {
			last = err
		}
		return err
	})
	if err != nil {
		return last
	}
	return nil
}

// callWithin calls a client. The client may be code of a user, so callWithin also
// returns an error if the client panics, or ignores the end of its context.
func callWithin(ctx context.Context, d time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		err := errors.New("the client ended its goroutine, as t.Fatal does; it must return an error instead")
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("the client panicked: %v\n%s", p, debug.Stack())
			}
			done <- err
		}()
		err = f(ctx)
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(time.Second):
		return errors.New("the client does not return when its context ends")
	}
}
