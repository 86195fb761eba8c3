package recorded

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/reports"
)

// isolationModels returns the kinds of transactions whose isolation can be
// checked. Options.Consistency is the isolation model that the transactions
// must satisfy.
func isolationModels() []Model {
	check := func(kind string) func(Options) (checker.Checker, error) {
		return func(o Options) (checker.Checker, error) { return o.isolation(kind) }
	}
	return []Model{
		{Name: txn.ListAppend, ops: "[append k v], [r k {[v ...]}]", Doc: "transactions of [:append k v] and [:r k [v ...]]", check: check(txn.ListAppend)},
		{Name: txn.RWRegister, ops: "[w k v], [r k {v}]", Doc: "transactions of [:w k v] and [:r k v]", check: check(txn.RWRegister)},
		{Name: txn.SetAdd, ops: "[add k v], [r k {[v ...]}]", Doc: "transactions of [:add k v] and [:r k #{v ...}]", check: check(txn.SetAdd)},
		{Name: txn.ClosedPredicate, ops: "!init v, [insert k v], [delete k], [w k v], [r k {v}], [rp k {v}]",
			Doc:   "an init {k v}, and transactions of [:insert k v], [:delete k], [:w k v], [:r k v] and [:rp predicate {k v}]",
			check: func(o Options) (checker.Checker, error) { return txn.NewClosedPredicate(o.Consistency) }},
	}
}

// IsIsolation returns true if the model with this name is about transactions.
func IsIsolation(name string) bool {
	return slices.ContainsFunc(isolationModels(), func(m Model) bool { return m.Name == name })
}

// isolationKind returns true if histories of this kind can be read into a
// txn.Log.
func isolationKind(name string) bool { return IsIsolation(name) && name != txn.ClosedPredicate }

func (o Options) isolation(kind string) (*txn.Isolation, error) {
	switch kind {
	case txn.ListAppend:
		return txn.NewListAppend(o.Consistency)
	case txn.SetAdd:
		return txn.NewSetAdd(o.Consistency)
	}
	return txn.NewRWRegister(o.Consistency, o.Registers)
}

// ReadVersionOrders reads a file for Options.Registers. The file has an object
// that maps each key to its values in order. The keys of the object are JSON
// values: the text "5" is written "\"5\"", and the number 5 is written "5".
func ReadVersionOrders(file string) (map[string][]string, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read orders of versions: %w", err)
	}
	orders, err := versionOrders(b)
	if err != nil {
		return nil, fmt.Errorf("read orders of versions from %s: %w", file, err)
	}
	return orders, nil
}

func versionOrders(b []byte) (map[string][]string, error) {
	var raw map[string][]json.RawMessage
	if err := json.Unmarshal(b, &raw); err != nil {
		return nil, fmt.Errorf(`want an object like {"5":[1,2,3]}: %w`, err)
	}
	orders := map[string][]string{}
	for key, values := range raw {
		var err error
		if !json.Valid([]byte(key)) {
			quoted, err := json.Marshal(key)
			if err != nil {
				return nil, err
			}
			key = string(quoted)
		}
		seen := map[string]bool{}
		for _, v := range values {
			if v, err = history.Canonical(v); err != nil {
				return nil, fmt.Errorf("key %s: %w", key, err)
			}
			if seen[string(v)] {
				return nil, fmt.Errorf("key %s has the value %.60s twice; want each value once, the oldest first", key, v)
			}
			seen[string(v)] = true
			orders[key] = append(orders[key], string(v))
		}
	}
	return orders, nil
}

// matchOrders returns the orders of versions with the keys as the log has them. In the
// file of the orders, every key is a text, so 5 can also mean "5". The error names a key
// or a value that the check would ignore.
func matchOrders(orders map[string][]string, l *txn.Log) (map[string][]string, error) {
	if orders == nil {
		return nil, nil
	}
	written := map[string]map[string]bool{} // by key
	for _, key := range l.Keys {
		written[key] = map[string]bool{}
	}
	for _, m := range l.Mops {
		written[l.Keys[m.Key]][l.FormatValue(m.Value)] = true
	}
	out := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(orders)) {
		key := name
		if other := otherForm(name); written[key] == nil && written[other] != nil {
			key = other
		}
		if written[key] == nil {
			return nil, fmt.Errorf("--version-orders has the key %s, which no transaction uses", name)
		}
		for _, v := range orders[name] {
			if other := otherForm(v); !written[key][v] && written[key][other] {
				return nil, fmt.Errorf("--version-orders has %s for key %s, but the history has %s; want the same form", v, name, other)
			}
		}
		out[key] = orders[name]
	}
	return out, nil
}

// otherForm returns the number 5 for the text "5", and the text for any other value.
func otherForm(v string) string {
	var text string
	if json.Unmarshal([]byte(v), &text) == nil {
		return text
	}
	return strconv.Quote(v)
}

