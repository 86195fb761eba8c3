package history

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"time"
)

// historyBuilder collects the events of a file and builds a history from them.
// historyBuilder fills in fields that events may omit, and determines the
// order.
type historyBuilder struct {
	events []Event
	values valueStore
	// keys has, for each event, the number of its field "key" in keyTexts. keys is nil
	// until an event has this field. The number 0 means that it is missing.
	keys       []int32
	keyTexts   []string
	keyNumbers map[string]int32
	// These are the indexes of events that lack a time, a name or a process.
	untimed, unnamed, unowned []int
	indexed                   int // how many events have an index
	unknownFields
	spelling
	clients    clientNames
	noArgument map[string]int32 // see History.NoArgument
	answers    map[string]int32 // see History.Answers
	names      *fieldNames      // what the names of the fields mean; nil if they are capstan's own
	// first, if set, gets the fields of the first record. The other records are not
	// read.
	first map[string]json.RawMessage
	clock clock // how the times are written; empty until an event has a time
	// faults counts the faults that capstan attach printed. attached is the line of one.
	faults   int
	attached int32
	// ended says, for each line, whether it has a whole call with an end.
	ended  []bool
	halves [2]record // memory for the events of a whole call
	// missingKeys is true if some call failed because its key did not exist.
	missingKeys bool
	// stream, if set, gets the events in place of the field events.
	stream *stream
	progress
}

// decoder returns a decoder for the records of the file.
func (s *historyBuilder) decoder(ignore ignoredFields) *decoder {
	return &decoder{spelling: s.spelling, ignore: ignore, names: s.names, first: s.first, clients: &s.clients}
}

func (s *historyBuilder) add(r *record) error {
	switch {
	case r.fault != nil && s.first != nil: // its fields say nothing about those of the operations
		return nil
	case r.fault != nil:
		return s.addFault(r.Line, r.fault)
	case len(s.first) > 0:
		return io.EOF
	}
	if r.call != nil {
		return s.addCall(r)
	}
	if err := s.checkRecord(r); err != nil {
		return err
	}
	if r.Kind == Fail && foundNoKey(&r.Event) {
		s.missingKeys = true
	}
	if s.stream != nil && s.missingKeys {
		return errNoStream
	}
	if s.stream != nil {
		return s.pass(r)
	}
	if len(s.events) == cap(s.events) || len(s.events)%checkEvery == 0 {
		if err := s.makeRoom(r); err != nil {
			return err
		}
	}
	n := len(s.events)
	if r.has&fieldIndex != 0 {
		s.indexed++
	} else {
		r.Index = n
	}
	if r.has&fieldTime == 0 {
		s.untimed = append(s.untimed, n)
	} else if r.clock == attached {
		s.attached = r.Line
	} else if written := cmp.Or(r.clock, numbers); s.clock == "" {
		s.clock = written
	} else if s.clock != written {
		return unclearError(&r.Event, "time: the times in this line are %s, but those in earlier lines are %s; want the same form in all lines", written, s.clock)
	}
	if r.has&fieldF == 0 {
		s.unnamed = append(s.unnamed, n)
	}
	if r.has&fieldProcess == 0 {
		s.unowned = append(s.unowned, n)
	}
	if r.key != nil && s.keys == nil {
		s.keys, s.keyTexts, s.keyNumbers = make([]int32, n, cap(s.events)), []string{""}, map[string]int32{"": 0}
	}
	if s.keys != nil {
		s.keys = append(s.keys, s.keyNumber(r.key))
	}
	if r.Kind == Invoke && r.Process != Nemesis && r.seen&fieldValue == 0 && !hasName(s.noArgument, r.F) {
		if s.noArgument == nil {
			s.noArgument = map[string]int32{}
		}
		s.noArgument[r.F] = r.Line
	}
	s.events = append(s.events, r.Event)
	s.events[n].Value = s.values.keep(r.Value)
	return nil
}

func hasName(lines map[string]int32, f string) bool {
	_, known := lines[f]
	return known
}

