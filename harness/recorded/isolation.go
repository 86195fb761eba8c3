package recorded

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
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

// checkFileOfTransactions judges a file of transactions. Such a file may be
// large, so its values are converted to numbers while it is read.
func (o Options) checkFileOfTransactions(ctx context.Context, f *history.File) (reports.Results, error) {
	defer limitHeap(o.Memory)()
	l, readErr := txn.Read(f, o.Model, o.Ignore...)
	return o.checkLog(ctx, o.streamed(f), f.Name, l, readErr)
}

// streamed returns the reading of a file of transactions that was read into a log. If a
// doubt needs the events, it reads the file again, unless this needs too much memory.
func (o Options) streamed(f *history.File) reading {
	m, _ := ModelNamed(o.Model) // the caller has found the model
	return reading{o, m, sync.OnceValue(func() *history.History {
		if o.Memory > 0 && f.Size() > o.Memory/4 {
			return nil
		}
		h, _, err := f.Read(o.Ignore...)
		if err != nil {
			return nil
		}
		return h
	})}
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
	res, err = o.checkLog(ctx, o.streamed(f), f.Name, l, nil)
	return res, true, err
}

// checkLog judges the readable part of a file of transactions. o has the options of
// the reading, after begin.
func (o Options) checkLog(ctx context.Context, r reading, path string, l *txn.Log, readErr error) (res reports.Results, err error) {
	if l == nil {
		return Unread(path, readErr), readErr
	}
	o.noteOrder(path, l.Sorted)
	defer func() { o.nameClients(&res, err, l.Clients) }()
	if err := o.checkUse(o.Model); err != nil {
		return Unread(path, err), err
	}
	began := time.Now()
	limit, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	j, err := r.judgeLog(limit, o, l)
	if err == nil {
		j, err = j.settle(ctx, path, transactionQuestions())
	}
	if err != nil {
		return unjudgedResult(path, readErr, err)
	}
	const longWitness = 16 // events
	if found := j.result.Anomalies; !o.Shrink && len(found) > 0 && len(found[0].Events) > longWitness {
		o.note("%s: the witness is long; --shrink looks for a shorter one", path)
	}
	res = reports.Summarize(append([]checker.Result{j.result}, incompleteResult(readErr, l.Events)...), &history.History{})
	res.Operations.OK, res.Operations.Fail, res.Operations.Info = l.Outcomes()
	res.Operations.Total = len(l.Txns)
	res.File, res.Model, res.Checked = path, o.Model, time.Since(began)
	l = j.log // it may have the client of --init
	return res, readErr
}

// judgeLog is judge for transactions that are already in a log.
func (r reading) judgeLog(ctx context.Context, begun Options, l *txn.Log) (j *judgement, err error) {
	begun.Registers.Orders, err = begun.matchOrders(l)
	if err != nil {
		return nil, err
	}
	c, err := begun.isolation(r.m.Name)
	if err != nil {
		return nil, err
	}
	if err := begun.setInitialValues(l); err != nil {
		return nil, err
	}
	if begun.Shrink {
		c = c.Shrinking()
	}
	return &judgement{reading: r, begun: begun, log: l, result: checker.Run(ctx, c.OnLog(l), nil)}, nil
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
