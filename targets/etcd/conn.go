package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/capstan-dev/capstan/internal/watchstream"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/ids"
	"github.com/capstan-dev/capstan/workloads/lock"
	"github.com/capstan-dev/capstan/workloads/register"
	"github.com/capstan-dev/capstan/workloads/set"
)

// Conn is the connection of one process to one member. A Conn never reconnects.
// When Closed returns true, the caller must open a new Conn.
type Conn struct {
	s *session
	// reads contains the options for all read requests.
	reads   []clientv3.OpOption
	fenced  bool
	held    map[int]int64 // the tokens of this process' locks
	notices bool          // watches ask for notices of progress
	stream  *stream
}

var (
	_ register.Store = (*Conn)(nil)
	_ set.Store      = (*Conn)(nil)
	_ counter.Store  = (*Conn)(nil)
	_ ids.Store      = (*Conn)(nil)
)

// Open implements targets.System.
func (s *system) Open(ctx context.Context, node string, _ int) (io.Closer, error) {
	ses, err := s.connect(ctx, node)
	if err != nil {
		return nil, targets.NotApplied(err)
	}
	c := &Conn{s: ses, fenced: lock.Fenced(s.levels()), held: map[int]int64{}, notices: s.watchesHave(watchstream.Progress)}
	if s.levels()[levelRead] == readSerializable {
		c.reads = []clientv3.OpOption{clientv3.WithSerializable()}
	}
	return c, nil
}

// Close closes the connection without waiting for running calls.
func (c *Conn) Close() error { return c.s.Close() }

// Closed returns true if the connection is broken.
func (c *Conn) Closed() bool { return c.s.Closed() }

// request makes one request.
func (c *Conn) request(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	if c.Closed() {
		return clientv3.OpResponse{}, targets.ErrClosed
	}
	resp, err := c.s.kv.Do(ctx, op)
	if errors.Is(rpctypes.Error(err), rpctypes.ErrInvalidAuthToken) { // the token has expired; the next connection gets another token
		c.s.token.text.Store("")
		err = errors.Join(err, c.Close())
	}
	if err == nil && !isComplete(resp) {
		err = errors.New("this is no answer of etcd: it has no header")
	}
	return resp, classifyError(err)
}

// isComplete returns true if an answer has the header that etcd puts into every
// answer. Without it, an empty answer of something in between would look like an
// absent key.
func isComplete(r clientv3.OpResponse) bool {
	switch {
	case r.Get() != nil:
		return r.Get().Header != nil
	case r.Put() != nil:
		return r.Put().Header != nil
	case r.Txn() != nil:
		return r.Txn().Header != nil
	}
	return true
}

// getOp returns a read at the connection's level.
func (c *Conn) getOp(key string, more ...clientv3.OpOption) clientv3.Op {
	return clientv3.OpGet(key, append(more, c.reads...)...)
}

func (c *Conn) putKey(ctx context.Context, key, value string) error {
	_, err := c.request(ctx, clientv3.OpPut(key, value))
	return err
}

// executeTxn executes a transaction in one request. If all comparisons hold,
// the transaction executes the first list of operations. Otherwise, the
// transaction executes the second list.
func (c *Conn) executeTxn(ctx context.Context, cmps []clientv3.Cmp, then, otherwise []clientv3.Op) (*clientv3.TxnResponse, error) {
	resp, err := c.request(ctx, clientv3.OpTxn(cmps, then, otherwise))
	return resp.Txn(), err
}

// parseNumber returns the integer value of a key. `ok` is false if the key does
// not exist.
func parseNumber(kvs []*mvccpb.KeyValue) (v int, ok bool, err error) {
	if len(kvs) == 0 {
		return 0, false, nil
	}
	v, err = strconv.Atoi(string(kvs[0].Value))
	if err != nil {
		return 0, false, targets.NotApplied(fmt.Errorf("read value: %w", err))
	}
	return v, true, nil
}

func registerKey(key int) string { return "register/" + strconv.Itoa(key) }

// Read implements register.Store.
func (c *Conn) Read(ctx context.Context, key int) (v int, ok bool, err error) {
	resp, err := c.request(ctx, c.getOp(registerKey(key)))
	if err != nil {
		return 0, false, err
	}
	return parseNumber(resp.Get().Kvs)
}

// Write implements register.Store.
func (c *Conn) Write(ctx context.Context, key, v int) error {
	return c.putKey(ctx, registerKey(key), strconv.Itoa(v))
}

// CAS implements register.Store. If the value differs, the same transaction
// reads the current value.
func (c *Conn) CAS(ctx context.Context, key, old, new int) (register.Swap, error) {
	k := registerKey(key)
	resp, err := c.executeTxn(ctx,
		[]clientv3.Cmp{clientv3.Compare(clientv3.Value(k), "=", strconv.Itoa(old))},
		[]clientv3.Op{clientv3.OpPut(k, strconv.Itoa(new))},
		[]clientv3.Op{clientv3.OpGet(k)})
	if err != nil || resp.Succeeded {
		return register.Swap{Done: err == nil}, err
	}
	v, ok, err := parseNumber(resp.Responses[0].GetResponseRange().Kvs)
	return register.Found(v, ok), err
}

const setPrefix = "set/"

// Add implements set.Store. Every element has its own key.
func (c *Conn) Add(ctx context.Context, element int) error {
	return c.putKey(ctx, setPrefix+strconv.Itoa(element), "")
}

// ReadAll implements set.Store.
func (c *Conn) ReadAll(ctx context.Context) ([]int, error) {
	resp, err := c.request(ctx, c.getOp(setPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly()))
	if err != nil {
		return nil, err
	}
	elements := []int{}
	for _, kv := range resp.Get().Kvs {
		e, err := strconv.Atoi(strings.TrimPrefix(string(kv.Key), setPrefix))
		if err != nil {
			return nil, targets.NotApplied(fmt.Errorf("read element: %w", err))
		}
		elements = append(elements, e)
	}
	return elements, nil
}

const counterKey = "counter"

// AddTo implements counter.Store. etcd has no increment. As the documentation
// of etcd recommends, AddTo reads the value, and writes the new value if the
// key has not changed since then. After a conflict, AddTo tries again, because
// the failed attempt certainly had no effect.
func (c *Conn) AddTo(ctx context.Context, delta int) error {
	for {
		_, err := c.addNumber(ctx, counterKey, delta)
		if !errors.Is(err, errConflict) || ctx.Err() != nil {
			return err
		}
	}
}

// Get implements counter.Store.
func (c *Conn) Get(ctx context.Context) (int, error) {
	resp, err := c.request(ctx, c.getOp(counterKey))
	if err != nil {
		return 0, err
	}
	v, _, err := parseNumber(resp.Get().Kvs)
	return v, err
}

// NextID implements ids.Store. The id is the revision of a write, which is
// unique.
func (c *Conn) NextID(ctx context.Context) (string, error) {
	resp, err := c.request(ctx, clientv3.OpPut("id", ""))
	if err != nil {
		return "", err
	}
	return strconv.FormatInt(resp.Put().Header.Revision, 10), nil
}
