package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// callRecord contains the fields of a record that describes a whole call: its
// invocation and its completion.
type callRecord struct {
	start, end, length moment
	in, out            json.RawMessage // the fields input and output; nil if missing
	answered           bool            // the answer has its own field, and is not null
	outMember          bool            // the answer is a member of the field output
}

// moment is a time or a duration in a record.
type moment struct {
	ns    time.Duration
	text  json.RawMessage // the text in the file; nil if missing
	clock clock
	unit  bool // the unit is known: the field's name has it, or the text is a date
}

// clock says how a time is written. All times in a file must be written in the
// same way.
type clock string

const (
	numbers    clock = "numbers"
	dates      clock = "dates with a time zone"
	localDates clock = "dates without a time zone"
	attached   clock = "dates of capstan attach" // they fit to dates, and to numbers of nanoseconds since 1970
)

// setCallField stores a field of a whole call. `done` is false if the field
// must be stored in the same way as for a single event.
func (d *decoder) setCallField(r *record, m *member) (done bool, err error) {
	c, field, v := r.call, m.field, m.value
	var at *moment
	switch field {
	case "index", "time":
		return true, nil // the starts and ends of the calls determine the order of the events
	case "input", "output":
		into := &c.in
		if field == "output" {
			into = &c.out
		}
		if d.names.inInput && v[0] == '{' {
			return true, d.setMembers(r, m.name, into, v)
		}
		return true, d.setOnce(into, v, m.odd)
	case "type":
		if r.seen&fieldType != 0 {
			return true, errors.New("the call already has an outcome in another field")
		}
		r.seen |= fieldType
		if isNull(v) {
			return true, nil
		}
		r.has |= fieldType
		r.Kind = OK
		if string(v) != `"ok"` {
			r.Kind, err = outcomeOf(plainText(v))
		}
		return true, err
	case "start":
		at = &c.start
	case "end":
		at = &c.end
	case "duration":
		at = &c.length
	default:
		return false, nil
	}
	switch {
	case at.text != nil:
		return true, errors.New("the call has it twice")
	case !isNull(v):
		if at == &c.end && m.natural < 0 && isNever(plainText(v)) {
			return true, nil
		}
		unit := m.unit
		if unit == 0 && d.names.seconds && at != &c.length {
			unit = time.Second
		}
		if m.natural >= 0 && m.natural <= math.MaxInt64/4/int64(max(unit, 1)) {
			*at = moment{ns: time.Duration(m.natural) * max(unit, 1), text: v, clock: numbers}
		} else {
			*at, err = parseMoment(v, max(unit, 1), at == &c.length)
		}
		at.unit = unit > 0 || at.clock != numbers
	}
	return true, err
}

// isNever reports whether the end of a call means that the client got no answer.
// Programs in Go write the time zero, and the library porcupine uses the greatest
// number.
func isNever(end string) bool {
	return slices.Contains([]string{"", "-1", "0001-01-01T00:00:00Z", strconv.Itoa(math.MaxInt64)}, end)
}

// setMembers stores the members of the field "input" or "output". The library
// porcupine has such fields: {"Input":{"Op":"put","Key":"x","Value":1}}.
func (d *decoder) setMembers(r *record, name string, into *json.RawMessage, v json.RawMessage) error {
	return eachMember(v, func(member string, v json.RawMessage) error {
		switch field := memberField(member); field {
		case "value":
			r.call.outMember = r.call.outMember || into == &r.call.out
			return d.setOnce(into, v, true)
		case "":
			r.unknown = append(r.unknown, name+"."+member, string(v))
			return nil
		default:
			m := d.anyMember(field, v)
			return d.setField(r, &m)
		}
	})
}

// dropZeros removes values that mean nothing: the argument of a read, and the
// answer of a write. In programs in Go, such values are often zero, because they
// are members of a struct that all operations share.
func (r *record) dropZeros() {
	var v *json.RawMessage
	switch f := foldName(r.F); {
	case f == "read" || f == "get":
		v = &r.call.in
	case r.call.outMember && slices.Contains([]string{"write", "put", "set", "store", "append", "delete", "enqueue", "push", "insert"}, f):
		v = &r.call.out
	default:
		return
	}
	if slices.Contains([]string{`""`, "0", "false"}, string(*v)) {
		*v = nil
	}
}

func (d *decoder) setOnce(at *json.RawMessage, v json.RawMessage, odd bool) (err error) {
	if *at != nil {
		return errors.New("the call has it twice")
	}
	*at, err = d.canonical(v, odd)
	return err
}

