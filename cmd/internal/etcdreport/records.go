package etcdreport

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/internal/memory"
)

// readRecords decodes a file of JSON objects that follow each other, and calls
// `use` with each one and its first line. `strict` forbids unknown fields.
func readRecords[T any](ctx context.Context, path string, strict bool, use func(record *T, line int) error) error {
	if err := checkSize(path); err != nil {
		return err
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	d := decoder{text: bytes.TrimPrefix(text, []byte("\ufeff")), strict: strict}
	shape, line, counted := shapeOf(reflect.TypeFor[T]()), 1, 0
	lineAt := func(at int) int {
		line, counted = line+bytes.Count(d.text[counted:at], []byte("\n")), at
		return line
	}
	d.peek()
	if d.at == len(d.text) {
		return fmt.Errorf("%s: want objects of JSON, found none", path)
	}
	for ; d.at < len(d.text) && ctx.Err() == nil; d.peek() {
		record, at := new(T), lineAt(d.at)
		if d.peek() != '{' {
			err = errors.New("want objects of JSON, one after the other")
		} else if d.value(reflect.ValueOf(record).Elem(), shape) {
			err = use(record, at)
		} else if d.at >= len(d.text) {
			err = errors.New("the file ends inside the object that begins here")
		} else {
			at, err = lineAt(d.at), errors.New(d.problem)
			if d.field != "" {
				err = fmt.Errorf("field %s: %w", d.field[1:], err)
			}
		}
		if err != nil {
			return fmt.Errorf("%s:%d: %w", path, at, err)
		}
	}
	return context.Cause(ctx)
}

// checkSize returns an error if a file cannot be in memory together with its records.
func checkSize(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s: want a regular file", path)
	}
	if free := memory.Available(); free > 0 && info.Size() > free/2 {
		return fmt.Errorf("%s is too large: it has %d MiB, and only %d MiB of memory are available", path, info.Size()>>20, free>>20)
	}
	return nil
}

// decoder fills values like encoding/json, in one pass. A report has hundreds of
// megabytes, mostly indentation, and encoding/json would take most of the time
// of a check. The methods return false after an error.
type decoder struct {
	text           []byte
	at             int
	strict         bool
	problem, field string
}

// shape describes a type. It is nil for values that are skipped.
type shape struct {
	elem   *shape
	fields []field
}

type field struct {
	name  string
	index []int
	shape *shape
}

func shapeOf(t reflect.Type) *shape {
	s := &shape{}
	switch {
	case t == reflect.TypeFor[json.RawMessage]():
		return nil
	case t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice:
		s.elem = shapeOf(t.Elem())
	case t.Kind() == reflect.Struct:
		for _, f := range reflect.VisibleFields(t) {
			if f.IsExported() {
				s.fields = append(s.fields, field{cmp.Or(f.Tag.Get("json"), f.Name), f.Index, shapeOf(f.Type)})
			}
		}
	}
	return s
}

func (s *shape) field(name []byte) *field {
	for i := range s.fields {
		if f := &s.fields[i]; len(f.name) == len(name) && (f.name == string(name) || strings.EqualFold(f.name, string(name))) {
			return f
		}
	}
	return nil
}

// peek skips spaces, and returns the next byte, or 0 at the end.
func (d *decoder) peek() byte {
	for at, text := d.at, d.text; at < len(text); at++ {
		if c := text[at]; c != ' ' && c != '\n' && c != '\r' && c != '\t' {
			d.at = at
			return c
		}
	}
	d.at = len(d.text)
	return 0
}

func (d *decoder) accept(c byte) bool {
	if d.peek() != c {
		return false
	}
	d.at++
	return true
}

func (d *decoder) want(what string) bool {
	got, _, _ := bytes.Cut(d.text[d.at:min(d.at+20, len(d.text))], []byte("\n"))
	d.problem = fmt.Sprintf("want %s, got %#q", what, got)
	if !bytes.ContainsAny(d.text[d.at:], "}") {
		d.at = len(d.text)
	}
	return false
}