func (s *historyBuilder) keyNumber(key json.RawMessage) int32 {
	n, known := s.keyNumbers[string(key)]
	if !known {
		n = int32(len(s.keyTexts))
		s.keyTexts = append(s.keyTexts, string(key))
		s.keyNumbers[s.keyTexts[n]] = n
	}
	return n
}

// build returns a history of the events that were read before the error `err`.
// If the whole file was read, `err` is nil.
func (s *historyBuilder) build(err error) (*History, error) {
	if p, ok := err.(*ParseError); ok && (p.Unclear || s.names.describeCalls() && !p.Truncated) {
		return &History{}, err
	}
	h := &History{Events: s.events, Cut: err != nil, NoArgument: s.noArgument, Answers: s.answers}
	if s.attached > 0 && s.clock == localDates {
		return &History{}, &ParseError{Line: int(s.attached), Unclear: true, Msg: "this fault has a time zone, but the times of the operations have none; want a time zone in all lines"}
	}
	s.assignProcesses(h)
	if bad := cmp.Or(s.assignNames(h), s.applyKeys(h)); bad != nil {
		return &History{}, bad
	}
	if bad := s.sortEvents(h); bad != nil {
		return &History{}, bad
	}
	if (h.Sorted != "" || s.names.describeCalls()) && h.Cut {
		const anywhere = "; the events before that are not sorted, so it is unknown which ones are missing"
		if p, ok := err.(*ParseError); ok {
			p.Msg += anywhere
			return &History{}, p
		}
		return &History{}, fmt.Errorf("%w%s", err, anywhere)
	}
	if s.missingKeys {
		answerMissingKeys(h)
	}
	s.assignTimes(h)
	h.renumber()
	return h, err
}

// assignProcesses gives numbers to processes that have a name. Events without a
// process are treated as calls of one unnamed process. In a history of
// completions only, it is unknown who made which call, so each call gets its
// own process.
func (s *historyBuilder) assignProcesses(h *History) {
	if len(s.unowned)+len(s.clients.names) == 0 {
		return
	}
	h.Unowned = len(s.unowned) > 0
	used := map[int]bool{}
	for i, next := 0, 0; i < len(h.Events); i++ {
		if next < len(s.unowned) && s.unowned[next] == i {
			next++
			continue
		}
		if p := h.Events[i].Process; p >= 0 {
			used[p] = true
		}
	}
	free := 0
	take := func() int {
		for used[free] {
			free++
		}
		used[free] = true
		return free
	}
	s.numberClients(h, take)
	each, process := CompletionOnly(h), 0
	for i, at := range s.unowned {
		if i == 0 || each {
			process = take()
		}
		h.Events[at].Process = process
	}
}

// numberClients gives each client with a name an unused number from `free`.
func (s *historyBuilder) numberClients(h *History, free func() int) {
	if len(s.clients.names) == 0 {
		return
	}
	h.Clients = map[int]string{}
	numbers := make([]int, len(s.clients.names))
	for i, name := range s.clients.names {
		numbers[i] = free()
		h.Clients[numbers[i]] = name
	}
	for i := range h.Events {
		if e := &h.Events[i]; e.Process < Nemesis {
			e.Process = numbers[-2-e.Process]
		}
	}
}

// assignNames sets the name of the operation, F, for events that have none. A
// completion gets the F of its invocation. If the value is a list of
// micro-operations, F is "txn".
func (s *historyBuilder) assignNames(h *History) error {
	if len(s.unnamed) == 0 {
		return nil
	}
	open := map[int]string{} // by process
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process == Nemesis && e.F != "" {
			continue
		}
		if e.F == "" && e.Kind != Invoke {
			e.F = open[e.Process]
		}
		if e.F == "" && mayBeTransaction(e) {
			e.F = "txn"
		}
		if e.F == "" {
			return unclearError(e, `f: missing, want the operation's name, e.g. "read"`)
		}
		delete(open, e.Process)
		if e.Kind == Invoke {
			open[e.Process] = e.F
		}
	}
	return nil
}

