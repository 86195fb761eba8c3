// Package recorded judges histories that were recorded elsewhere, in capstan's
// JSON lines or Jepsen's EDN. The histories may have single operations or
// transactions.
package recorded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/failedcas"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
	"github.com/capstan-dev/capstan/reports"
)

// Check judges one file. If the file cannot be read to its end, Check judges
// the part before the error. If this part has a violation, the verdict is
// invalid. Otherwise the verdict is unknown. An error names the file. If the
// file is malformed, the error also names the line and the field.
func Check(ctx context.Context, f *history.File, o Options) (res reports.Results, err error) {
	defer func() {
		if len(f.Unused) > 0 {
			o.note("%s: --ignore %s: no operation has this field", f.Name, strings.Join(f.Unused, ","))
		}
	}()
	defer tuneGarbageCollector(f)()
	f.Rename, f.TextNumbers = o.Rename, o.TextNumbers
	plain := len(o.Rename) == 0 && !o.TextNumbers && (o.Init == "" || o.Model == txn.RWRegister)
	if plain && isolationKind(o.Model) {
		return o.checkFileOfTransactions(ctx, f)
	}
	if plain && o.Model == "" && len(o.Ignore) == 0 {
		if res, ok, err := o.checkAnyTransactions(ctx, f); ok {
			return res, err
		}
	}
	path := f.Name
	h, _, readErr := f.Read(o.Ignore...)
	if readErr != nil && (h == nil || len(h.Events) == 0) {
		return Unread(path, readErr), readErr
	}
	o.kept.keep(f, h)
	collectAfterReading(h)
	o.noteOrder(path, h.Sorted)
	o.noteRenames(path, h)
	defer func() {
		if h.Events != nil {
			o.nameClients(&res, err, h.Clients)
		}
	}()
	if !slices.ContainsFunc(h.Events, func(e history.Event) bool { return e.Process >= 0 }) {
		return Unread(path, errors.New("the history has no operation of a client")), readErr
	}
	m, err := o.ResolveModel(h)
	t, bad := h.Seal()
	if bad != nil && !history.CompletionOnly(h) {
		err = bad // this error may be the reason why no model fits
	} else if err != nil && bad == nil {
		err = cmp.Or(wrongCAS(t), err)
	}
	if err != nil && bad == nil && !errors.As(err, new(*history.MalformedError)) && !slices.ContainsFunc(h.Events, func(e history.Event) bool { return e.Process >= 0 && e.Kind == history.OK }) {
		return Unread(path, errors.New("the history has no acknowledged (ok) operation")), readErr
	}
	if several := new(severalModels); errors.As(err, &several) {
		h.Events, h.Table = nil, nil // each model reads the file again
		return o.checkEach(ctx, f, several, err)
	}
	if err != nil {
		return unjudgedResult(path, readErr, err)
	}
	o.noteModel(path, m.Name)
	if bad == nil {
		o.noteKeys(path, t.Keys)
	}
	if isolationKind(m.Name) {
		o.Model = m.Name
		r := readingOf(o, m, h)
		o, h, err := o.begin(m, h)
		if err != nil {
			return unjudgedResult(path, readErr, err)
		}
		l, err := txn.ReadLog(m.Name, h)
		if err != nil {
			readErr = errors.Join(readErr, history.InFile(path, err))
		}
		return o.checkLog(ctx, r, path, l, readErr)
	}
	if h.Unowned && m.needsProcesses(o.Consistency) {
		return unjudgedResult(path, readErr, fmt.Errorf("not all operations name their process, and %s is about what each process did", cmp.Or(o.Consistency, m.Name)))
	}
	return readingOf(o, m, h).checkOperations(ctx, path, readErr)
}

// Unread returns the result for a file that cannot be judged.
func Unread(path string, why error) reports.Results {
	return reports.Results{Version: reports.ResultsVersion, File: path, Verdict: checker.Unknown, Checks: []checker.Result{}, Reason: why.Error()}
}

// unjudgedResult returns the result for a file that was read but cannot be
// judged.
func unjudgedResult(path string, readErr, err error) (reports.Results, error) {
	err = inFile(path, err)
	return Unread(path, err), errors.Join(readErr, err)
}

// inFile returns an error that begins with the name of the file.
func inFile(path string, err error) error {
	err = history.InFile(path, err)
	if !strings.HasPrefix(err.Error(), path) {
		return fmt.Errorf("%s: %w", path, err)
	}
	return err
}

// needsProcesses returns true if a check must know the process of each
// operation.
func (m Model) needsProcesses(level string) bool {
	if strings.HasPrefix(m.Name, "owner-aware") || strings.HasPrefix(m.Name, "reentrant") {
		return true
	}
	return m.Name != txn.ClosedPredicate && level != "" && level != consistency.Linearizable
}

