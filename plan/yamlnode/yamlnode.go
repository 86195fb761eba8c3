// Package yamlnode reads the fields of a YAML file one by one. The package
// collects all mistakes, each with its place in the file.
package yamlnode

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"

	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/internal/yamlfile"
)

// Error is a mistake in a file. Line and Col count from 1. 0 means that the
// place is unknown.
type Error struct {
	File      string
	Line, Col int
	Field     string
	Msg       string
}

// Error returns FILE:LINE:COL: FIELD: MESSAGE.
func (e *Error) Error() string {
	s := humanize.Name(e.File) + ": "
	if e.Line > 0 {
		s = fmt.Sprintf("%s:%d:%d: ", humanize.Name(e.File), e.Line, e.Col)
	}
	if e.Field != "" {
		s += humanize.Name(e.Field) + ": "
	}
	return s + e.Msg
}

// Reader reads nodes and collects the errors.
type Reader struct {
	File string
	Errs []error
}

// Field contains the value of a field. Path is the field's name, like
// "level.read" or "faults[1]".
type Field struct {
	Node *yaml.Node
	Path string
}

// ReadFile returns the content of a file with one YAML document. If the file is
// empty, the Node of the result is nil. ReadFile refuses more than 2 MiB, and more
// than 100,000 values, including those that aliases repeat.
func ReadFile(file string, text []byte) (Field, error) {
	if err := yamlfile.CheckSize(text); err != nil {
		return Field{}, &Error{File: file, Msg: err.Error()}
	}
	if err := checkText(file, text); err != nil {
		return Field{}, err
	}
	var doc, more yaml.Node
	dec := yaml.NewDecoder(bytes.NewReader(text))
	if err := dec.Decode(&doc); err != nil && !errors.Is(err, io.EOF) {
		return Field{}, syntaxError(file, text, err)
	}
	switch err := dec.Decode(&more); {
	case err == nil:
		return Field{}, &Error{File: file, Line: more.Line, Col: more.Column, Msg: "a second document begins here; the file must have one"}
	case !errors.Is(err, io.EOF):
		return Field{}, syntaxError(file, text, err)
	}
	if len(doc.Content) == 0 {
		return Field{}, nil
	}
	if at, err := new(yamlfile.Budget).Spend(&doc); err != nil {
		return Field{}, &Error{File: file, Line: at.Line, Col: at.Column, Msg: err.Error()}
	}
	return Field{Node: ResolveAlias(doc.Content[0])}, nil
}

// checkText finds characters that YAML forbids. The YAML library would not say
// where they are.
func checkText(file string, text []byte) error {
	if bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff")) {
		return nil // UTF-16
	}
	line, col := 1, 1
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			return &Error{File: file, Line: line, Col: col, Msg: "this character is not UTF-8; save the file as UTF-8"}
		case r < ' ' && !strings.ContainsRune("\t\r\n", r):
			return &Error{File: file, Line: line, Col: col, Msg: fmt.Sprintf("the file contains the control character %U, which YAML forbids", r)}
		}
		col++
		if r == '\n' {
			line, col = line+1, 1
		}
		text = text[size:]
	}
	return nil
}

var lineInSyntaxError = regexp.MustCompile(`^line (\d+): `)

// syntaxError returns an error of the YAML library with its position, and in
// words that explain the usual cause.
func syntaxError(file string, text []byte, err error) error {
	e := &Error{File: file, Line: 1, Col: 1, Msg: strings.TrimPrefix(err.Error(), "yaml: ")}
	if m := lineInSyntaxError.FindStringSubmatch(e.Msg); m != nil {
		e.Line, _ = strconv.Atoi(m[1])
		e.Msg = e.Msg[len(m[0]):]
	}
	causes := map[string]string{
		"found character that cannot start any token":           "a text that begins with @, % or ` needs quotes",
		"mapping values are not allowed in this context":        "the indentation is wrong, or a text with a colon needs quotes",
		"did not find expected key":                             "the indentation is wrong, or a quote or bracket near this line does not fit",
		"did not find expected '-' indicator":                   "the indentation is wrong",
		"found unexpected end of stream":                        "a quote is missing at the end of a text",
		"could not find expected ':'":                           "a colon is missing after the name of a field",
		"did not find expected ',' or ']'":                      "a comma or the bracket ] is missing",
		"did not find expected ',' or '}'":                      "a comma or the bracket } is missing",
		"did not find expected alphabetic or numeric character": "a text that begins with * or & needs quotes",
	}
	if cause, known := causes[e.Msg]; known {
		e.Msg = cause
	}
	lines := bytes.Split(text, []byte("\n"))
	switch line := lines[min(e.Line, len(lines))-1]; {
	case bytes.HasPrefix(bytes.TrimLeft(line, " "), []byte("\t")):
		e.Msg = "a tab indents this line, and YAML allows only spaces"
	case bytes.ContainsRune(line, '\u00a0'):
		e.Msg = "this line contains a no-break space, as in text from a web page; write a normal space"
	}
	e.Msg = "not YAML: " + e.Msg
	return e
}

// Entry is a field of a mapping. Key is the node of its name.
type Entry struct{ Key, Value *yaml.Node }

// Entries returns the fields of a mapping, and the names that the mapping
// repeats. The field `<<` adds the fields of other mappings, except those that
// the mapping has itself.
func Entries(n *yaml.Node) (all []Entry, repeated []*yaml.Node) {
	return entries(n, map[*yaml.Node]bool{})
}