// outcomeOf returns the outcome for a word in the file. Only "fail" means that
// the call certainly had no effect. The word "error" does not prove that the
// call had no effect.
func outcomeOf(word string) (Kind, error) {
	switch strings.ToLower(strings.TrimPrefix(strings.TrimSpace(word), ":")) {
	case "ok", "success", "true":
		return OK, nil
	case "fail":
		return Fail, nil
	case "info", "unknown", "timeout", "error", "false":
		return Info, nil
	}
	return Info, fmt.Errorf("got %.40q, want ok (the call happened), fail (it certainly did not happen) or info (unknown)", word)
}

// parseMoment reads a number, or a date and time with its zone.
func parseMoment(v json.RawMessage, unit time.Duration, length bool) (m moment, err error) {
	m.text, m.clock = json.RawMessage(plainText(v)), numbers
	if isNumber(m.text) {
		m.ns, err = parseUnits(string(appendNumber(nil, m.text)), unit)
		return m, err
	}
	if length {
		return m, fmt.Errorf("got %.40s, want a number", v)
	}
	t, clock, ok := parseDate(string(m.text))
	if !ok {
		return m, fmt.Errorf("got %.40s, want a number, or a date and time, like 2026-12-20T09:30:00.123456Z", v)
	}
	m.ns, m.clock = time.Duration(t.UnixNano()), clock
	return m, nil
}

// parseDate reads a date and time, with or without a time zone.
func parseDate(text string) (time.Time, clock, bool) {
	text = strings.ToUpper(strings.Replace(text, " ", "T", 1))
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05"} {
		t, err := time.Parse(layout, text)
		if err != nil || t.Year() < 1970 || t.Year() > 2100 {
			continue
		}
		if strings.HasSuffix(layout, "05") {
			return t, localDates, true
		}
		return t, dates, true
	}
	return time.Time{}, "", false
}

// parseUnits converts a decimal number to nanoseconds. parseUnits does not use
// a float64 for the whole part, because a date has too many digits for a
// float64.
func parseUnits(text string, unit time.Duration) (time.Duration, error) {
	digits, rest, _ := strings.Cut(text, ".")
	n, err := strconv.ParseInt(digits, 10, 64)
	switch {
	case strings.HasPrefix(text, "-"):
		return 0, fmt.Errorf("got %.40s, want a number that is not negative", text)
	case err != nil || n > math.MaxInt64/4/int64(unit):
		return 0, fmt.Errorf("got %.40s, which is too large; the unit is part of the field's name, like start_ms", text)
	case rest == "":
		return time.Duration(n) * unit, nil
	case unit == time.Nanosecond:
		return 0, fmt.Errorf("got %.40s, want whole nanoseconds; another unit is part of the field's name, like start_ms or start_s", text)
	}
	part, err := strconv.ParseFloat("0."+rest, 64)
	return time.Duration(n)*unit + time.Duration(math.Round(part*float64(unit))), err
}

// finishCall checks a record of a whole call after all its fields were set.
func (r *record) finishCall(names *fieldNames) (name string, err error) {
	c := r.call
	if c.start.text == nil {
		return "start", errors.New("missing, want the time at which the call began")
	}
	if c.end.ns == 0 && c.start.ns > 0 { // the client got no answer
		c.end = moment{}
	}
	if c.end.text == nil && c.length.text != nil {
		name, err = c.start.differs("duration", c.length)
		if err != nil {
			return name, err
		}
		c.end = moment{c.start.ns + c.length.ns, c.length.text, c.start.clock, true}
	} else if c.end.text != nil { // then the duration says nothing new
		if c.end.clock != c.start.clock {
			return "end", fmt.Errorf("got %.40s, but the start is %.40s; want both as numbers, or both as dates of the same form", c.end.text, c.start.text)
		}
		name, err = c.start.differs("end", c.end)
		if err != nil {
			return name, err
		}
	}
	ended := c.end.text != nil
	switch {
	case ended && c.end.ns < c.start.ns:
		return "end", fmt.Errorf("got %.40s, which is before the start, %.40s", c.end.text, c.start.text)
	case r.Process == Nemesis:
	case r.has&fieldProcess == 0:
		return "client", errors.New("missing, want the name or the number of the client that made the call")
	case r.has&fieldType == 0 && ended && names.callAndReturn && names.taken["type"] == "" && r.Err == "": // as in porcupine
		r.Kind = OK
	case r.has&fieldType == 0 && ended:
		return "status", errors.New("missing, want ok (the call happened), fail (it certainly did not happen) or info (unknown)")
	case r.has&fieldType == 0:
		r.Kind = Info
	case r.Kind != Info && !ended:
		return "end", fmt.Errorf("missing, but the outcome is %s; want the time at which the client got the answer", r.Kind)
	}
	if c.in != nil || c.out != nil {
		switch {
		case r.has&fieldValue == 0:
		case c.in == nil:
			c.in = r.Value
		case c.out == nil:
			c.out = r.Value
		default:
			return "value", errors.New("the call also has an input and an output; want only these")
		}
		if c.in != nil {
			r.seen |= fieldValue
		}
		c.answered = c.out != nil && !isNull(c.out)
		for _, v := range []*json.RawMessage{&c.in, &c.out} {
			if *v == nil {
				*v = jsonNull
			}
		}
		return "", nil
	}
	c.in, c.out = r.Value, r.Value
	return "", nil
}

