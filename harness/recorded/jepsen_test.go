package recorded_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/harness/recorded"
)

// edn returns a history with a call for each line "PROCESS OUTCOME F | ARGUMENT | ANSWER | FIELDS | FIELDS OF THE COMPLETION".
// A missing answer repeats the argument. The outcomes begin and end write only one of the events, and the line "wait" lets 10 s pass.
func edn(text string) string {
	var out strings.Builder
	now := 0
	for line := range strings.Lines(strings.TrimSpace(text)) {
		if strings.TrimSpace(line) == "wait" {
			now += 10e9
			continue
		}
		part := strings.Split(strings.TrimSpace(line)+"||||", "|")
		call := strings.Fields(part[0])
		event := func(kind, value, more string) {
			now += 1e6
			fmt.Fprintf(&out, "{:time %d, :type :%s, :process %s, :f :%s, :value %s %s %s}\n", now, kind, call[0], call[2], value, part[3], more)
		}
		if strings.TrimSpace(part[2]) == "" {
			part[2] = part[1]
		}
		if call[1] != "end" {
			event("invoke", part[1], "")
		}
		if call[1] != "begin" {
			event(strings.Replace(call[1], "end", "ok", 1), part[2], part[4])
		}
	}
	return out.String()
}

type story struct{ name, calls, verdict, says string }

func judgeStories(t *testing.T, before string, o recorded.Options, all []story) {
	t.Helper()
	for _, c := range all {
		verdict, said := judge(t, edn(before+c.calls), o)
		if verdict != c.verdict || !strings.Contains(said, c.says) {
			t.Errorf("%s: got %s: %s\nwant %s: %s", c.name, verdict, said, c.verdict, c.says)
		}
	}
}

func TestConsumersOfKafka(t *testing.T) {
	const before = `
		0 ok send | [[:send "7" 1]] | [[:send "7" [0 1]]]
		0 ok send | [[:send "7" 2]] | [[:send "7" [1 2]]]
		0 ok send | [[:send "7" 3]] | [[:send "7" [4 3]]]
		1 ok assign | ["7"]
		1 ok poll | [[:poll]] | [[:poll {"7" [[0 1]]}]]
		8 ok poll | [[:poll]] | [[:poll {"7" [[0 1] [1 2] [4 3]]}]]
		`
	const (
		all    = `1 ok poll | [[:poll]] | [[:poll {"7" [[0 1] [1 2] [4 3]]}]]`
		rest   = `1 ok poll | [[:poll]] | [[:poll {"7" [[1 2] [4 3]]}]]`
		last   = `1 ok poll | [[:poll]] | [[:poll {"7" [[4 3]]}]]`
		joins  = "2 ok subscribe | [7]\n"
		jumps  = `2 ok txn | [[:poll] [:poll]] | [[:poll {"7" [[0 1]]}] [:poll {"7" [[4 3]]}]]`
		aborts = `1 fail txn | [[:poll] [:poll]] | [[:poll {"7" [[1 2]]}] [:poll]]` + "\n"
	)
	judgeStories(t, before, recorded.Options{}, []story{
		{"the end of a test", `1 info crash | nil
			3 ok debug-topic-partitions | (7) | {7 {:leader 1}} | | :partitions [1]
			3 ok assign | [7] | | :seek-to-beginning? true
			3 ok poll | [[:poll]] | [[:poll {"7" [[0 1] [1 2] [4 3]], "8" nil, "9" []}]] | :poll-ms 1000
			3 ok poll | [[:poll]] | | :poll-ms 1000`, "valid", "judged as kafka"},
		{"an assign keeps a position", `1 ok assign | ["8" "7"] | | :unseen {7 {:polled 0, :sent 4}}` + "\n" + rest, "valid", ""},
		{"skip after an assign", `1 ok assign | ["8" "7"]` + "\n" + last, "invalid", "poll-skip"},
		{"repeat after an assign", "1 ok assign | [7]\n" + all, "invalid", "nonmonotonic-poll"},
		{"the key was given up", "1 ok assign | [8]\n1 ok assign | [7]\n" + last, "valid", ""},
		{"it was not given up", "1 fail assign | [8]\n" + last, "invalid", "poll-skip"},
		{"a seek", "1 ok assign | [7] | | :seek-to-beginning? true\n" + all, "valid", ""},
		{"no seek", "1 ok assign | [7] | | :seek-to-beginning? false\n" + all, "invalid", "nonmonotonic-poll"},
		{"old messages may be deleted", "1 ok assign | [7] | | :seek-to-beginning? true\n" + last, "valid", ""},
		{"rewound after an abort", aborts + rest, "valid", ""},
		{"not rewound after an abort", aborts + last, "invalid", "poll-skip"},
		{"a poll that failed takes nothing", "1 fail poll | [[:poll]]\n" + last, "invalid", "poll-skip"},
		{"one of unknown outcome may", "1 info poll | [[:poll]]\n" + last, "valid", ""},
		{"skip in a transaction that failed", strings.Replace(last, "ok", "fail", 1), "invalid", "poll-skip"},
		{"back in a transaction of unknown outcome", `4 info poll | [[:poll]] | [[:poll {"7" [[1 2] [0 1]]}]]`,
			"invalid", "int-nonmonotonic-poll"},
		{"a member jumps between operations", joins + strings.Replace(all+"\n"+rest, "1 ok", "2 ok", 2), "valid", "as they may"},
		{"a member jumps within one", joins + jumps, "invalid", "int-poll-skip"},
		{"during a rebalance", joins + jumps + " | | :rebalance-log [{:type :revoked, :keys [5 7]}]", "valid", "as they may"},
		{"during a rebalance of other keys", joins + jumps + " | | :rebalance-log [{:type :revoked, :keys [5]}]", "invalid", "int-poll-skip"},
	})
}

