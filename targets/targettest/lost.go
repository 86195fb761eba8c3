package targettest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/bank"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/lock"
	"github.com/capstan-dev/capstan/workloads/log"
	"github.com/capstan-dev/capstan/workloads/monotonic"
	"github.com/capstan-dev/capstan/workloads/queue"
	"github.com/capstan-dev/capstan/workloads/register"
	"github.com/capstan-dev/capstan/workloads/set"
	"github.com/capstan-dev/capstan/workloads/txn"
)

// probe is a call whose executions can be counted.
type probe struct {
	name string
	// prepare, if set, is called once before the first call.
	prepare func(ctx context.Context, conn io.Closer) error
	// do makes the call with the number x. Each call has a
	// different number.
	do func(ctx context.Context, conn io.Closer, x int) error
	// count returns how often the call with the number x was executed.
	count func(ctx context.Context, conn io.Closer, x int) (int, error)
}

// probes returns the probes that a connection supports.
func (s *suite) probes(conn io.Closer) []probe {
	var all []probe
	if offersStore[register.Store](conn) {
		all = append(all, writeProbe())
	}
	if offersStore[set.Store](conn) {
		all = append(all, setAddProbe())
	}
	if offersStore[txn.Appender](conn) {
		all = append(all, appendProbe())
	}
	if offersStore[txn.Registers](conn) {
		all = append(all, registerWriteProbe())
	}
	if offersStore[counter.Store](conn) {
		all = append(all, incrementProbe())
	}
	if offersStore[monotonic.Store](conn) {
		all = append(all, monotonicProbe())
	}
	if offersStore[bank.Store](conn) {
		all = append(all, transferProbe())
	}
	if offersStore[lock.Store](conn) {
		all = append(all, saveProbe())
	}
	if offersStore[log.Store](conn) {
		all = append(all, s.sendProbe())
	}
	if offersStore[queue.Store](conn) {
		all = append(all, enqueueProbe())
	}
	return all
}

// offersStore returns true if a connection has the store S of a workload.
func offersStore[S any](conn io.Closer) bool {
	_, err := workloads.StoreOf[S](conn, "")
	return err == nil
}

// storeOf returns a connection as the store S, which the connection must have.
func storeOf[S any](conn io.Closer) S {
	s, err := workloads.StoreOf[S](conn, "")
	if err != nil {
		panic(err)
	}
	return s
}

func writeProbe() probe {
	return probe{name: "register write", do: func(ctx context.Context, c io.Closer, x int) error {
		return storeOf[register.Store](c).Write(ctx, x, x)
	}, count: func(ctx context.Context, c io.Closer, x int) (int, error) {
		v, ok, err := storeOf[register.Store](c).Read(ctx, x)
		return boolToInt(ok && v == x), err
	}}
}

func setAddProbe() probe {
	return probe{name: "set add", do: func(ctx context.Context, c io.Closer, x int) error {
		return storeOf[set.Store](c).Add(ctx, x)
	}, count: func(ctx context.Context, c io.Closer, x int) (int, error) {
		all, err := storeOf[set.Store](c).ReadAll(ctx)
		return occurrences(all, x), err
	}}
}

// lockKey returns a key that no other test uses.
func lockKey(x int) int { return 1_000_000 + x }

func saveProbe() probe {
	return probe{name: "lock save", do: func(ctx context.Context, c io.Closer, x int) error {
		_, err := storeOf[lock.Store](c).Save(ctx, lockKey(x), []int{x}, 0)
		return err
	}, count: func(ctx context.Context, c io.Closer, x int) (int, error) {
		list, err := storeOf[lock.Store](c).Load(ctx, lockKey(x))
		return occurrences(list, x), err
	}}
}

// listKey returns the key of the list for an append. Each append has its own
// list, so that the lists stay short.
func listKey(x int) int { return 1000 + x }

func appendProbe() probe {
	return probe{name: "append", do: func(ctx context.Context, c io.Closer, x int) error {
		_, err := storeOf[txn.Appender](c).AppendTxn(ctx, []txn.Mop{{F: "append", Key: listKey(x), Value: x}})
		return err
	}, count: func(ctx context.Context, c io.Closer, x int) (int, error) {
		mops, err := storeOf[txn.Appender](c).AppendTxn(ctx, []txn.Mop{{F: "r", Key: listKey(x)}})
		if err != nil {
			return 0, err
		}
		return occurrences(mops[0].List, x), nil
	}}
}

