package etcdreport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
)

// source is the answer that tells something: that of an operation, or else of a watch.
type source struct {
	op    *operation
	watch place
}

// change says what happened to a key at a revision.
type change struct {
	key      string
	revision int64
	value    value
	gone     bool // the key was deleted
	blind    bool // the source does not show the value
	source
}

// view says what some keys held at a revision.
type view struct {
	span
	kvs      []keyValue
	revision int64
	op       *operation
}

// conflict is a violation: the answers that cannot all be right, and why.
type conflict struct {
	kind, text string
	sources    []source
	// orphan means that a write has no request.
	orphan bool
}

func contradict(kind string, a, b source, format string, args ...any) *conflict {
	return &conflict{kind: kind, text: fmt.Sprintf(format, args...), sources: []source{a, b}}
}

type keyAt struct {
	key      string
	revision int64
}

type put struct {
	key   string
	value value
}

// facts is what the answers say about each revision. A revision orders the
// operations, so most violations show in two answers, without a search.
type facts struct {
	ops     []*operation
	maker   map[int64]*operation // the acknowledged transaction that made a revision
	changes map[keyAt]change
	putters map[put][]*operation
	seen    map[put]change // where a value was seen that only one request puts
	views   []view
	// empty means that an answer shows that etcd began without keys.
	empty bool
}

// comparePairs collects the facts of a report, and returns the first conflict
// between two of them.
func comparePairs(r *report, ops []*operation, k *keys) (*facts, *conflict) {
	f := &facts{ops: ops, maker: map[int64]*operation{}, changes: map[keyAt]change{}, putters: map[put][]*operation{}, seen: map[put]change{}}
	for _, o := range ops {
		for _, a := range o.actions() {
			if p := (put{a.Put.Key, a.Put.Value}); a.Type == putAction {
				f.putters[p] = append(f.putters[p], o)
			}
		}
		if o.answered() && o.Output.ClientError == "" {
			f.empty = f.empty || o.Output.Revision == 1 || o.Output.Revision == 2 && o.writes()
			f.addViews(o)
		}
	}
	for _, find := range []func() *conflict{
		f.findGoingBack, f.addWrites, func() *conflict { return f.addSeen(r.events) }, func() *conflict { return f.findStale(k) },
	} {
		if c := find(); c != nil {
			return f, c
		}
	}
	return f, nil
}

func (f *facts) addViews(o *operation) {
	at := o.Output.Revision
	if r := o.Input.Range; r != nil {
		if r.Revision > 0 {
			at = r.Revision
		}
		f.views = append(f.views, view{r.span, o.Output.Range.KVs, at, o})
	}
	if o.Input.Txn == nil {
		return
	}
	if o.writes() {
		at--
	}
	for _, c := range o.Input.Txn.Conditions {
		if v := (view{span{Start: c.Key, KeysOnly: true}, nil, at, o}); !o.Output.Txn.Failure && c.ExpectedVersion <= 0 {
			if c.ExpectedRevision != 0 {
				v.kvs = []keyValue{{Key: c.Key, ModRevision: c.ExpectedRevision}}
			}
			f.views = append(f.views, v)
		}
	}
	for k, a := range o.actions() {
		switch {
		case o.changes(k):
			return // what follows sees a part of the new revision
		case a.Type == rangeAction:
			f.views = append(f.views, view{a.Range, o.Output.Txn.Results[k].KVs, at, o})
		default:
			f.views = append(f.views, view{span{Start: a.Delete.Key}, nil, at, o})
		}
	}
}

// findGoingBack compares each revision with the highest one that had been
// returned before the call.
func (f *facts) findGoingBack() *conflict {
	byCall := slices.DeleteFunc(slices.Clone(f.ops), func(o *operation) bool {
		return !o.answered() || o.Output.ClientError != "" || o.Input.Compact != nil
	})
	byReturn := slices.SortedStableFunc(slices.Values(byCall), func(a, b *operation) int { return cmp.Compare(*a.Return, *b.Return) })
	var top *operation
	for _, o := range byCall {
		for ; *byReturn[0].Return < *o.Call; byReturn = byReturn[1:] {
			if top == nil || byReturn[0].Output.Revision > top.Output.Revision {
				top = byReturn[0]
			}
		}
		if top == nil {
			continue
		}
		if was, is := top.Output.Revision, o.Output.Revision; is < was {
			return contradict("revision-goes-back", source{op: top}, source{op: o}, "A had returned revision %d before B was called, yet B got the older revision %d", was, is)
		} else if is == was && o.writes() {
			return contradict("revision-used-twice", source{op: top}, source{op: o}, "A had returned revision %d before B was called, yet B claims to have made that revision", was)
		}
	}
	return nil
}

func (f *facts) addWrites() *conflict {
	for _, o := range f.ops {
		if !o.answered() || !o.writes() {
			continue
		}
		at := o.Output.Revision
		if other := f.maker[at]; other != nil {
			return contradict("revision-used-twice", source{op: other}, source{op: o}, "both A and B claim to have made revision %d", at)
		}
		f.maker[at] = o
		for k, a := range o.actions() {
			c := change{key: a.Put.Key, revision: at, value: a.Put.Value, source: source{op: o}}
			if a.Type == deleteAction {
				c.key, c.gone = a.Delete.Key, true
			}
			if o.changes(k) {
				f.changes[keyAt{c.key, at}] = c
			}
		}
	}
	return nil
}