// word returns a number, true, false or null, without moving on.
func (d *decoder) word() []byte {
	end := d.at
	for end < len(d.text) && d.text[end] > ' ' && d.text[end] != ',' && d.text[end] != '}' && d.text[end] != ']' {
		end++
	}
	return d.text[d.at:end]
}

func (d *decoder) quoted() (text []byte, ok bool) {
	if d.peek() != '"' {
		return nil, d.want("a text")
	}
	for end, plain := d.at+1, true; end < len(d.text) && d.text[end] >= ' '; end++ {
		if c := d.text[end]; c == '\\' {
			end, plain = end+1, false
		} else if c == '"' {
			text = d.text[d.at+1 : end]
			if !plain {
				var s string
				if json.Unmarshal(d.text[d.at:end+1], &s) != nil {
					break
				}
				text = []byte(s)
			}
			d.at = end + 1
			return text, true
		}
	}
	return nil, d.want("a text")
}

func (d *decoder) value(v reflect.Value, s *shape) bool {
	if c := d.peek(); s == nil {
		return d.skip()
	} else if c == 'n' && string(d.word()) == "null" {
		d.at += len("null")
		return true
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return d.value(v.Elem(), s.elem)
	case reflect.Struct:
		return d.object(v, s)
	case reflect.Slice:
		return d.list(v, s)
	case reflect.String:
		text, ok := d.quoted()
		v.SetString(string(text))
		return ok
	}
	word := d.word()
	if v.Kind() == reflect.Bool {
		v.SetBool(string(word) == "true")
		if !v.Bool() && string(word) != "false" {
			return d.want("true or false")
		}
	} else if n, err := strconv.ParseInt(string(word), 10, 64); err == nil && v.CanInt() {
		v.SetInt(n)
	} else if err == nil && !v.OverflowUint(uint64(n)) {
		v.SetUint(uint64(n))
	} else {
		return d.want("a whole number")
	}
	d.at += len(word)
	return true
}

func (d *decoder) object(v reflect.Value, s *shape) bool {
	if !d.accept('{') {
		return d.want("an object")
	}
	for more := d.peek() != '}'; more; more = d.accept(',') {
		name, ok := d.quoted()
		if !ok {
			return d.want("the name of a field")
		}
		switch f := s.field(name); {
		case !d.accept(':'):
			ok = d.want("a colon")
		case f != nil:
			ok = d.value(v.FieldByIndex(f.index), f.shape)
		case d.strict:
			ok, d.problem = false, "capstan does not know what it means; it knows the reports of etcd 3.7"
		default:
			ok = d.skip()
		}
		if !ok {
			d.field = "." + string(name) + d.field
			return false
		}
	}
	return d.accept('}') || d.want("a comma or }")
}

func (d *decoder) list(v reflect.Value, s *shape) bool {
	if !d.accept('[') {
		return d.want("a list")
	}
	for more := d.peek() != ']'; more; more = d.accept(',') {
		v.Grow(1)
		v.SetLen(v.Len() + 1)
		if !d.value(v.Index(v.Len()-1), s.elem) {
			return false
		}
	}
	return d.accept(']') || d.want("a comma or ]")
}

// skip moves past a value of any kind. It checks only texts and the number of
// brackets.
func (d *decoder) skip() bool {
	for depth := 0; ; {
		switch c := d.peek(); {
		case c == '"':
			if _, ok := d.quoted(); !ok {
				return false
			}
		case c == '{' || c == '[':
			d.at, depth = d.at+1, depth+1
		case depth > 0 && (c == '}' || c == ']'):
			d.at, depth = d.at+1, depth-1
		case depth > 0 && c != 0:
			d.at++
		case len(d.word()) > 0:
			d.at += len(d.word())
		default:
			return d.want("a value")
		}
		if depth == 0 {
			return true
		}
	}
}
