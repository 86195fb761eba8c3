package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// record is one event of a file. record also tells which fields the event has
// in the file. Its values refer to memory that the next record overwrites.
type record struct {
	Event
	seen  field           // the fields that the event has in the file
	has   field           // the fields that are not null
	key   json.RawMessage // the value of the field "key"
	call  *callRecord     // set only if the record describes a whole call
	fault *attachedFault  // set only if the record is a line of capstan attach
	clock clock           // how the time is written; empty if it is a number or missing
	odd   bool            // the value may differ from the form that Canonical writes
	// journaled is true if the line has the form that the journal writes. Capstan reads
	// whatever it has recorded itself.
	journaled bool
	// unknown holds the unrecognized fields: their names and values,
	// alternately.
	unknown []string
}

// field is a set of recognized fields.
type field uint16

const (
	fieldIndex field = 1 << iota
	fieldTime
	fieldDue
	fieldProcess
	fieldType
	fieldF
	fieldNode
	fieldKey
	fieldValue
	fieldRefusal
	fieldError
)

// fieldOf returns the field with this name, or 0.
func fieldOf(name string) field {
	names := []string{"index", "time", "due", "process", "type", "f", "node", "key", "value", "refusal", "error"}
	if at := slices.Index(names, name); at >= 0 {
		return 1 << at
	}
	return 0
}

// isNote returns true if a field is only a note for people: a remark, a detail
// about errors and places, or a field of Jepsen that capstan does not read.
// Some fields are only notes if the event also has another field, because they
// repeat it. isNote returns this other field as `beside`. Case, hyphens,
// underscores and question marks in the name do not matter.
func isNote(name string) (_ bool, beside field) {
	if name == "" || strings.IndexByte("_$#/", name[0]) >= 0 {
		return true, 0
	}
	if field, _, _ := timeField(name); field == "duration" {
		return true, 0
	}
	switch foldName(name) {
	case "clockoffsets", "final", "endprocess", "txntype", "operationtype", "isolationseen", "rebalancelog", "position", "link", // fields of Jepsen
		"pollms",
		"exception", "exceptions", "err", "errors", "message", "msg", "reason", "cause", "stack", "stacktrace", "trace", "warning", "warnings",
		"debug", "log", "logs", "meta", "metadata", "sql", "query", "statement", "attempt", "attempts", "retry", "retries",
		"note", "notes", "comment", "comments", "remark", "remarks", "description",
		"txnid", "txid", "requestid", "traceid", "spanid",
		"host", "hostname", "ip", "port", "endpoint", "targetnode":
		return true, 0
	case "timestamp", "ts", "date", "walltime", "clock", "start", "starttime", "end", "endtime", "opindex", "opid", "eventid", "seq":
		return true, fieldTime
	case "thread", "threadid", "threadname", "processname", "worker":
		return true, fieldProcess
	}
	return false, 0
}

// Harmless returns true if a field is only a note for people, whatever its
// value is, and whatever other fields there are.
func Harmless(name string) bool {
	ok, beside := isNote(name)
	return ok && beside == 0
}

