package operations

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// Form describes the operations of a model by a text, for example "write v,
// read {v}". Each operation has its name, then its argument, and then its
// answer in braces:
//
//	v any value, e any value but null, n a number, s a text, k a key (no list, no map)
//	_ a value that the model ignores, or none; all calls must have the same
//	[k v] a pair, [v ...] a list, {{k v}} a map as the answer, numbers a map
//	or a list
//	v? a value that may be missing
//
// If nothing follows the name, the operation has no argument. If there are no
// braces, the operation has no answer: its completion can only repeat the
// argument, or confirm that the operation happened. {any} is an answer of any
// form, and {flag} is true or false, or missing.
//
// Names in brackets are micro-operations, which are the steps of transactions:
// "[append k v], [r k {v}]". Transactions may have any name.
//
// Some operations are marked with "!", for example "!cas". A history of the
// model must have at least one of the marked operations. The answer of this
// operation must have the right shape.
//
// "delete as write" means that a delete is changed to a write of null before
// the history is checked.
type Form []Entry

// Entry is one operation of a form.
type Entry struct {
	Name          string
	step, needed  bool
	asked, answer string
	optional      bool   // the argument may be missing
	writtenAs     string // the operation by which Rewrite replaces it, or ""
}

// These answers may have any shape, or be missing.
const (
	anything = "any"
	flag     = "flag"
	maybe    = "n?" // a number, or no answer
)

// These words describe arguments, see Form.
const (
	element = "e"
	ignored = "_"
)

// needsAnswer reports whether a call of this operation must have an answer.
func (e *Entry) needsAnswer() bool {
	return e.answer != "" && e.answer != anything && e.answer != flag && e.answer != maybe
}

// Parse reads the text that describes the operations of a model.
func Parse(text string) Form {
	var f Form
	for len(text) > 0 {
		end, depth := 0, 0
		for end < len(text) && (depth > 0 || text[end] != ',') {
			switch text[end] {
			case '[', '{':
				depth++
			case ']', '}':
				depth--
			}
			end++
		}
		f = append(f, parseEntry(strings.TrimSpace(text[:end])))
		text = text[min(end+1, len(text)):]
	}
	return f
}

func parseEntry(text string) Entry {
	var e Entry
	text, e.writtenAs, _ = strings.Cut(text, " as ")
	text, e.needed = strings.CutPrefix(text, "!")
	if strings.HasPrefix(text, "[") {
		e.step = true
		text = strings.TrimSuffix(text[1:], "]")
	}
	e.Name, text, _ = strings.Cut(text, " ")
	if e.step { // skip the key
		_, text, _ = strings.Cut(text, " ")
	}
	if strings.HasPrefix(text, "{") && strings.HasSuffix(text, "}") && !strings.Contains(text, " {") {
		e.answer = text[1 : len(text)-1]
		return e
	}
	e.asked, text, _ = strings.Cut(text, " {")
	e.answer = strings.TrimSuffix(text, "}")
	e.asked, e.optional = strings.CutSuffix(e.asked, "?")
	e.optional = e.optional || e.asked == ignored
	return e
}

// shapesOf returns the shapes that a word of a form stands for.
func shapesOf(word string) Shape {
	switch {
	case word == "n", word == maybe:
		return Number | Null
	case word == "s":
		return Text | Null
	case word == "k":
		return scalar
	case word == "key": // the key alone, or [k nil]
		return scalar | Pair
	case word == "numbers": // one number for each key, in a map or a list
		return Map | Pair | List | Null
	case strings.HasPrefix(word, "{"):
		return Map | Null
	case strings.HasPrefix(word, "[") && strings.HasSuffix(word, "...]"):
		return Pair | List | Null
	case strings.HasPrefix(word, "["):
		return Pair
	}
	return anyShape | Null
}

// listSynonyms returns groups of names. The names in a group mean the same
// operation.
func listSynonyms() [][]string {
	return [][]string{
		{"write", "put", "set", "store"},
		{"read", "get"},
		{"delete", "del", "remove"},
		{"cas", "compare-and-set", "compare-and-swap"},
		{"acquire", "lock"},
		{"release", "unlock"},
		{"inc", "incr", "increment", "incrby"},
		{"dec", "decr", "decrement", "decrby"},
	}
}

