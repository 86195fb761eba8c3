package nemesis

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/capstan-dev/capstan/internal/suggest"
)

// Parse returns the fault that a text describes:
//
//	NAME                          partition
//	NAME:VALUE                    kill:primary
//	NAME(VALUE, KEY=VALUE, FLAG)  partition(halves, how=reject, reset)
//	FAULT + [AFTER] FAULT         isolate(primary) + 2s kill(same)
//
// In the last form, the second fault starts when the first fault has been in
// force for the duration AFTER. Both faults are healed together. An error names
// the position in the text.
func Parse(kinds []Kind, text string) (Fault, error) {
	p := &parser{kinds: kinds, text: text}
	f, err := p.parseSequence()
	if err == nil && p.at < len(text) {
		err = p.errorf(p.at, "unexpected %q after the fault; want only a length and a time there, as in partition 5s @12s", p.remaining())
		if strings.HasPrefix(p.remaining(), "@") {
			err = p.errorf(p.at, "want the length before the start, as in 5s @12s")
		}
	}
	if err != nil {
		return nil, err
	}
	return f, nil
}

// KindNames lists the names of the kinds that a fault consists of. Of a mix, it
// lists all that may be drawn. Nemesis.Injected knows those that were.
func KindNames(f Fault) []string {
	var names []string
	for _, part := range singleFaults(f) {
		name := part.Name()
		if i := strings.IndexAny(name, ":("); i >= 0 {
			name = name[:i]
		}
		names = append(names, name)
	}
	return names
}

// MinNodes returns the smallest number of nodes that the partitions in a fault
// need. For a fault without partitions, MinNodes returns 1.
func MinNodes(f Fault) int {
	least := 1
	for _, part := range singleFaults(f) {
		if p, ok := part.(partition); ok {
			least = max(least, 2, shapeNamed(p.shape).min)
		}
	}
	return least
}

// singleFaults lists the faults of a sequence or a mix. For any other fault,
// the list contains only this fault.
func singleFaults(f Fault) []Fault {
	var all []Fault
	switch f := f.(type) {
	case sequence:
		for _, p := range f {
			all = append(all, singleFaults(p.Fault)...)
		}
	case mix:
		for _, x := range f.faults {
			all = append(all, singleFaults(x)...)
		}
	default:
		all = append(all, f)
	}
	return all
}

type parser struct {
	kinds []Kind
	text  string
	at    int
	depth int
	// follows is true while the parser reads a step after a plus
	// sign.
	follows bool
}

// maxDepth is how deeply faults can be nested.
const maxDepth = 8

func (p *parser) remaining() string { return p.text[p.at:] }

func (p *parser) errorf(at int, format string, args ...any) error {
	msg := fmt.Sprintf(format, args...)
	if at == 0 {
		return fmt.Errorf("%s", msg)
	}
	return fmt.Errorf("%s (at character %d of %q)", msg, utf8.RuneCountInString(p.text[:at])+1, p.text)
}

func (p *parser) skipSpaces() {
	for p.at < len(p.text) && strings.ContainsRune(" \t", rune(p.text[p.at])) {
		p.at++
	}
}

// skipChar returns true if the next character is c, and then skips it.
func (p *parser) skipChar(c byte) bool {
	if p.at < len(p.text) && p.text[p.at] == c {
		p.at++
		return true
	}
	return false
}

// consumeUntil returns the text before the next character that is in chars. The
// parser continues at this character.
func (p *parser) consumeUntil(chars string) string {
	i := strings.IndexAny(p.remaining(), chars)
	if i < 0 {
		i = len(p.remaining())
	}
	s := p.text[p.at : p.at+i]
	p.at += i
	return s
}

// parseSequence parses FAULT {+ [AFTER] FAULT}.
func (p *parser) parseSequence() (Fault, error) {
	outer := p.follows
	defer func() { p.follows = outer }()
	p.skipSpaces()
	f, err := p.parseFault()
	if err != nil {
		return nil, err
	}
	parts := sequence{{Fault: f}}
	for p.consumePlus() {
		p.follows = true
		after, err := p.parseDelay()
		if err != nil {
			return nil, err
		}
		f, err := p.parseFault()
		if err != nil {
			return nil, err
		}
		parts = append(parts, Part{After: after, Fault: f})
	}
	p.skipSpaces()
	if len(parts) == 1 {
		return f, nil
	}
	return parts, nil
}