func registerWriteProbe() probe {
	return probe{name: "wr write", do: func(ctx context.Context, c io.Closer, x int) error {
		_, err := storeOf[txn.Registers](c).WriteTxn(ctx, []txn.Mop{{F: "w", Key: x, Value: x}})
		return err
	}, count: func(ctx context.Context, c io.Closer, x int) (int, error) {
		mops, err := storeOf[txn.Registers](c).WriteTxn(ctx, []txn.Mop{{F: "r", Key: x}})
		if err != nil {
			return 0, err
		}
		return boolToInt(mops[0].Known && mops[0].Value == x), nil
	}}
}

// countingProbe returns a probe for an operation that increases a number. The
// probe counts executions by comparing the number with its value after the
// previous call.
func countingProbe(name string, add func(context.Context, io.Closer) error, get func(context.Context, io.Closer) (int, error)) probe {
	last, asked := 0, 0
	return probe{name: name, do: func(ctx context.Context, c io.Closer, x int) error {
		asked = x
		return add(ctx, c)
	}, count: func(ctx context.Context, c io.Closer, x int) (int, error) {
		now, err := get(ctx, c)
		if err != nil || x != asked {
			return 0, errors.Join(err, errLater)
		}
		n := now - last
		last, asked = now, 0
		return n, nil
	}}
}

// errLater is the error if it is too late to count how often a call was
// executed, because later calls have changed the same number.
var errLater = errors.New("not to be counted any more")

func incrementProbe() probe {
	return countingProbe("counter increment", func(ctx context.Context, c io.Closer) error {
		return storeOf[counter.Store](c).AddTo(ctx, 1)
	}, func(ctx context.Context, c io.Closer) (int, error) {
		return storeOf[counter.Store](c).Get(ctx)
	})
}

const monotonicKey = 7777 // the key of the workload monotonic that these calls use

func monotonicProbe() probe {
	return countingProbe("monotonic increment", func(ctx context.Context, c io.Closer) error {
		_, err := storeOf[monotonic.Store](c).Increment(ctx, monotonicKey)
		return err
	}, func(ctx context.Context, c io.Closer) (int, error) {
		vs, err := storeOf[monotonic.Store](c).ReadMany(ctx, []int{monotonicKey})
		if err != nil {
			return 0, err
		}
		return vs[0], nil
	})
}

// transferAmount is the amount of each transfer. The accounts have enough money
// for a thousand transfers.
const transferAmount = 1

