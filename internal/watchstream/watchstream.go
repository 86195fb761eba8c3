// Package watchstream is the workload watch for systems whose watches last: a stream stays open
// over many operations, and each event names its revision.
package watchstream

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// Level is the name of the level that says what the clients do besides puts and watches. A target
// that has it implements Store.
const Level = "watches"

// These are the parts of the level.
const (
	Puts       = "puts" // always included; the value of a level that has nothing else
	Deletes    = "deletes"
	Txns       = "txns"
	Compaction = "compaction"
	Progress   = "progress"
	Moves      = "moves"
	Slow       = "slow"
)

// Write gives some keys its ID as their value, and deletes others, all in one revision.
type Write struct {
	ID     int   `json:"id"`
	Put    []int `json:"put,omitempty"`
	Delete []int `json:"delete,omitempty"`
	// Revision and Deleted are the answer. Deleted has the keys that existed. If the write has
	// changed nothing, Revision is the latest one.
	Revision int64 `json:"revision,omitempty"`
	Deleted  []int `json:"deleted,omitempty"`
}

// Watch asks for what has happened after a revision.
type Watch struct {
	After int64 `json:"after"`
	// Progress asks the server for a notice of its progress.
	Progress bool `json:"progress,omitempty"`
	// Opened and Responses are the answer. Opened is false if the stream of the previous watch went on.
	Opened    bool       `json:"opened,omitempty"`
	Responses []Response `json:"responses,omitempty"`
}

// Response is one message of a stream. Only one of its fields is set.
type Response struct {
	Events []Event `json:"events,omitempty"`
	// Progress says that all events up to this revision were sent.
	Progress int64 `json:"progress,omitempty"`
	// Compacted ends the stream: the revisions before this one are gone.
	Compacted int64 `json:"compacted,omitempty"`
}

// Event is the change of one key. Value is the ID of a write, or 0 for a delete.
type Event struct {
	Revision int64 `json:"revision"`
	Key      int   `json:"key"`
	Value    int   `json:"value,omitempty"`
}

// Advance returns the revision after which a watcher continues who was at `after` before the response.
func (r Response) Advance(after int64) int64 {
	for _, e := range r.Events {
		after = max(after, e.Revision)
	}
	return max(after, r.Progress, r.Compacted-1)
}

// Store is what a connection must implement. Errors have the same meaning as in workloads.Client.
type Store interface {
	// WriteKeys returns the write with its answer.
	WriteKeys(ctx context.Context, w Write) (Write, error)
	// WatchKeys waits a short time for responses, and returns the watch with its answer. It keeps
	// the stream open, and uses it again if the next watch continues where this one has ended.
	WatchKeys(ctx context.Context, w Watch) (Watch, error)
	// Compact discards the revisions before the given one.
	Compact(ctx context.Context, revision int64) error
}

// Extend returns the workload for a plan's levels. Without Level, that is the plain one.
func Extend(plain workloads.Workload, levels map[string]string) workloads.Workload {
	value, lasts := levels[Level]
	if !lasts {
		return plain
	}
	w := &workload{Workload: plain, parts: map[string]bool{}}
	for part := range strings.FieldsFuncSeq(value, func(r rune) bool { return r == '+' || r == ' ' }) {
		w.parts[part] = true
	}
	return w
}

type workload struct {
	workloads.Workload
	parts  map[string]bool
	source *source
}

func (w *workload) Operations() []string {
	if w.parts[Compaction] {
		return append(w.Workload.Operations(), "compact")
	}
	return w.Workload.Operations()
}

func (w *workload) Source(p workloads.Params) gen.Source {
	w.source = newSource(p, w.parts)
	return w.source
}

// Final writes a last value, and lets every worker watch until it has received that value.
func (w *workload) Final(workloads.Params) gen.Source {
	return gen.Phases(&lastWrite{source: w.source}, &lastWatches{source: w.source, idle: map[int]int{}})
}

func (*workload) NewClient(conn io.Closer) (workloads.Client, error) {
	s, err := workloads.StoreOf[Store](conn, "watches that last")
	return client{s}, err
}

type client struct{ store Store }

func (c client) Invoke(ctx context.Context, op gen.Op) (json.RawMessage, error) {
	switch op.F {
	case "write":
		return call(ctx, op, c.store.WriteKeys)
	case "watch":
		return call(ctx, op, c.store.WatchKeys)
	case "compact":
		revision, err := workloads.DecodeArg[int64](op.F, op.Value)
		if err != nil {
			return nil, err
		}
		return nil, c.store.Compact(ctx, revision)
	}
	return nil, workloads.UnknownOp("watch", op)
}

func call[T Write | Watch](ctx context.Context, op gen.Op, do func(context.Context, T) (T, error)) (json.RawMessage, error) {
	arg, err := workloads.DecodeArg[T](op.F, op.Value)
	if err != nil {
		return nil, err
	}
	answer, err := do(ctx, arg)
	if err != nil {
		return nil, err
	}
	return encode(answer), nil
}

func encode[T Write | Watch | int64](v T) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("watchstream: encode numbers: %v", err))
	}
	return b
}
