// Package predicate infers dependencies between transactions that read by
// predicates. A predicate read returns all keys whose values match. The log
// must have all writes of all keys, so all versions of each key are known. So
// even if a read did not return a key, the log often shows which version of the
// key the read saw (see clue).
//
// The package follows Elle's closed-predicate workload (Kingsbury). The
// dependencies are defined as in Adya, Weak Consistency (1999), sections 3.1.2
// and 4.4.
package predicate

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/history"
)

// Universe is a history of transactions with predicate reads, together with all
// versions of its keys.
type Universe struct {
	Log   *txnlog.Log
	keys  []key
	known map[written]*version
	reads map[int32]answer // predicate reads, by micro-operation
	key   map[string]int32
	text  map[string]txnlog.Value
	init  int32 // the transaction that gave the keys their initial values, or None
	// `unborn` is the value of a key before it exists. `dead` is the value of a
	// deleted key.
	unborn, dead txnlog.Value
}

// answer is the result of a predicate read.
type answer struct {
	test  test
	found []written
}

// test is a predicate, such as [mod 2 0] for even numbers.
type test struct {
	f     string // the name of the predicate: true, = or mod
	value string // the argument of =
	m, r  int64  // the arguments of mod: the modulus and the remainder
}

// matchesValue reports whether a value, given as JSON, matches the predicate.
func (t test) matchesValue(value string) bool {
	of, ok := t.variantFor(value)
	return ok && of == t
}

// variantFor returns the predicate in t's family (see clues) that a value
// matches, and whether there is one.
func (t test) variantFor(value string) (test, bool) {
	switch t.f {
	case "=":
		return test{f: t.f, value: value}, true
	case "mod":
		n, err := strconv.ParseInt(value, 10, 64)
		if errors.Is(err, strconv.ErrRange) {
			large, _ := new(big.Int).SetString(value, 10)
			n, err = large.Mod(large, big.NewInt(t.m)).Int64(), nil
		}
		return test{f: t.f, m: t.m, r: (n%t.m + t.m) % t.m}, err == nil
	}
	return t, true
}

func parseTest(b json.RawMessage) (t test, err error) {
	var list []json.RawMessage
	if json.Unmarshal(b, &list) != nil || len(list) == 0 {
		list = []json.RawMessage{b}
	}
	t.f = strings.Trim(string(list[0]), `":`)
	args := list[1:]
	if want, ok := map[string]int{"true": 0, "=": 1, "mod": 2}[t.f]; !ok || want != len(args) {
		return t, fmt.Errorf("predicate %.60s: want true, [= v] or [mod m r]", b)
	}
	switch t.f {
	case "=":
		t.value = string(args[0])
	case "mod":
		var err1, err2 error
		t.m, err1 = strconv.ParseInt(string(args[0]), 10, 64)
		t.r, err2 = strconv.ParseInt(string(args[1]), 10, 64)
		if err1 != nil || err2 != nil || t.m <= 0 || t.m > math.MaxInt64/2 || t.r < 0 || t.r >= t.m {
			return t, fmt.Errorf("predicate %.60s: want a modulus above 0, and a remainder from 0 to below it", b)
		}
	}
	return t, nil
}

// Read reads a history of transactions. The transactions consist of [insert k
// v], [delete k], [w k v], [r k v] and [rp predicate {k v ...}]. There may be
// an operation init, whose value maps keys to their initial values. If init
// succeeded before everything else began, it is the first transaction. If
// something else began earlier, init counts as a normal transaction that
// inserts the keys. If the history has other operations, Read returns a
// *history.MalformedError.
func Read(h *history.History) (*Universe, error) {
	u := &Universe{reads: map[int32]answer{}, key: map[string]int32{}, text: map[string]txnlog.Value{}, init: infer.None}
	l, err := txnlog.FromCalls(h, u.addCall)
	if err != nil {
		return nil, err
	}
	began := func(t txnlog.Txn) bool { return t.Invoke != txnlog.Never && t.Invoke < l.Txns[0].Complete }
	u.Log = l
	if u.init != infer.None && slices.ContainsFunc(l.Txns[1:], began) {
		u.init = infer.None // the other transaction may not have seen it
	}
	return u, nil
}

func (u *Universe) addCall(l *txnlog.Log, p history.Pair, o txnlog.Outcome) error {
	if u.Log == nil {
		u.Log = l
		u.unborn, u.dead = u.textValue("unborn"), u.textValue("dead")
		if p.F() == "init" && o == txnlog.OK { // a crashed init may not have happened
			u.init = 0
		}
	}
	e := p.Invoke // the event whose value is used
	if e == nil || o == txnlog.OK || o == txnlog.Fail && hasValue(p.Complete.Value) {
		e = p.Complete
	}
	if hasValue(e.Value) || o == txnlog.OK {
		if err := u.addMops(e, o); err != nil {
			return &history.MalformedError{Event: *e, Msg: "value: " + err.Error()}
		}
	}
	return p.CheckSteps()
}

// hasValue reports whether there is a value. null counts as no value.
func hasValue(value json.RawMessage) bool { return len(value) > 0 && string(value) != "null" }

