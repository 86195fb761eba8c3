package bank

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/big"
	"math/rand/v2"
	"strconv"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

const (
	accounts, balance = 8, 100
	// maxAmount is the largest transfer. With such large transfers, accounts
	// sometimes do not have enough money.
	maxAmount = 50
)

// New returns the workload for one run.
func New() workloads.Workload { return workload{} }

type workload struct{}

func (workload) Name() string { return "bank" }

func (workload) Doc() string {
	return "transfer money between accounts and read all accounts, in transactions; the total stays, no transfer is lost, nobody is in debt"
}

// Operations implements workloads.Workload.
func (workload) Operations() []string { return []string{"transfer", "read"} }

// Transactional implements workloads.Transactional.
func (workload) Transactional() {}

type transfer struct {
	From   int `json:"from"`
	To     int `json:"to"`
	Amount int `json:"amount"`
}

var read = gen.Op{F: "read", Value: json.RawMessage("null")}

// Source begins with a read of the opening balances through each node. Then half of the
// operations are reads, and half are transfers.
func (workload) Source(p workloads.Params) gen.Source {
	rng := rand.New(rand.NewPCG(p.Seed, 0))
	return gen.Phases(gen.FirstWorkers(max(1, p.Nodes), read), gen.Func(func() gen.Op {
		if rng.IntN(2) == 0 {
			return read
		}
		from := rng.IntN(accounts)
		to := (from + 1 + rng.IntN(accounts-1)) % accounts
		return gen.Op{F: "transfer", Value: fmt.Appendf(nil, `{"from":%d,"to":%d,"amount":%d}`, from, to, 1+rng.IntN(maxAmount))}
	}))
}

// Final lets every worker read all accounts.
func (workload) Final(workloads.Params) gen.Source {
	return gen.Synchronize(gen.AskWorkers(0, read))
}

// Prepare opens the accounts.
func (workload) Prepare(ctx context.Context, conn io.Closer) error {
	s, err := store(conn)
	if err != nil {
		return err
	}
	return s.OpenAccounts(ctx, accounts, balance)
}

// NewClient accepts only connections that implement Store.
func (workload) NewClient(conn io.Closer) (workloads.Client, error) {
	s, err := store(conn)
	return client{s}, err
}

func store(conn io.Closer) (Store, error) {
	return workloads.StoreOf[Store](conn, "accounts and transfers")
}

func (workload) Checks() ([]checker.Checker, error) {
	total := big.NewInt(accounts * balance)
	o := Options{Total: total}
	for i := range accounts {
		o.Accounts = append(o.Accounts, strconv.Itoa(i))
	}
	return []checker.Checker{NewChecker(o)}, nil
}

type client struct{ store Store }

func (c client) Invoke(ctx context.Context, op gen.Op) (json.RawMessage, error) {
	switch op.F {
	case "read":
		all, err := c.store.Balances(ctx)
		if err != nil {
			return nil, err
		}
		return workloads.AppendInts(nil, all), nil
	case "transfer":
		t, err := workloads.DecodeArg[transfer](op.F, op.Value)
		if err != nil {
			return nil, err
		}
		done, err := c.store.Transfer(ctx, t.From, t.To, t.Amount)
		if err == nil && !done {
			return nil, fmt.Errorf("%w: account %d has less than %d", history.ErrUnmet, t.From, t.Amount)
		}
		return nil, err
	}
	return nil, workloads.UnknownOp("bank", op)
}