// addSeen adds the changes that reads and watches show.
func (f *facts) addSeen(events []change) *conflict {
	for _, v := range f.views {
		for _, kv := range v.kvs {
			by := source{op: v.op}
			if kv.ModRevision > v.revision {
				return &conflict{"future-read", fmt.Sprintf("A reads at revision %d, yet it found %q from the later revision %d", v.revision, kv.Key, kv.ModRevision), []source{by}, false}
			}
			if c := f.add(change{key: kv.Key, revision: kv.ModRevision, value: kv.Value, blind: v.KeysOnly, source: by}); c != nil {
				return c
			}
		}
	}
	for _, e := range events {
		if c := f.add(e); c != nil {
			return c
		}
	}
	return nil
}

func (f *facts) add(c change) *conflict {
	const kind = "revision-disputed"
	known, ok := f.changes[keyAt{c.key, c.revision}]
	switch maker := f.maker[c.revision]; {
	case ok && (known.gone != c.gone || !c.gone && !known.blind && !c.blind && known.value != c.value):
		return contradict(kind, known.source, c.source, "A says that revision %d %s, yet B says that it %s", c.revision, known.text(), c.text())
	case ok && (c.blind || !known.blind):
		return nil
	case maker != nil:
		return contradict(kind, source{op: maker}, c.source, "A made revision %d and did not change %q, yet B says that this revision %s", c.revision, c.key, c.text())
	}
	f.changes[keyAt{c.key, c.revision}] = c
	if c.gone || c.blind {
		return nil
	}
	p := put{c.key, c.value}
	switch by := f.putters[p]; {
	case len(by) == 0 && f.empty:
		return &conflict{"value-never-written", fmt.Sprintf("A says that revision %d %s, yet no request of this report can have written that value", c.revision, c.text()), []source{c.source}, true}
	case len(by) != 1 || !f.empty:
	case by[0].answered():
		return contradict(kind, source{op: by[0]}, c.source, "only A %s, at revision %d, yet B says that revision %d did so", c.text(), by[0].Output.Revision, c.revision)
	case f.seen[p].revision != 0:
		return contradict(kind, f.seen[p].source, c.source, "only one request %s, yet A says that it did so at revision %d, and B at revision %d", c.text(), f.seen[p].revision, c.revision)
	default:
		f.seen[p] = c
	}
	return nil
}

// findStale compares each view with the last changes up to its revision.
func (f *facts) findStale(k *keys) *conflict {
	changes := slices.SortedFunc(maps.Values(f.changes), func(a, b change) int {
		return cmp.Or(cmp.Compare(a.revision, b.revision), cmp.Compare(a.key, b.key))
	})
	sort.SliceStable(f.views, func(i, j int) bool { return f.views[i].revision < f.views[j].revision })
	mayVanish, last := f.keysThatMayVanish(), map[string]change{}
	certain := emptyStore(k) // the keys that must exist
	for _, v := range f.views {
		for ; len(changes) > 0 && changes[0].revision <= v.revision; changes = changes[1:] {
			c := changes[0]
			last[c.key] = c
			if c.gone {
				certain.set(c.key, nil)
			} else if !mayVanish[c.key] {
				certain.set(c.key, &entry{})
			}
		}
		for _, kv := range v.kvs {
			if c := last[kv.Key]; c.revision > kv.ModRevision {
				return contradict("stale-read", c.source, source{op: v.op}, "A says that revision %d %s, yet at revision %d, B still found this key as of revision %d", c.revision, c.text(), v.revision, kv.ModRevision)
			}
		}
		if key, ok := v.missing(certain); ok {
			c := last[key]
			return contradict("lost-write", c.source, source{op: v.op}, "A says that revision %d %s, and nothing deleted it, yet at revision %d, B did not find this key", c.revision, c.text(), v.revision)
		}
	}
	return nil
}

// keysThatMayVanish returns the keys that can be deleted without an answer that says so.
func (f *facts) keysThatMayVanish() map[string]bool {
	keys := map[string]bool{}
	for _, o := range f.ops {
		for _, a := range o.actions() {
			if a.Type == putAction && a.Put.LeaseID != 0 {
				keys[a.Put.Key] = true
			} else if a.Type == deleteAction && !o.answered() {
				keys[a.Delete.Key] = true
			}
		}
	}
	return keys
}

// missing returns a key of the store that the view should show, but does not.
func (v view) missing(s store) (key string, ok bool) {
	shown, full := v.kvs, v.Limit > 0 && int64(len(v.kvs)) >= v.Limit
	for _, want := range s.read(v.span).KVs {
		for len(shown) > 0 && shown[0].Key < want.Key {
			shown = shown[1:]
		}
		if len(shown) == 0 && full {
			break
		}
		if (len(shown) == 0 || shown[0].Key != want.Key) && !slices.ContainsFunc(v.kvs, func(kv keyValue) bool { return kv.Key == want.Key }) {
			return want.Key, true
		}
	}
	return "", false
}
