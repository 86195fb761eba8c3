package simulate

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Options configures a simulation. The function Default returns the usual
// values.
type Options struct {
	Isolation    string // one of Levels, or a common abbreviation
	Workload     Workload
	Transactions int // not including those of planted anomalies
	Processes    int // number of processes that run at the same time
	Keys         int // number of keys in use at the same time
	WritesPerKey int // number of writes to a key after which a new key replaces it
	// Zipf is the exponent of the distribution by which keys are chosen. With
	// 0, all keys are equally likely.
	Zipf                 float64
	MinLength, MaxLength int // number of micro-operations in a transaction
	// Writes is the share of writes among the operations. ReadOnly is the share
	// of transactions that only read. WriteOnly is the share of transactions
	// that only write.
	Writes, ReadOnly, WriteOnly float64
	// Fail is the share of transactions that abort. Info is the share of
	// transactions whose client crashes: before the commit, after it, or long
	// before it.
	Fail, Info float64
	Seed       uint64
	// Anomalies lists the anomalies to plant, each of them once. Use the names
	// that the function Anomalies returns.
	Anomalies []string
}

// Default returns the usual options.
func Default() Options {
	return Options{
		Isolation: "strict-serializable", Transactions: 1000, Processes: 10, Keys: 10, WritesPerKey: 32, Zipf: 1,
		MinLength: 1, MaxLength: 4, Writes: 0.5, Fail: 0.02, Info: 0.01,
	}
}

// Planted is a planted anomaly with its position in the history.
type Planted struct {
	Anomaly string `json:"anomaly"`
	// Transactions lists the transactions of the anomaly by the indexes of
	// their completions.
	Transactions []int   `json:"transactions"`
	Keys         []int32 `json:"keys"`
	Processes    []int   `json:"processes"`
}

// Validate returns an error if an option is invalid.
func (o *Options) Validate() error {
	if _, ok := levelNamed(o.Isolation); !ok {
		return fmt.Errorf("unknown isolation level %q; there are: %s", o.Isolation, strings.Join(Levels(), ", "))
	}
	if _, err := findRecipes(o.Workload, o.Anomalies); err != nil {
		return err
	}
	share := func(f float64) bool { return f >= 0 && f <= 1 }
	switch {
	case o.Transactions < 0:
		return fmt.Errorf("%d transactions: want 0 or more", o.Transactions)
	case o.Processes < 1:
		return fmt.Errorf("%d processes: want at least 1", o.Processes)
	case o.Keys < 1 || o.Keys > choices/4:
		return fmt.Errorf("%d keys: want 1 to %d", o.Keys, choices/4)
	case o.WritesPerKey < 1:
		return fmt.Errorf("%d writes a key: want at least 1", o.WritesPerKey)
	case !(o.Zipf >= 0 && o.Zipf <= 3):
		return fmt.Errorf("zipf %v: want 0 to 3", o.Zipf)
	case o.MinLength < 1 || o.MaxLength < o.MinLength:
		return fmt.Errorf("lengths %d to %d: want at least 1, and the least first", o.MinLength, o.MaxLength)
	case !share(o.Writes) || !share(o.ReadOnly) || !share(o.WriteOnly) || !share(o.ReadOnly+o.WriteOnly):
		return fmt.Errorf("shares %v, %v, %v: want 0 to 1, the last two together too", o.Writes, o.ReadOnly, o.WriteOnly)
	case !share(o.Fail) || !share(o.Info) || !share(o.Fail+o.Info):
		return fmt.Errorf("fail %v, info %v: want 0 to 1, together too", o.Fail, o.Info)
	}
	return nil
}

// Run generates a history. Run calls emit with each event, and stops if emit
// returns an error.
func Run(o Options, emit func(*Event) error) ([]Planted, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	l, _ := levelNamed(o.Isolation)
	plants, err := findRecipes(o.Workload, o.Anomalies)
	if err != nil {
		return nil, err
	}
	rng := rand.New(rand.NewPCG(o.Seed, uint64(o.Workload)))
	s := &simulation{Options: o, rng: rng, emit: emit, stride: o.Processes}
	for _, p := range plants {
		s.stride = max(s.stride, o.Processes+p.processes())
	}
	s.mix = newMix(&s.Options, rng)
	s.db = database{level: l, store: store{lists: o.Workload != RWRegister}, rng: rng}
	for i := range plants {
		plants[i].after = s.rng.IntN(o.Transactions + 1)
	}
	slices.SortStableFunc(plants, func(a, b plant) int { return a.after - b.after })
	s.plants = plants
	err = s.runClients()
	return s.planted, err
}

// simulation is the state of a run: the clients, the database and the clock.
type simulation struct {
	Options
	rng     *rand.Rand
	mix     *mix
	db      database
	emit    func(*Event) error
	queue   queue
	began   int // number of transactions that have begun
	events  int
	stride  int // difference between the numbers of two successive processes of a client
	plants  []plant
	planted []Planted
	// now is the time of the last event, without the time that planted recipes
	// took. shift is the time that the recipes took. shift is added to the
	// times of all later events.
	now, shift time.Duration
}

// client runs one transaction after another.
type client struct {
	attempt
	process int
	due     time.Duration // when its next step is due
	number  int           // index of the client; if two clients are due at the same time, the lower one is first
	step    step
	mop     int // the next micro-operation
	tries   int
	ending  ending
}