func TestProducersOfKafka(t *testing.T) {
	const (
		unknown = "0 info txn | [[:send 1 5] [:send 2 6]] | [[:send 1 [0 5]] [:send 2 [0 6]]]\n1 ok send | [[:send 2 7]] | [[:send 2 [2 7]]]\n"
		two     = "0 ok send | [[:send 1 5]] | [[:send 1 [0 5]]]\n0 ok send | [[:send 1 6]] | [[:send 1 [1 6]]]\n"
		both    = "0 begin txn | [[:send 1 5] [:poll]]\n1 begin txn | [[:send 2 6] [:poll]]\n"
		poll    = "3 ok poll | [[:poll]] | "
	)
	judgeStories(t, "", recorded.Options{}, []story{
		{"all of a transaction", unknown + poll + "[[:poll {1 [[0 5]], 2 [[0 6] [2 7]]}]]", "valid", ""},
		{"nothing of it", unknown + poll + "[[:poll {2 [[2 7]]}]]", "valid", ""},
		{"half of it", unknown + poll + "[[:poll {1 [[0 5]], 2 [[2 7]]}]]",
			"invalid", "so it was committed; it got offset 0 and was never polled"},
		{"only an aborted transaction got it", two + "2 ok subscribe | [1]\n2 fail txn | [[:poll]] | [[:poll {1 [[0 5]]}]]\n" +
			poll + "[[:poll {1 [[1 6]]}]]", "invalid", "only operations that did not succeed polled it"},
		{"and nobody came further", two + "2 fail txn | [[:poll]] | [[:poll {1 [[0 5] [1 6]]}]]", "unknown", "were not polled"},
		{"a lost answer may have it", two + "2 info poll | [[:poll]]\n" + poll + "[[:poll {1 [[1 6]]}]]", "unknown", "may have taken it"},
		{"but a read from the beginning must", two + "2 info poll | [[:poll]]\n3 ok assign | [1] | | :seek-to-beginning? true\n" +
			poll + "[[:poll {1 [[1 6]]}]]", "invalid", "lost-write"},
		{"one transaction polls the other",
			both + "0 end txn | [[:send 1 [0 5]] [:poll {}]]\n1 end txn | [[:send 2 [0 6]] [:poll {1 [[0 5]]}]]\n" +
				poll + "[[:poll {2 [[0 6]]}]]", "valid", ""},
		{"both do", both + "0 end txn | [[:send 1 [0 5]] [:poll {2 [[0 6]]}]]\n1 end txn | [[:send 2 [0 6]] [:poll {1 [[0 5]]}]]",
			"invalid", "G1c [0 1 2 3]"},
		{"polled before its transaction had polled", "0 begin txn | [[:send 1 5] [:poll]]\n" + poll + `[[:poll {1 [[0 5]]}]]
			1 ok send | [[:send 2 6]] | [[:send 2 [0 6]]]
			0 end txn | [[:send 1 [0 5]] [:poll {2 [[0 6]]}]]`, "invalid", "G1c-realtime [0 1 2 3 4 5]"},
		{"the sends of transactions interleave", `0 begin txn | [[:send 1 5] [:send 1 7]]
			1 ok txn | [[:send 1 6]] | [[:send 1 [1 6]]]
			0 end txn | [[:send 1 [0 5]] [:send 1 [2 7]]]
			` + poll + "[[:poll {1 [[0 5] [1 6] [2 7]]}]]", "valid", ""},
		{"back within a transaction", "0 ok txn | [[:send 1 5] [:send 1 6]] | [[:send 1 [1 5]] [:send 1 [0 6]]]\n" +
			poll + "[[:poll {1 [[0 6] [1 5]]}]]", "invalid", "int-nonmonotonic-send"},
		{"an unknown send before an earlier one", "0 ok send | [[:send 1 5]] | [[:send 1 [1 5]]]\n0 info send | [[:send 1 6]]\n" +
			poll + "[[:poll {1 [[0 6] [1 5]]}]]", "invalid", "nonmonotonic-send"},
		{"an unknown send after a later one", "0 info send | [[:send 1 5]]\n0 ok send | [[:send 1 6]] | [[:send 1 [0 6]]]\n" +
			poll + "[[:poll {1 [[0 6] [1 5]]}]]", "valid", ""},
	})
}

