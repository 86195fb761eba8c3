package etcdreport

import (
	"hash/maphash"
	"maps"
	"slices"
	"strings"
)

// keys has the names of all keys that a request may have written, sorted.
type keys struct {
	names   []string
	numbers map[string]int
	seed    maphash.Seed
}

func keysOf(ops []*operation) *keys {
	k := &keys{numbers: map[string]int{}, seed: maphash.MakeSeed()}
	for _, o := range ops {
		if t := o.Input.Txn; t != nil {
			for _, a := range slices.Concat(t.OperationsOnSuccess, t.OperationsOnFailure) {
				if a.Type == putAction {
					k.numbers[a.Put.Key] = 0
				}
			}
		}
	}
	k.names = slices.Sorted(maps.Keys(k.numbers))
	for i, name := range k.names {
		k.numbers[name] = i
	}
	return k
}

// bounds returns the numbers of the first key of a span, and of the first after it.
func (k *keys) bounds(s span) (from, to int) {
	from, found := slices.BinarySearch(k.names, s.Start)
	switch {
	case s.End == "" && found:
		return from, from + 1
	case s.End == "\x00":
		return from, len(k.names)
	}
	to, _ = slices.BinarySearch(k.names, s.End)
	return from, max(from, to)
}

// store is the state of etcd. Its methods change only the copy that they get.
type store struct {
	*keys
	entries             *tree
	leases              []int64 // sorted
	revision, compacted int64
	hash                uint64 // of the keys and their revisions
}

func emptyStore(k *keys) store { return store{keys: k, revision: 1, compacted: -1} }

func (s store) equal(t store) bool {
	return s.revision == t.revision && s.compacted == t.compacted && slices.Equal(s.leases, t.leases) && s.entries.equal(t.entries)
}

func (s *store) get(key string) *entry {
	if n, known := s.numbers[key]; known {
		return s.entries.get(len(s.names), n)
	}
	return nil
}

func (s *store) set(key string, e *entry) {
	if n, known := s.numbers[key]; known {
		for _, e := range [2]*entry{s.entries.get(len(s.names), n), e} {
			if e != nil {
				s.hash ^= maphash.Comparable(s.seed, [2]int64{int64(n), e.revision})
			}
		}
		s.entries = s.entries.with(len(s.names), n, e)
	}
}

func (s *store) read(sp span) result {
	from, to := s.bounds(sp)
	r := result{Count: s.entries.below(len(s.names), to) - s.entries.below(len(s.names), from)}
	s.entries.walk(0, len(s.names), from, to, func(key int, e *entry) bool {
		r.KVs = append(r.KVs, keyValue{s.names[key], e.value, e.revision, e.version})
		return int64(len(r.KVs)) != sp.Limit
	})
	return r
}

// answer is what etcd says to a request.
type answer struct {
	refusal string
	failure bool     // of a condition
	results []result // nil for a range at an earlier revision, which the pairs judge
}

// apply returns the store after a request, and the answer.
func (s store) apply(in *request) (store, answer) {
	var a answer
	switch {
	case in.Txn != nil:
		return s.transact(in)
	case in.Range != nil:
		switch at := in.Range.Revision; {
		case at <= 0 || at == s.revision:
			a.results = []result{s.read(in.Range.span)}
		case at > s.revision:
			a.refusal = futureRevision
		case at < s.compacted:
			a.refusal = compacted
		}
	case in.Compact != nil:
		switch at := in.Compact.Revision; {
		case at <= s.compacted:
			a.refusal = compacted
		case at > s.revision:
			a.refusal = futureRevision
		default:
			s.compacted = at
		}
	case in.LeaseGrant != nil:
		if at, found := slices.BinarySearch(s.leases, in.LeaseGrant.LeaseID); !found && in.LeaseGrant.LeaseID != 0 {
			s.leases = slices.Insert(slices.Clone(s.leases), at, in.LeaseGrant.LeaseID)
		}
	case in.LeaseRevoke != nil:
		s.revoke(in.LeaseRevoke.LeaseID)
	}
	return s, a
}

func (s *store) revoke(lease int64) {
	at, found := slices.BinarySearch(s.leases, lease)
	if !found {
		return
	}
	before := s.entries
	before.walk(0, len(s.names), 0, len(s.names), func(key int, e *entry) bool {
		if e.lease == lease {
			s.set(s.names[key], nil)
		}
		return true
	})
	s.leases = slices.Concat(s.leases[:at], s.leases[at+1:])
	if s.entries != before {
		s.revision++
	}
}

func (s *store) fails(c condition) bool {
	var e entry
	if found := s.get(c.Key); found != nil {
		e = *found
	}
	if c.ExpectedVersion > 0 {
		return e.version != c.ExpectedVersion
	}
	return e.revision != c.ExpectedRevision
}

func (s store) transact(in *request) (store, answer) {
	a, next, actions := answer{failure: slices.ContainsFunc(in.Txn.Conditions, s.fails)}, s, in.Txn.OperationsOnSuccess
	if a.failure {
		actions = in.Txn.OperationsOnFailure
	}
	a.results = make([]result, len(actions))
	for k := range actions {
		switch act := &actions[k]; {
		case act.Type == rangeAction:
			a.results[k] = next.read(act.Range)
		case act.Type == putAction:
			if act.Put.LeaseID != 0 && !slices.Contains(s.leases, act.Put.LeaseID) {
				return s, answer{refusal: "requested lease not found"}
			}
			e := &entry{act.Put.Value, s.revision + 1, 1, act.Put.LeaseID}
			if old := next.get(act.Put.Key); old != nil {
				e.version = old.version + 1
			}
			next.set(act.Put.Key, e)
			next.revision = s.revision + 1
		case next.get(act.Delete.Key) != nil:
			next.set(act.Delete.Key, nil)
			next.revision, a.results[k].Deleted = s.revision+1, 1
		}
	}
	return next, a
}

// answerOf returns the answer that an operation got.
func answerOf(o *operation) answer {
	switch out := o.Output; {
	case out.ClientError != "":
		return answer{refusal: out.ClientError}
	case o.Input.Txn != nil:
		return answer{failure: out.Txn.Failure, results: out.Txn.Results}
	case o.Input.Range != nil:
		return answer{results: []result{*out.Range}}
	}
	return answer{}
}

// step returns the store after an answered operation, and whether the answer is right.
func (s store) step(o *operation, _ struct{}) (store, bool) {
	hasRevision := o.Input.Compact == nil && o.Output.ClientError == ""
	if ahead := o.Output.Revision - s.revision; hasRevision && ahead != 0 && ahead != 1 {
		return s, false
	}
	next, want := s.apply(&o.Input)
	got := answerOf(o)
	if hasRevision && next.revision != o.Output.Revision || got.failure != want.failure ||
		(got.refusal == "") != (want.refusal == "") || !strings.HasSuffix(got.refusal, want.refusal) {
		return s, false
	}
	for k, r := range want.results {
		keysOnly := o.Input.Range != nil && o.Input.Range.KeysOnly || o.Input.Txn != nil && o.actions()[k].Range.KeysOnly
		if !got.results[k].matches(r, keysOnly) {
			return s, false
		}
	}
	return next, true
}

// matches compares a recorded result with the right one. Older reports have no versions.
func (r result) matches(want result, keysOnly bool) bool {
	return r.Count == want.Count && r.Deleted == want.Deleted && slices.EqualFunc(r.KVs, want.KVs, func(a, b keyValue) bool {
		return a.Key == b.Key && a.ModRevision == b.ModRevision && (keysOnly || a.Value == b.Value) && (a.Version == 0 || a.Version == b.Version)
	})
}