func mayBeTransaction(e *Event) bool {
	return isSteps(e.Value) || isNull(e.Value) && (e.Kind == Fail || e.Kind == Info)
}

// applyKeys moves the field "key" into the values, as [key, value]. Jepsen
// writes keys in this way. A completion may omit the key that its invocation
// has.
func (s *historyBuilder) applyKeys(h *History) error {
	if s.keys == nil {
		return nil
	}
	type opened struct{ key, line int32 }
	var open byProcess[opened]
	var pair []byte
	h.HasKeys = true
	twice := s.valuesHaveKey(h)
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process == Nemesis {
			continue
		}
		key, inv := s.keys[i], open.of(e.Process)
		switch {
		case e.Kind == Invoke:
		case key == 0:
			key = inv.key
		case inv.key != 0 && key != inv.key:
			return unclearError(e, "key: %.60s, but line %d invoked this operation on %.60s", s.keyTexts[key], inv.line, s.keyTexts[inv.key])
		}
		if key == 0 {
			return unclearError(e, "key: missing, but other operations have it")
		}
		*inv = (opened{})
		if e.Kind == Invoke {
			*inv = opened{key, e.Line}
		}
		if _, _, has := SplitPair(e.Value); !twice || !has {
			pair = append(append(append(pair[:0], '['), s.keyTexts[key]...), ',')
			pair = append(append(pair, e.Value...), ']')
			e.Value = s.values.keep(pair)
		}
	}
	return nil
}

// valuesHaveKey returns true if the values already contain the key.
func (s *historyBuilder) valuesHaveKey(h *History) bool {
	some := false
	for i := range h.Events {
		if s.keys[i] == 0 || isNull(h.Events[i].Value) {
			continue
		}
		key, _, pair := SplitPair(h.Events[i].Value)
		if !pair || string(key) != s.keyTexts[s.keys[i]] {
			return false
		}
		some = true
	}
	return some
}

func unclearError(e *Event, format string, args ...any) error {
	return &ParseError{Line: int(e.Line), Msg: fmt.Sprintf(format, args...), Unclear: true}
}

// sortEvents puts the events in order: by their indexes, if every event has its
// own. Otherwise, the events stay in the order of the file, unless the times go
// backwards. Then the file was merged from several files, and sortEvents sorts
// the events by time.
func (s *historyBuilder) sortEvents(h *History) error {
	if s.names.describeCalls() {
		return s.sortCalls(h)
	}
	for _, i := range s.untimed {
		if i > 0 {
			h.Events[i].Time = h.Events[i-1].Time
		}
	}
	if s.indexed == len(h.Events) {
		if isAscending(h.Events) {
			return nil
		}
		if order := orderBy(h.Events, func(e *Event) int64 { return int64(e.Index) }); !hasTies(order) {
			rearrange(h.Events, order)
			h.Sorted = "indexes"
			return nil
		}
	}
	if isChronological(h.Events) {
		return nil
	}
	for _, i := range s.untimed {
		if e := &h.Events[i]; e.Process != Nemesis {
			return unclearError(e, "time: missing, but the times of other lines go back, so the order is unknown; want a time or an index in every line")
		}
	}
	if err := h.sortByTimes(); err != nil {
		return err
	}
	return s.checkClock(h)
}

// checkClock returns an error if the sorted times cannot have one unit and come
// from one clock. Then there is a gap that no test has: more than a year, or from
// a time to about a thousand or a million times this time.
func (s *historyBuilder) checkClock(h *History) error {
	const year, since1970 = 365 * 24 * time.Hour, 1e9 // in seconds, since 2001
	for i := 1; i < len(h.Events); i++ {
		a, b := h.Events[i-1].Time, h.Events[i].Time
		if b-a < since1970 {
			continue
		}
		ratio := float64(b) / max(float64(a), 1)
		thousands := math.Round(math.Log10(ratio) / 3)
		alike := s.clock == numbers && a >= since1970 && thousands > 0 && math.Abs(ratio/math.Pow(1000, thousands)-1) < 0.01
		if before := &h.Events[i-1]; (b-a > year || alike) && (a > 0 || before.Process != Nemesis) {
			field := "time"
			if s.names.describeCalls() {
				field = "start or end"
			}
			return unclearError(&h.Events[i], "%s: it is %d ns, but %d ns in line %d, so the two lines have different units or clocks; want one clock, and one unit or a unit in the field's name, like start_ms", field, b, a, before.Line)
		}
	}
	return nil
}

