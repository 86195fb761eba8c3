package etcdreport

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// server is a second implementation of etcd, which shares no code with store.
type server struct {
	r                   *rand.Rand
	kvs                 map[string]keyValue
	leaseOf             map[string]int64
	past                []map[string]keyValue // the last revisions
	revision, compacted int64
	lease               int64 // the one that was granted last, or 0
	events              []event
}

func decode[T any](format string, args ...any) (v T) {
	if err := json.Unmarshal(fmt.Appendf(nil, format, args...), &v); err != nil {
		panic(err)
	}
	return v
}

func listOf(kvs map[string]keyValue, s span) *result {
	r := &result{}
	for _, key := range slices.Sorted(maps.Keys(kvs)) {
		if key == s.Start || key > s.Start && key < s.End {
			r.Count++
			if s.Limit == 0 || r.Count <= s.Limit {
				r.KVs = append(r.KVs, kvs[key])
			}
		}
	}
	return r
}

// request returns the request with number i, in a mix like that of Kubernetes.
func (s *server) request(i int) request {
	known := s.past[s.r.IntN(len(s.past))]
	kv := keyValue{Key: fmt.Sprintf("/pods/%x", uint32(i)*2654435761)}
	if len(known) > 5+s.r.IntN(8) && s.r.IntN(12) > 0 {
		kv = known[slices.Sorted(maps.Keys(known))[s.r.IntN(len(known))]]
	}
	change := fmt.Sprintf(`{"Type":"put-operation","Put":{"Key":%q,"Value":{"Value":"%d"}}}`, kv.Key, i)
	switch n := s.r.IntN(100); {
	case n < 15 || i == 0:
		return decode[request](`{"Type":"range","Range":{"Start":"/pods/","End":"/pods0","Limit":10}}`)
	case n < 22:
		return decode[request](`{"Type":"range","Range":{"Start":"/pods/","End":"/pods0","Revision":%d}}`, max(s.compacted, s.revision-s.r.Int64N(int64(len(s.past)))))
	case n < 32:
		return decode[request](`{"Type":"range","Range":{"Start":%q}}`, kv.Key)
	case n < 33:
		return decode[request](`{"Type":"compact","Compact":{"Revision":%d}}`, max(1, s.revision-s.r.Int64N(150)))
	case n < 34 && s.lease == 0:
		return decode[request](`{"Type":"leaseGrant","LeaseGrant":{"LeaseID":%d}}`, i)
	case n < 34:
		return decode[request](`{"Type":"leaseRevoke","LeaseRevoke":{"LeaseID":%d}}`, s.lease)
	case n < 37:
		return decode[request](`{"Type":"txn","Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":%q,"Value":{"Value":"%d"},"LeaseID":%d}}]}}`, kv.Key, i, s.lease)
	case n < 42 || len(known) > 15 && n < 60:
		change = fmt.Sprintf(`{"Type":"delete-operation","Delete":{"Key":%q}}`, kv.Key)
	}
	return decode[request](`{"Type":"txn","Txn":{"Conditions":[{"Key":%q,"ExpectedRevision":%d}],"OperationsOnSuccess":[%s],"OperationsOnFailure":[{"Type":"range-operation","Range":{"Start":%[1]q}}]}}`, kv.Key, kv.ModRevision, change)
}

func (s *server) remove(key string) {
	delete(s.kvs, key)
	delete(s.leaseOf, key)
	s.events = append(s.events, event{Type: deleteAction, Key: key, Revision: s.revision + 1})
}

func (s *server) execute(in request) *response {
	out, events := &response{}, len(s.events)
	switch in.Type {
	case "range":
		out.Range = listOf(s.kvs, in.Range.span)
		if in.Range.Revision > 0 {
			out.Range = listOf(s.past[len(s.past)-1-int(s.revision-in.Range.Revision)], in.Range.span)
		}
	case "compact":
		if in.Compact.Revision <= s.compacted {
			return &response{ClientError: "mvcc: " + compacted}
		}
		s.compacted = in.Compact.Revision
		return &response{Revision: -1}
	case "leaseGrant":
		s.lease = in.LeaseGrant.LeaseID
	case "leaseRevoke":
		for _, key := range slices.Sorted(maps.Keys(s.leaseOf)) {
			if s.leaseOf[key] != 0 {
				s.remove(key)
			}
		}
		s.lease = 0
	case "txn":
		*out = decode[response](`{"Txn":{"Results":[{}]}}`)
		switch a, c := in.Txn.OperationsOnSuccess[0], in.Txn.Conditions; {
		case c != nil && s.kvs[c[0].Key].ModRevision != c[0].ExpectedRevision:
			out.Txn.Failure, out.Txn.Results[0] = true, *listOf(s.kvs, span{Start: c[0].Key})
		case a.Type == putAction:
			s.kvs[a.Put.Key], s.leaseOf[a.Put.Key] = keyValue{a.Put.Key, a.Put.Value, s.revision + 1, s.kvs[a.Put.Key].Version + 1}, a.Put.LeaseID
			s.events = append(s.events, event{putAction, a.Put.Key, a.Put.Value, s.revision + 1})
		case s.kvs[a.Delete.Key].Version > 0:
			out.Txn.Results[0].Deleted = 1
			s.remove(a.Delete.Key)
		}
	}
	if len(s.events) > events {
		s.revision, s.past = s.revision+1, append(s.past[max(0, len(s.past)-4):], maps.Clone(s.kvs))
	}
	out.Revision = s.revision
	return out
}

// simulate returns a linearizable history, in the order of its linearization. About
// eight requests overlap. One in `lossy` gets no answer.
func simulate(seed uint64, n, lossy int) ([]*operation, []event) {
	s := &server{r: rand.New(rand.NewPCG(seed, 1)), kvs: map[string]keyValue{}, leaseOf: map[string]int64{}, past: []map[string]keyValue{{}}, revision: 1}
	ops := make([]*operation, n)
	for i := range ops {
		at := int64(i+10) * 1e6
		o := &operation{ClientID: 1 + i%8, Input: s.request(i), Call: new(at - s.r.Int64N(8e6)), Return: new(at + s.r.Int64N(8e6))}
		lost := i > 0 && s.r.IntN(lossy) == 0
		if !lost || s.r.IntN(2) == 0 {
			o.Output = s.execute(o.Input)
		}
		ops[i] = o
		if lost {
			o.Output, o.Return = &response{Error: "context deadline exceeded"}, o.Call
		}
	}
	return ops, s.events
}

// save writes a folder as etcd's tests do.
func save(t testing.TB, ops []*operation, events []event) string {
	dir, files := t.TempDir(), map[string][]any{}
	for _, o := range ops {
		name := fmt.Sprintf("client-%d/operations.json", o.ClientID)
		o.Metadata, _ = json.Marshal(o.Output)
		files[name] = append(files[name], o)
	}
	for some := range slices.Chunk(events, 100) {
		files["client-9/watch.json"] = append(files["client-9/watch.json"], map[string]any{"Responses": []any{map[string]any{"Events": some}}})
	}
	for name, records := range files {
		path := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		f, created := os.Create(path)
		w := bufio.NewWriter(f)
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		for _, record := range records {
			err = errors.Join(err, e.Encode(record))
		}
		if err := errors.Join(err, created, w.Flush(), f.Close()); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
