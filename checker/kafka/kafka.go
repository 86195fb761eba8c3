// Package kafka checks logs that are split into partitions, like those of
// Kafka. A message is sent to a partition and gets an offset there. Clients
// poll the messages in the order of their offsets. The package looks for the
// anomalies of Jepsen's kafka workload.
package kafka

import (
	"context"
	"fmt"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// New returns the checker named "kafka". Each operation is a list of
// micro-operations. [send key value] returns [send key [offset value]], and
// [poll] returns [poll {key [[offset value] ...]}]. With the operations assign
// and subscribe, a process changes the partitions that it polls. A key is a
// partition. No two messages of a key may have the same value.
//
//   - inconsistent-offset: two messages have the same offset of a key.
//   - duplicate: one message has two offsets.
//   - G1a: a message was polled although its send failed.
//   - unexpected: a message was polled before it was sent, or although nobody
//     sent it.
//   - precommitted-read: a transaction polled a message that it had sent
//     itself.
//   - G1c: transactions polled each other's messages, so none can have committed
//     first. In G1c-realtime, one of them had ended before another one began.
//   - lost-write: a message was committed and never polled, or only by operations
//     that failed, although a message at a later offset was polled. A transaction
//     of unknown outcome is committed if one of its messages was polled.
//   - poll-skip: a process skipped a message.
//   - nonmonotonic-poll: a process polled a message again.
//   - nonmonotonic-send: a process sent two messages, and the later one has the
//     smaller offset.
//
// If one of the last three kinds of anomalies happens within one operation, its
// name begins with int-.
//
// A process keeps its position in a key as long as each assign names this key. An
// operation that fails does not move the position. A process that subscribes may get
// other partitions between two operations, and may then skip messages or poll them
// again. A process may also skip messages after a poll of unknown outcome, because
// this poll may have taken them. The sends of transactions may interleave, so
// Jepsen's G0 and int-send-skip are no anomalies.
//
// Package history moves two fields of Jepsen into the values. An assign with
// seek-to-beginning? has the value {"seek-to-beginning": keys}. The field
// rebalance-log becomes a last step [rebalance log]: within this operation, the
// position may change in the keys that the log names.
//
// If neither an acknowledged message nor any later message was polled, the
// acknowledged message is unseen, and the verdict is unknown. The check takes
// O(n log n) time for n messages that were sent or polled.
//
// Two micro-operations go beyond Jepsen's. [poll key offset] asks for the
// messages of one key from an offset, and returns the same as [poll]. A
// transaction that ends with [abort] is rolled back on purpose.
func New() checker.Checker { return kafka{} }

// Options describe the histories of the workload log.
type Options struct {
	// Duplicates allows that a message has several offsets.
	Duplicates bool
}

// NewComplete is like New, for histories that end with a full read of each key.
// In a full read, a process polls a key from offset 0 until it gets a message that
// was sent after all others. Only a full read shows that messages are lost, even
// if they were polled before. Without it, the verdict is unknown.
//
// The processes that subscribe must be one group, which begins at offset 0 and
// commits only the offsets of completed polls. There are two more anomalies:
//
//   - group-skip: no member of the group polled a message, but one polled a
//     later message.
//   - torn-transaction: a transaction of unknown outcome took effect in part.
func NewComplete(o Options) checker.Checker { return kafka{Options: o, complete: true} }

type kafka struct {
	Options
	complete bool
}

// Name returns "kafka", or "log" for the workload of this name.
func (k kafka) Name() string {
	if k.complete {
		return "log"
	}
	return "kafka"
}

type figures struct {
	Sent         int            `json:"sent"`
	Acknowledged int            `json:"acknowledged"`
	Polled       int            `json:"polled"`
	Keys         int            `json:"keys"`
	Unseen       int            `json:"unseen"`
	Found        map[string]int `json:"found"`
	// Allowed is the number of skipped or repeated messages that are no errors,
	// because the process subscribes.
	Allowed int `json:"allowed"`
	// Duplicated is the number of duplicates that Options.Duplicates allows.
	Duplicated int `json:"duplicated,omitempty"`
}

// Check judges the history.
func (k kafka) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	pairs, err := history.Pairs(h)
	if err != nil {
		return checker.Result{}, err
	}
	c := check{kafka: k, blind: h.Cut, names: jsonvalue.NewNames(), keys: map[string]int32{}, shared: map[identity]int32{},
		rebalanced: map[rebalance]bool{}, ops: make([]op, 0, len(pairs)), messages: make([]message, 0, len(pairs)), small: 4 * int64(len(pairs))}
	for i, p := range pairs {
		if i%4096 == 0 && ctx.Err() != nil {
			return checker.Result{}, ctx.Err()
		}
		if err := c.decodeCall(p); err != nil {
			return checker.Result{}, err
		}
	}
	if k.complete {
		c.findMissing()
	}
	c.orderLogs()
	c.checkMessages()
	if err := c.checkProcesses(ctx); err != nil {
		return checker.Result{}, err
	}
	if err := c.findCycles(ctx); err != nil {
		return checker.Result{}, err
	}
	if !k.complete {
		return c.result(c.findLost())
	}
	c.findGroupSkips()
	if c.d.Unseen > 0 {
		return c.result(fmt.Sprintf("no client read the whole log after %s, so it is unknown whether anything was lost", humanize.Count(c.d.Unseen, "acknowledged message")))
	}
	return c.result("")
}

