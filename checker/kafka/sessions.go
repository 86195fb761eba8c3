package kafka

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
)

// reader stores how far a process has read a log.
type reader struct {
	at    int32 // the last entry that it polled, or that it sent; -1 after a seek to the beginning
	by    *history.Event
	loose bool // a later poll has an unknown outcome, so the process may have polled further entries
}

// session is the state of one process.
type session struct {
	subscribed bool
	polls      map[int32]reader // by key
	sends      map[int32]reader
}

// checkProcesses finds the anomalies in the order in which each process sends
// and polls messages.
func (c *check) checkProcesses(ctx context.Context) error {
	all := map[int]*session{}
	for i := range c.ops {
		if i%4096 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		o := &c.ops[i]
		if o.seeks {
			c.checkSeek(o)
			continue
		}
		s := all[o.Process()]
		if s == nil {
			s = &session{polls: map[int32]reader{}, sends: map[int32]reader{}}
			all[o.Process()] = s
		}
		if !o.steps {
			c.choosePartitions(s, o)
			continue
		}
		c.findPrecommitted(o)
		c.checkPolls(s, o)
		c.checkSends(s, o)
	}
	return nil
}

// choosePartitions applies an assign or a subscribe. In a key without a position, the process
// may poll from the beginning, or from the place where another process stopped. If some
// process subscribes, then clients may leave the group before each assign, and lose all positions.
func (c *check) choosePartitions(s *session, o *op) {
	if o.Outcome() == history.Fail {
		return
	}
	s.subscribed = o.subscribes || s.subscribed && o.Outcome() != history.OK
	keys, seeks := c.assignedKeys(o)
	maps.DeleteFunc(s.polls, func(key int32, _ reader) bool { return seeks || c.subscribers || !keys[key] })
	if !seeks || o.Outcome() != history.OK {
		return
	}
	for key := range keys {
		s.polls[key] = reader{at: -1, by: o.Complete}
	}
}

func (c *check) findPrecommitted(o *op) {
	if len(o.sends) == 0 || len(o.polls) == 0 {
		return
	}
	sent := map[int32]bool{}
	for _, r := range o.sends {
		sent[r.message] = true
	}
	for _, r := range o.polls {
		if sent[r.message] {
			c.found.Add("precommitted-read", func() string {
				return fmt.Sprintf("the transaction of %s polled %s, which it had sent itself and not committed",
					describeEvent(o.Complete), c.describeMessage(r.message))
			}, o.Invoke, o.Complete)
		}
	}
}

// checkPolls finds messages that were skipped or repeated. For this, it compares the offsets of
// an operation with each other, and with those of earlier operations of the same process. The
// polls of an operation that did not succeed must be right too, but they move no position.
func (c *check) checkPolls(s *session, o *op) {
	moved := s.polls
	if o.Outcome() != history.OK && len(o.polls) > 0 {
		moved = map[int32]reader{}
	}
	for _, r := range o.polls {
		key, at := c.positionOf(r)
		if at < 0 {
			delete(moved, key)
			delete(s.polls, key)
			continue
		}
		if s.subscribed && o.Outcome() == history.OK {
			c.noteGroupPoll(o, r.message, at)
		}
		before, known := moved[key]
		if !known {
			before, known = s.polls[key]
		}
		if known {
			c.checkPoll(s.subscribed, o, key, before, at)
		}
		moved[key] = reader{at: at, by: o.Complete}
	}
	if o.blind || o.asks && o.Outcome() == history.Info {
		for key, r := range s.polls {
			r.loose = true
			s.polls[key] = r
		}
	}
}

// checkSends finds messages that are in a log before one that the process had sent earlier. A
// send of unknown outcome may take effect at any later time, so later operations may overtake it.
func (c *check) checkSends(s *session, o *op) {
	if !o.committed {
		return
	}
	moved := s.sends
	if o.Outcome() != history.OK {
		moved = map[int32]reader{}
	}
	for _, r := range o.sends {
		key, at := c.positionOf(r)
		if at < 0 {
			continue
		}
		before, known := moved[key]
		if !known {
			before, known = s.sends[key]
		}
		if known && at < before.at {
			end, l := cmp.Or(o.Complete, o.Invoke), &c.logs[key]
			c.found.Add(internalKind("nonmonotonic-send", before.by == end), func() string {
				earlier := l.entries[before.at]
				return fmt.Sprintf("%s sent message %s to key %s at offset %d, after it had sent message %s, which has the later offset %d",
					describeEvent(end), c.valueText(c.messages[r.message].value), l.name, l.entries[at].offset,
					c.valueText(c.messages[earlier.message].value), earlier.offset)
			}, before.by, o.Invoke, o.Complete)
		}
		moved[key] = reader{at: at, by: cmp.Or(o.Complete, o.Invoke)}
	}
}

