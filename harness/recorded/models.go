package recorded

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/causalreverse"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/kafka"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/checker/operations"
	"github.com/capstan-dev/capstan/checker/queue"
	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/workloads/bank"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/ids"
	"github.com/capstan-dev/capstan/workloads/lock"
	"github.com/capstan-dev/capstan/workloads/longfork"
	"github.com/capstan-dev/capstan/workloads/monotonic"
	"github.com/capstan-dev/capstan/workloads/sequential"
	"github.com/capstan-dev/capstan/workloads/set"
	"github.com/capstan-dev/capstan/workloads/watch"
	"github.com/capstan-dev/capstan/workloads/writeskew"
)

// Model says which operations a recorded history has, and how to check them.
type Model struct {
	Name, Doc string
	// ops are the operations that the model has, see operations.Form.
	ops string
	// neverGuessed is true if the model is never guessed, because another model
	// is more usual for the same operations, or because the model needs an
	// option.
	neverGuessed bool
	// lastResort is true if the model is guessed only if no other model fits.
	lastResort bool
	// levels lists the names of the consistency models that can be
	// checked for these operations.
	levels []string
	check  func(Options) (checker.Checker, error)
}

func (m Model) form() operations.Form { return operations.Parse(m.ops) }

// Models returns the models that `capstan check --model` accepts. First come
// the objects whose linearizability can be checked, then Jepsen's other checks.
func Models() []Model {
	return slices.Concat(linearModels(), perKeyModels(), jointModels(), isolationModels())
}

// linearModels returns the objects whose linearizability is checked separately
// for each key.
func linearModels() []Model {
	const register = "read {v}, write v, delete as write"
	usual := map[string]string{ // the operations of models that can be guessed
		"register":        register,
		"number":          "!write n, read {n}, delete as write, inc n? {n?} as add, dec n? {n?} as add, add n {n?}",
		"cas-register":    "!cas [v v], " + register,
		"mutex":           "acquire _, release _",
		"fifo-queue":      "enqueue e, dequeue {v}",
		"unordered-queue": "enqueue e, dequeue {v}",
		"list":            "append e, read {[v ...]}",
		"add-remove-set":  "add e {flag}, !remove e {flag}, !contains e {flag}, read {[v ...]}",
		"kv":              "put s, !append s, get {s}",
		"counter":         "add n, inc n? as add, dec n? as add, read {n}",
		"stack":           "push e, pop {v}",
		"priority-queue":  "insert n, add n, !delete-min {any}, !poll {any}",
	}
	asked := map[string]string{
		"owner-aware-mutex":      "acquire _, release _",
		"reentrant-mutex":        "acquire _, release _",
		"fenced-mutex":           "acquire _ {n}, release _",
		"reentrant-fenced-mutex": "acquire _ {n}, release _",
		"grow-set":               "add e, read {[v ...]}",
		"add-and-get":            "add n {n}, add-and-get n {n}, inc n? {n} as add, dec n? {n} as add, read {n}",
		"versioned-register":     "read {[n v]}, write v {[n v]}",
		"multi-register":         "[r k {v}], [read k {v}], [w k v], [write k v]",
		"txn":                    "[r k {v}], [read k {v}], [w k v], [write k v], [append k v]",
		"semaphore":              "acquire n?, release n?",
	}
	var all []Model
	for _, name := range linear.Models() {
		m := Model{Name: name, Doc: "linearizable: " + linear.Describe(name), ops: usual[name], levels: []string{consistency.Linearizable}}
		if m.ops == "" {
			m.ops, m.neverGuessed = asked[name], true
		}
		m.lastResort = name == "number"
		if strings.HasSuffix(m.ops, register) {
			m.levels = append(m.levels, consistency.Models()...)
		}
		m.check = func(o Options) (checker.Checker, error) {
			if o.Consistency != "" && o.Consistency != consistency.Linearizable {
				return o.weakerThan(name)
			}
			return linear.New(name, o.Linear())
		}
		all = append(all, m)
	}
	return all
}

