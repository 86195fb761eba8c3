package log

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/kafka"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// Options say what the system may do.
type Options struct {
	// Duplicates allows that a message is in a log several times.
	Duplicates bool
}

// New returns the workload for one run.
func New(o Options) workloads.Workload { return &workload{o: o} }

type workload struct {
	o    Options
	sent int // the last value
}

func (*workload) Name() string { return "log" }

func (*workload) Doc() string {
	return "send messages to logs and poll them by offset, also in transactions and groups; none may be lost, doubled or skipped"
}

// Operations implements workloads.Workload.
func (*workload) Operations() []string { return []string{"send", "poll", "txn", "subscribe"} }

// Source sends and polls. It also uses transactions and a group, until the store
// answers that it has none.
func (w *workload) Source(p workloads.Params) gen.Source { return newSource(w, p) }

// Final sends a last message to each log. Then a client of each node polls the log
// from its beginning up to this message, which proves that the read is complete.
func (w *workload) Final(p workloads.Params) gen.Source {
	return &final{workload: w, readers: max(1, min(p.Nodes, p.Concurrency)), of: map[int]*progress{}}
}

// NewClient accepts only connections that implement Store.
func (*workload) NewClient(conn io.Closer) (workloads.Client, error) {
	s, err := workloads.StoreOf[Store](conn, "send and poll of a log")
	return client{s}, err
}

func (w *workload) Checks() ([]checker.Checker, error) {
	return []checker.Checker{kafka.NewComplete(kafka.Options(w.o))}, nil
}

type client struct{ store Store }

var errAborted = fmt.Errorf("%w: the client rolled the transaction back", history.ErrUnmet)

func (c client) Invoke(ctx context.Context, op gen.Op) (json.RawMessage, error) {
	group, hasGroup := c.store.(Group)
	txns, hasTxns := c.store.(Transactions)
	consumes := op.F == "poll" && string(op.Value) == consume
	switch {
	case (op.F == "subscribe" || consumes) && !hasGroup, op.F == "txn" && !hasTxns:
		return nil, history.ErrNotOffered
	case op.F == "subscribe":
		return nil, group.Subscribe(ctx)
	case consumes:
		return encodePolled(group.Consume(ctx))
	}
	messages, commit, err := decodeSteps(op)
	switch {
	case err != nil:
		return nil, err
	case op.F == "poll":
		return encodePolled(c.store.Poll(ctx, messages[0].Key, int64(messages[0].Value)))
	case op.F == "send":
		messages[0].Offset, err = c.store.Send(ctx, messages[0].Key, messages[0].Value)
	case op.F == "txn":
		err = txns.SendAll(ctx, messages, commit)
		if err == nil && !commit {
			err = errAborted
		}
	default:
		err = workloads.UnknownOp("log", op)
	}
	if err != nil {
		return nil, err
	}
	return encodeSent(messages), nil
}

// decodeSteps returns the two arguments of each step as key and value.
func decodeSteps(op gen.Op) (messages []Message, commit bool, err error) {
	steps, err := workloads.DecodeArg[[][3]json.RawMessage](op.F, op.Value)
	commit = true
	for _, s := range steps {
		m := Message{Offset: NoOffset}
		if string(s[0]) == `"abort"` {
			commit = false
		} else if json.Unmarshal(s[1], &m.Key) == nil && json.Unmarshal(s[2], &m.Value) == nil {
			messages = append(messages, m)
		}
	}
	if err == nil && len(messages) == 0 {
		err = fmt.Errorf("%w: %s has no steps with a key and a number", history.ErrNotApplied, op.F)
	}
	return messages, commit, err
}

func encodeSent(messages []Message) json.RawMessage {
	var b []byte
	for _, m := range messages {
		if m.Offset < 0 {
			b = fmt.Appendf(b, `,["send",%d,[null,%d]]`, m.Key, m.Value)
		} else {
			b = fmt.Appendf(b, `,["send",%d,[%d,%d]]`, m.Key, m.Offset, m.Value)
		}
	}
	b[0] = '['
	return append(b, ']')
}

func encodePolled(messages []Message, err error) (json.RawMessage, error) {
	if err != nil {
		return nil, err
	}
	messages = slices.Clone(messages)
	slices.SortStableFunc(messages, func(a, b Message) int { return a.Key - b.Key })
	b := []byte(`[["poll",{`)
	for i, m := range messages {
		switch {
		case i == 0:
			b = fmt.Appendf(b, `"%d":[`, m.Key)
		case m.Key != messages[i-1].Key:
			b = fmt.Appendf(b, `],"%d":[`, m.Key)
		default:
			b = append(b, ',')
		}
		b = fmt.Appendf(b, "[%d,%d]", m.Offset, m.Value)
	}
	if len(messages) > 0 {
		b = append(b, ']')
	}
	return append(b, "}]]"...), nil
}

// decodePolled returns the pairs of offset and value that a poll of one key returned.
func decodePolled(e history.Event, key int) [][2]int64 {
	var steps [1][2]json.RawMessage
	var logs map[int][][2]int64
	if e.Kind != history.OK || json.Unmarshal(e.Value, &steps) != nil || json.Unmarshal(steps[0][1], &logs) != nil {
		return nil
	}
	return logs[key]
}
