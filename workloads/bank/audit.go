package bank

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/finalread"
	"github.com/capstan-dev/capstan/internal/humanize"
)

const (
	// maxWork limits the steps of a search for the transfers of unknown outcome that happened,
	// and maxBlame those for the one transfer that would explain wrong balances.
	maxWork, maxBlame = 1 << 22, 1 << 16
	// maxRecent is the number of transfers that a read may lack because its snapshot is a little old.
	maxRecent = 8
)

// audit compares the final balances with the opening balances and the transfers.
type audit struct {
	ledger
	h       *history.History
	opening *balancesRead
	end     finalread.End
	// finals are the final reads. The last one began last.
	finals []*balancesRead
	waited bool // the test has given the system time before them
	// expected has the opening balances after all acknowledged transfers.
	expected, opened []int64
	unknown          []move
}

// finding is the result of an audit. At most one of its texts is set.
type finding struct{ confirmed, doubt, skipped string }

// auditTransfers adds an anomaly if the final balances do not follow from the transfers.
func auditTransfers(ctx context.Context, h *history.History, transfers []history.Pair, reads []balancesRead,
	found *checker.Finds) (finding, error) {
	if len(transfers) == 0 || transfers[0].Invoke == nil {
		return finding{}, nil
	}
	a := audit{ledger: ledger{numbers: map[string]int{}}, h: h}
	a.findReads(transfers, reads)
	if a.opening == nil || len(a.finals) == 0 {
		return finding{skipped: "that needs a read before all transfers, and one after all transfers and faults"}, nil
	}
	for _, p := range transfers {
		if err := a.addTransfer(p); err != nil {
			return finding{skipped: err.Error()}, nil
		}
	}
	balances, err := a.balances(append([]*balancesRead{a.opening}, a.finals...))
	if err != nil {
		return finding{skipped: err.Error()}, nil
	}
	a.book(balances[0])
	f, err := a.judge(ctx, balances[1:], found)
	if errors.Is(err, errTooMany) {
		return finding{doubt: fmt.Sprintf("the total is right, but it is unknown whether the final balances follow from the transfers: %v of %s",
			err, a.describeUnknown())}, nil
	}
	return f, err
}

// findReads finds the opening read and the final reads.
func (a *audit) findReads(transfers []history.Pair, reads []balancesRead) {
	first, quiet := finalread.Moment{At: history.Forever}, finalread.Healed(a.h)
	for _, p := range transfers {
		if begun := finalread.MomentOf(p.Invoke); p.Outcome() != history.Fail && begun.Before(first) {
			first = begun
		}
		if p.Outcome() == history.OK {
			quiet = finalread.Later(quiet, finalread.MomentOf(p.Complete))
		}
	}
	var all []finalread.Read
	for i, r := range reads {
		if finalread.MomentOf(r.Complete).Before(first) && (a.opening == nil || r.Complete.Index < transfers[0].Invoke.Index) {
			a.opening = &reads[i]
		}
		all = append(all, finalread.Read{Node: r.Invoke.Node, Process: r.Process(), Begun: finalread.MomentOf(r.Invoke)})
	}
	quiet = finalread.Later(quiet, finalread.MomentOf(transfers[0].Invoke))
	a.end = finalread.EndOf(all, quiet, history.Readable(a.h))
	replicas := a.end.ReplicasOf(a.h, all, quiet)
	a.waited = len(replicas.Waited) > 0
	for _, i := range slices.Sorted(slices.Values(slices.Concat(replicas.Waited, replicas.Hasty))) {
		a.finals = append(a.finals, &reads[i])
	}
}

func (a *audit) book(opened []int64) {
	a.opened, a.expected = opened, slices.Clone(opened)
	ended := 0
	for _, r := range a.finals {
		ended = max(ended, r.Complete.Index)
	}
	for _, b := range a.bookings {
		if b.outcome == history.OK {
			b.apply(a.expected, 1)
		} else if b.outcome == history.Info && b.Invoke.Index < ended {
			a.unknown = append(a.unknown, b.move)
		}
	}
}

// unexplained returns the changes that the acknowledged transfers do not explain.
func (a *audit) unexplained(final []int64) []int64 {
	changes := slices.Clone(final)
	for i := range changes {
		changes[i] -= a.expected[i]
	}
	return changes
}

