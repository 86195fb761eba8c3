package mongowire

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/capstan-dev/capstan/workloads/bank"
	"github.com/capstan-dev/capstan/workloads/monotonic"
	"github.com/capstan-dev/capstan/workloads/txn"
)

var _ interface {
	txn.Appender
	txn.Registers
	bank.Store
	monotonic.Store
} = (*Session)(nil)

// document holds one key. A workload uses either its value or its list.
type document struct {
	Value *int  `bson:"value"`
	List  []int `bson:"list"`
}

func (d document) number() int {
	if d.Value == nil {
		return 0
	}
	return *d.Value
}

// maxAccounts is the range of keys in which a bank is read.
const maxAccounts = 1 << 16

func (s *Session) find(ctx context.Context, id any) ([]document, error) {
	answer, err := s.statement(ctx, bson.D{
		{Key: "find", Value: s.o.Collection}, {Key: "filter", Value: bson.M{"_id": id}},
		{Key: "sort", Value: bson.M{"_id": 1}}, {Key: "batchSize", Value: maxAccounts},
	})
	if err != nil {
		return nil, err
	}
	var found struct {
		Cursor struct {
			ID    int64      `bson:"id"`
			First []document `bson:"firstBatch"`
		}
	}
	if err := bson.Unmarshal(answer, &found); err != nil {
		return nil, fmt.Errorf("read the documents: %w", err)
	}
	if found.Cursor.ID != 0 {
		return nil, errors.New("read the documents: the server has sent only some")
	}
	return found.Cursor.First, nil
}

// read returns an empty document for a key that has none.
func (s *Session) read(ctx context.Context, key int) (document, error) {
	found, err := s.find(ctx, s.o.Base+key)
	if len(found) == 0 {
		return document{}, err
	}
	return found[0], nil
}

func (s *Session) upsert(ctx context.Context, key int, operator, field string, v int) error {
	s.wrote = true
	update := bson.M{"q": bson.M{"_id": s.o.Base + key}, "u": bson.M{operator: bson.M{field: v}}, "upsert": true}
	_, err := s.statement(ctx, bson.D{{Key: "update", Value: s.o.Collection}, {Key: "updates", Value: bson.A{update}}})
	return err
}

func (s *Session) write(ctx context.Context, key, v int) error {
	return s.upsert(ctx, key, "$set", "value", v)
}

// AppendTxn implements txn.Appender.
func (s *Session) AppendTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	return s.perform(ctx, mops, func(m *txn.Mop) error {
		if m.F != "r" {
			return s.upsert(ctx, m.Key, "$push", "list", m.Value)
		}
		d, err := s.read(ctx, m.Key)
		m.List = append([]int{}, d.List...)
		return err
	})
}

// WriteTxn implements txn.Registers.
func (s *Session) WriteTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	return s.perform(ctx, mops, func(m *txn.Mop) error {
		if m.F != "r" {
			return s.write(ctx, m.Key, m.Value)
		}
		d, err := s.read(ctx, m.Key)
		m.Value, m.Known = d.number(), d.Value != nil
		return err
	})
}

func (s *Session) perform(ctx context.Context, mops []txn.Mop, do func(*txn.Mop) error) ([]txn.Mop, error) {
	done := slices.Clone(mops)
	err := s.transact(ctx, func() error {
		for i := range done {
			if err := do(&done[i]); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return done, nil
}

// OpenAccounts implements bank.Store.
func (s *Session) OpenAccounts(ctx context.Context, n, balance int) error {
	return s.transact(ctx, func() error {
		first, err := s.read(ctx, 0)
		for account := 0; err == nil && first.Value == nil && account < n; account++ {
			err = s.write(ctx, account, balance)
		}
		return err
	})
}

// Transfer implements bank.Store.
func (s *Session) Transfer(ctx context.Context, from, to, amount int) (done bool, err error) {
	err = s.transact(ctx, func() error {
		balances, err := s.readNumbers(ctx, []int{from, to})
		if err != nil || balances[0] < amount {
			return err
		}
		done = true
		if err := s.write(ctx, from, balances[0]-amount); err != nil {
			return err
		}
		return s.write(ctx, to, balances[1]+amount)
	})
	return done && err == nil, err
}

// Balances implements bank.Store.
func (s *Session) Balances(ctx context.Context) (balances []int, err error) {
	err = s.transact(ctx, func() error {
		accounts, err := s.find(ctx, bson.M{"$gte": s.o.Base, "$lt": s.o.Base + maxAccounts})
		for _, d := range accounts {
			balances = append(balances, d.number())
		}
		return err
	})
	return balances, err
}

// Increment implements monotonic.Store.
func (s *Session) Increment(ctx context.Context, key int) (v int, err error) {
	err = s.transact(ctx, func() error {
		d, err := s.read(ctx, key)
		if err != nil {
			return err
		}
		v = d.number() + 1
		return s.write(ctx, key, v)
	})
	return v, err
}

// ReadMany implements monotonic.Store.
func (s *Session) ReadMany(ctx context.Context, keys []int) (values []int, err error) {
	err = s.transact(ctx, func() (err error) {
		values, err = s.readNumbers(ctx, keys)
		return err
	})
	return values, err
}

func (s *Session) readNumbers(ctx context.Context, keys []int) (values []int, err error) {
	for _, key := range keys {
		d, err := s.read(ctx, key)
		if err != nil {
			return nil, err
		}
		values = append(values, d.number())
	}
	return values, nil
}
