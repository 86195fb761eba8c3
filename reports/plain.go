package reports

import (
	"strings"

	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/isolation"
)

// meanings explains each anomaly to readers who do not know its
// name.
var meanings = map[string]string{
	"nonlinearizable":     "Clients got answers that contradict each other.",
	"lost":                "Data that was there is gone.",
	"lost-write":          "A write that the system had acknowledged is gone.",
	"stale":               "A client did not see a write that had already been acknowledged.",
	"diverged":            "A node lacks a write at the end, although other nodes have it.",
	"vanished":            "A stream or a like object is gone, although nobody has deleted it.",
	"no-convergence":      "Two nodes stay different, although nobody writes.",
	"no-recovery":         "Calls stay without answers, although no fault is left.",
	"server-ended":        "A server ended although nobody had asked it to.",
	"nonmonotonic":        "A client saw the state go back in time.",
	"backwards":           "A client saw the state go back in time.",
	"phantom":             "A client read a value that cannot be there.",
	"unexpected":          "A client read a value that cannot be there.",
	"duplicated":          "Something is there twice that must be there only once.",
	"duplicate":           "Something is there twice that must be there only once.",
	"repeat":              "Something was delivered twice.",
	"gap":                 "A client was not told of a write.",
	"early-progress":      "A client was told that it had all writes, but one was missing.",
	"disagreement":        "Two clients saw the writes in different orders.",
	"reordered":           "A client saw a later write, but not the earlier one.",
	"causal-reverse":      "A client saw a later write, but not the earlier one.",
	"inconsistent-offset": "Two clients got different messages from the same place.",
	"poll-skip":           "A client was given a later message, but not the earlier one.",
	"group-skip":          "A group of clients was given a later message, but not the earlier one.",
	"nonmonotonic-poll":   "A client was given a message that it had already passed.",
	"nonmonotonic-send":   "A client's messages were stored in the wrong order.",
	"torn-transaction":    "Only a part of a transaction took effect.",
	"overtaken":           "A queue gave out a later element before an earlier one.",
	"precommitted-read":   "A client read what was not committed yet.",
	"wrong-total":         "Money appeared or disappeared: a read does not add up to the total.",
	"wrong-balance":       "The final balances do not follow from the transfers.",
	"negative-value":      "An account has less than nothing.",
	"nil-balance":         "An account has no balance.",
	"unexpected-key":      "An account appeared that does not exist.",
	"held-twice":          "Two clients held the same lock at the same time.",
	"stale-token":         "A lock was given out with a token that is not newer than the last one.",
	"long-fork":           "Two clients saw two writes in opposite orders.",

	isolation.Internal:          "A transaction did not see its own write.",
	isolation.G1a:               "A transaction read a value whose write was rolled back.",
	isolation.G1b:               "A transaction read a value that was not final yet.",
	isolation.DirtyUpdate:       "A transaction built on a write that was rolled back.",
	isolation.DuplicateElements: "A write took effect twice.",
	isolation.IncompatibleOrder: "Two clients saw the same writes in different orders.",
	isolation.CyclicVersions:    "The values of a key replaced each other in a circle.",
	isolation.FutureRead:        "A transaction read its own write before it was made.",
	isolation.LostUpdate:        "One update overwrote another without having seen it.",
	isolation.PredicateReadMiss: "A search missed a row that was there.",
	isolation.GarbageRead:       "A transaction read a value that nobody wrote.",
	isolation.G0:                "The writes of two transactions got mixed up.",
	isolation.G1c:               "Two transactions saw each other's writes: neither can have come first.",
	isolation.GSingleItem:       "A transaction saw a part of another one, and missed the rest.",
	isolation.GSingle:           "A transaction saw a part of another one, and missed the rest.",
	isolation.GNonadjacentItem:  "Two transactions saw two others in opposite orders.",
	isolation.GNonadjacent:      "Two transactions saw two others in opposite orders.",
	isolation.G2Item:            "Transactions missed each other's writes: no order of them explains what they read.",
	isolation.G2:                "Transactions missed each other's writes: no order of them explains what they read.",

	consistency.ReadYourWrites:    "A client did not see its own write.",
	consistency.MonotonicReads:    "A client saw the state go back in time.",
	consistency.MonotonicWrites:   "A client's writes took effect in the wrong order.",
	consistency.WritesFollowReads: "A write took effect before the one that its client had seen.",
	consistency.PRAM:              "A client saw the writes of another one in the wrong order.",
	consistency.Causal:            "A client saw an effect without its cause.",
	consistency.CausalMemory:      "A client saw an effect without its cause.",
	consistency.CausalConvergence: "Clients disagree about the order of the writes that they saw.",
	consistency.Sequential:        "No single order of the operations explains what the clients saw.",
}

const readOfOld = "A client read an old value although a newer one was already known."

// describeProblem describes in one sentence what went wrong, without technical
// terms.
func describeProblem(kind string, stale bool) string {
	if stale && (kind == "nonlinearizable" || kind == "stale") {
		return readOfOld
	}
	base, realtime := strings.CutSuffix(kind, isolation.WithRealtime)
	base, process := strings.CutSuffix(base, isolation.WithProcess)
	switch text := meanings[base]; {
	case text == "":
		return ""
	case realtime:
		return "A transaction did not see what had been committed before it began."
	case process:
		return "A client did not see what it had done or seen before."
	default:
		return text
	}
}

// promised describes what a client may rely on under a model.
var promised = map[string]string{
	"linearizable":               `"Linearizable" means that whoever reads sees the latest acknowledged write.`,
	"regular":                    `"Regular" means that a read returns the latest acknowledged write, or one that is under way.`,
	isolation.StrictSerializable: `"Strict-serializable" means that transactions take effect one after the other, in the order in which clients see them end.`,
	isolation.Serializable:       `"Serializable" means that transactions take effect as if they ran one after the other.`,
	"strong-snapshot-isolation":  `"Snapshot isolation" means that a transaction reads from one moment, and never overwrites what it did not see.`,
	"snapshot-isolation":         `"Snapshot isolation" means that a transaction reads from one moment, and never overwrites what it did not see.`,
	"repeatable-read":            `"Repeatable read" means that what a transaction has read does not change until it ends.`,
	"read-committed":             `"Read committed" means that nobody reads what was not committed.`,
	consistency.MonotonicReads:   `"Monotonic reads" means that a client never reads an older value than it has read before.`,
	consistency.MonotonicWrites:  `"Monotonic writes" means that everybody sees the writes of a client in the order in which it made them.`,
	consistency.Sequential:       `"Sequential" means that all clients see the same order of writes, some of them later than others.`,
}