// consumePlus returns true if " +" comes next, and then skips it.
func (p *parser) consumePlus() bool {
	at := p.at
	p.skipSpaces()
	if p.skipChar('+') {
		return true
	}
	p.at = at
	return false
}

// parseDelay parses the optional duration AFTER, which is 0 if missing.
func (p *parser) parseDelay() (time.Duration, error) {
	p.skipSpaces()
	at := p.at
	if at == len(p.text) || p.text[at] < '0' || p.text[at] > '9' {
		return 0, nil
	}
	word := p.consumeUntil(" \t")
	d, err := time.ParseDuration(word)
	if err != nil || d > 24*time.Hour {
		return 0, p.errorf(at, "want a duration like 2s after +, got %q", word)
	}
	p.skipSpaces()
	return d, nil
}

// parseFault parses NAME, NAME:VALUE or NAME(...).
func (p *parser) parseFault() (Fault, error) {
	k, args, err := p.kindAndArguments()
	switch {
	case err != nil:
		return nil, err
	case k.makeList != nil && p.at > 0 && p.text[p.at-1] == '(':
		return p.faultList(k)
	}
	return p.build(k, args)
}

// kindAndArguments parses the name of a kind and its arguments. If the
// arguments are faults, kindAndArguments stops before the first fault.
func (p *parser) kindAndArguments() (Kind, []argument, error) {
	at := p.at
	name := p.consumeUntil(":( \t,)+")
	i := slices.IndexFunc(p.kinds, func(k Kind) bool { return k.Name == name })
	if i < 0 {
		var names []string
		for _, k := range p.kinds {
			names = append(names, k.Name)
		}
		return Kind{}, nil, p.errorf(at, "unknown fault %q%s; there are: %s", name, suggest.Hint(name, names), strings.Join(names, ", "))
	}
	k := p.kinds[i]
	switch {
	case p.skipChar(':'):
		at := p.at
		return k, []argument{{p.consumeUntil(" \t,)(+"), at}}, nil
	case p.skipChar('(') && k.makeList == nil:
		args, err := p.parseArguments()
		return k, args, err
	}
	return k, nil, nil
}

// argument is the text of an argument and its position.
type argument struct {
	text string
	at   int
}

// parseArguments parses arguments that are separated by commas, up to the
// closing parenthesis.
func (p *parser) parseArguments() ([]argument, error) {
	open := p.at - 1
	var args []argument
	for {
		p.skipSpaces()
		at := p.at
		args = append(args, argument{strings.TrimRight(p.consumeUntil(",()"), " \t"), at})
		switch {
		case p.skipChar(','):
		case p.skipChar(')'):
			return args, nil
		case p.at < len(p.text):
			return nil, p.errorf(p.at, "unexpected %q in an argument", p.text[p.at:p.at+1])
		default:
			return nil, p.errorf(open, "missing ) for this parenthesis")
		}
	}
}

// faultList parses the faults of a mix, up to the closing parenthesis.
func (p *parser) faultList(k Kind) (Fault, error) {
	open := p.at - 1
	p.depth++
	if p.depth > maxDepth {
		return nil, p.errorf(open, "too many nested faults")
	}
	defer func() { p.depth-- }()
	var faults []Fault
	for {
		f, err := p.parseSequence()
		if err != nil {
			return nil, err
		}
		faults = append(faults, f)
		switch {
		case p.skipChar(','):
		case p.skipChar(')'):
			var names []string
			for _, f := range faults {
				names = append(names, f.Name())
			}
			return k.makeList(k.Name+"("+strings.Join(names, ", ")+")", faults), nil
		case p.at < len(p.text):
			return nil, p.errorf(p.at, "unexpected %q between faults; want , or )", p.text[p.at:p.at+1])
		default:
			return nil, p.errorf(open, "missing ) for this parenthesis")
		}
	}
}