// foldName removes capital letters and separators from a name, so that
// "compare-and-set" and "compareAndSet" are equal.
func foldName(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '-' || r == '_' || r == ' ' {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// entryFor returns the entry of the form for an operation. entryFor returns nil
// if the form has neither the name of the operation nor a synonym of it.
func (f Form) entryFor(name string, step bool) *Entry {
	names := []string{name}
	if !step {
		alike := func(other string) bool { return foldName(other) == foldName(name) }
		if at := slices.IndexFunc(listSynonyms(), func(same []string) bool { return slices.ContainsFunc(same, alike) }); at >= 0 {
			names = append(names, listSynonyms()[at]...)
		}
	}
	for _, n := range names {
		same := func(e Entry) bool { return e.step == step && (e.Name == n || !step && foldName(e.Name) == foldName(n)) }
		if at := slices.IndexFunc(f, same); at >= 0 {
			return &f[at]
		}
	}
	return nil
}

func (f Form) transactional() bool {
	return slices.ContainsFunc(f, func(e Entry) bool { return e.step })
}

// acceptsOp reports whether the form has an operation. If the form describes
// transactions, the operation may also be a transaction.
func (f Form) acceptsOp(o *Seen) bool {
	return f.entryFor(o.Name, false) != nil || f.transactional() && (o.Args|o.Answers)&^(Steps|Null) == 0
}

// Unknown returns the first operation of a history that the form does not have,
// or nil.
func (f Form) Unknown(s *Survey) *Seen {
	for _, o := range s.Ops {
		if !f.acceptsOp(o) {
			return o
		}
	}
	if f.transactional() {
		for _, o := range s.Steps {
			if f.entryFor(o.Name, true) == nil {
				return o
			}
		}
	}
	return nil
}

// MissingArgument returns an invocation that has no value although its
// operation needs one. If there is no such invocation, MissingArgument returns
// nil. The answer of an operation can have its element, so Rewrite looks at elements.
func (f Form) MissingArgument(h *history.History) *history.Event {
	for _, name := range slices.Sorted(maps.Keys(h.NoArgument)) {
		entry := f.entryFor(name, false)
		if entry == nil || entry.asked == "" || entry.asked == element || entry.optional {
			continue
		}
		at := slices.IndexFunc(h.Events, func(e history.Event) bool { return e.Line == h.NoArgument[name] && e.Kind == history.Invoke })
		return &h.Events[max(at, 0)]
	}
	return nil
}

// Fits reports whether a history may belong to the model. The form must have
// all operations of the history, and the values of these operations must have
// the right shapes. If the form marks operations with "!", the history must
// have one of the marked operations.
func (f Form) Fits(s *Survey) bool {
	needs := slices.ContainsFunc(f, func(e Entry) bool { return e.needed })
	for _, o := range s.allOps() {
		e := f.entryFor(o.Name, o.Step)
		if e != nil && e.needed && (!e.needsAnswer() || o.Answers&shapesOf(e.answer)&^Null != 0) {
			needs = false
		}
	}
	return !needs && (f.fitsShapes(s, false) || f.fitsWithKeys(s))
}

// fitsShapes reports whether the form has all operations of the history, and
// whether their values have the right shapes. If an operation has no argument,
// some tools write the answer into its invocation. fitsShapes accepts this
// unless `strict` is true.
func (f Form) fitsShapes(s *Survey, strict bool) bool {
	if f.Unknown(s) != nil || (len(s.Steps) > 0) != f.transactional() {
		return false
	}
	given := f.givenShapes(s)
	for _, o := range s.allOps() {
		e := f.entryFor(o.Name, o.Step)
		if e == nil {
			continue
		}
		asked, answer := Null, anyShape|Null
		if e.asked != "" || e.step {
			asked = shapesOf(e.asked)
		}
		if e.answer != "" {
			answer = shapesOf(e.answer) | Null
		}
		if e.answer == "v" && given != 0 {
			answer = given | Null
		}
		seen := o.Asked
		if strict {
			seen = o.Args
		}
		if seen&^asked != 0 || asked&Null == 0 && o.Args&asked == 0 || o.Answers&^answer != 0 {
			return false
		}
	}
	return true
}

// fitsWithKeys reports whether the history fits a changed form, in which each
// operation also has an independent key. For example, the history has "put [k
// v], get k {v}", and the form is "put v, get {v}".
func (f Form) fitsWithKeys(s *Survey) bool {
	if f.transactional() || f.fitsShapes(s, true) || !slices.ContainsFunc(s.Ops, func(o *Seen) bool { return o.Args == Pair }) {
		return false
	}
	for _, o := range s.Ops { // the argument of a cas with a key is [k [old new]]
		if e := f.entryFor(o.Name, false); e != nil && e.asked == "[v v]" && o.First != nil {
			if _, v, _ := history.SplitPair(o.First.Value); ShapeOf(v) != Pair {
				return false
			}
		}
	}
	byKey := slices.Clone(f)
	for i := range byKey {
		if e := &byKey[i]; e.asked == "" {
			e.asked = "key"
		} else {
			e.asked = "[k " + e.asked + "]"
		}
	}
	return byKey.fitsShapes(s, true)
}

// givenShapes returns the shapes of the arguments that the form writes as v,
// which stands for any value. The values that reads return must have these
// shapes.
func (f Form) givenShapes(s *Survey) Shape {
	var in Shape
	for _, o := range s.allOps() {
		if e := f.entryFor(o.Name, o.Step); e != nil && (e.asked == "v" || e.asked == element) {
			in |= o.Args &^ Null
		}
	}
	for _, alike := range []Shape{scalar, Pair | List} {
		if in&alike != 0 {
			in |= alike
		}
	}
	return in
}

// Names returns the names of the operations and micro-operations, without their
// values.
func (f Form) Names() []string {
	var names []string
	for _, e := range f {
		names = append(names, e.Name)
	}
	return names
}

// Has reports whether the form contains the operation `o`.
func (f Form) Has(o *Seen) bool { return f.entryFor(o.Name, o.Step) != nil }

// String returns a description of the operations, for users who must choose a
// model.
func (s *Survey) String() string {
	var parts []string
	for _, o := range s.allOps() {
		if o.Args == Steps { // String lists the micro-operations of transactions instead
			continue
		}
		text := humanize.Name(o.Name)
		if o.Answers&^Null != 0 && o.Answers != o.Args {
			text += fmt.Sprintf(" of %v", o.Answers&^Null)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

// String names the shapes.
func (s Shape) String() string {
	var parts []string
	for _, n := range []struct {
		shape Shape
		name  string
	}{{Null, "nothing"}, {Number, "numbers"}, {Text, "texts"}, {Pair | List, "lists"}, {Map, "maps"}, {Steps, "transactions"}} {
		if s&n.shape != 0 {
			parts = append(parts, n.name)
		}
	}
	return strings.Join(parts, " and ")
}