// A step says what a client does next.
type step uint8

const (
	invoke step = iota
	begin
	operate
	commit
	complete
	commitLate
)

// ending is the planned end of a transaction.
type ending uint8

const (
	committed ending = iota
	aborted
	crashed          // the client crashes before the commit
	crashedCommitted // the client crashes after the commit
	crashedLong      // the client crashes; the transaction commits after the info event
)

func (s *simulation) runClients() error {
	for i := range min(s.Processes, s.Transactions) {
		s.queue = append(s.queue, &client{process: i, number: i, due: s.randomDelay()})
	}
	heap.Init(&s.queue)
	for {
		for len(s.plants) > 0 && s.plants[0].after <= s.began {
			if err := s.plantRecipe(s.plants[0]); err != nil {
				return err
			}
			s.plants = s.plants[1:]
		}
		if len(s.queue) == 0 {
			return nil
		}
		c := s.queue[0]
		done, err := s.runStep(c)
		if err != nil {
			return err
		}
		if done {
			heap.Pop(&s.queue)
			continue
		}
		c.due += s.randomDelay()
		heap.Fix(&s.queue, 0)
	}
}

// randomDelay returns a random duration for a step. The average duration is
// half a millisecond.
func (s *simulation) randomDelay() time.Duration { return 1 + time.Duration(s.rng.Uint32N(1<<20)) }

func (s *simulation) emitEvent(at time.Duration, process int, t Type, mops []Mop) error {
	e := Event{Index: s.events, Time: at + s.shift, Process: process, Type: t, Mops: mops}
	s.events++
	s.now = at
	return s.emit(&e)
}

// runStep runs the next step of a client. runStep returns true if the client
// has nothing left to do.
func (s *simulation) runStep(c *client) (bool, error) {
	switch c.step {
	case invoke:
		if s.began == s.Transactions {
			return true, nil
		}
		s.began++
		c.mops = s.mix.nextTransaction(c.mops)
		c.tries, c.fresh, c.step, c.ending = 0, false, begin, s.drawEnding()
		return false, s.emitEvent(c.due, c.process, Invoke, c.mops)
	case begin:
		s.db.chooseView(&c.attempt)
		c.mop, c.step = 0, operate
	case operate:
		s.operate(c)
	case commit:
		s.commit(c)
	case complete:
		return false, s.complete(c)
	case commitLate:
		s.commitLate(c)
	}
	return false, nil
}

func (s *simulation) drawEnding() ending {
	u := s.rng.Float64()
	switch {
	case u < s.Fail:
		return aborted
	case u < s.Fail+s.Info:
		return crashed + ending(s.rng.IntN(3))
	}
	return committed
}

// maxWaits is the number of times that an operation waits for a lock before its
// transaction aborts. maxWaits is also the number of conflicts after which a
// transaction runs alone.
const maxWaits = 4

func (s *simulation) operate(c *client) {
	if !s.db.runOp(&c.attempt, c.mop) {
		c.tries++
		if c.tries > maxWaits {
			s.db.lockTable.removeWrites(&s.db.store, &c.attempt)
			c.step, c.ending = complete, aborted
		}
		return
	}
	c.mop++
	if c.mop == len(c.mops) {
		c.step = commit
	}
}

func (s *simulation) commit(c *client) {
	c.step = complete
	switch c.ending {
	case aborted, crashed:
		s.db.lockTable.removeWrites(&s.db.store, &c.attempt)
	case crashedLong: // the transaction is committed later
	default:
		s.commitOrRetry(c)
	}
}

func (s *simulation) commitOrRetry(c *client) {
	if s.db.tryCommit(&c.attempt) {
		return
	}
	c.fresh, c.step = true, begin
	c.tries++
	if c.tries <= maxWaits {
		return
	}
	s.db.chooseView(&c.attempt)
	for i := range c.mops {
		s.db.runOp(&c.attempt, i)
	}
	if !s.db.tryCommit(&c.attempt) {
		panic("simulate: a transaction conflicts with nothing")
	}
	c.step = complete
}

func (s *simulation) complete(c *client) error {
	t := OK
	c.step = invoke
	switch c.ending {
	case aborted:
		t = Fail
	case crashed, crashedCommitted:
		t = Info
	case crashedLong:
		t, c.step = Info, commitLate
	}
	err := s.emitEvent(c.due, c.process, t, c.mops)
	if t == Info {
		c.process += s.stride
		c.known = view{}
	}
	return err
}

// commitLate commits the transaction of a crashed client. If there is a
// conflict, the transaction aborts.
func (s *simulation) commitLate(c *client) {
	if !s.db.tryCommit(&c.attempt) {
		s.db.lockTable.removeWrites(&s.db.store, &c.attempt)
	}
	c.known = view{}
	c.step = invoke
}

// queue is a heap with the client at the top that is due next.
type queue []*client

func (q queue) Len() int      { return len(q) }
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(c any)   { *q = append(*q, c.(*client)) }

func (q queue) Less(i, j int) bool {
	return q[i].due < q[j].due || q[i].due == q[j].due && q[i].number < q[j].number
}

func (q *queue) Pop() any {
	c := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return c
}