// build parses the arguments of a kind, adds defaults, and returns
// the fault.
func (p *parser) build(k Kind, args []argument) (Fault, error) {
	if k.makeList != nil {
		return nil, p.errorf(p.at, "%s wants faults in parentheses, like %s(partition, kill)", k.Name, k.Name)
	}
	if err := k.check(); err != nil {
		return nil, err
	}
	v, texts, err := p.parseValues(k, args)
	if err != nil {
		return nil, err
	}
	for _, par := range k.Params {
		if _, given := v[par.Name]; !given && par.Default != "" {
			value, _, err := par.parse(par.Default, nil)
			if err != nil {
				return nil, fmt.Errorf("default of %s: %w", k.Name, err)
			}
			v[par.Name] = value
		}
	}
	f, err := k.make(k.canonical(texts), v)
	if err != nil {
		return nil, p.errorf(p.at, "%s: %v", k.Name, err)
	}
	return f, nil
}

// parseValues parses arguments, and returns the values and their canonical
// texts.
func (p *parser) parseValues(k Kind, args []argument) (values, map[string]string, error) {
	v := values{}
	texts := map[string]string{}
	for i, a := range args {
		par, text, err := k.findParam(i, a.text)
		if err != nil {
			return nil, nil, p.errorf(a.at, "%v", err)
		}
		if _, twice := v[par.Name]; twice {
			return nil, nil, p.errorf(a.at, "%s is given twice", par.Name)
		}
		if par.flag {
			v[par.Name], texts[par.Name] = true, par.Name
			continue
		}
		value, canonical, err := par.parse(text, k.nodes)
		if err == nil && par.withReader().readNodes != nil {
			err = k.checkNumbers(canonical)
		}
		if err != nil {
			return nil, nil, p.errorf(a.at, "%v", err)
		}
		if !p.follows && aimsAtSame(value) {
			return nil, nil, p.errorf(a.at, "same: there is no previous step, as in pause:one + 2s kill:same")
		}
		v[par.Name], texts[par.Name] = value, canonical
	}
	return v, texts, nil
}

// findParam returns the parameter to which argument number i belongs, and the
// text of the argument's value.
func (k Kind) findParam(i int, text string) (Param, string, error) {
	var names []string
	for _, par := range k.Params {
		names = append(names, par.Name)
		if par.flag && text == par.Name {
			return par, "", nil
		}
	}
	key, value, named := strings.Cut(text, "=")
	key = strings.TrimSpace(key)
	if named {
		for _, par := range k.Params {
			if par.Name == key && !par.flag {
				return par, strings.TrimSpace(value), nil
			}
		}
		return Param{}, "", fmt.Errorf("unknown argument %q of %s%s; %s", key, k.Name, suggest.Hint(key, names), k.argumentHint())
	}
	if i > 0 || len(k.Params) == 0 || k.Params[0].flag {
		hint := suggest.Hint(text, names)
		if i > 0 && k.Params[0].choosesNodes() && (slices.Contains(k.nodes, text) || strings.ContainsAny(text, "0123456789")) {
			hint = fmt.Sprintf("; write several nodes with spaces between them, as in %s(n1 n2)", k.Name)
		}
		return Param{}, "", fmt.Errorf("unknown argument %q of %s%s; %s", text, k.Name, hint, k.argumentHint())
	}
	return k.Params[0], text, nil
}

// aimsAtSame returns true if an argument stands for the nodes of the previous
// step.
func aimsAtSame(value any) bool {
	if spec, ok := value.(nodeSpec); ok {
		return spec == "same"
	}
	text, ok := value.(string)
	a, b, between := strings.Cut(text, "..")
	return ok && between && (a == "same" || b == "same")
}

func (k Kind) argumentHint() string {
	if len(k.Params) == 0 {
		return "it takes none"
	}
	return "want " + k.Usage()
}

// canonical returns the normal form of a fault. The normal form is NAME if
// there are no arguments, NAME:VALUE if there is one plain value, and otherwise
// NAME(...).
func (k Kind) canonical(texts map[string]string) string {
	var args []string
	plain := true
	for i, par := range k.Params {
		text, given := texts[par.Name]
		if !given {
			continue
		}
		switch {
		case i == 0 && !par.flag:
			plain = !strings.ContainsAny(text, " |>")
			args = append(args, text)
		case par.flag:
			plain = false
			args = append(args, text)
		default:
			plain = false
			args = append(args, par.Name+"="+text)
		}
	}
	switch {
	case len(args) == 0:
		return k.Name
	case len(args) == 1 && plain:
		return k.Name + ":" + args[0]
	}
	return k.Name + "(" + strings.Join(args, ", ") + ")"
}