func (c *check) result(unsure string) (checker.Result, error) {
	c.d.Keys, c.d.Found = len(c.logs), c.found.Counts
	reason := fmt.Sprintf("no violation found in %s sent and %d polled, on %s", humanize.Count(c.d.Sent, "message"), c.d.Polled, humanize.Count(c.d.Keys, "key"))
	if c.d.Allowed > 0 {
		reason += fmt.Sprintf("; processes that subscribe skipped or repeated messages %d times, as they may", c.d.Allowed)
	}
	if c.d.Duplicated > 0 {
		reason += fmt.Sprintf("; the promise allows the %s", humanize.Count(c.d.Duplicated, "duplicate"))
	}
	res, err := c.found.Result(reason, c.d)
	switch {
	case res.Verdict != checker.Valid:
	case c.d.Acknowledged == 0 || c.d.Polled == 0:
		res.Verdict, res.Reason = checker.Unknown, "no send was acknowledged, or nothing was polled"
	case unsure != "":
		res.Verdict, res.Reason = checker.Unknown, unsure
	case c.d.Unseen > 0:
		res.Verdict, res.Reason = checker.Unknown, fmt.Sprintf("%d acknowledged messages were not polled, and no later message was either, so it is unknown whether they were lost", c.d.Unseen)
		if c.blind {
			res.Reason += "; the history lacks the result of some polls"
		}
	}
	return res, err
}

// check holds the decoded operations of a history, and the known part of each
// log.
type check struct {
	kafka
	d     figures
	found checker.Finds
	names *jsonvalue.Names
	keys  map[string]int32
	logs  []partition // by key
	// byValue has, by the number of a value, 1 + the first message with this
	// value. `shared` has the messages of other keys with the same value.
	byValue  []int32
	shared   map[identity]int32
	small    int64    // see valueNumber
	scratch  []record // for decodePlainPoll
	messages []message
	ops      []op
	blind    bool // the result of some poll is unknown, so this poll may have taken messages
	// subscribers is true if some process subscribes.
	subscribers bool
	rebalanced  map[rebalance]bool
}

// rebalance says that a key was given to a process, or taken from it, during the operation
// with this completion.
type rebalance struct {
	during *history.Event
	key    string
}

// identity is the key and the value of a message. No two messages have the same
// key and the same value.
type identity struct{ key, value int32 }

// message holds the known facts about one message.
type message struct {
	identity
	send    *op            // nil if nobody sent it
	polled  *history.Event // the first poll that returned it
	sent    int            // the index of the invocation of its send, or -1
	last    int            // the index of the last such poll
	offset  int64          // the first offset that was found, if offsets > 0
	offsets uint8          // 0, 1, or 2 for several
	grouped bool           // a process that subscribes has polled it
	// consumed is true if an acknowledged operation polled it, and maybeConsumed if one of
	// unknown outcome did.
	consumed, maybeConsumed bool
}

// op is an operation that sent or polled messages, or that chose partitions.
type op struct {
	history.Pair
	sends, polls []record
	steps, asks  bool // steps: it sends or polls, and does not choose partitions; asks: it polls
	answered     bool // its steps are those of the completion
	blind        bool // it may have polled messages that the history does not show
	committed    bool // its sends certainly took effect
	subscribes   bool
	seeks        bool // its only step is [poll key from]
	key          int32
	from         int64
}

// record is one message that an operation sent or polled, with the offset that
// the operation returned.
type record struct {
	message int32
	offset  int64 // -1: unknown
}

func (c *check) describeMessage(m int32) string {
	return fmt.Sprintf("message %s of key %s", c.valueText(c.messages[m].value), c.logs[c.messages[m].key].name)
}

// describeEvent returns text like "process 4 on n1 at 2.000 s".
func describeEvent(e *history.Event) string {
	return checker.DescribeProcess(e) + " at " + checker.FormatTime(e.Time)
}
