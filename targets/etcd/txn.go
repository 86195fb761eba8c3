package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/bank"
	"github.com/capstan-dev/capstan/workloads/monotonic"
	"github.com/capstan-dev/capstan/workloads/txn"
)

var (
	_ txn.Appender    = (*Conn)(nil)
	_ txn.Registers   = (*Conn)(nil)
	_ bank.Store      = (*Conn)(nil)
	_ monotonic.Store = (*Conn)(nil)
)

// snapshot contains the values that a transaction has read, and the values that
// it will write.
type snapshot struct {
	found   map[string]*mvccpb.KeyValue
	written map[string]string
}

func (v *snapshot) value(key string) (string, bool) {
	if w, ok := v.written[key]; ok {
		return w, true
	}
	kv := v.found[key]
	if kv == nil {
		return "", false
	}
	return string(kv.Value), true
}

func (v *snapshot) setValue(key, value string) { v.written[key] = value }

// transact reads the keys in one snapshot, and calls the function `body`, which
// chooses the values to write. A second request writes these values, but only
// if no key has changed in the meantime. If a key has changed, transact writes
// nothing and returns errConflict.
func (c *Conn) transact(ctx context.Context, keys []string, body func(*snapshot) error) error {
	v, err := c.readSnapshot(ctx, keys)
	if err != nil {
		return err
	}
	if err := body(v); err != nil || len(v.written) == 0 {
		return err
	}
	var same []clientv3.Cmp
	for _, k := range keys {
		same = append(same, clientv3.Compare(clientv3.ModRevision(k), "=", v.found[k].GetModRevision()))
	}
	var puts []clientv3.Op
	for _, k := range slices.Sorted(maps.Keys(v.written)) {
		puts = append(puts, clientv3.OpPut(k, v.written[k]))
	}
	resp, err := c.executeTxn(ctx, same, puts, nil)
	if err == nil && !resp.Succeeded {
		err = errConflict
	}
	return err
}

// readSnapshot reads keys in one snapshot. If the server does not answer, the
// outcome counts as unknown, although nothing was written yet.
func (c *Conn) readSnapshot(ctx context.Context, keys []string) (*snapshot, error) {
	v := &snapshot{found: map[string]*mvccpb.KeyValue{}, written: map[string]string{}}
	if len(keys) == 0 {
		return v, nil
	}
	var gets []clientv3.Op
	for _, k := range keys {
		gets = append(gets, c.getOp(k))
	}
	resp, err := c.executeTxn(ctx, nil, gets, nil)
	if err != nil {
		return nil, err
	}
	for i, k := range keys {
		if kvs := resp.Responses[i].GetResponseRange().Kvs; len(kvs) > 0 {
			v.found[k] = kvs[0]
		}
	}
	return v, nil
}

// addNumber adds delta to the number in a key, and returns the sum.
func (c *Conn) addNumber(ctx context.Context, key string, delta int) (sum int, err error) {
	err = c.transact(ctx, []string{key}, func(v *snapshot) (err error) {
		sum, err = v.number(key)
		if err == nil {
			sum += delta
			v.setValue(key, strconv.Itoa(sum))
		}
		return err
	})
	return sum, err
}

// number returns a key's value as an integer, or 0 if the key is absent.
func (v *snapshot) number(key string) (int, error) {
	text, ok := v.value(key)
	if !ok {
		return 0, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0, targets.NotApplied(fmt.Errorf("read %s: %w", key, err))
	}
	return n, nil
}

// listValue returns a key's value as a list. The list is empty if the key is
// absent.
func (v *snapshot) listValue(key string) ([]int, error) {
	text, _ := v.value(key)
	return parseList(text)
}

// parseList parses a JSON list. An empty text stands for an empty list.
func parseList(text string) ([]int, error) {
	list := []int{}
	if text == "" {
		return list, nil
	}
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		return nil, targets.NotApplied(fmt.Errorf("read list: %w", err))
	}
	return list, nil
}

func formatList(list []int) string { return string(workloads.AppendInts(nil, list)) }

