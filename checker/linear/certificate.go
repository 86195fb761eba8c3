package linear

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/suggest"
)

// Certificate proves that a key is linearizable. The certificate contains a
// linearization: an order of the operations that explains all answers and
// agrees with real time. If readers do not trust the decider, they can verify
// the certificate.
type Certificate struct {
	// Key is the name of the key, as JSON. Key is empty if the history has no
	// keys.
	Key string `json:"key,omitempty"`
	// Order lists the operations that took effect, in the order of the
	// linearization. An operation is given by the index of its invocation.
	Order []int `json:"order"`
	// Assumed holds the answers of crashed operations. No client received these
	// answers, but the order depends on them. Assumed maps the index of the
	// invocation to the answer, in the form that the model uses.
	Assumed map[int]json.RawMessage `json:"assumed,omitempty"`
}

func (x *object[S, In, Out]) certificate(d decision) (Certificate, error) {
	c := Certificate{Key: x.calls.Keys[x.calls.key], Order: make([]int, len(d.order))}
	assumed, _ := d.assumed.(map[int32]Out)
	for n, i := range d.order {
		c.Order[n] = x.calls.callAt(int(x.at[i])).Invoke.Index
		out, ok := assumed[i]
		if !ok {
			continue
		}
		b, err := json.Marshal(out)
		if err != nil {
			return c, fmt.Errorf("encode assumed answer: %w", err)
		}
		if c.Assumed == nil {
			c.Assumed = map[int]json.RawMessage{}
		}
		c.Assumed[c.Order[n]] = b
	}
	return c, nil
}

func (x *object[S, In, Out]) follow(c Certificate) error {
	at := make(map[int]int32, len(x.ops))
	for i := range x.ops {
		at[x.calls.callAt(int(x.at[i])).Invoke.Index] = int32(i)
	}
	order := make([]int32, len(c.Order))
	assumed := map[int32]Out{}
	for n, event := range c.Order {
		i, ok := at[event]
		if !ok {
			return fmt.Errorf("entry %d: event %d does not invoke an operation on key %q that can take effect", n, event, c.Key)
		}
		order[n] = i
		if raw, ok := c.Assumed[event]; ok {
			var out Out
			if err := json.Unmarshal(raw, &out); err != nil {
				return fmt.Errorf("entry %d: decode assumed answer: %w", n, err)
			}
			assumed[i] = out
		}
	}
	object, entry, fits := x.model.Object(), -1, true
	err := spec.Verify(x.ops, order, assumed, func(in In, out Out) bool {
		entry, fits = entry+1, object(in, out)
		return fits
	})
	if fits {
		return err
	}
	e := x.calls.callAt(int(x.at[order[entry]])).Invoke
	where := fmt.Sprintf("event %d", e.Index)
	if e.Line > 0 {
		where = fmt.Sprintf("line %d", e.Line)
	}
	return fmt.Errorf("verify linearization: entry %d: the %s in %s cannot have its answer there; want the model and the options of the check that wrote the certificate", entry, e.F, where)
}

// writeCertificate writes the certificate of a key to Options.Certificates.
func (r *keyDecider) writeCertificate(p problem, res keyResult) {
	c, err := p.certificate(res.decision)
	if err == nil {
		var b []byte
		b, err = json.Marshal(c)
		if err == nil {
			r.mu.Lock()
			defer r.mu.Unlock()
			_, err = r.l.o.Certificates.Write(append(b, '\n'))
		}
	}
	if err != nil {
		r.unwritten.CompareAndSwap(nil, &err)
	}
}

// Follow verifies certificates against a history. The certificates are JSON
// objects, one on each line. Each key must have a certificate that contains a
// linearization of the key. Follow runs no decider. Follow returns the numbers
// of keys and operations that it verified.
func Follow(ctx context.Context, model string, o Options, h *history.History, certificates io.Reader) (keys, ops int, err error) {
	c, err := New(model, o)
	if err != nil {
		return 0, 0, err
	}
	l := c.(*linear)
	t, err := history.NewTable(h)
	if err != nil {
		return 0, 0, err
	}
	left := map[string]int{}
	for i, k := range t.Keys {
		left[k] = i
	}
	for dec := json.NewDecoder(certificates); ; keys++ {
		var c Certificate
		if err := dec.Decode(&c); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return keys, ops, fmt.Errorf("read certificate %d: %w", keys+1, err)
		}
		key, ok := left[c.Key]
		switch {
		case ok:
		case slices.Contains(t.Keys, c.Key):
			return keys, ops, fmt.Errorf("certificate %d is for key %s, which already has a certificate", keys+1, c.Key)
		default:
			return keys, ops, fmt.Errorf("certificate %d is for key %s, which is not in the history%s", keys+1, c.Key, suggest.Hint(c.Key, t.Keys))
		}
		delete(left, c.Key)
		p, _, err := l.openKey(t, key, new(spare))
		if err != nil {
			return keys, ops, err
		}
		if err := p.follow(c); err != nil {
			return keys, ops, fmt.Errorf("key %q: %w", c.Key, err)
		}
		ops += len(c.Order)
		if ctx.Err() != nil {
			return keys, ops, ctx.Err()
		}
	}
	for k := range left {
		return keys, ops, fmt.Errorf("key %q and %d others have no certificate", k, len(left)-1)
	}
	return keys, ops, nil
}