// entries skips the mappings in `done`, because a mapping that is merged again adds nothing.
func entries(n *yaml.Node, done map[*yaml.Node]bool) (all []Entry, repeated []*yaml.Node) {
	done[n] = true
	seen := map[string]bool{}
	var merged []*yaml.Node
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], ResolveAlias(n.Content[i+1])
		if seen[key.Value] {
			repeated = append(repeated, key)
			continue
		}
		seen[key.Value] = true
		if more := mappingsIn(value); key.Tag == "!!merge" && more != nil {
			merged = more
			continue
		}
		all = append(all, Entry{key, value})
	}
	for _, m := range merged {
		if done[m] {
			continue
		}
		more, _ := entries(m, done)
		for _, e := range more {
			if !seen[e.Key.Value] {
				seen[e.Key.Value] = true
				all = append(all, e)
			}
		}
	}
	return all, repeated
}

// mappingsIn returns a mapping, or the mappings in a list. If there is
// something else in the list, mappingsIn returns nil.
func mappingsIn(n *yaml.Node) (all []*yaml.Node) {
	if n.Kind == yaml.MappingNode {
		return []*yaml.Node{n}
	}
	for _, item := range n.Content {
		item = ResolveAlias(item)
		if item.Kind != yaml.MappingNode {
			return nil
		}
		all = append(all, item)
	}
	return all
}

// Errorf adds a mistake in a field.
func (r *Reader) Errorf(f Field, format string, args ...any) {
	r.Errs = append(r.Errs, &Error{File: r.File, Line: f.Node.Line, Col: f.Node.Column, Field: f.Path, Msg: fmt.Sprintf(format, args...)})
}

// Fields passes each field of a mapping to the function that reads it.
func (r *Reader) Fields(f Field, read map[string]func(Field)) {
	names := slices.Sorted(maps.Keys(read))
	r.Each(f, func(name string, at, value Field) {
		if do := read[name]; do != nil {
			do(value)
			return
		}
		if f.Node.Style&yaml.FlowStyle != 0 && value.Node.Tag == "!!null" && strings.Contains(name, " ") {
			r.Errorf(at, "between { and }, a comma ends a text; put the text before %q into quotes, together with these words", name)
			return
		}
		r.Errorf(at, "unknown field %q%s", name, suggest.HintOrAll(name, names))
	})
}

// Each calls the function `do` for each entry of a mapping. The
// arguments of this function are the name of the entry, the place of the name,
// and the value.
func (r *Reader) Each(f Field, do func(name string, at, value Field)) {
	if f.Node.Kind != yaml.MappingNode {
		r.Errorf(f, "want a mapping of fields, got %s", Describe(f.Node))
		return
	}
	entries, repeated := Entries(f.Node)
	for _, key := range repeated {
		r.Errorf(Field{key, Join(f.Path, key.Value)}, "the field is given twice")
	}
	for _, e := range entries {
		do(e.Key.Value, Field{e.Key, f.Path}, Field{e.Value, Join(f.Path, e.Key.Value)})
	}
}

// Join returns the path of a field inside of another field, which may be the
// whole file.
func Join(path, name string) string { return strings.TrimPrefix(path+"."+name, ".") }

// Text reads a text that is not empty.
func (r *Reader) Text(f Field) string {
	if f.Node.Kind != yaml.ScalarNode || f.Node.Tag == "!!null" || f.Node.Value == "" {
		r.Errorf(f, "want a text, got %s", Describe(f.Node))
		return ""
	}
	return f.Node.Value
}

// Integer reads a whole number from low to high.
func (r *Reader) Integer(f Field, low, high int) int {
	v, err := strconv.Atoi(f.Node.Value)
	if f.Node.Kind != yaml.ScalarNode || err != nil || v < low || v > high {
		r.Errorf(f, "want a whole number from %d to %d, got %s", low, high, Describe(f.Node))
	}
	return v
}

// Items returns the elements of a list. A single value counts as a list with
// one element.
func (r *Reader) Items(f Field) (items []Field) {
	switch f.Node.Kind {
	case yaml.ScalarNode:
		return []Field{f}
	case yaml.SequenceNode:
		for i, n := range f.Node.Content {
			items = append(items, Field{ResolveAlias(n), fmt.Sprintf("%s[%d]", f.Path, i)})
		}
	default:
		r.Errorf(f, "want a list, got %s", Describe(f.Node))
	}
	return items
}

// Texts reads a list of texts, or a single text.
func (r *Reader) Texts(f Field) (texts []string) {
	for _, item := range r.Items(f) {
		texts = append(texts, r.Text(item))
	}
	return texts
}

// Map reads a mapping of texts.
func (r *Reader) Map(f Field) map[string]string {
	m := map[string]string{}
	r.Each(f, func(name string, _, value Field) { m[name] = r.Text(value) })
	return m
}

// IsList returns true if the field is a list.
func (f Field) IsList() bool { return f.Node.Kind == yaml.SequenceNode }

// IsMapping returns true if the field has fields of its own.
func (f Field) IsMapping() bool { return f.Node.Kind == yaml.MappingNode }

// ResolveAlias returns the node that an alias stands for.
func ResolveAlias(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// Describe returns a description of a node for errors.
func Describe(n *yaml.Node) string {
	switch {
	case n.Kind == yaml.MappingNode && len(n.Content) == 0:
		return "an empty mapping"
	case n.Kind == yaml.MappingNode:
		return "a mapping"
	case n.Kind == yaml.SequenceNode:
		return "a list"
	case n.Tag == "!!null" || n.Value == "":
		return "nothing"
	}
	return fmt.Sprintf("%q", n.Value)
}