// checkFileOfTransactions judges a file of transactions. Such a file may be
// large, so its values are converted to numbers while it is read.
func (o Options) checkFileOfTransactions(ctx context.Context, f *history.File) (reports.Results, error) {
	defer limitHeap(o.Memory)()
	l, readErr := txn.Read(f, o.Model, o.Ignore...)
	res, err := o.judgeLog(ctx, f.Name, l, readErr)
	return o.askAborted(f, res, err)
}

// askAborted asks about transactions of type fail that others have seen, if the error does
// not prove that they had no effect. A log does not contain errors, so askAborted reads the
// file again, unless this needs too much memory.
func (o Options) askAborted(f *history.File, res reports.Results, err error) (reports.Results, error) {
	seen := map[int]bool{} // by the index of the event
	for _, c := range res.Checks {
		for _, a := range c.Anomalies {
			for _, index := range a.Events {
				seen[index] = seen[index] || a.Kind == isolation.G1a
			}
		}
	}
	if err != nil || o.AsWritten || !slices.Contains(slices.Collect(maps.Values(seen)), true) || f.Size() > o.Memory/4 {
		return res, err
	}
	h, _, readErr := f.Read(o.Ignore...)
	if readErr != nil {
		return res, err
	}
	for _, e := range h.Events {
		if seen[e.Index] && e.Kind == history.Fail && provesNothing.MatchString(e.Err) {
			return unjudgedResult(f.Name, nil, o.doubt(func() error { return &history.MalformedError{Event: e, Msg: wantInfo(e)} }))
		}
	}
	return res, err
}

// checkAnyTransactions judges a file for which no model is given, if the file
// has only transactions of one kind. Transactions can be read much faster than
// other operations. For any other file, ok is false.
func (o Options) checkAnyTransactions(ctx context.Context, f *history.File) (res reports.Results, ok bool, err error) {
	defer limitHeap(o.Memory)()
	l := txn.ReadAny(f)
	if l == nil {
		return res, false, nil
	}
	m, err := guessModel(l.Survey())
	if err != nil || !isolationKind(m.Name) {
		return res, false, nil
	}
	o.noteModel(f.Name, m.Name)
	o.Model = m.Name
	res, err = o.judgeLog(ctx, f.Name, l, nil)
	res, err = o.askAborted(f, res, err)
	return res, true, err
}

// judgeLog judges the readable part of a file of transactions.
func (o Options) judgeLog(ctx context.Context, path string, l *txn.Log, readErr error) (res reports.Results, err error) {
	if l == nil {
		return Unread(path, readErr), readErr
	}
	o.noteOrder(path, l.Sorted)
	defer func() { o.nameClients(&res, err, l.Clients) }()
	if o.Registers.Orders, err = matchOrders(o.Registers.Orders, l); err != nil {
		return unjudgedResult(path, readErr, err)
	}
	c, err := o.isolation(o.Model)
	if err = cmp.Or(err, o.checkUse(o.Model)); err != nil {
		return Unread(path, err), err
	}
	if err := o.setInitialValues(l); err != nil {
		return unjudgedResult(path, nil, err)
	}
	began := time.Now()
	limit, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	if o.Shrink {
		c = c.Shrinking()
	}
	result := checker.Run(limit, c.OnLog(l), nil)
	if slices.ContainsFunc(result.Anomalies, func(a checker.Anomaly) bool { return a.Kind == isolation.GarbageRead }) {
		if err := o.doubt(func() error { return cmp.Or(o.unclearReads(l), o.beganWithElements(l), o.beganWithValues(l)) }); err != nil {
			return unjudgedResult(path, readErr, err)
		}
	}
	const longWitness = 16 // events
	if !o.Shrink && len(result.Anomalies) > 0 && len(result.Anomalies[0].Events) > longWitness {
		o.note("%s: the witness is long; --shrink looks for a shorter one", path)
	}
	results := append([]checker.Result{result}, incompleteResult(readErr, l.Events)...)
	res = reports.Summarize(results, &history.History{})
	res.Operations.OK, res.Operations.Fail, res.Operations.Info = l.Outcomes()
	res.Operations.Total = len(l.Txns)
	res.File, res.Model, res.Checked = path, o.Model, time.Since(began)
	return res, readErr
}

// unclearReads returns an error if a transaction read a value that nobody wrote,
// but that probably means another value, or no value.
func (o Options) unclearReads(l *txn.Log) (err error) {
	txn.UnwrittenReads(l, func(r txn.Unwritten) {
		switch {
		case err != nil:
		case r.Other != "":
			err = fmt.Errorf("transaction %s read %.60s, but another one has the value in another form, %.60s; want the same form in all lines, or use --text-numbers if only numbers differ", r.Txn, r.Value, r.Other)
		case isNilWord(r.Value) && strings.HasPrefix(r.Value, `"`) && r.Value != `""`:
			err = fmt.Errorf("transaction %s read %s, which nobody wrote, so it may mean that there was no value; if it does, write null in its place", r.Txn, r.Value)
		}
	})
	return err
}