// setField stores one field in the record.
func (d *decoder) setField(r *record, m *member) (err error) {
	if !m.resolved {
		d.resolve(m.column)
	}
	v, f := m.value, m.f
	if r.call != nil && m.field != "" {
		if done, err := d.setCallField(r, m); done {
			return err
		}
	}
	switch {
	case f == 0:
		return d.setOther(r, m)
	case r.seen&f != 0:
		return errors.New("the operation has it twice")
	}
	r.seen |= f
	if isNull(v) {
		return nil
	}
	r.has |= f
	switch f {
	case fieldIndex:
		r.Index = int(m.natural)
		if m.natural < 0 {
			r.Index, err = parsePosition(r, f, v)
		}
	case fieldTime:
		var n int
		if m.natural >= 0 && (d.names == nil || !d.names.seconds) {
			n = int(m.natural)
		} else if t, clock, ok := parseDate(plainText(v)); ok {
			n, r.clock = int(t.UnixNano()), clock
		} else if d.names != nil && d.names.seconds {
			var at moment
			at, err = parseMoment(v, time.Second, false)
			n = int(at.ns)
		} else {
			n, err = parsePosition(r, f, v)
		}
		r.Time = time.Duration(n)
	case fieldDue:
		var n int64
		n, err = parseNatural(v)
		r.Due = time.Duration(n)
	case fieldProcess:
		r.Process = int(m.natural)
		if m.natural < 0 || m.natural > math.MaxInt32 {
			r.Process, err = d.parseProcess(m)
		}
	case fieldType:
		r.Kind, err = d.parseKind(v)
	case fieldF:
		r.F, err = d.textOf(m, ":")
		if r.F == "" {
			r.has &^= f
		}
		if len(d.rename) > 0 {
			if other, known := d.rename[r.F]; known {
				r.F = other
			}
		}
	case fieldNode:
		r.Node, err = d.textOf(m, "")
	case fieldRefusal:
		var name string
		var known bool
		name, err = d.decodeText(v, ":")
		if err == nil {
			r.Refusal, known = refusalOf(name)
			if !known {
				err = fmt.Errorf("got %.40q, want %s", name, strings.Join(refusals[1:], ", "))
			}
		}
	case fieldError:
		r.Err, _ = d.textOf(m, "") // if the text is broken, the readable part is good enough for a note
	case fieldKey:
		r.key, err = d.canonical(v, m.odd)
	case fieldValue:
		r.Value, r.odd = v, m.odd
	}
	return err
}

// setOther handles a field that is not a part of the event.
func (d *decoder) setOther(r *record, m *member) error {
	switch {
	case m.ignored:
	case d.first != nil:
		d.first[m.name] = bytes.Clone(m.value)
	case m.name == "capstan":
		return checkVersion(m.value)
	case isFinalField(m.name):
		r.Final = string(m.value) == "true"
	case m.name == "sql" && m.value[0] == '"':
		r.SQL, _ = d.textOf(m, "") // the readable part is good enough for a note
	case !m.harmless, m.name == rebalanceLog: // notes that depend on other fields are checked later
		r.unknown = append(r.unknown, m.name, string(m.value))
	}
	return nil
}

func (d *decoder) parseKind(v json.RawMessage) (Kind, error) {
	switch string(v) {
	case `"invoke"`:
		return Invoke, nil
	case `"ok"`:
		return OK, nil
	}
	name, err := d.decodeText(v, ":")
	kind, known := kindOf(strings.ToLower(name))
	if err == nil && !known {
		err = kind.UnmarshalText([]byte(name))
	}
	return kind, err
}

// finishRecord checks a record after all its fields were set.
func (d *decoder) finishRecord(r *record) (name string, err error) {
	if d.first != nil {
		return "", nil
	}
	if r.call == nil && r.has&fieldType == 0 {
		for i := 0; i < len(r.unknown); i += 2 {
			if strings.HasPrefix(r.unknown[i], "'") {
				return strings.TrimSuffix(r.unknown[i], ":"), errors.New("the name has single quotes, as Python prints it; want JSON, which json.dumps writes")
			}
			if strings.HasPrefix(r.unknown[i+1], "[{") {
				return r.unknown[i], fmt.Errorf("the records are in this field; want a file with only this list, which `jq .%s` prints", r.unknown[i])
			}
		}
		return "type", errors.New("missing, want invoke, ok, fail or info; a record of a whole call needs two times, for example in the fields start and end")
	}
	if r.Kind == Fail && r.Refusal == OtherRefusal {
		r.Refusal = refusalIn(&r.Event)
	}
	if r.Refusal != OtherRefusal && r.Kind != Fail && !r.journaled {
		return "refusal", fmt.Errorf("the operation is %s, but only failed operations have a refusal", r.Kind)
	}
	if r.Value == nil {
		r.Value = jsonNull
	} else if r.Process != Nemesis && (r.odd || d.textNumbers || r.Value[0] == '"' && !r.journaled) {
		r.Value, err = d.canonical(r.Value, r.odd)
		if err != nil {
			return "value", err
		}
	}
	if len(r.unknown) > 0 {
		r.readKafkaFields()
	}
	if r.call != nil {
		if d.names.inInput {
			r.dropZeros()
		}
		return r.finishCall(d.names)
	}
	return "", nil
}