// perKeyModels returns models of Jepsen's checks. These checks judge each key
// separately. Linearizability is not one of these models.
func perKeyModels() []Model {
	const (
		elements = "add e, read {[v ...]}, broadcast e as add"
		sums     = "add n, inc n? as add, dec n? as add, read {n}"
	)
	each := func(c func(Options) checker.Checker) func(Options) (checker.Checker, error) {
		return func(o Options) (checker.Checker, error) { return checker.PerKey(c(o)), nil }
	}
	plain := func(c checker.Checker) func(Options) (checker.Checker, error) {
		return each(func(Options) checker.Checker { return c })
	}
	sets := func(duplicates bool) func(Options) (checker.Checker, error) {
		return each(func(o Options) checker.Checker {
			return set.NewChecker(set.Options{Linearizable: o.Consistency == consistency.Linearizable, Duplicates: duplicates})
		})
	}
	return []Model{
		{Name: "set", ops: elements, levels: []string{consistency.Linearizable}, Doc: "add and a final read of the whole: lost, duplicated and phantom elements", check: sets(false)},
		{Name: "set-full", ops: elements, neverGuessed: true, levels: []string{consistency.Linearizable}, Doc: "the same", check: sets(false)},
		{Name: "broadcast", ops: "!broadcast e as add, read {[v ...]}", levels: []string{consistency.Linearizable},
			Doc: "broadcast and read: in the end, every node has every message at least once", check: sets(true)},
		{Name: "g-counter", ops: sums, neverGuessed: true, Doc: "adds that all replicas count in the end", check: plain(counter.NewChecker(counter.Options{Eventual: true}))},
		{Name: "pn-counter", ops: sums, neverGuessed: true, Doc: "the same, and adds of less than 0", check: plain(counter.NewChecker(counter.Options{Eventual: true, Decrements: true}))},
		{Name: "total-queue", ops: "enqueue e, dequeue {v}, drain {[v ...]}", Doc: "enqueue, dequeue and drain: what went in came out",
			check: each(func(o Options) checker.Checker { return queue.New(queue.Options{Once: o.NoDuplicates}) })},
		{Name: "unique-ids", ops: "generate {v}", Doc: "generate: no identifier twice", check: plain(ids.NewChecker())},
		{Name: "bank", ops: "transfer v {any}, read {numbers}", Doc: "transfer and reads of all balances: the total stays, and no transfer is lost", check: each(func(o Options) checker.Checker {
			return bank.NewChecker(bank.Options{Total: o.Total, NegativeBalances: o.NegativeBalances})
		})},
		{Name: "long-fork", ops: "[w k v], [r k {v}]", neverGuessed: true, Doc: "single writes and reads of groups: all see the writes in one order", check: plain(longfork.NewChecker())},
		{Name: "causal-reverse", ops: "write k, insert k, !read {[v ...]}", Doc: "writes and reads of all: none is seen before one that ended before it began", check: plain(causalreverse.New())},
	}
}

// jointModels returns the checks that judge all keys together. These checks
// come from Jepsen and from capstan's own workloads.
func jointModels() []Model {
	plain := func(c checker.Checker) func(Options) (checker.Checker, error) {
		return func(Options) (checker.Checker, error) { return c, nil }
	}
	return []Model{
		{Name: "monotonic", ops: "inc [k n] {any}, read numbers {numbers}", Doc: "inc and reads of registers that only grow: isolation, by the order of the numbers",
			check: func(Options) (checker.Checker, error) { return monotonic.NewChecker("") }},
		{Name: "adya-g2", ops: "insert v", Doc: "insert [k row] only if there is no row for k: at most one is acknowledged", check: plain(writeskew.NewChecker())},
		{Name: "sequential", ops: "put v, read v? {any}, !scan v? {any}", Doc: "put (write) of subkeys in order, scan (read) in reverse: no later one without the earlier ones", check: plain(sequential.NewChecker())},
		{Name: "mutual-exclusion", ops: "acquire v? {any}, !load v? {any}, !save v {any}, release v? {any}, look v? {any}", Doc: "acquire, load, save and release of locks with a lease: never two at a time", check: plain(lock.NewExclusion(lock.ExclusionOptions{}))},
		{Name: "protected-lists", ops: "acquire v? {any}, load v? {any}, save v {any}, release v? {any}, look v? {any}", neverGuessed: true, Doc: "the same, and look: no element that was saved under a lock is lost", check: plain(lock.NewProtected())},
		{Name: "kafka", ops: "[send k v], [poll], [abort], [rebalance], assign v? {any}, subscribe v? {any}, crash v? {any}, debug-topic-partitions v? {any}", Doc: "logs with offsets, send and poll: nothing lost, twice, skipped or out of order", check: plain(kafka.New())},
		{Name: "watch", ops: "write v {any}, !watch v? {any}, compact v", Doc: "write and watch: all are told of the same writes in the same order", check: plain(watch.NewChecker())},
	}
}

// Names returns the names that `capstan check --model` accepts.
func Names() []string { return modelNames(Models()) }

func modelNames(all []Model) []string {
	var names []string
	for _, m := range all {
		names = append(names, m.Name)
	}
	return names
}

// ModelNamed returns the model with this name or alias.
func ModelNamed(name string) (Model, error) {
	if same, ok := linear.Aliases()[name]; ok {
		name = same
	} else if name == "log" {
		name = "kafka"
	}
	all := Models()
	at := slices.IndexFunc(all, func(m Model) bool { return m.Name == name })
	if at < 0 {
		return Model{}, fmt.Errorf("unknown model %q%s; there are: %s", name, suggest.Hint(name, Names()), strings.Join(Names(), ", "))
	}
	return all[at], nil
}