func transferProbe() probe {
	p := countingProbe("bank transfer", func(ctx context.Context, c io.Closer) error {
		done, err := storeOf[bank.Store](c).Transfer(ctx, 0, 1, transferAmount)
		if err == nil && !done {
			err = errors.New("not enough money")
		}
		return err
	}, func(ctx context.Context, c io.Closer) (int, error) {
		bs, err := storeOf[bank.Store](c).Balances(ctx)
		if err != nil {
			return 0, err
		}
		return bs[1] / transferAmount, nil
	})
	p.prepare = func(ctx context.Context, c io.Closer) error {
		return storeOf[bank.Store](c).OpenAccounts(ctx, accounts, balance)
	}
	return p
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

func occurrences(list []int, x int) int {
	n := 0
	for _, e := range list {
		n += boolToInt(e == x)
	}
	return n
}

// maxAnswers is the maximum number of answers that one call can have.
const maxAnswers = 60

// lateTries is how often a test is repeated if the client sends a message after
// the call's deadline. On a slow machine, this can happen by chance. A driver
// that sends a message because of the deadline does so in every attempt.
const lateTries = 3

// testLostAnswers loses the first answer of a call, then the second, and so on
// until the call succeeds. To lose an answer, a proxy either discards it or
// breaks the connection. The client must report the true outcome. A successful
// call must have been executed once, a failed call never, and a call with an
// unknown outcome at most once.
//
// No call may be executed twice, and no client may reconnect to repeat a call,
// because the history of a register would not show this. For each kind of call,
// there must be at least one answer whose loss leaves the outcome unknown
// although the call was executed. After its deadline, the client must not send
// anything on any connection. A request to cancel, kill or roll back would
// change the server's behaviour.
func (s *suite) testLostAnswers(t T) {
	watcher := s.openConn(t, s.node)
	for _, p := range s.probes(watcher) {
		for _, w := range []lossMode{discard, disconnect} {
			runPart(t, p.name+" "+string(w), func(t T) { s.loseAnswer(t, watcher, p, w) })
		}
	}
}

// rounds is the most times that the whole test runs. A protocol with its
// own frames, such as HTTP/2, does not send the same answers each time.
const rounds = 16

func (s *suite) loseAnswer(t T, watcher io.Closer, p probe, w lossMode) {
	x := s.firstCall(t, watcher, p)
	time.Sleep(settle)
	s.executions(t, watcher, p, x)
	var said []string
	for range rounds {
		unknown, more := s.loseEach(t, watcher, p, w)
		said = append(said, more...)
		if unknown > 0 || t.Failed() {
			return
		}
	}
	t.Errorf("no lost answer left the call executed and unknown:\n%q", said)
}

// loseEach repeats a call until it succeeds, and lets one more answer arrive
// each time. `unknown` is the number of calls that were executed, but did not
// succeed. `said` describes all calls.
func (s *suite) loseEach(t T, watcher io.Closer, p probe, w lossMode) (unknown int, said []string) {
	for after := range maxAnswers {
		n, err := s.loseOne(t, watcher, p, w, after)
		said = append(said, fmt.Sprintf("%d: %d times, %v", after, n, err))
		switch {
		case n > 1:
			t.Errorf("the client made one call, but the system executed it %d times; the client must not repeat a request", n)
		case errors.Is(err, history.ErrNotApplied) && n != 0:
			t.Errorf("the client reported a failure, but the system had executed the call; after a timeout or a broken connection the outcome is unknown. The reported failure: %v", err)
		case err == nil && n != 1, n < 0:
			t.Errorf("the client reported %v after %d answers, but the system executed the call %d times", cmp.Or(err, errSuccess), after, n)
		}
		if err == nil {
			return unknown, said
		}
		unknown += boolToInt(n == 1)
	}
	t.Errorf("the call does not succeed even with %d answers:\n%q", maxAnswers, said)
	return unknown, said
}

var errSuccess = errors.New("success")

// loseOne makes a call, and loses all answers after the first `after` ones.
// loseOne returns how often the call was executed, and the call's error.
func (s *suite) loseOne(t T, watcher io.Closer, p probe, w lossMode, after int) (n int, err error) {
	var words []string
	for range lateTries {
		before, x := s.proxies.sessions(), s.newNumber()
		var over time.Time
		over, err = s.callLosing(t, p, w, after, x)
		time.Sleep(settle) // a second execution may follow the first one
		words = s.proxies.actionsAfter(over, before)
		n = s.executions(t, watcher, p, x)
		if w != discard || err == nil || len(words) == 0 {
			return n, err
		}
	}
	t.Errorf("after %d answers the client does not end without a word: %q", after, words)
	return n, err
}

// firstCall makes a call without lost answers. Probes that compare sums need
// this call for the initial sum.
func (s *suite) firstCall(t T, conn io.Closer, p probe) int {
	t.Helper()
	if p.prepare != nil {
		Must(t, p.prepare(Within(t, callLimit), conn))
	}
	x := s.newNumber()
	if err := p.do(Within(t, callLimit), conn, x); err != nil {
		t.Fatalf("undisturbed: %v", err)
	}
	return x
}

// callLosing makes a call on a new connection, and loses all answers after the
// first `after` ones. `over` is the deadline of the call.
func (s *suite) callLosing(t T, p probe, w lossMode, after, x int) (over time.Time, err error) {
	before := s.proxies.sessions()
	conn, err := s.Open(Within(t, callLimit), s.node, s.newNumber())
	Must(t, err)
	defer conn.Close()
	s.warmUp(t, p, conn)
	lost := s.proxies.loseAnswers(before, w, after)
	defer s.proxies.letAnswersPass()
	ctx := Within(t, opLimit)
	over, _ = ctx.Deadline()
	err = p.do(ctx, conn, x)
	if at := lost.firstAt(); !at.IsZero() && s.proxies.openedAfter(at) > 0 {
		t.Errorf("after a lost answer, the client opened another connection to repeat its request; it must not repeat a request")
	}
	if took := time.Since(over); took > late {
		t.Errorf("a call returns %v after its time is over", took)
	}
	return over, err
}

// warmUp makes a read, because some clients do not connect before their first
// call.
func (s *suite) warmUp(t T, p probe, conn io.Closer) {
	t.Helper()
	if _, err := p.count(Within(t, callLimit), conn, 0); err != nil && !isRetriable(err) {
		t.Fatalf("undisturbed read: %v", err)
	}
}

// executions returns how often a call was executed.
func (s *suite) executions(t T, watcher io.Closer, p probe, x int) int {
	t.Helper()
	var err error
	for range 20 {
		var n int
		n, err = p.count(Within(t, callLimit), watcher, x)
		if err == nil {
			return n
		}
		if !isRetriable(err) {
			break
		}
		time.Sleep(settle / 5)
	}
	t.Fatalf("count executions: %v", err)
	return 0
}

// isRetriable returns true if a read failed because of a conflict with a
// running transaction.
func isRetriable(err error) bool {
	return errors.Is(err, history.ErrNotApplied) && !errors.Is(err, errLater)
}
