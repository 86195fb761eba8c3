package kafka

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/history"
)

// partition is the log of a key, as far as sends and polls show it.
type partition struct {
	name     string  // as messages show it
	place    places  // by offset: its index in entries
	entries  []entry // sorted by offset, without gaps
	furthest int32   // the last entry that was polled, or -1
	consumed int32   // the last entry that an acknowledged operation polled, or -1
	group    reader  // the last entry that a process that subscribes has polled
}

// places maps offsets to indexes. Offsets are usually dense, and a slice is faster.
type places struct {
	dense  []int32 // 1 + the index
	sparse map[int64]int32
}

// set expects that `index` is at most the number of offsets.
func (p *places) set(offset int64, index int32) {
	if offset >= max(int64(len(p.dense)), 16*int64(index+1)) {
		if p.sparse == nil {
			p.sparse = map[int64]int32{}
		}
		p.sparse[offset] = index + 1
		return
	}
	for offset >= int64(len(p.dense)) {
		p.dense = append(p.dense, 0)
	}
	p.dense[offset] = index + 1
}

// of returns the index of an offset, or -1.
func (p *places) of(offset int64) int32 {
	if offset >= 0 && offset < int64(len(p.dense)) && p.dense[offset] > 0 {
		return p.dense[offset] - 1
	}
	return p.sparse[offset] - 1
}

// entry is the message at one offset.
type entry struct {
	offset  int64
	message int32
	by      *history.Event // the event that reported it
	polled  bool
	// skips is the number of processes that skipped this entry, minus the
	// number of processes that skipped the previous entry. findLost adds up
	// these differences.
	skips int
}

// orderLogs sorts the messages of each key by offset. The offsets in the result
// of a poll are always correct, even if its transaction was not committed. The
// offset in the result of a send is correct only if the send took effect.
func (c *check) orderLogs() {
	for i := range c.ops {
		o := &c.ops[i]
		for _, r := range o.polls {
			c.recordOffset(r, o.Complete, true)
		}
		polled := func(r record) bool { return c.messages[r.message].polled != nil }
		o.committed = o.Outcome() == history.OK || o.Outcome() == history.Info && slices.ContainsFunc(o.sends, polled)
		if !o.committed {
			continue
		}
		for _, r := range o.sends {
			c.recordOffset(r, o.Complete, false)
		}
	}
	for k := range c.logs {
		l := &c.logs[k]
		slices.SortFunc(l.entries, func(a, b entry) int { return cmp.Compare(a.offset, b.offset) })
		l.furthest, l.consumed = -1, -1
		for i := range l.entries {
			l.place.set(l.entries[i].offset, int32(i))
			if l.entries[i].polled {
				l.furthest = int32(i)
			}
			if l.entries[i].polled && c.messages[l.entries[i].message].consumed {
				l.consumed = int32(i)
			}
		}
	}
}

// recordOffset records the offset of a message. If the message already has
// another offset, or if another message already has this offset, recordOffset
// adds an anomaly.
func (c *check) recordOffset(r record, by *history.Event, polled bool) {
	if r.offset < 0 {
		return
	}
	m := &c.messages[r.message]
	l := &c.logs[m.key]
	if at := l.place.of(r.offset); at < 0 {
		l.place.set(r.offset, int32(len(l.entries)))
		l.entries = append(l.entries, entry{offset: r.offset, message: r.message, by: by, polled: polled})
	} else if e := &l.entries[at]; e.message != r.message {
		c.found.Add("inconsistent-offset", func() string {
			return fmt.Sprintf("offset %d of key %s has message %s according to %s, but message %s according to %s", r.offset, l.name,
				c.valueText(c.messages[e.message].value), describeEvent(e.by), c.valueText(m.value), describeEvent(by))
		}, e.by, by)
	} else {
		e.polled = e.polled || polled
	}
	switch {
	case m.offsets == 0:
		m.offset, m.offsets = r.offset, 1
	case m.offsets > 1 || m.offset == r.offset:
	case c.Duplicates:
		m.offsets++
		c.d.Duplicated++
	default:
		m.offsets++
		first := l.entries[l.place.of(m.offset)].by
		c.found.Add("duplicate", func() string {
			return fmt.Sprintf("%s is at offset %d according to %s, and at offset %d according to %s", c.describeMessage(r.message), m.offset, describeEvent(first), r.offset, describeEvent(by))
		}, first, by)
	}
}

