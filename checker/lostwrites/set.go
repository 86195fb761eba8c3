package lostwrites

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/finalread"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// element holds the known facts about one element of a set.
type element struct {
	write
	text  json.RawMessage
	first *reading         // the first read that returned it, or nil
	last  *reading         // the last read in which it was counted
	seen  finalread.Moment // when the last read with the element returned
	next  int32            // the element that followed it in the last read, or -1
	held  int32            // number of final reads that returned it
}

// reading is one answered read of a set.
type reading struct {
	op         int32
	begin, end time.Duration
	has        []int32
}

// setMeter measures one set.
type setMeter struct {
	*meter
	elements []element
	reads    []*reading // sorted by end
}

// measure returns false if the reads did not return lists, or if the time is up.
func (b *setMeter) measure() bool {
	b.names, b.elements = jsonvalue.NewNames(), make([]element, 0, b.Len(b.key)+1)
	size := 0 // of the previous read
	for op := range int32(b.Len(b.key)) {
		switch p := b.call(op); {
		case p.Outcome() == history.Fail:
		case p.F() == "add":
			n := b.elementOf(b.Value(b.key, p.Invoke))
			b.addUpdate(&b.elements[n].write, op)
		case p.Outcome() == history.OK && !jsonvalue.IsNull(b.Value(b.key, p.Complete)):
			r, last := &reading{op, p.Invoke.Time, p.Complete.Time, make([]int32, 0, size*9/8)}, int32(-1)
			isList := jsonvalue.Elements(b.Value(b.key, p.Complete), func(v json.RawMessage) {
				last = b.elementAfter(last, v)
				r.has = append(r.has, last)
			})
			if !isList || b.ctx.Err() != nil {
				return false
			}
			b.reads, size = append(b.reads, r), len(r.has)
		}
	}
	slices.SortStableFunc(b.reads, func(x, y *reading) int { return cmp.Compare(x.end, y.end) })
	b.findDuplicated()
	b.findLost()
	b.findReappeared()
	return b.ctx.Err() == nil
}

func (b *setMeter) elementOf(v json.RawMessage) int32 {
	n := b.names.NumberOf(v)
	for int(n) >= len(b.elements) {
		b.elements = append(b.elements, element{write: unwritten(len(b.elements)), next: -1})
	}
	if b.elements[n].text == nil {
		b.elements[n].text = v
	}
	return n
}

// elementAfter returns the number of the element v, which follows the element
// `last` in a read. Most reads return nearly the same list as the previous
// read. So elementAfter first looks at the element that followed `last` in the
// previous read.
func (b *setMeter) elementAfter(last int32, v json.RawMessage) int32 {
	if last < 0 {
		return b.elementOf(v)
	}
	if n := b.elements[last].next; n >= 0 && bytes.Equal(b.elements[n].text, v) {
		return n
	}
	n := b.elementOf(v)
	b.elements[last].next = n
	return n
}

// findDuplicated also notes when each element was read. Afterwards, each element occurs
// only once in a read.
func (b *setMeter) findDuplicated() {
	for _, r := range b.reads {
		returned := finalread.MomentOf(b.call(r.op).Complete)
		r.has = slices.DeleteFunc(r.has, func(n int32) bool {
			e := &b.elements[n]
			again := e.last == r
			e.first, e.last, e.seen = cmp.Or(e.first, r), r, finalread.Later(e.seen, returned)
			if again {
				b.count(duplicated, &e.write, func() (string, []int32) {
					return fmt.Sprintf("element %s is more than once in the read of %s", b.names.Text(n), b.describeRead(r)), []int32{e.first.op, r.op}
				})
			}
			return again
		})
	}
}

func (b *setMeter) describeRead(r *reading) string {
	return b.who(r.op) + " at " + humanize.Time(r.end)
}

// findLost finds acknowledged elements that are missing in some final read.
func (b *setMeter) findLost() {
	if !slices.ContainsFunc(b.elements, func(e element) bool { return e.ack < never }) {
		return
	}
	var ops []int32
	for _, r := range b.reads {
		ops = append(ops, r.op)
	}
	end, last := b.endOf(ops)
	b.countKey(end.IsKnown())
	for _, i := range end.Finals {
		for _, n := range b.reads[i].has {
			b.elements[n].held++
		}
	}
	for i := range b.elements {
		e := &b.elements[i]
		if e.ack == never {
			continue
		}
		fate := end.FateOf(int(e.held), last.Before(e.seen))
		if fate != finalread.Unknown && fate != finalread.Kept {
			b.count(lost, &e.write, onlyIf(fate == finalread.Lost, func() (string, []int32) { return b.describeLoss(e, end.Finals) }))
		}
		b.countAcknowledged(&e.write, e.first != nil, fate == finalread.Lost)
	}
}

func (b *setMeter) describeLoss(e *element, finals []int) (text string, ops []int32) {
	var parts []string
	for _, i := range finals[:min(len(finals), maxListed)] {
		parts, ops = append(parts, b.describeRead(b.reads[i])), append(ops, b.reads[i].op)
	}
	text = "after the cluster had settled, it was in none of the last reads, of " + strings.Join(parts, ", ")
	if e.first == nil {
		return text, ops
	}
	return text + "; it had been in the read of " + b.describeRead(e.first), append(ops, e.first.op)
}

// findReappeared finds elements that a read returned, a later read missed, and
// an even later read returned again.
func (b *setMeter) findReappeared() {
	byNode := make([][]*reading, len(b.nodes))
	for _, r := range b.reads {
		if n, known := b.nodeOf(r.op); known {
			byNode[n] = append(byNode[n], r)
		}
	}
	for _, reads := range byNode {
		b.watchElements(reads, true)
	}
	b.watchElements(b.reads, false)
}

// sighting has the first and the last read that returned an element, and a read after the
// first one that did not.
type sighting struct{ first, last, without *reading }

// watchElements finds elements that disappeared from the reads and came back.
// The reads, sorted by their ends, are from one node if `certain` is true.
//
// An element is watched from the first read that returns it until the next read
// that does not return it. So the work for a read depends only on two numbers:
// how many elements it returned, and how many watched elements it missed.
func (b *setMeter) watchElements(reads []*reading, certain bool) {
	seen := make([]sighting, len(b.elements))
	var watched []int32 // sorted by the time when they were first returned
	for _, r := range reads {
		if b.ctx.Err() != nil {
			return
		}
		missed := sort.Search(len(watched), func(i int) bool { return seen[watched[i]].first.end >= r.begin })
		for _, n := range r.has {
			s := &seen[n]
			s.last = r
			switch {
			case s.first == nil:
				s.first, watched = r, append(watched, n)
			case s.without == nil && s.first.end < r.begin:
				missed--
			case s.without != nil && s.without.end < r.begin:
				e := &b.elements[n]
				b.count(resurrected, &e.write, onlyIf(certain, func() (string, []int32) {
					text := fmt.Sprintf("element %s was read, was missing from the read of %s that began at %s, and was in the read of %s that began at %s",
						b.names.Text(n), b.who(s.without.op), humanize.Time(s.without.begin), b.who(r.op), humanize.Time(r.begin))
					return text, []int32{e.first.op, s.without.op, r.op}
				}))
			}
		}
		if missed == 0 {
			continue
		}
		watched = slices.DeleteFunc(watched, func(n int32) bool {
			s := &seen[n]
			if s.last != r && s.first.end < r.begin {
				s.without = r
			}
			return s.without != nil
		})
	}
}
