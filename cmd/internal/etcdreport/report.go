package etcdreport

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// operation is a record of operations.json. The names of the fields are etcd's.
type operation struct {
	ClientID     int
	Input        request
	Output       *response
	Call, Return *int64
	Metadata     json.RawMessage // repeats the answer

	place
	index int // by call
}

// place is where a record begins.
type place struct {
	file string // inside the folder
	line int
}

type request struct {
	Type  string
	Range *struct {
		span
		Revision int64
	}
	Txn *struct {
		Conditions                               []condition
		OperationsOnSuccess, OperationsOnFailure []action
	}
	LeaseGrant, LeaseRevoke *struct{ LeaseID int64 }
	Compact                 *struct{ Revision int64 }
	Defragment              *struct{}
}

// span is one key, or the keys from Start to just before End.
type span struct {
	Start, End string
	Limit      int64
	KeysOnly   bool
}

// condition compares the version of a key if ExpectedVersion is set, and
// otherwise its revision. That of a missing key is 0.
type condition struct {
	Key                               string
	ExpectedRevision, ExpectedVersion int64
}

type action struct {
	Type  string
	Range span
	Put   struct {
		Key     string
		Value   value
		LeaseID int64
	}
	Delete struct{ Key string }
}

const (
	rangeAction  = "range-operation"
	putAction    = "put-operation"
	deleteAction = "delete-operation"
)

// value is a short value, or the hash of a long one.
type value struct {
	Value string
	Hash  uint32
}

// hashed returns the value as an answer shows it.
func (v value) hashed() value {
	if len(v.Value) < 20 {
		return v
	}
	h := fnv.New32a()
	h.Write([]byte(v.Value))
	return value{Hash: h.Sum32()}
}

type response struct {
	Txn *struct {
		Failure bool
		Results []result
	}
	Range       *result
	ClientError string
	Revision    int64
	Error       string // no answer came
	// Persisted means that no answer came either.
	Persisted bool

	LeaseGrant, LeaseRevoke, Compact, Defragment, PersistedRevision json.RawMessage
	Member                                                          json.RawMessage `json:"member-id"`
}

type result struct {
	KVs            []keyValue
	Count, Deleted int64
}

type keyValue struct {
	Key                  string
	Value                value
	ModRevision, Version int64
}

// These are the refusals that count as answers.
const (
	compacted      = "required revision has been compacted"
	futureRevision = "required revision is a future revision"
)

func (o *operation) answered() bool { return o.Output.Error == "" && !o.Output.Persisted }

// actions returns the actions that a transaction took, or may have taken.
func (o *operation) actions() []action {
	switch t := o.Input.Txn; {
	case t == nil:
		return nil
	case !o.answered():
		return slices.Concat(t.OperationsOnSuccess, t.OperationsOnFailure)
	case o.Output.Txn.Failure:
		return t.OperationsOnFailure
	default:
		return t.OperationsOnSuccess
	}
}

// changes reports whether action k of an answered transaction changed a key.
func (o *operation) changes(k int) bool {
	return o.actions()[k].Type == putAction || o.Output.Txn.Results[k].Deleted > 0
}

// writes reports whether an answered transaction made a new revision.
func (o *operation) writes() bool {
	for k := range o.actions() {
		if o.changes(k) {
			return true
		}
	}
	return false
}

// matters is false for the operations that say nothing about the keys.
func (o *operation) matters() bool {
	reads := o.Input.Range != nil || o.Input.Txn != nil && !slices.ContainsFunc(o.actions(), func(a action) bool { return a.Type != rangeAction })
	return o.Input.Defragment == nil && (o.answered() || !reads)
}