func TestReplicasOfSets(t *testing.T) {
	const (
		final = " | :final? true\n"
		whole = "0 ok read | nil | [4 5]"
	)
	for _, add := range []string{"add", "broadcast"} {
		before := fmt.Sprintf("0 ok %s | 4\n1 ok %[1]s | 5\n", add)
		stories := []story{
			{"late, but complete", "1 ok read | nil | [5]\n" + whole + final + "1 ok read | nil | [5 4]" + final, "valid", "2 of them final"},
			{"never complete", "1 ok read | nil | [5]" + final + whole + final, "invalid", "the node of process 1 never got element 4"},
			{"an empty list as null", "2 ok read | nil | nil" + final + whole + final, "invalid", "2 diverged elements"},
			{"a pause in place of a mark", "wait\n1 ok read | nil | [5]\n" + whole, "invalid", "never got element 4"},
			{"a pause during a fault", ":nemesis info start-partition | nil\nwait\n1 ok read | nil | [5]\n" + whole, "unknown", "may only be late"},
			{"no pause", "1 ok read | nil | [5]\n" + whole, "unknown", "never got element 4"},
			{"a process that read before the pause", "1 ok read | nil | [5]\nwait\n" + whole, "valid", ""},
			{"a process that read before the marked reads", "1 ok read | nil | [5]\n" + whole + final, "valid", ""},
			{"a process that crashed", "1 ok read | nil | [5]\n1 info read | nil\n3 ok read | nil | [4 5]\n" + whole, "valid", ""},
		}
		judgeStories(t, before, recorded.Options{}, stories)
		judgeStories(t, before, recorded.Options{Model: "set-full"}, stories)
	}
	judgeStories(t, "", recorded.Options{}, []story{
		{"a message may come twice", "0 ok broadcast | 4\n0 ok read | nil | [4 4]", "valid", "1 duplicate, as they may"},
		{"an element may not", "0 ok add | 4\n0 ok read | nil | [4 4]", "invalid", "duplicated"},
	})
}

func TestReplicasOfCounters(t *testing.T) {
	judgeStories(t, "0 ok add | 4\n", recorded.Options{Model: "g-counter"}, []story{
		{"a replica stays behind", "1 ok read | nil | 0 | :final? true\n0 ok read | nil | 4 | :final? true", "invalid", "lost"},
		{"a process read before the final reads", "1 ok read | nil | 0\n0 ok read | nil | 4 | :final? true", "valid", ""},
		{"the error of a store behind it",
			`1 fail read | nil | | | :error [:key-does-not-exist "no sum"]` + "\n0 ok read | nil | 4", "valid", ""},
	})
}

func TestErrorsOfMaelstrom(t *testing.T) {
	const (
		differs = ` | | | :error [:precondition-failed "it is something else"]`
		missing = ` | | | :error [:key-does-not-exist nil]`
	)
	judgeStories(t, "0 ok write | [1 3]\n0 ok read | [1 nil] | [1 3]\n", recorded.Options{}, []story{
		{"another value", "1 fail cas | [1 [2 4]]" + differs, "valid", ""},
		{"no value is another value", "1 fail cas | [2 [2 4]]" + differs, "valid", ""},
		{"the same value", "1 fail cas | [1 [3 4]]" + differs, "invalid", ""},
		{"another error", `1 fail cas | [1 [3 4]] | | | :error [:temporarily-unavailable "precondition-failed"]`, "valid", ""},
		{"a version differs", "1 fail cas | [1 [3 4]] | | | :error :precondition-failed", "valid", ""},
		{"an unknown outcome", "1 info cas | [1 [3 4]]" + differs, "valid", ""},
		{"a new key", "1 fail read | [2 nil]" + missing + "\n1 fail cas | [2 [3 4]]" + missing, "valid", ""},
		{"a read misses a key", "1 fail read | [1 nil]" + missing, "invalid", ""},
		{"a cas misses a key", "1 fail cas | [1 [2 4]]" + missing, "invalid", ""},
		{"a cas cannot create a key", "1 fail cas | [2 [nil 4]]" + missing, "valid", ""},
	})
	judgeStories(t, "", recorded.Options{}, []story{
		{"one register, before its write", "1 fail read | nil" + missing + "\n0 ok write | 3", "valid", ""},
		{"one register, after its write", "0 ok write | 3\n1 fail read | nil" + missing, "invalid", ""},
	})
}

func TestTransfersOfJepsen(t *testing.T) {
	const before = "0 ok read | nil | {0 9, 1 0}\n1 ok transfer | {:from 0, :to 1, :amount 2}\n"
	judgeStories(t, before, recorded.Options{}, []story{
		{"applied", "2 ok read | nil | {0 7, 1 2}", "valid", "follow from the transfers"},
		{"lost", "2 ok read | nil | {0 9, 1 0}", "invalid", "was lost"},
		{"twice", "2 ok read | nil | {0 5, 1 4}", "invalid", "was applied twice"},
		{"an earlier read was stale", "3 ok read | nil | {0 9, 1 0}\n2 ok read | nil | {0 7, 1 2}", "valid", ""},
		{"a replica stays behind", "wait\n3 ok read | nil | {0 9, 1 0}\n2 ok read | nil | {0 7, 1 2}", "unknown", "may only be late"},
	})
}
