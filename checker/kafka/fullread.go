package kafka

import (
	"fmt"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// scan is a series of polls with which one process read a key from offset 0,
// without leaving anything out.
type scan struct {
	begin *history.Event // the invocation of the first poll
	next  int64          // the offset from which the next poll must ask
	// fence is the message of the scan that was sent last, and `end` is the poll
	// that returned it. The log is ordered, so the scan has passed each message
	// that was in the log before this send began.
	fence int32
	end   *op
}

// sentAt returns the index of the event with which the send of a message began, or -1.
func (c *check) sentAt(message int32) int {
	if message < 0 {
		return -1
	}
	return c.messages[message].sent
}

// furthestScans returns, by key, the first of the scans with the latest fence.
func (c *check) furthestScans() []scan {
	type reading struct {
		process int
		key     int32
	}
	best := make([]scan, len(c.logs))
	open := map[reading]*scan{}
	for i := range c.ops {
		o := &c.ops[i]
		if !o.seeks || o.Outcome() != history.OK {
			continue
		}
		who := reading{o.Process(), o.key}
		if o.from == 0 {
			open[who] = &scan{begin: o.Invoke, fence: -1}
		}
		s := open[who]
		if s == nil || s.next != o.from {
			continue
		}
		for _, r := range o.polls {
			s.next = max(s.next, r.offset+1)
			if c.messages[r.message].key == o.key && c.sentAt(r.message) > c.sentAt(s.fence) {
				s.fence, s.end = r.message, o
			}
		}
		if b := &best[o.key]; s.end != nil && (b.end == nil || c.sentAt(s.fence) > c.sentAt(b.fence)) {
			*b = *s
		}
	}
	return best
}

// findMissing finds the messages that were certainly in a log, and that a later
// scan has passed without getting them. It counts a message as unseen if no scan
// that began after its acknowledgement shows its fate.
func (c *check) findMissing() {
	scans := c.furthestScans()
	for n := range c.messages {
		m, s := &c.messages[n], &scans[c.messages[n].key]
		if m.send == nil || m.send.Outcome() == history.Fail {
			continue
		}
		kind, proof, how := c.proofOf(m)
		switch {
		case proof == nil:
		case s.end != nil && m.last < s.begin.Index && proof.Index < c.sentAt(s.fence):
			c.found.Add(kind, func() string {
				return fmt.Sprintf("%s %s %s, but it is gone: %s had polled the key from its beginning up to message %s, which was sent later, and did not get it",
					c.describeMessage(int32(n)), how, describeEvent(proof), describeEvent(s.end.Complete), c.valueText(c.messages[s.fence].value))
			}, m.send.Invoke, m.send.Complete, proof, c.messages[s.fence].send.Invoke, s.end.Invoke, s.end.Complete)
		case m.send.Outcome() == history.OK && (s.end == nil || m.last < s.begin.Index || proof.Index > s.begin.Index):
			c.d.Unseen++
		}
	}
	if gone := c.found.Counts["lost-write"] + c.found.Counts["torn-transaction"]; gone > 1 {
		c.found.Anomalies[0].Text += fmt.Sprintf(" (%s are gone in all)", humanize.Count(gone, "message"))
	}
}

// proofOf returns an event that shows that a message was committed, or nil. `kind` is
// the anomaly if the message is gone, and `how` describes the event.
func (c *check) proofOf(m *message) (kind string, proof *history.Event, how string) {
	switch {
	case m.send.Outcome() == history.OK:
		return "lost-write", m.send.Complete, "was acknowledged to"
	case m.polled != nil:
		return "lost-write", m.polled, "was polled by"
	}
	for _, r := range m.send.sends {
		if other := c.messages[r.message].polled; other != nil {
			return "torn-transaction", other, "belongs to a transaction of which another message was polled by"
		}
	}
	return "", nil, ""
}
