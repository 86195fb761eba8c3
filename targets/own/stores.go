package own

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads/bank"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/ids"
	"github.com/capstan-dev/capstan/workloads/lock"
	"github.com/capstan-dev/capstan/workloads/register"
	"github.com/capstan-dev/capstan/workloads/set"
	"github.com/capstan-dev/capstan/workloads/txn"
)

var (
	errNotOffered = history.ErrNotOffered
	errRefused    = targets.NotApplied(errors.New("the system refused the operation"))
)

// caller performs the operations that a file describes. The
// parameters workload and verb name the operation. Errors have the same meaning
// as in workloads.Client.
type caller interface {
	call(ctx context.Context, workload, verb string, args arguments) (reply, error)
}

// storeOf returns the store for a workload. The store performs its operations
// through the caller c.
func storeOf(workload string, c caller, f keySpace) any {
	return map[string]any{
		"register": registers{c, f}, "set": elements{c, f}, "counter": sum{c, f}, "lock": locks{c, f},
		"bank": bankOfRun{accounts{c}, f}, "ids": identifiers{c}, "append": lists{c, f}, "wr": values{c, f},
		"log": shiftedLog{logs{c}, f}, "queue": shiftedQueue{queues{c}, f},
	}[workload]
}

type registers struct {
	caller
	keySpace
}

var _ register.Store = registers{}

func (r registers) Read(ctx context.Context, key int) (int, bool, error) {
	got, err := r.call(ctx, "register", "read", arguments{"key": r.base + key})
	if err := mustHold(got, err); err != nil {
		return 0, false, err
	}
	return readNumber(got.value)
}

func (r registers) Write(ctx context.Context, key, v int) error {
	got, err := r.call(ctx, "register", "write", arguments{"key": r.base + key, "value": v})
	return mustHold(got, err)
}

func (r registers) CAS(ctx context.Context, key, old, new int) (register.Swap, error) {
	got, err := r.call(ctx, "register", "cas", arguments{"key": r.base + key, "old": old, "new": new})
	if err == nil && got.silent {
		err = errors.New("the answer does not say whether the register had the old value")
	}
	return register.Swap{Done: err == nil && !got.unmet}, err
}

// mustHold turns the answer "the condition did not hold" into an error, for
// operations that have no condition.
func mustHold(got reply, err error) error {
	if err == nil && got.unmet {
		return errRefused
	}
	return err
}

type elements struct {
	caller
	keySpace
}

var _ set.Store = elements{}

func (s elements) Add(ctx context.Context, element int) error {
	return mustHold(s.call(ctx, "set", "add", arguments{"element": s.base + element}))
}

func (s elements) ReadAll(ctx context.Context) ([]int, error) {
	all, err := readList(s.call(ctx, "set", "read", nil))
	return s.ownElements(all), err
}

// readList reads a list of whole numbers. Without a value, the list is empty.
func readList(got reply, err error) ([]int, error) {
	if err := mustHold(got, err); err != nil {
		return nil, err
	}
	list := []int{}
	var items []json.RawMessage
	if got.value != nil {
		if err := json.Unmarshal(got.value, &items); err != nil {
			return nil, fmt.Errorf("the answer %.200s is not a list", got.value)
		}
	}
	for _, item := range items {
		n, _, err := readNumber(item)
		if err != nil {
			return nil, err
		}
		list = append(list, n)
	}
	return list, nil
}

type sum struct {
	caller
	keySpace
}

var _ counter.Store = sum{}

func (s sum) AddTo(ctx context.Context, delta int) error {
	return mustHold(s.call(ctx, "counter", "add", arguments{"delta": delta}))
}

func (s sum) Get(ctx context.Context) (int, error) {
	got, err := s.call(ctx, "counter", "read", nil)
	if err := mustHold(got, err); err != nil {
		return 0, err
	}
	n, _, err := readNumber(got.value)
	return n - s.count, err
}

type locks struct {
	caller
	keySpace
}

