package plan

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/capstan-dev/capstan/internal/suggest"
)

// Fault is an entry of a plan's schedule. A fault happens once or repeatedly. A
// single fault starts at the time At, or on the trigger On. For a repeated
// fault, Every is the average time between two starts.
type Fault struct {
	// Name is the fault's text, like partition:primary. The catalog lists all
	// possible names.
	Name string
	// For is how long the fault is in force.
	For time.Duration
	// Every is the average time from one start to the next.
	Every time.Duration
	// Jitter is the relative variation of the starts and durations of a
	// repeated fault. If Jitter is 0, the variation is 0.2, or none if Steady
	// is true.
	Jitter float64
	Steady bool
	// The fields From and Until limit the part of the run in which the fault is
	// repeated. If Until is 0, this part lasts until the time limit.
	From, Until time.Duration
	// At is the time at which a single fault starts.
	At time.Duration
	// Once is true if the plan sets the field At.
	Once bool
	// On is the trigger that starts a single fault.
	On Trigger
}

// Trigger is an event that a fault waits for. The zero value means that the
// fault has no trigger.
type Trigger struct {
	// Event is "leader-change", "op" or "info". The event "op" occurs when N
	// operations have begun. The event "info" occurs when N operations have
	// ended with an unknown outcome.
	Event string
	N     int
}

// A trigger waits for one of these events.
const (
	LeaderChange = "leader-change"
	NthOp        = "op"
	NthInfo      = "info"
)

// ParseTrigger parses leader-change, op:1000, info or info:5.
func ParseTrigger(s string) (Trigger, error) {
	event, number, counted := strings.Cut(s, ":")
	events := []string{LeaderChange, NthOp, NthInfo}
	n := 1
	switch event {
	case LeaderChange:
		if counted {
			return Trigger{}, fmt.Errorf("%s takes no number, got %q", event, s)
		}
	case NthOp, NthInfo:
		var err error
		if counted {
			n, err = strconv.Atoi(number)
		}
		if err != nil || n < 1 || n > math.MaxInt32 || event == NthOp && !counted {
			return Trigger{}, fmt.Errorf("want %s:NUMBER, like %s:1000, got %q", event, event, s)
		}
	default:
		return Trigger{}, fmt.Errorf("unknown moment %q%s; want a duration like 12s, leader-change, op:NUMBER or info:NUMBER", s, suggest.Hint(event, events))
	}
	return Trigger{event, n}, nil
}

// String returns text that ParseTrigger accepts.
func (t Trigger) String() string {
	switch {
	case t.Event == NthOp, t.Event == NthInfo && t.N > 1:
		return fmt.Sprintf("%s:%d", t.Event, t.N)
	}
	return t.Event
}

// ParseFault parses an entry of a schedule:
//
//	NAME [FOR]                       kill:one 2s
//	NAME [FOR] @WHEN                 isolate(primary) 5s @12s
//	NAME [FOR] every D [jitter SHARE] [from D] [until D]
//
// WHEN is a time since the start of the run, or a trigger.
func ParseFault(text string) (Fault, error) {
	words := splitWords(text)
	var f Fault
	words, err := f.parseTail(words)
	if err != nil {
		return f, err
	}
	if n := len(words); n > 1 && words[n-2].text != "+" {
		if d, err := time.ParseDuration(words[n-1].text); err == nil {
			if d <= 0 {
				return f, fmt.Errorf("want to be in force for more than 0s, got %v", d)
			}
			f.For, words = d, words[:n-1]
		}
	}
	if len(words) == 0 {
		return f, errors.New("want a fault like partition, or partition 5s @12s")
	}
	last := words[len(words)-1]
	f.Name = text[words[0].at : last.at+len(last.text)]
	return f, f.validate()
}

// word is a part of a text between spaces. Spaces inside parentheses do not
// count.
type word struct {
	text string
	at   int
}

func splitWords(text string) []word {
	var words []word
	depth, from := 0, -1
	for i, c := range text {
		switch {
		case c == '(':
			depth++
		case c == ')':
			depth--
		}
		space := unicode.IsSpace(c) && depth <= 0
		if !space && from < 0 {
			from = i
		}
		if space && from >= 0 {
			words = append(words, word{text[from:i], from})
			from = -1
		}
	}
	if from >= 0 {
		words = append(words, word{text[from:], from})
	}
	return words
}