// validate checks all that the judges rely on, and hashes long values.
func (o *operation) validate() error {
	in, out := &o.Input, o.Output
	kinds := []bool{in.Range != nil, in.Txn != nil, in.LeaseGrant != nil, in.LeaseRevoke != nil, in.Compact != nil, in.Defragment != nil}
	kind := slices.Index([]string{"range", "txn", "leaseGrant", "leaseRevoke", "compact", "defragment"}, in.Type)
	switch {
	case kind < 0:
		return fmt.Errorf("field Input.Type: want range, txn, leaseGrant, leaseRevoke, compact or defragment, got %q", in.Type)
	case slices.Index(kinds, true) != kind || slices.Contains(kinds[kind+1:], true):
		return fmt.Errorf("field Input: want the arguments of a %s, and no others", in.Type)
	case out == nil:
		return errors.New("field Output: want an answer or an Error")
	case o.Call == nil || o.Return == nil || *o.Return < *o.Call:
		return errors.New("fields Call and Return: want two times in nanoseconds, and Call first")
	}
	if in.Txn != nil {
		if err := errors.Join(validateActions(in.Txn.OperationsOnSuccess), validateActions(in.Txn.OperationsOnFailure)); err != nil {
			return err
		}
	}
	switch refusal := out.ClientError; {
	case !o.answered() || in.Defragment != nil:
	case refusal != "":
		if in.Range == nil && in.Compact == nil || !strings.HasSuffix(refusal, compacted) && !strings.HasSuffix(refusal, futureRevision) {
			return fmt.Errorf("field Output.ClientError: want a compacted or future revision of a range or compact, got %q", refusal)
		}
	case in.Compact != nil:
	case out.Revision < 1:
		return errors.New("field Output.Revision: want a revision, or an Error")
	case in.Range != nil && out.Range == nil:
		return errors.New("field Output.Range: want the answer to the range, or an Error")
	case in.Txn != nil && (out.Txn == nil || len(out.Txn.Results) != len(o.actions())):
		return errors.New("field Output.Txn: want a result for each operation of the transaction, or an Error")
	}
	return nil
}

func validateActions(actions []action) error {
	for k := range actions {
		a := &actions[k]
		a.Put.Value = a.Put.Value.hashed()
		if a.Type != rangeAction && a.Type != putAction && a.Type != deleteAction {
			return fmt.Errorf("field Input.Txn: want the Type %s, %s or %s, got %q", rangeAction, putAction, deleteAction, a.Type)
		}
	}
	return nil
}

// event is a change that a watch received.
type event struct {
	Type, Key string
	Value     value
	Revision  int64
}

// report is a folder. Each event is in it once, however many watches got it.
type report struct {
	ops    []*operation // by call
	events []change
	gap    string // a folder that the numbers of the other clients skip
}

// Is reports whether a path is a report folder of etcd's robustness tests.
func Is(path string) bool {
	clients, _ := clientFolders(path)
	_, err := os.Stat(filepath.Join(path, "traffic.json"))
	return err == nil || slices.ContainsFunc(clients, func(client string) bool {
		_, err1 := os.Stat(filepath.Join(path, client, "operations.json"))
		_, err2 := os.Stat(filepath.Join(path, client, "watch.json"))
		return err1 == nil || err2 == nil
	})
}

func clientFolders(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "client-") && !e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func readReport(ctx context.Context, dir string) (*report, error) {
	clients, err := clientFolders(dir)
	if err != nil {
		return nil, err
	}
	r, seen := &report{}, map[event]bool{}
	for _, client := range clients {
		file := client + "/operations.json"
		err := readRecords(ctx, filepath.Join(dir, file), true, func(o *operation, line int) error {
			o.place, r.ops = place{file, line}, append(r.ops, o)
			return o.validate()
		})
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			err = r.readWatches(ctx, dir, client+"/watch.json", seen)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	for n := len(clients); n >= 1; n-- {
		if name := fmt.Sprintf("client-%d", n); !slices.Contains(clients, name) && !slices.Contains(clients, "client-0") {
			r.gap = name
		}
	}
	if len(r.ops) == 0 {
		return nil, fmt.Errorf("%s: want requests in files like client-1/operations.json, found none", dir)
	}
	slices.SortStableFunc(r.ops, func(a, b *operation) int { return cmp.Compare(*a.Call, *b.Call) })
	for i, o := range r.ops {
		o.index = i
	}
	return r, nil
}

func (r *report) readWatches(ctx context.Context, dir, file string, seen map[event]bool) error {
	type watch struct{ Responses []struct{ Events []event } }
	return readRecords(ctx, filepath.Join(dir, file), false, func(w *watch, line int) error {
		for _, response := range w.Responses {
			for _, e := range response.Events {
				if e.Type != putAction && e.Type != deleteAction || e.Revision < 1 {
					return fmt.Errorf("field Responses.Events: want a %s or %s with a Revision, got %q at revision %d", putAction, deleteAction, e.Type, e.Revision)
				}
				if !seen[e] {
					seen[e] = true
					r.events = append(r.events, change{key: e.Key, revision: e.Revision, value: e.Value.hashed(), gone: e.Type == deleteAction, source: source{watch: place{file, line}}})
				}
			}
		}
		return nil
	})
}