var _ lock.Store = locks{}

func (l locks) Acquire(ctx context.Context, key int, owner string, lease time.Duration) (int64, bool, error) {
	got, err := l.call(ctx, "lock", "acquire", arguments{"key": l.base + key, "owner": owner, "lease": lease.Milliseconds()})
	return 0, err == nil && !got.unmet, err
}

func (l locks) Release(ctx context.Context, key int, owner string) error {
	_, err := l.call(ctx, "lock", "release", arguments{"key": l.base + key, "owner": owner})
	return err
}

func (l locks) Load(ctx context.Context, key int) ([]int, error) {
	return readList(l.call(ctx, "lock", "load", arguments{"key": l.base + key}))
}

func (l locks) Save(ctx context.Context, key int, list []int, _ int64) (bool, error) {
	got, err := l.call(ctx, "lock", "save", arguments{"key": l.base + key, "list": list})
	return err == nil && !got.unmet, err
}

type accounts struct{ caller }

var _ bank.Store = accounts{}

func (a accounts) OpenAccounts(ctx context.Context, n, balance int) error {
	_, err := a.call(ctx, "bank", "open", arguments{"accounts": n, "balance": balance})
	return err
}

func (a accounts) Transfer(ctx context.Context, from, to, amount int) (bool, error) {
	got, err := a.call(ctx, "bank", "transfer", arguments{"from": from, "to": to, "amount": amount})
	return err == nil && !got.unmet, err
}

func (a accounts) Balances(ctx context.Context) ([]int, error) {
	return readList(a.call(ctx, "bank", "read", nil))
}

type identifiers struct{ caller }

var _ ids.Store = identifiers{}

func (i identifiers) NextID(ctx context.Context) (string, error) {
	got, err := i.call(ctx, "ids", "next", nil)
	if err := mustHold(got, err); err != nil {
		return "", err
	}
	if got.value == nil {
		return "", fmt.Errorf("the answer has no identifier")
	}
	if s := ""; json.Unmarshal(got.value, &s) == nil {
		return s, nil
	}
	return string(got.value), nil
}

type lists struct {
	caller
	keySpace
}

var _ txn.Appender = lists{}

func (l lists) AppendTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	return l.sendTransaction(ctx, "append", mops)
}

type values struct {
	caller
	keySpace
}

var _ txn.Registers = values{}

func (v values) WriteTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	return lists(v).sendTransaction(ctx, "wr", mops)
}

// sendTransaction sends all operations together, in the form of Jepsen:
// ["append", 3, 7], ["w", 3, 7] and ["r", 3, null]. The answer contains the
// same operations, with the results of the reads.
func (l lists) sendTransaction(ctx context.Context, workload string, mops []txn.Mop) ([]txn.Mop, error) {
	ops := [][]any{}
	for _, m := range mops {
		op := []any{m.F, l.base + m.Key, m.Value}
		if m.F == "r" {
			op[2] = nil
		}
		ops = append(ops, op)
	}
	got, err := l.call(ctx, workload, "txn", arguments{"ops": ops})
	if err := mustHold(got, err); err != nil {
		return nil, err
	}
	var answers [][]json.RawMessage
	if err := json.Unmarshal(got.value, &answers); err != nil || len(answers) != len(mops) {
		return nil, fmt.Errorf("the answer %.200s does not have the %d operations of the transaction", got.value, len(mops))
	}
	done := make([]txn.Mop, len(mops))
	for i, m := range mops {
		done[i] = m
		if m.F != "r" {
			continue
		}
		if len(answers[i]) != 3 {
			return nil, fmt.Errorf("operation %d of the answer is not [\"r\", key, result]", i)
		}
		result := answers[i][2]
		if string(result) == "null" {
			result = nil
		}
		if workload == "append" {
			done[i].List, err = readList(reply{value: result}, nil)
		} else {
			done[i].Value, done[i].Known, err = readNumber(result)
		}
		if err != nil {
			return nil, err
		}
	}
	return done, nil
}