// judge compares the balances of the final reads. One read that fits shows that nothing is lost.
func (a *audit) judge(ctx context.Context, finals [][]int64, found *checker.Finds) (finding, error) {
	s := newSubsets(a.unknown, len(a.accounts), maxWork)
	last, wrong, someFit := len(finals)-1, -1, false
	for i, final := range slices.Backward(finals) {
		if i < last && slices.Equal(final, finals[i+1]) {
			continue
		}
		fits, err := s.make(ctx, a.unexplained(final))
		if err != nil {
			return finding{}, err
		}
		if fits && wrong < 0 && !a.waited && a.finals[i].Invoke.Node == "" {
			break // the other processes have only stopped reading earlier
		}
		someFit = someFit || fits
		if !fits && wrong < 0 {
			wrong = i
		}
	}
	if wrong < 0 {
		return finding{confirmed: "the final balances follow from the transfers"}, nil
	}
	read, changes := a.finals[wrong], a.unexplained(finals[wrong])
	text := a.describeChanges(s, read, changes)
	doubt, err := a.doubt(ctx, read, changes, someFit)
	if doubt != "" || err != nil {
		return finding{doubt: text + "; but " + doubt}, err
	}
	events := []*history.Event{a.opening.Invoke, a.opening.Complete, read.Invoke, read.Complete}
	if b, how := a.blame(ctx, s, changes); how != "" {
		text += fmt.Sprintf(". The balances fit if %s, which "+how, a.describe(b), checker.DescribeProcess(b.Complete),
			checker.FormatTime(b.Complete.Time))
		events = append(events, b.Invoke, b.Complete)
	}
	found.Add("wrong-balance", func() string { return text }, events...)
	return finding{}, nil
}

// doubt returns why a read with wrong balances may only be stale, or an empty text.
func (a *audit) doubt(ctx context.Context, read *balancesRead, changes []int64, otherFits bool) (string, error) {
	switch {
	case otherFits:
		return "another final read has the right balances, so this replica may only be late", nil
	case len(a.end.Unread) > 0:
		return humanize.Name(a.end.Unread[0]) + " was not read at the end, and may have the right balances", nil
	case a.waited:
		return "", nil
	case finalread.FaultRemains(a.h):
		return "a fault was still in force, so the read may only be stale", nil
	}
	// Snapshot isolation and serializability allow a snapshot that lacks what others have just committed.
	since := read.Invoke.Time - (read.Invoke.Time-a.opening.Invoke.Time)/100
	moves := slices.Clone(a.unknown)
	for _, b := range a.bookings[max(0, len(a.bookings)-maxRecent):] {
		if b.outcome == history.OK && b.Process() != read.Process() && b.Complete.Time > since {
			moves = append(moves, move{b.to, b.from, b.amount})
		}
	}
	if len(moves) == len(a.unknown) {
		return "", nil
	}
	if fits, err := newSubsets(moves, len(a.accounts), maxWork).make(ctx, changes); !fits {
		return "", err
	}
	return "the read may have a snapshot from before the last transfers; want a pause before the final read", nil
}

func (a *audit) describeUnknown() string {
	return humanize.Count(len(a.unknown), "transfer") + " of unknown outcome"
}

// describeChanges shows an account whose balance is wrong.
func (a *audit) describeChanges(s *subsets, read *balancesRead, changes []int64) string {
	n, rest := s.impossible(changes), "no choice of the %s makes up for that"
	if n < 0 {
		n = slices.IndexFunc(changes, func(change int64) bool { return change != 0 })
		rest = "each choice of the %s that makes up for that leaves another account wrong"
	}
	text := fmt.Sprintf("account %s had %d in the opening read at %s, and the acknowledged transfers leave it %d, "+
		"but it has %d in the final read of %s at %s", a.accounts[n], a.opened[n], checker.FormatTime(a.opening.Complete.Time),
		a.expected[n], a.expected[n]+changes[n], checker.DescribeProcess(read.Complete), checker.FormatTime(read.Complete.Time))
	if len(a.unknown) == 0 {
		return text
	}
	return text + "; " + fmt.Sprintf(rest, a.describeUnknown())
}

// blame looks for one transfer that explains the changes. `how` is a format for its process
// and its time, or empty if blame finds none.
func (a *audit) blame(ctx context.Context, s *subsets, changes []int64) (b booking, how string) {
	s.work = maxBlame
	for _, mistake := range []struct {
		outcome history.Kind
		times   int64
		how     string
	}{
		{history.OK, -1, "was acknowledged to %s at %s, was lost"},
		{history.OK, 1, "was acknowledged to %s at %s, was applied twice"},
		{history.Fail, 1, "failed for %s at %s, was applied"},
	} {
		tried := map[move]bool{}
		for _, b := range slices.Backward(a.bookings) {
			if b.outcome != mistake.outcome || tried[b.move] {
				continue
			}
			tried[b.move] = true
			b.apply(changes, -mistake.times)
			fits, err := s.make(ctx, changes)
			b.apply(changes, mistake.times)
			if fits {
				return b, mistake.how
			}
			if err != nil { // the violation is certain without it
				return booking{}, ""
			}
		}
	}
	return booking{}, ""
}