// checkMessages finds the anomalies that involve only one message.
func (c *check) checkMessages() {
	for n := range c.messages {
		m := &c.messages[n]
		switch {
		case m.polled == nil:
		case m.send == nil:
			c.found.Add("unexpected", func() string {
				return fmt.Sprintf("%s polled %s, which nobody sent", describeEvent(m.polled), c.describeMessage(int32(n)))
			}, m.polled)
		case m.send.Outcome() == history.Fail:
			c.found.Add("G1a", func() string {
				return fmt.Sprintf("%s polled %s, whose send by %s failed: it was never committed", describeEvent(m.polled), c.describeMessage(int32(n)), describeEvent(m.send.Complete))
			}, m.send.Invoke, m.send.Complete, m.polled)
		case m.send.Invoke != nil && m.polled.Index < m.send.Invoke.Index:
			c.found.Add("unexpected", func() string {
				return fmt.Sprintf("%s polled %s, which was sent only later, by %s", describeEvent(m.polled), c.describeMessage(int32(n)), describeEvent(m.send.Invoke))
			}, m.polled, m.send.Invoke)
		}
	}
}

// findLost finds committed messages that no acknowledged operation polled, although a later
// message was polled. `unsure` describes the first such message that is not
// certainly lost, because a poll that did not succeed may have taken it.
func (c *check) findLost() (unsure string) {
	for k := range c.logs {
		for i := range c.logs[k].entries[min(1, len(c.logs[k].entries)):] {
			c.logs[k].entries[i+1].skips += c.logs[k].entries[i].skips
		}
	}
	for n := range c.messages {
		m := &c.messages[n]
		if m.consumed || m.send == nil || !m.send.committed {
			continue
		}
		l := &c.logs[m.key]
		at, furthest := int32(-1), l.furthest
		if m.offsets > 0 {
			at = l.place.of(m.offset)
		}
		if m.polled != nil {
			furthest = l.consumed
		}
		if at < 0 || at > furthest {
			if m.send.Outcome() == history.OK { // nobody waits for the other messages at the end of a test
				c.d.Unseen++
			}
			continue
		}
		behind := l.entries[furthest]
		by := c.messages[behind.message].polled
		tell := func() string {
			return fmt.Sprintf("%s, though %s polled offset %d", c.describeLost(int32(n)), describeEvent(by), behind.offset)
		}
		if (c.blind || m.maybeConsumed) && l.entries[at].skips == 0 {
			if unsure == "" {
				unsure = tell() + "; but a poll that did not succeed may have taken it"
			}
			continue
		}
		_, proof, _ := c.proofOf(m)
		c.found.Add("lost-write", tell, m.send.Invoke, m.send.Complete, proof, m.polled, by)
	}
	return unsure
}

// describeLost says why a message is committed, and that nobody consumed it.
func (c *check) describeLost(n int32) string {
	m := &c.messages[n]
	_, proof, how := c.proofOf(m)
	text := fmt.Sprintf("%s %s %s", c.describeMessage(n), how, describeEvent(proof))
	switch {
	case m.send.Outcome() == history.OK && m.polled == nil:
		return fmt.Sprintf("%s at offset %d and never polled", text, m.offset)
	case m.polled == nil:
		return fmt.Sprintf("%s, so it was committed; it got offset %d and was never polled", text, m.offset)
	}
	return fmt.Sprintf("%s at offset %d, and only operations that did not succeed polled it, first that of %s",
		text, m.offset, describeEvent(m.polled))
}