func internalKind(kind string, one bool) string {
	if one {
		return "int-" + kind
	}
	return kind
}

// positionOf returns the index of a message in the log of its key, or -1 if its
// offset is unknown.
func (c *check) positionOf(r record) (key, at int32) {
	m := &c.messages[r.message]
	offset := r.offset
	if offset < 0 && m.offsets == 1 {
		offset = m.offset
	}
	return m.key, c.logs[m.key].place.of(offset)
}

// checkPoll checks a poll of the entry at index `at`. `before` is the position
// of the process in this log before the poll.
func (c *check) checkPoll(subscribed bool, o *op, key int32, before reader, at int32) {
	one := before.by == o.Complete
	if at == before.at+1 || at > before.at && before.loose {
		return
	}
	l := &c.logs[key]
	if subscribed && !one || c.rebalanced[rebalance{o.Complete, l.name}] {
		c.d.Allowed++
		return
	}
	if before.at < 0 { // a log may drop its oldest messages, but only findLost knows whether somebody got them
		l.entries[0].skips++
		l.entries[at].skips--
		return
	}
	last, now := l.entries[before.at], l.entries[at]
	if at <= before.at {
		c.found.Add(internalKind("nonmonotonic-poll", one), func() string {
			return fmt.Sprintf("%s polled offset %d of key %s, after it had polled offset %d at %s",
				describeEvent(o.Complete), now.offset, l.name, last.offset, checker.FormatTime(before.by.Time))
		}, before.by, o.Invoke, o.Complete)
		return
	}
	l.entries[before.at+1].skips++
	l.entries[at].skips--
	c.found.Add(internalKind("poll-skip", one), func() string {
		skipped := l.entries[before.at+1]
		return fmt.Sprintf("%s polled offset %d of key %s directly after offset %d: "+
			"it skipped %d messages, the first of which is %s at offset %d",
			describeEvent(o.Complete), now.offset, l.name, last.offset, at-before.at-1,
			c.valueText(c.messages[skipped.message].value), skipped.offset)
	}, before.by, o.Invoke, o.Complete, l.entries[before.at+1].by)
}

// checkSeek checks that a poll from an offset returned the entries from this
// offset, in their order and without gaps.
func (c *check) checkSeek(o *op) {
	if o.Outcome() != history.OK {
		return
	}
	l, before := &c.logs[o.key], int32(-1)
	for i, r := range o.polls {
		key, at := c.positionOf(r)
		switch {
		case key != o.key:
			c.found.Add("unexpected", func() string {
				return fmt.Sprintf("%s polled key %s and got %s", describeEvent(o.Complete), l.name, c.describeMessage(r.message))
			}, o.Invoke, o.Complete)
			return
		case at < 0:
			return
		case i > 0:
			c.checkPoll(false, o, key, reader{at: before, by: o.Complete}, at)
		case r.offset < o.from:
			c.found.Add("nonmonotonic-poll", func() string {
				return fmt.Sprintf("%s polled key %s from offset %d, and got the earlier offset %d",
					describeEvent(o.Complete), l.name, o.from, r.offset)
			}, o.Invoke, o.Complete)
		case at > 0 && l.entries[at-1].offset >= o.from:
			skipped := l.entries[at-1]
			c.found.Add("poll-skip", func() string {
				return fmt.Sprintf("%s polled key %s from offset %d, and got offset %d first: "+
					"it skipped message %s, which is at offset %d according to %s", describeEvent(o.Complete),
					l.name, o.from, r.offset, c.valueText(c.messages[skipped.message].value), skipped.offset, describeEvent(skipped.by))
			}, o.Invoke, o.Complete, skipped.by)
		}
		before = at
	}
}

func (c *check) noteGroupPoll(o *op, message, at int32) {
	m := &c.messages[message]
	m.grouped = true
	if l := &c.logs[m.key]; l.group.by == nil || at > l.group.at {
		l.group = reader{at: at, by: o.Complete}
	}
}

// findGroupSkips finds the messages that the group has passed, and that none of
// its members has polled.
func (c *check) findGroupSkips() {
	for _, l := range c.logs {
		for _, e := range l.entries[:l.group.at] {
			if e.polled && !c.messages[e.message].grouped {
				c.found.Add("group-skip", func() string {
					return fmt.Sprintf("no member of the group polled %s, which is at offset %d according to %s, "+
						"although %s polled offset %d for the group",
						c.describeMessage(e.message), e.offset, describeEvent(e.by), describeEvent(l.group.by), l.entries[l.group.at].offset)
				}, e.by, l.group.by)
			}
		}
	}
}