// checkOperations judges the operations of a file, and then makes all possible measurements.
func (r reading) checkOperations(ctx context.Context, path string, readErr error) (reports.Results, error) {
	if err := r.o.checkUse(r.m.Name); err != nil {
		return unjudgedResult(path, readErr, err)
	}
	began := time.Now()
	limit, cancel := context.WithTimeout(ctx, r.o.Timeout)
	defer cancel()
	j, err := r.judge(limit)
	if j != nil && history.KeysGuessed(j.h) && !slices.ContainsFunc(jointModels(), func(joint Model) bool { return joint.Name == r.m.Name }) {
		r.o.note("%s: all values are pairs, so the first part of each one counts as the key", path)
	}
	if err == nil && j.t != nil {
		err = j.ignoredElement()
	}
	if err == nil {
		j, err = j.settle(ctx, path, operationQuestions())
	}
	if err != nil {
		return unjudgedResult(path, readErr, err)
	}
	r.events().Clients = j.h.Clients // begin may have added one
	nameLines(j.result.Anomalies, j.h)
	j.noteAssumptions(path)
	o, recorded := j.begun, j.events()
	res := reports.Summarize(append([]checker.Result{j.result}, incompleteResult(readErr, len(recorded.Events))...), r.events())
	// The measurements have their own time limit, because the check may have
	// used all its time.
	limit, cancel = context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	if !o.VerdictOnly {
		harness.Measure(limit, &res, recorded, o.staleness())
	}
	if j.h == recorded { // the weaker models do not know that the initial values came first
		harness.Classify(limit, &res, recorded, o.models())
	}
	res.File, res.Model, res.Checked = path, j.m.Name, time.Since(began)
	return res, readErr
}

// noteAssumptions says what the check has taken for granted, or has left out.
func (j *judgement) noteAssumptions(path string) {
	o, model := j.begun, j.m.Name
	if j.invalid() && !o.knowsBeginning() && strings.HasSuffix(model, "register") {
		o.note("%s: capstan assumes that each register began without a value; otherwise name the value with --init VALUE", path)
	}
	if model == "set" && o.Model == "" && o.Consistency == "" && (j.result.Verdict == checker.Unknown || strings.Contains(j.result.Reason, "stale")) {
		o.note("%s: model set judges only the last reads; --model grow-set requires that every read is linearizable", path)
	}
	if n := o.ignoredReads(j.m, j.t); n > 0 {
		o.note("%s: ignored %s of nil; --nil absent also checks such reads", path, humanize.Count(n, "read"))
	}
	if model == "cas-register" {
		for _, note := range failedcas.Rule(o.FailedCAS).Notes(j.h) {
			o.note("%s: %s", path, note)
		}
	}
}

// nameLines adds the lines in the file to each anomaly, so that users find its
// events.
func nameLines(all []checker.Anomaly, h *history.History) {
	for i := range all {
		a := &all[i]
		for _, index := range a.Events {
			at, found := slices.BinarySearchFunc(h.Events, index, func(e history.Event, index int) int { return cmp.Compare(e.Index, index) })
			if found && h.Events[at].Line > 0 {
				a.Lines = append(a.Lines, int(h.Events[at].Line))
			}
		}
		slices.Sort(a.Lines)
		a.Lines = slices.Compact(a.Lines)
		a.Events = slices.DeleteFunc(a.Events, func(index int) bool { return index < 0 }) // see begin
	}
}

// ignoredReads returns how many reads of registers the check ignored because
// they returned null.
func (o Options) ignoredReads(m Model, t *history.Table) int {
	if t == nil || !o.nilMatchesAny() || m.Name != "register" && m.Name != "cas-register" {
		return 0
	}
	ignored := 0
	for key := range t.Keys {
		for n := range t.Len(key) {
			if p := t.Pair(key, n); p.F() == "read" && p.Outcome() == history.OK && jsonvalue.IsNull(t.Value(key, p.Complete)) {
				ignored++
			}
		}
	}
	return ignored
}

// incompleteResult returns an additional result with the verdict unknown if a
// history could not be read to its end.
func incompleteResult(readErr error, events int) []checker.Result {
	if readErr == nil {
		return nil
	}
	return []checker.Result{{Name: "complete", Verdict: checker.Unknown, Anomalies: []checker.Anomaly{},
		Reason: fmt.Sprintf("only the first %d events could be read: %v", events, readErr)}}
}

// noteModel reports the model of a file, if no model was given.
func (o Options) noteModel(path, got string) {
	if o.Model == "" {
		o.note("%s: judged as %s, by its operations; --model chooses another one", path, got)
	}
}

// noteKeys reports two keys that differ only in their JSON type, like 1 and
// "1". The check treats them as different keys, but the file may mean the same
// key.
func (o Options) noteKeys(path string, keys []string) {
	isText := func(key string) bool { return strings.HasPrefix(key, `"`) }
	if !slices.ContainsFunc(keys, isText) {
		return
	}
	others := map[string]bool{}
	for _, key := range keys {
		others[key] = !isText(key)
	}
	for _, key := range keys {
		if bare := strings.Trim(key, `"`); isText(key) && others[bare] {
			o.note("%s: the keys %s and %s are different, because one is a number and the other one is a text", path, bare, key)
			return
		}
	}
}

// noteRenames reports the new names that no operation has got.
func (o Options) noteRenames(path string, h *history.History) {
	for _, old := range slices.Sorted(maps.Keys(o.Rename)) {
		if !slices.ContainsFunc(h.Events, func(e history.Event) bool { return e.F == o.Rename[old] }) {
			o.note("%s: --rename %s=%s: no operation has this name", path, old, o.Rename[old])
		}
	}
}

// noteOrder reports by which field the events of a file were sorted.
func (o Options) noteOrder(path, by string) {
	if by != "" {
		o.note("%s: the operations are taken in order of their %s, which is not that of the lines", path, by)
	}
}