// differs returns an error if only one of two numbers has a unit. Without the unit,
// the number could be wrong by a factor of a million.
func (m moment) differs(name string, other moment) (string, error) {
	switch {
	case m.unit && !other.unit:
		return name, fmt.Errorf("got %.40s without a unit, but the start has one; want a name with a unit, like %s_ms", other.text, name)
	case other.unit && !m.unit:
		return "start", fmt.Errorf("got %.40s without a unit, but the %s has one; want a name with a unit, like start_ms", m.text, name)
	}
	return "", nil
}

// addCall adds the events of a whole call.
func (s *historyBuilder) addCall(r *record) error {
	c := r.call
	r.call, r.clock = nil, c.start.clock
	r.has |= fieldTime
	r.has &^= fieldIndex
	if s.answers == nil {
		s.answers = map[string]int32{}
	}
	if c.answered && r.Kind == OK && s.answers[r.F] == 0 {
		s.answers[r.F] = r.Line
	}
	begin, end := &s.halves[0], &s.halves[1]
	*begin, *end = *r, *r
	begin.Kind, begin.Time, begin.Value, begin.Err, begin.Refusal = Invoke, c.start.ns, c.in, "", OtherRefusal
	end.Time, end.Value, end.unknown = c.end.ns, c.out, nil
	if r.Process == Nemesis {
		begin.Kind, begin.F, end.Kind, end.F = Info, "start-"+r.F, Info, "stop-"+r.F
	} else if r.Kind != OK {
		end.Value = c.in
		if r.Kind == Fail && isCAS(r.F) && c.answered {
			end.Value = withKeyOfCAS(c.in, c.out)
		}
	} else if string(c.out) == "true" && isCAS(r.F) {
		end.Value = c.in
	} else if string(c.out) == "false" && isCAS(r.F) {
		end.Kind, end.Refusal, end.Value = Fail, Unmet, c.in
	}
	if err := s.add(begin); err != nil || c.end.text == nil {
		return err
	}
	for int(r.Line) >= len(s.ended) {
		s.ended = append(s.ended, false)
	}
	s.ended[r.Line] = true
	return s.add(end)
}

func isCAS(f string) bool {
	return slices.Contains([]string{"cas", "compareandset", "compareandswap"}, foldName(f))
}

// withKeyOfCAS returns [key, answer] if the argument of a cas is [key, [old, new]], and the
// answer does not repeat the key.
func withKeyOfCAS(in, out json.RawMessage) json.RawMessage {
	key, change, _ := SplitPair(in)
	if _, _, keyed := SplitPair(change); !keyed || bytes.HasPrefix(out, fmt.Appendf(nil, "[%s,", key)) {
		return out
	}
	return fmt.Appendf(nil, "[%s,%s]", key, out)
}

// sortCalls sorts the events of whole calls by their times, and subtracts the
// time of the first event from all of them. If a call has no end, its outcome
// is unknown, and it ends when its client makes the next call.
func (s *historyBuilder) sortCalls(h *History) error {
	if err := h.sortWithTies(); err != nil || len(h.Events) == 0 {
		return err
	}
	if err := s.checkClock(h); err != nil {
		return err
	}
	first := h.Events[0].Time
	h.Start = first
	var open byProcess[*Event]
	var crashes []Event // the missing completions; Index is the position before which each belongs
	for i := range h.Events {
		e := &h.Events[i]
		e.Time -= first
		if e.Process == Nemesis {
			continue
		}
		at := open.of(e.Process)
		switch before := *at; {
		case e.Kind != Invoke:
			*at = nil
			continue
		case before == nil:
		case int(before.Line) < len(s.ended) && s.ended[before.Line]:
			return unclearError(e, "start: client %s begins this call before its call in line %d has ended; want a name of its own for each client that makes one call at a time", h.nameOf(e.Process), before.Line)
		default:
			crash := *before
			crash.Kind, crash.Time, crash.Index = Info, e.Time, i
			crashes = append(crashes, crash)
		}
		*at = e
	}
	end := len(h.Events)
	h.Events = append(h.Events, crashes...)
	for n, crash := range slices.Backward(crashes) {
		copy(h.Events[crash.Index+n+1:], h.Events[crash.Index:end])
		h.Events[crash.Index+n], end = crash, crash.Index
	}
	return nil
}

// nameOf returns the name that the history file gives to a process.
func (h *History) nameOf(process int) string {
	if name, ok := h.Clients[process]; ok {
		return strconv.Quote(name)
	}
	return strconv.Itoa(process)
}