// parseTail reads the times at the end of an entry, like "every 10s" or "@12s",
// and returns the words before them.
func (f *Fault) parseTail(words []word) ([]word, error) {
	given := map[string]bool{}
	for len(words) > 1 {
		last := words[len(words)-1]
		if when, ok := strings.CutPrefix(last.text, "@"); ok {
			if f.Once || f.On != (Trigger{}) {
				return nil, errors.New("want one @ only")
			}
			if err := f.parseWhen(when); err != nil {
				return nil, fmt.Errorf("%w (at character %d)", err, last.at+1)
			}
			words = words[:len(words)-1]
			continue
		}
		key := words[len(words)-2].text
		if key == "at" {
			return nil, fmt.Errorf("want @%s instead of at %s, as in partition 5s @12s", last.text, last.text)
		}
		set := f.tailSetter(key)
		if set == nil || len(words) < 3 {
			break
		}
		if given[key] {
			return nil, fmt.Errorf("%s is given twice", key)
		}
		given[key] = true
		if err := set(last.text); err != nil {
			return nil, fmt.Errorf("%s: %w (at character %d)", key, err, last.at+1)
		}
		words = words[:len(words)-2]
	}
	return words, nil
}

// tailSetter returns the function that parses the value after a keyword.
func (f *Fault) tailSetter(key string) func(string) error {
	duration := func(d *time.Duration) func(string) error {
		return func(s string) error {
			v, err := time.ParseDuration(s)
			if err != nil || v <= 0 {
				return fmt.Errorf("want a duration like 10s, got %q", s)
			}
			*d = v
			return nil
		}
	}
	switch key {
	case "every":
		return duration(&f.Every)
	case "from":
		return duration(&f.From)
	case "until":
		return duration(&f.Until)
	case "jitter":
		return f.setJitter
	}
	return nil
}

func (f *Fault) setJitter(s string) error {
	v, err := strconv.ParseFloat(s, 64)
	if err != nil || math.IsNaN(v) || v < 0 || v >= 1 {
		return fmt.Errorf("want a share of at least 0 and less than 1, like 0.2, got %q", s)
	}
	f.Jitter, f.Steady = v, v == 0
	if v == 0 {
		f.Jitter = 0 // not -0
	}
	return nil
}

// parseWhen parses a time or a trigger.
func (f *Fault) parseWhen(s string) error {
	d, err := time.ParseDuration(s)
	if err == nil && d >= 0 {
		f.At, f.Once = d, true
		return nil
	}
	if err == nil {
		return fmt.Errorf("want a time of at least 0s, got %q", s)
	}
	if _, bare := strconv.ParseFloat(s, 64); bare == nil {
		return fmt.Errorf("want a time with its unit, got the number %s; write @%ss", s, s)
	}
	f.On, err = ParseTrigger(s)
	return err
}

// validate returns an error for fields that exclude each other.
func (f *Fault) validate() error {
	once := f.Once || f.On != (Trigger{})
	recurs := f.Every > 0 || f.From > 0 || f.Until > 0 || f.Steady || f.Jitter > 0
	switch {
	case once && recurs:
		return errors.New("at and every exclude each other: a fault happens once, or it recurs")
	case f.Every > 0 && f.For >= f.Every:
		return fmt.Errorf("for (%v) must be shorter than every (%v), or the fault would never be healed", f.For, f.Every)
	case f.Until > 0 && f.Until <= f.From:
		return fmt.Errorf("until (%v) must be later than from (%v)", f.Until, f.From)
	}
	return nil
}

// String returns the entry's text. ParseFault turns this text back into the
// entry.
func (f Fault) String() string {
	s := f.Name
	if f.For > 0 {
		s += " " + f.For.String()
	}
	switch {
	case f.Once:
		return s + " @" + f.At.String()
	case f.On != Trigger{}:
		return s + " @" + f.On.String()
	}
	if f.Every > 0 {
		s += " every " + f.Every.String()
	}
	if f.Jitter > 0 || f.Steady {
		s += " jitter " + formatShare(f.Jitter)
	}
	if f.From > 0 {
		s += " from " + f.From.String()
	}
	if f.Until > 0 {
		s += " until " + f.Until.String()
	}
	return s
}

func formatShare(v float64) string { return strconv.FormatFloat(v, 'g', -1, 64) }

// yamlFields returns the entry's fields in YAML.
func (f Fault) yamlFields() []string {
	all := []string{"fault: " + yamlFlowScalar(f.Name)}
	add := func(is bool, key, value string) {
		if is {
			all = append(all, key+": "+value)
		}
	}
	add(f.Once, "at", f.At.String())
	add(f.On != Trigger{}, "at", yamlFlowScalar(f.On.String()))
	add(!f.Once && f.On == Trigger{}, "every", f.Every.String())
	add(true, "for", f.For.String())
	add(f.Jitter > 0 || f.Steady, "jitter", formatShare(f.Jitter))
	add(f.From > 0, "from", f.From.String())
	add(f.Until > 0, "until", f.Until.String())
	return all
}
