package own

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/mongowire"
	"github.com/capstan-dev/capstan/workloads/txn"
)

// readCollection reads the field transactions, and adds its levels.
func (r *reader) readCollection(f yamlnode.Field, levels *yamlnode.Field) {
	r.s.collection = r.Text(f)
	if r.s.scheme != "mongodb" {
		r.Errorf(f, "this field names a collection of MongoDB; want the field url like mongodb://${address}/app, or such endpoints")
	}
	r.addLevels(mongowire.Levels(), levels)
}

func (s *system) opTimeout(spec targets.Spec) time.Duration {
	if s.collection == "" || !slices.Contains(transactional(), spec.Workload) {
		return 0
	}
	return mongowire.OpTimeout(spec.Levels)
}

// newSession returns the transactions on a connection to a node, or nil if the file has none.
func (c *clients) newSession(h requester, node string) *mongowire.Session {
	if c.s.collection == "" {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(c.nodes), func(n string) bool { return n == node })
	nodes := append([]string{node}, others...)
	connect := func(ctx context.Context, i int) (*mongowire.Conn, error) {
		h, err := c.connect(ctx, nodes[i%len(nodes)])
		if err != nil {
			return nil, err
		}
		return h.(mongoConn).Conn, nil
	}
	o := mongowire.Options{Collection: c.s.collection, Base: c.base, Levels: c.spec.Levels, Connect: connect}
	return mongowire.NewSession(h.(mongoConn).Conn, o)
}

// tryTransaction waits until one of the nodes commits a write, if the run needs that.
func (c *clients) tryTransaction(ctx context.Context, nodes []string) error {
	if c.probed || c.s.collection == "" || !slices.Contains(transactional(), c.spec.Workload) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	var lacks error
	err := deploy.Poll(ctx, deploy.PollEvery, func() (err error) {
		for _, node := range nodes {
			err = c.writeInTransaction(ctx, node)
			if refused := new(mongowire.Error); errors.As(err, &refused) && refused.NoTransactions() {
				lacks = &targets.LacksError{Field: "workload", Values: transactional(), Why: "the server says: " + refused.Message}
			}
			if err == nil || lacks != nil {
				return nil
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("try a transaction in collection %s, which must exist: %w", c.s.collection, err)
	}
	return lacks
}

func (c *clients) writeInTransaction(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	h, err := c.connect(ctx, node)
	if err != nil {
		return err
	}
	defer h.Close()
	_, err = c.newSession(h, node).WriteTxn(ctx, []txn.Mop{{F: "w", Key: probeKey, Value: 1}})
	return err
}