// sortByTimes sorts the events by their times. If a call begins at the time
// when another call ends, both count as concurrent, so the invocation comes
// first.
func (h *History) sortByTimes() error {
	h.Sorted = "times"
	if err := h.sortWithTies(); err != nil {
		return err
	}
	open := map[int]bool{}
	only := CompletionOnly(h)
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process != Nemesis && !only && open[e.Process] == (e.Kind == Invoke) {
			return unclearError(e, "time: sorted by time, the operations of process %d overlap or end before they begin; want an index in every line, or a separate process for each client", e.Process)
		}
		open[e.Process] = e.Kind == Invoke
	}
	return nil
}

func (h *History) sortWithTies() error {
	sortByTime(h.Events)
	for i := 0; i < len(h.Events); {
		end := i + 1
		for end < len(h.Events) && h.Events[end].Time == h.Events[i].Time {
			end++
		}
		if end > i+1 {
			if err := invocationsFirst(h.Events[i:end]); err != nil {
				return err
			}
		}
		i = end
	}
	return nil
}

// invocationsFirst sorts events with equal times: invocations come first, but
// the events of each process keep their order.
func invocationsFirst(events []Event) error {
	var first, last []Event
	ended := map[int]bool{}
	var again *Event // an invocation that follows a completion of the same process
	for i := range events {
		e := &events[i]
		switch {
		case e.Process == Nemesis || e.Kind == Invoke && !ended[e.Process]:
			first = append(first, *e)
			continue
		case e.Kind != Invoke:
			ended[e.Process] = true
		case again != nil && again.Process != e.Process:
			return unclearError(e, "time: the same as in line %d, and both processes also end an operation at that time, so the order is unknown; want more precise times, or events with an index", again.Line)
		default:
			again = e
		}
		last = append(last, *e)
	}
	if again != nil { // the events of this process come first, so that its new operation overlaps those that end now
		process := again.Process
		others := func(e Event) bool { return e.Process != process }
		last = slices.Concat(slices.DeleteFunc(slices.Clone(last), others), slices.DeleteFunc(last, func(e Event) bool { return !others(e) }))
	}
	copy(events, append(first, last...))
	return nil
}

// assignTimes makes sure that times never decrease. In a history without times,
// each event gets its position as its time. Dates become times since the first
// event.
func (s *historyBuilder) assignTimes(h *History) {
	timeless := len(s.untimed) == len(h.Events)
	if len(h.Events) > 0 && s.clock != numbers {
		first := h.Events[0].Time
		h.Start += first
		for i := range h.Events {
			h.Events[i].Time -= first
		}
	}
	for i := range h.Events {
		switch e := &h.Events[i]; {
		case timeless:
			e.Time = time.Duration(i)
		case i > 0:
			e.Time = max(e.Time, h.Events[i-1].Time)
		}
	}
}

// isAscending returns true if each event has its own index, and the indexes
// ascend.
func isAscending(events []Event) bool {
	for i := 1; i < len(events); i++ {
		if events[i-1].Index >= events[i].Index {
			return false
		}
	}
	return true
}

// renumber gives the events new indexes, unless the old indexes already ascend
// and are not too large.
func (h *History) renumber() {
	if n := len(h.Events); isAscending(h.Events) && (n == 0 || h.Events[n-1].Index <= math.MaxInt32) {
		return
	}
	for i := range h.Events {
		h.Events[i].Index = i
	}
}
