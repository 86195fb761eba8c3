package txn

import (
	"context"
	"io"
	"regexp"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/history"
)

// Log is a history of transactions in a compact form. Log is much faster to
// read than a history.History, and needs much less memory.
type Log = txnlog.Log

// Read reads a file of transactions. The kind of these transactions is
// ListAppend, RWRegister or SetAdd. Read ignores the fields whose names are in
// ignore. If there is an error, the log has all transactions before the error.
func Read(f *history.File, kind string, ignore ...string) (*Log, error) {
	return txnlog.ReadFile(f, kind == SetAdd, ignore...)
}

// firstSteps matches the beginning of a transaction in the first part of a
// file. addsElement matches a micro-operation that only sets have.
var (
	firstSteps  = regexp.MustCompile(`\[\s*\[\s*[:"](append|add|w|r|write|read)\b`)
	addsElement = regexp.MustCompile(`\[\s*[:"]add\b`)
)

// ReadAny reads a file of transactions whose kind is unknown. ReadAny returns
// nil if the file contains anything else, or if it must be read as a whole.
func ReadAny(f *history.File) *Log {
	begin, err := io.ReadAll(io.NewSectionReader(f, 0, 64<<10))
	if err != nil || !firstSteps.Match(begin) {
		return nil
	}
	return txnlog.Stream(f, addsElement.Match(begin))
}

// ReadLog reads the transactions of one kind from a history.
func ReadLog(kind string, h *history.History) (*Log, error) {
	if kind == SetAdd {
		return txnlog.SetsFromHistory(h)
	}
	return txnlog.FromHistory(h)
}

// OnLog returns a checker that always checks the log `l`, and ignores the
// history with which it is called.
func (c *Isolation) OnLog(l *Log) checker.Checker { return checkOfLog{c, l} }

type checkOfLog struct {
	*Isolation
	log *Log
}

func (c checkOfLog) Check(ctx context.Context, _ *history.History) (checker.Result, error) {
	return c.Judge(ctx, c.log)
}