// distinctKeys returns the keys that the micro-operations use, each key once.
// If `blind` is true, keys that are only written are left out.
func distinctKeys(prefix string, mops []txn.Mop, blind bool) []string {
	var keys []string
	for _, m := range mops {
		k := prefix + strconv.Itoa(m.Key)
		if (m.F == "r" || !blind) && !slices.Contains(keys, k) {
			keys = append(keys, k)
		}
	}
	return keys
}

// AppendTxn implements txn.Appender.
func (c *Conn) AppendTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	err := c.transact(ctx, distinctKeys("list/", mops, false), func(v *snapshot) error {
		for i := range mops {
			m := &mops[i]
			key := "list/" + strconv.Itoa(m.Key)
			list, err := v.listValue(key)
			if err != nil {
				return err
			}
			if m.F == "r" {
				m.List = list
			} else {
				v.setValue(key, formatList(append(list, m.Value)))
			}
		}
		return nil
	})
	return mops, err
}

// WriteTxn implements txn.Registers.
func (c *Conn) WriteTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	err := c.transact(ctx, distinctKeys("wr/", mops, true), func(v *snapshot) (err error) {
		for i := range mops {
			m := &mops[i]
			key := "wr/" + strconv.Itoa(m.Key)
			if m.F == "w" {
				v.setValue(key, strconv.Itoa(m.Value))
				continue
			}
			_, m.Known = v.value(key)
			m.Value, err = v.number(key)
			if err != nil {
				return err
			}
		}
		return nil
	})
	return mops, err
}

// accountKey returns the key of an account. Keys and account numbers have the
// same order.
func accountKey(n int) string { return fmt.Sprintf("account/%06d", n) }

// OpenAccounts implements bank.Store.
func (c *Conn) OpenAccounts(ctx context.Context, n, balance int) error {
	var puts []clientv3.Op
	for i := range n {
		puts = append(puts, clientv3.OpPut(accountKey(i), strconv.Itoa(balance)))
	}
	_, err := c.executeTxn(ctx, []clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(accountKey(0)), "=", 0)}, puts, nil)
	return err
}

// Transfer implements bank.Store.
func (c *Conn) Transfer(ctx context.Context, from, to, amount int) (done bool, err error) {
	a, b := accountKey(from), accountKey(to)
	if a == b {
		return false, targets.NotApplied(errors.New("transfer to the same account"))
	}
	err = c.transact(ctx, []string{a, b}, func(v *snapshot) error {
		x, errX := v.number(a)
		y, errY := v.number(b)
		if err := errors.Join(errX, errY); err != nil || x < amount {
			return err
		}
		v.setValue(a, strconv.Itoa(x-amount))
		v.setValue(b, strconv.Itoa(y+amount))
		done = true
		return nil
	})
	return done && err == nil, err
}

// Balances implements bank.Store. One range request reads all accounts in one
// snapshot.
func (c *Conn) Balances(ctx context.Context) ([]int, error) {
	resp, err := c.request(ctx, c.getOp("account/", clientv3.WithPrefix()))
	if err != nil {
		return nil, err
	}
	var all []int
	for i := range resp.Get().Kvs {
		n, _, err := parseNumber(resp.Get().Kvs[i:])
		if err != nil {
			return nil, err
		}
		all = append(all, n)
	}
	return all, nil
}

func growingKey(key int) string { return "monotonic/" + strconv.Itoa(key) }

// Increment implements monotonic.Store.
func (c *Conn) Increment(ctx context.Context, key int) (int, error) {
	return c.addNumber(ctx, growingKey(key), 1)
}

// ReadMany implements monotonic.Store.
func (c *Conn) ReadMany(ctx context.Context, keys []int) ([]int, error) {
	var names []string
	for _, k := range keys {
		names = append(names, growingKey(k))
	}
	v, err := c.readSnapshot(ctx, names)
	if err != nil {
		return nil, err
	}
	values := make([]int, len(keys))
	for i, k := range names {
		values[i], err = v.number(k)
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}
