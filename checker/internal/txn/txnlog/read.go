package txnlog

import (
	"errors"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/memory"
)

// Open reads the transactions of a file, or of a run directory. If there is an error,
// Open also returns the log of all transactions before the error. Open skips the fields
// whose names are in ignore.
func Open(path string, ignore ...string) (*Log, error) { return openLog(path, false, ignore) }

// OpenSets is like Open, but for transactions on sets. The micro-operations of
// these transactions are [add key element] and [r key elements].
func OpenSets(path string, ignore ...string) (*Log, error) { return openLog(path, true, ignore) }

func openLog(path string, sets bool, ignore []string) (*Log, error) {
	f, err := history.OpenFile(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadFile(f, sets, ignore...)
}

// ReadFile reads a file that is already open. ReadFile is like OpenSets if
// `sets` is true, and otherwise like Open.
func ReadFile(f *history.File, sets bool, ignore ...string) (*Log, error) {
	if l := Stream(f, sets, ignore...); l != nil {
		return l, nil
	}
	h, _, readErr := f.Read(ignore...)
	if readErr != nil && (h == nil || len(h.Events) == 0) {
		return nil, readErr
	}
	l, err := newBuilder(sets).addAll(h)
	if err != nil {
		return nil, errors.Join(readErr, history.InFile(f.Name, err))
	}
	return l, readErr
}

// Stream is like ReadFile, but never has the events in memory. It returns nil if this is
// impossible, or if the file has a mistake.
func Stream(f *history.File, sets bool, ignore ...string) *Log {
	b, reserved := newBuilder(sets), false
	whole := f.Stream(func(e *history.Event, share float64) bool {
		if !reserved && share > 0 {
			b.log.Txns, b.log.Mops, reserved = memory.Reserve(b.log.Txns, share), memory.Reserve(b.log.Mops, share), true
		}
		return b.add(e) == nil
	}, ignore...)
	if !whole {
		return nil
	}
	l, _ := b.finish() // ReadFile reports the error
	return l
}

// FromHistory returns the log of a history. The value of each operation must be
// a list of micro-operations: ["append", key, value], ["w", key, value] and
// ["r", key, result].
func FromHistory(h *history.History) (*Log, error) { return newBuilder(false).addAll(h) }

// SetsFromHistory is like FromHistory, but for transactions on sets. The
// micro-operations of these transactions are ["add", key, element] and ["r",
// key, elements].
func SetsFromHistory(h *history.History) (*Log, error) { return newBuilder(true).addAll(h) }

// Parser appends the micro-operations of a call to a log, with their keys and values.
type Parser func(*Log, history.Pair, Outcome) error

// FromCalls is like FromHistory, but for micro-operations that only `parse` knows.
func FromCalls(h *history.History, parse Parser) (*Log, error) {
	b := newBuilder(false)
	b.parse = parse
	return b.addAll(h)
}

func (b *builder) addAll(h *history.History) (*Log, error) {
	if _, err := history.Pairs(h); err != nil {
		return nil, err
	}
	if h.Cut && history.CompletionOnly(h) {
		return nil, errors.New("the history is cut off, and without invocations nothing tells which transactions are missing")
	}
	var e history.Event
	for _, e = range h.Events {
		if e.Process != history.Nemesis && b.parse == nil { // a program may have made the history
			value, err := history.Canonical(e.Value)
			if err != nil {
				return nil, b.stepsError(&e, e.Value)
			}
			e.Value = value
		}
		if err := b.add(&e); err != nil {
			return nil, err
		}
	}
	b.log.Unowned, b.log.Clients, b.log.Sorted = h.Unowned, h.Clients, h.Sorted
	return b.finish()
}

// NemesisOf returns the events of the nemesis in a history.
func NemesisOf(h *history.History) []history.Event {
	var out []history.Event
	for i := range h.Events {
		if h.Events[i].Process == history.Nemesis {
			out = append(out, h.Events[i])
		}
	}
	return out
}