func refusalOf(name string) (Refusal, bool) {
	at := slices.Index(refusals[:], name)
	return Refusal(max(at, 0)), at > 0
}

// refusalIn returns the reason that an error tells. Histories of the first version and of
// Maelstrom have the reason only in the text of the error.
func refusalIn(e *Event) Refusal {
	switch {
	case strings.HasPrefix(e.Err, ErrUnmet.Error()), foundOtherValue(e):
		return Unmet
	case strings.HasPrefix(e.Err, ErrNotOffered.Error()):
		return NotOffered
	}
	return OtherRefusal
}

// parsePosition reads an index or a time. Jepsen writes -1 if there is none.
func parsePosition(r *record, f field, v json.RawMessage) (int, error) {
	if string(v) == "-1" {
		r.has &^= f
		return 0, nil
	}
	n, err := parseNatural(v)
	if err != nil && f == fieldTime {
		err = fmt.Errorf("%w of nanoseconds, or a date and time, like 2026-12-20T09:30:00.123456Z", err)
	}
	return int(n), err
}

// unknownFields checks the fields that capstan does not recognize. If a field
// has the same value in all operations, it can be ignored. If the values of a
// field differ, the field could change the meaning of the operations. For
// example, such a field could name an object, a session, a level or a result.
// Only invocations and acknowledgements are checked. In failed and crashed
// operations, such a field usually gives the reason.
type unknownFields struct {
	fields map[string]*unknownField
	events [2]int // the number of invocations and acknowledgements so far
}

type unknownField struct {
	of [2]struct {
		value  string
		line   int32
		events int // how many events had this field
	}
}

// checkRecord compares the unknown fields of an event with those of the earlier
// events. checkRecord returns an error if only some of these events have an
// unknown field, or if the values of the field differ.
func (s *unknownFields) checkRecord(r *record) error {
	if r.Process == Nemesis || r.Kind != Invoke && r.Kind != OK {
		return nil
	}
	kind := 0
	if r.Kind == OK {
		kind = 1
	}
	before := s.events[kind]
	s.events[kind]++
	if len(r.unknown) == 0 && len(s.fields) == 0 {
		return nil
	}
	if s.fields == nil {
		s.fields = map[string]*unknownField{}
	}
	for i := 0; i < len(r.unknown); i += 2 {
		name, v := r.unknown[i], r.unknown[i+1]
		if _, beside := isNote(name); r.has&beside != 0 {
			continue
		}
		if s.fields[name] == nil {
			s.fields[name] = &unknownField{}
		}
		x := &s.fields[name].of[kind]
		switch {
		case x.events < before:
			return unknownFieldError(r, name, fmt.Sprintf("%.40s here, and missing in other operations", v))
		case before > 0 && x.value != v:
			return unknownFieldError(r, name, fmt.Sprintf("%.40s here, and %.40s in line %d", v, x.value, x.line))
		}
		x.value, x.line = v, r.Line
		x.events++
	}
	for _, name := range slices.Sorted(maps.Keys(s.fields)) {
		if x := s.fields[name].of[kind]; x.events > 0 && x.events <= before {
			return unknownFieldError(r, name, fmt.Sprintf("missing here, and %.40s in line %d", x.value, x.line))
		}
	}
	return nil
}