// addMops adds the micro-operations of a transaction, or the values of init.
func (u *Universe) addMops(e *history.Event, o txnlog.Outcome) error {
	if e.F == "init" {
		var values map[string]json.RawMessage
		if err := json.Unmarshal(e.Value, &values); err != nil || values == nil {
			return fmt.Errorf("init has the value %.60q, want a map of keys to values", e.Value)
		}
		for _, k := range slices.Sorted(maps.Keys(values)) {
			if !hasValue(values[k]) {
				return fmt.Errorf("init gives key %s the value nil, which is what a read of nothing returns", k)
			}
			u.appendMop(txnlog.Insert, u.keyNumber(k), u.parseValue(string(values[k])))
		}
		return nil
	}
	var steps [][]json.RawMessage
	if err := json.Unmarshal(e.Value, &steps); err != nil || steps == nil {
		return fmt.Errorf("the value is %.60q, want a list of micro-operations: %s", e.Value, forms)
	}
	for _, s := range steps {
		if err := u.addMop(s, o); err != nil {
			return err
		}
	}
	return nil
}

// forms describes the micro-operations that are accepted.
const forms = "[insert k v], [delete k], [w k v], [r k v] or [rp predicate found]"

func (u *Universe) addMop(s []json.RawMessage, o txnlog.Outcome) error {
	f := ""
	if len(s) > 1 {
		f = strings.Trim(string(s[0]), `":`)
	}
	switch {
	case f == "delete":
		u.appendMop(txnlog.Delete, u.keyNumber(keyName(s[1])), u.dead)
	case len(s) != 3:
		return fmt.Errorf("micro-operation %.60s: want %s", s, forms)
	case (f == "insert" || f == "w") && !hasValue(s[2]):
		return fmt.Errorf("micro-operation %.60s: it writes nil, which is what a read of nothing returns", s)
	case f == "insert":
		u.appendMop(txnlog.Insert, u.keyNumber(keyName(s[1])), u.parseValue(string(s[2])))
	case f == "w":
		u.appendMop(txnlog.Write, u.keyNumber(keyName(s[1])), u.parseValue(string(s[2])))
	case f == "r" && o == txnlog.OK:
		u.appendMop(txnlog.Read, u.keyNumber(keyName(s[1])), u.parseValue(string(s[2])))
	case f == "r":
		u.appendMop(txnlog.Blind, u.keyNumber(keyName(s[1])), txnlog.Nil)
	case f == "rp":
		return u.addPredicate(s, o)
	default:
		return fmt.Errorf("micro-operation %.60s: want %s", s, forms)
	}
	return nil
}

func (u *Universe) addPredicate(s []json.RawMessage, o txnlog.Outcome) error {
	t, err := parseTest(s[1])
	if err != nil || o != txnlog.OK {
		return err
	}
	found := map[string]json.RawMessage{}
	if err := json.Unmarshal(s[2], &found); err != nil || found == nil {
		return fmt.Errorf("predicate read found %.60s, want a map of keys to values", s[2])
	}
	a := answer{test: t}
	for _, k := range slices.Sorted(maps.Keys(found)) {
		if !hasValue(found[k]) {
			return fmt.Errorf("predicate read found key %s with the value nil, want keys that there are", k)
		}
		a.found = append(a.found, written{u.keyNumber(k), u.parseValue(string(found[k]))})
	}
	u.reads[int32(len(u.Log.Mops))] = a
	text := fmt.Sprintf("rp %s %s", s[1], s[2])
	u.appendMop(txnlog.Predicate, infer.None, u.textValue(strings.NewReplacer(`"`, "", ",", " ", ":", " ").Replace(text)))
	return nil
}

func (u *Universe) appendMop(f txnlog.Fun, key int32, v txnlog.Value) {
	u.Log.Mops = append(u.Log.Mops, txnlog.Mop{Fun: f, Key: key, Value: v})
}

// keyName treats 5 and "5" as the same key, because the keys of JSON objects
// are strings.
func keyName(b json.RawMessage) string {
	var s string
	if json.Unmarshal(b, &s) == nil {
		return s
	}
	return string(b)
}

func (u *Universe) keyNumber(name string) int32 {
	k, ok := u.key[name]
	if !ok {
		k = int32(len(u.Log.Keys))
		u.key[name] = k
		u.Log.Keys = append(u.Log.Keys, name)
	}
	return k
}

func (u *Universe) parseValue(text string) txnlog.Value {
	if n, err := strconv.ParseInt(text, 10, 32); err == nil && n >= 0 && strconv.FormatInt(n, 10) == text {
		return txnlog.Value(n)
	}
	if text == "null" {
		return txnlog.Nil
	}
	return u.textValue(text)
}

func (u *Universe) textValue(text string) txnlog.Value {
	v, ok := u.text[text]
	if !ok {
		u.Log.Texts = append(u.Log.Texts, text)
		v = txnlog.Value(-1 - len(u.Log.Texts))
		u.text[text] = v
	}
	return v
}