// beganWithElements returns an error if all reads of a key begin with the same elements,
// which nobody added. The store was probably not empty.
func (o Options) beganWithElements(l *txn.Log) error {
	if o.knowsBeginning() || o.Model == txn.RWRegister {
		return nil
	}
	type element struct {
		key   int32
		value string
	}
	added, first := map[element]bool{}, map[int32][]string{}
	for _, m := range l.Mops {
		if m.Fun.Writes() {
			added[element{m.Key, l.FormatValue(m.Value)}] = true
		}
	}
	for t := range l.Txns {
		if l.Txns[t].Outcome.String() != "ok" {
			continue
		}
		for _, m := range l.MopsOf(int32(t)) {
			if m.Fun.Writes() {
				continue
			}
			var strange []string
			for i, v := range l.Elements(m) {
				value := l.FormatValue(v)
				if added[element{m.Key, value}] {
					continue
				}
				if len(strange) < i && o.Model == txn.ListAppend {
					return nil
				}
				strange = append(strange, value)
			}
			if before, known := first[m.Key]; known && !slices.Equal(before, strange) {
				return nil
			}
			first[m.Key] = strange
		}
	}
	var parts []string
	for key, values := range first {
		if len(values) > 0 {
			name := l.Keys[key]
			if !strings.HasPrefix(name, `"`) {
				name = strconv.Quote(name)
			}
			parts = append(parts, name+":["+strings.Join(values, ",")+"]")
		}
	}
	if slices.Sort(parts); len(parts) == 0 {
		return nil
	}
	return fmt.Errorf("nobody had added what the first answers contain, so perhaps the store was not empty at first; if it was not, say so with --init '{%s}', else use --init '{}'", strings.Join(parts, ","))
}

// beganWithValues returns an error if all values that nobody wrote were read before the first
// write of their register, or are the same as such a value.
func (o Options) beganWithValues(l *txn.Log) error {
	if o.knowsBeginning() || o.Model != txn.RWRegister {
		return nil
	}
	written, begin := map[[2]string]bool{}, map[int32]int32{} // begin has the position of the first write
	for i := range l.Txns {
		start := l.Txns[i].Invoke
		if l.CompletionOnly() {
			start = l.Txns[i].Complete
		}
		for _, m := range l.MopsOf(int32(i)) {
			if at, known := begin[m.Key]; m.Fun.Writes() {
				written[[2]string{l.Keys[m.Key], l.FormatValue(m.Value)}] = true
				if !known || start < at {
					begin[m.Key] = start
				}
			}
		}
	}
	first := map[string]string{}
	for i := range l.Txns { // in the order of their completions
		for _, m := range l.MopsOf(int32(i)) {
			key, v := l.Keys[m.Key], l.FormatValue(m.Value)
			if l.Txns[i].Outcome.String() != "ok" || m.Fun.Writes() || v == "nil" || v == "null" || written[[2]string{key, v}] {
				continue
			}
			if at, known := begin[m.Key]; first[key] == "" && known && at < l.Txns[i].Complete {
				return nil
			}
			if first[key] = cmp.Or(first[key], v); first[key] != v {
				return nil
			}
		}
	}
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(first)) {
		name := key
		if !strings.HasPrefix(key, `"`) {
			name = strconv.Quote(key)
		}
		parts = append(parts, name+":"+first[key])
	}
	if len(parts) == 0 {
		return nil
	}
	return fmt.Errorf("nobody had written what the first answers contain, so perhaps the registers had values at first; if they had, say so with --init '{%s}', else use --init null", strings.Join(parts, ","))
}

// setInitialValues sets the first value of the registers in a log. The result
// is an error if the options do not fit the log. For example, some models need
// to know the process of each operation.
func (o Options) setInitialValues(l *txn.Log) error {
	model := isolation.Friendly(isolation.Unabbreviated(o.Consistency))
	if l.Unowned && strings.HasPrefix(model, "strong-session") {
		return fmt.Errorf("not all operations name their process, and %s is about what each process did", model)
	}
	if o.Init == "" || o.Model != txn.RWRegister {
		return nil
	}
	return l.Begin(o.Init)
}

// isolationResults contains the results of an isolation check at the top level
// of the JSON object.
type isolationResults struct {
	reports.Results
	Anomalies []checker.Anomaly `json:"anomalies"`
	txn.Models
}

// JSON encodes results as one object. The results of an isolation check are at
// the top level of this object.
func JSON(res reports.Results) ([]byte, error) {
	at := slices.IndexFunc(res.Checks, func(c checker.Result) bool { return IsIsolation(c.Name) && len(c.Data) > 0 })
	if at < 0 {
		return json.Marshal(res)
	}
	var f txn.Figures
	if err := json.Unmarshal(res.Checks[at].Data, &f); err != nil {
		return nil, errors.Join(errors.New("decode figures"), err)
	}
	return json.Marshal(isolationResults{res, res.Checks[at].Anomalies, f.Models})
}