// likelyField returns the recognized field that the user probably meant by an
// unknown name. likelyField returns "" if there is none.
func likelyField(name string) string {
	for field, others := range map[string][]string{
		"process": {"client", "session", "thread", "worker", "proc", "pid", "user"},
		"f":       {"op", "operation", "action", "method", "func", "function", "cmd", "command"},
		"key":     {"k", "register", "table", "object", "row"},
		"value":   {"result", "output", "ret", "returned", "response", "v", "val", "arg", "args", "input"},
		"time":    {"ts", "timestamp"},
	} {
		if slices.Contains(others, strings.ToLower(name)) {
			return field
		}
	}
	return ""
}

func unknownFieldError(r *record, name, differs string) error {
	if field := likelyField(name); field != "" {
		return &ParseError{Line: int(r.Line), Msg: fmt.Sprintf("%s: %s: the field is unknown and may matter; if it is the %s, rename it, else use --ignore %s", name, differs, field, name), Unclear: true}
	}
	if slices.Contains([]string{"old", "new", "expected", "expect"}, foldName(name)) {
		return &ParseError{Line: int(r.Line), Msg: fmt.Sprintf("%s: %s: the field is unknown; a cas has the value [old, new]", name, differs), Unclear: true}
	}
	return &ParseError{Line: int(r.Line), Msg: fmt.Sprintf("%s: %s: the field is unknown and may matter; put it into key or value, or use --ignore %s", name, differs, name), Unclear: true}
}

// parseNatural reads a natural number. parseNatural also accepts 1e9 and "12".
func parseNatural(raw json.RawMessage) (int64, error) {
	if n := naturalOf(raw); n >= 0 {
		return n, nil
	}
	exact := json.RawMessage(plainText(raw))
	if len(exact) > 0 {
		if end, ok := skipNumber(exact, 0); ok && end == len(exact) {
			exact = appendNumber(nil, exact)
		}
	}
	n, err := strconv.ParseInt(string(exact), 10, 64)
	switch {
	case errors.Is(err, strconv.ErrRange) || n > 1<<62:
		return 0, fmt.Errorf("got %.40s, want a number below 2^62", raw)
	case err != nil:
		return 0, fmt.Errorf("got %.40s, want a whole number", raw)
	case n < 0:
		return 0, fmt.Errorf("got %.40s, want a number that is not negative", raw)
	}
	return n, nil
}

// parseProcess reads the number of a process. A name, or a number that is too
// large, gets a provisional number.
func (d *decoder) parseProcess(m *member) (int, error) {
	var name string
	raw := m.value
	if raw[0] == '"' {
		text, err := d.textOf(m, ":")
		if err != nil || text == "nemesis" {
			return Nemesis, err
		}
		if d.clients != nil && d.clients.numbers[text] != 0 {
			return d.clients.numbers[text], nil
		}
		name = text
	} else if isNumber(raw) {
		name = string(appendNumber(nil, raw))
	}
	if n, err := strconv.ParseInt(name, 10, 32); err == nil && n >= 0 && strconv.Itoa(int(n)) == name {
		return int(n), nil
	}
	negative := strings.HasPrefix(name, "-") && isNumber([]byte(name)) && !(d.names.describeCalls() && d.names.callAndReturn)
	if fraction := raw[0] != '"' && strings.ContainsAny(name, ".e"); name == "" || negative || fraction || d.clients == nil {
		return 0, fmt.Errorf(`got %.40s, want a name, a number that is not negative, or "nemesis"`, raw)
	}
	return d.clients.numberOf(name), nil
}

// clientNames contains the processes that have a name, not a number. Until the
// end of the file is read, these processes have the numbers -2, -3, and so on.
type clientNames struct {
	names   []string
	numbers map[string]int
}

func (c *clientNames) numberOf(name string) int {
	n, known := c.numbers[name]
	if !known {
		if c.numbers == nil {
			c.numbers = map[string]int{}
		}
		n = -2 - len(c.names)
		c.numbers[name] = n
		c.names = append(c.names, name)
	}
	return n
}

func isNumber(b []byte) bool {
	if len(b) == 0 {
		return false
	}
	end, ok := skipNumber(b, 0)
	return ok && end == len(b)
}
