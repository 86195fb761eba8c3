package plan

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/internal/yamlfile"
	"github.com/capstan-dev/capstan/plan/yamlnode"
	"gopkg.in/yaml.v3"
)

// Error is a mistake in a plan file.
type Error = yamlnode.Error

// place is the position of a field in a plan file, with the name of the field
// in this file.
type place struct {
	file      string
	line, col int
	field     string
}

// LocateError adds the position of a field in its file to an error about that
// field. If the field did not come from a file, or if the error already has a
// position in another file, the error stays as it is.
// Fields are named by their path, like "level.read" or "faults[1]".
func (p Plan) LocateError(field string, err error) error {
	at, ok := p.places[field]
	if other := (*Error)(nil); !ok || err == nil || errors.As(err, &other) {
		return err
	}
	return &Error{File: at.file, Line: at.line, Col: at.col, Field: at.field, Msg: err.Error()}
}

// inFile returns true if the value of a field comes from the plan's file.
func (p Plan) inFile(field string) bool {
	_, known := p.places[field]
	return known
}

// Override records that the value of a field does not come from the plan's file
// any more.
func (p *Plan) Override(field string) {
	for name := range p.places {
		if name == field || strings.HasPrefix(name, field+"[") || strings.HasPrefix(name, field+".") {
			delete(p.places, name)
		}
	}
}

// ReadFile reads a plan file, and the files that it extends. If none of the
// files has a field, the field keeps its value from base. ReadFile returns all
// mistakes that it finds. Each mistake is an *Error, and the returned error
// joins all of them. If there are mistakes, ReadFile also returns everything
// that it could read.
func ReadFile(path string, base Plan) (Plan, error) {
	return readFile(path, base, nil)
}

// IsFileName returns true if the name of a target or a plan is the path of a
// file, like system.yaml. The name of a topology may follow: system.yaml/single.
func IsFileName(name string) bool {
	target, topology := SplitTarget(name)
	return hasExtension(target) && !strings.Contains(topology, "/")
}

func hasExtension(name string) bool {
	ext := strings.ToLower(filepath.Ext(name))
	return ext == ".yaml" || ext == ".yml"
}

// SplitTarget splits names like postgres/sync and db/system.yaml/single. The topology may be empty.
func SplitTarget(name string) (target, topology string) {
	if hasExtension(name) {
		return name, ""
	}
	if i := strings.LastIndex(name, "/"); i > 0 && hasExtension(name[:i]) {
		if info, err := os.Stat(name[:i]); err != nil || !info.IsDir() {
			return name[:i], name[i+1:]
		}
		return name, ""
	}
	target, topology, _ = strings.Cut(name, "/")
	return target, topology
}

// IsPlan returns true if a file describes a plan, and not a system.
func IsPlan(path string) bool {
	text, err := yamlfile.Read(path)
	if err != nil {
		return false
	}
	root, err := yamlnode.ReadFile(path, text)
	return err == nil && root.Node != nil && (fieldOf(root.Node, "target") != nil || fieldOf(root.Node, "extends") != nil)
}

// readFile reads a plan file. The parameter `others` lists the files that
// extend this file. The first file in the list is the file that the user named.
func readFile(path string, base Plan, others []string) (Plan, error) {
	b, err := yamlfile.Read(path)
	if err != nil {
		return base, fmt.Errorf("read plan: %w", err)
	}
	return parse(path, b, base, others)
}

// Parse is like ReadFile, but gets the text of the plan file. file is the path
// that appears in errors. If the plan extends another file, the path of the
// other file is relative to the folder of this file.
func Parse(file string, text []byte, base Plan) (Plan, error) {
	return parse(file, text, base, nil)
}

func parse(file string, text []byte, p Plan, others []string) (Plan, error) {
	root, err := yamlnode.ReadFile(file, text)
	if err != nil {
		return p, err
	}
	if root.Node == nil {
		return p, &Error{File: file, Line: 1, Col: 1, Msg: "the plan is empty; want at least `target: NAME`"}
	}
	d := &decoder{file: file}
	p.places = nil
	p = d.readBase(root.Node, p, others)
	p.places = maps.Clone(p.places)
	if p.places == nil {
		p.places = map[string]place{}
	}
	d.places = p.places
	d.notePlace(root.Node, "") // for an error about a missing field
	readFields(d, root.Node, "", planFields(), &p)
	return p, errors.Join(d.errs...)
}

// readBase reads the file that a plan extends, if there is one.
func (d *decoder) readBase(plan *yaml.Node, base Plan, others []string) Plan {
	n := fieldOf(plan, "extends")
	if n == nil {
		return base
	}
	name := d.readText(n, "extends")
	if name == "" {
		return base
	}
	if !filepath.IsAbs(name) {
		name = filepath.Join(filepath.Dir(d.file), name)
	}
	others = append(slices.Clone(others), filepath.Clean(d.file))
	if i := slices.Index(others, filepath.Clean(name)); i >= 0 {
		d.errorf(n, "extends", "the files extend each other in a circle: %s", strings.Join(append(others[i:], others[i]), " → "))
		return base
	}
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		d.errorf(n, "extends", "%s is not a file", name)
		return base
	}
	p, err := readFile(name, base, others)
	if e := (*Error)(nil); err != nil && !errors.As(err, &e) {
		d.errorf(n, "extends", "%v", err)
	} else if err != nil {
		d.errs = append(d.errs, err)
	}
	return p
}

// fieldOf returns the value of a field of a mapping, or nil.
func fieldOf(n *yaml.Node, name string) *yaml.Node {
	n = yamlnode.ResolveAlias(n)
	if n.Kind != yaml.MappingNode {
		return nil
	}
	entries, _ := yamlnode.Entries(n)
	for _, e := range entries {
		if e.Key.Value == name {
			return e.Value
		}
	}
	return nil
}

// decoder converts YAML nodes to values, and collects the errors.
type decoder struct {
	file   string
	places map[string]place
	errs   []error
}

// notePlace records the position of a field.
func (d *decoder) notePlace(n *yaml.Node, at string) {
	d.places[at] = place{d.file, n.Line, n.Column, at}
}

func (d *decoder) errorf(n *yaml.Node, at, format string, args ...any) {
	d.errs = append(d.errs, &Error{File: d.file, Line: n.Line, Col: n.Column, Field: at,
		Msg: fmt.Sprintf(format, args...)})
}

// entries returns the fields of a mapping. A field that is given twice is a
// mistake.
func (d *decoder) entries(n *yaml.Node, at string) []yamlnode.Entry {
	all, repeated := yamlnode.Entries(n)
	for _, key := range repeated {
		d.errorf(key, yamlnode.Join(at, key.Value), "the field is given twice")
	}
	return all
}

// readFields reads the fields of a mapping into a value. If a field has a wrong
// number or text, it keeps its old value, so that the mistake causes no others.
func readFields[T any](d *decoder, n *yaml.Node, at string, fields []field[T], to *T) {
	n = yamlnode.ResolveAlias(n)
	if n.Kind != yaml.MappingNode {
		d.errorf(n, at, "want a mapping of fields, got %s", yamlnode.Describe(n))
		return
	}
	var names []string
	for _, f := range fields {
		names = append(names, f.name)
	}
	for _, e := range d.entries(n, at) {
		i := slices.Index(names, e.Key.Value)
		if i < 0 {
			d.errorf(e.Key, at, "unknown field %q%s", e.Key.Value, suggest.HintOrAll(e.Key.Value, names))
			continue
		}
		path := yamlnode.Join(at, e.Key.Value)
		d.notePlace(e.Value, path)
		old, mistakes := *to, len(d.errs)
		fields[i].value.read(d, e.Value, path, to)
		if len(d.errs) > mistakes && e.Value.Kind == yaml.ScalarNode {
			*to = old
		}
	}
}

func (d *decoder) readFaults(n *yaml.Node, at string) []Fault {
	n = yamlnode.ResolveAlias(n)
	if n.Kind != yaml.SequenceNode {
		hint := ""
		if n.Value != "" {
			hint = "; write [" + n.Value + "]"
		}
		d.errorf(n, at, "want a list like [{fault: partition, every: 10s, for: 5s}], got %s%s", yamlnode.Describe(n), hint)
		return nil
	}
	faults := []Fault{}
	if len(n.Content) == 1 && yamlnode.ResolveAlias(n.Content[0]).Value == "none" {
		return faults
	}
	for i, item := range n.Content {
		path := fmt.Sprintf("%s[%d]", at, i)
		item = yamlnode.ResolveAlias(item)
		d.notePlace(item, path)
		if item.Kind == yaml.ScalarNode {
			faults = append(faults, d.readFaultText(item, path))
			continue
		}
		faults = append(faults, d.readFault(item, path))
	}
	return faults
}

// readFaultText reads an entry that is a text, like "partition 5s @12s".
func (d *decoder) readFaultText(n *yaml.Node, at string) Fault {
	text := d.readText(n, at)
	if text == "" {
		return Fault{}
	}
	f, err := ParseFault(text)
	if err != nil {
		d.errorf(n, at, "%v", err)
	}
	return f
}

func (d *decoder) readFault(n *yaml.Node, at string) Fault {
	var f Fault
	mistakes := len(d.errs)
	readFields(d, n, at, faultFields(), &f)
	name := fieldOf(n, "fault")
	if name == nil {
		if len(d.errs) == mistakes { // otherwise, a misspelled field is probably the missing one
			d.errorf(n, at, "the field fault is missing; want a name like partition")
		}
		return f
	}
	d.notePlace(name, at) // errors about an unknown fault point to its name
	d.addError(n, at, f.validate())
	return f
}

// scalarText returns the text of a node, or an empty text if the node has none.
func (d *decoder) scalarText(n *yaml.Node) string {
	n = yamlnode.ResolveAlias(n)
	if n.Kind == yaml.ScalarNode {
		return n.Value
	}
	return ""
}

func (d *decoder) addError(n *yaml.Node, at string, err error) {
	if err != nil {
		d.errorf(n, at, "%v", err)
	}
}

func (d *decoder) readText(n *yaml.Node, at string) string {
	n = yamlnode.ResolveAlias(n)
	if n.Kind != yaml.ScalarNode || n.Tag == "!!null" || n.Value == "" {
		d.errorf(n, at, "want a name, got %s", yamlnode.Describe(n))
		return ""
	}
	return n.Value
}

// readTarget reads the name of a target. If the name is that of a file beside the
// plan, readTarget returns the path of this file.
func (d *decoder) readTarget(n *yaml.Node, at string) string {
	name := d.readText(n, at)
	if !IsFileName(name) || filepath.IsAbs(name) {
		return name
	}
	beside := filepath.Join(filepath.Dir(d.file), name)
	file, _ := SplitTarget(beside)
	if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() {
		return beside
	}
	return name
}

func (d *decoder) readEndpoint(n *yaml.Node, at string) Endpoint {
	list := yamlnode.ResolveAlias(n)
	if list.Kind != yaml.SequenceNode || len(list.Content) == 0 {
		return NewEndpoint(d.readText(n, at))
	}
	var all []string
	for i, item := range list.Content {
		all = append(all, d.readText(item, fmt.Sprintf("%s[%d]", at, i)))
	}
	return NewEndpoint(all...)
}

func (d *decoder) readOneOf(n *yaml.Node, at string, values []string) string {
	v := d.readText(n, at)
	if v != "" && !slices.Contains(values, v) {
		d.errorf(n, at, "%q is unknown%s; want one of: %s", v, suggest.Hint(v, values), strings.Join(values, ", "))
	}
	return v
}

// readLevels adds the levels of a mapping to the levels of an extended file.
func (d *decoder) readLevels(n *yaml.Node, at string, base map[string]string) map[string]string {
	n = yamlnode.ResolveAlias(n)
	if n.Kind != yaml.MappingNode {
		d.errorf(n, at, "want a mapping like {read: replica}, got %s", yamlnode.Describe(n))
		return base
	}
	m := maps.Clone(base)
	if m == nil {
		m = map[string]string{}
	}
	for _, e := range d.entries(n, at) {
		path := yamlnode.Join(at, e.Key.Value)
		d.notePlace(e.Value, path)
		m[e.Key.Value] = d.readText(e.Value, path)
	}
	return m
}

func (d *decoder) readInteger(n *yaml.Node, at string, low, high int) int {
	n = yamlnode.ResolveAlias(n)
	v, err := strconv.Atoi(n.Value)
	if n.Kind != yaml.ScalarNode || err != nil || v < low || v > high {
		d.errorf(n, at, "want a whole number from %d to %d, got %s", low, high, yamlnode.Describe(n))
	}
	return v
}

func (d *decoder) readSeed(n *yaml.Node, at string) uint64 {
	n = yamlnode.ResolveAlias(n)
	v, err := strconv.ParseUint(n.Value, 10, 64)
	if n.Kind != yaml.ScalarNode || err != nil {
		d.errorf(n, at, "want a whole number from 0 to %d, got %s", uint64(math.MaxUint64), yamlnode.Describe(n))
	}
	return v
}

func (d *decoder) readRate(n *yaml.Node, at string) float64 {
	n = yamlnode.ResolveAlias(n)
	v, err := ParseRate(n.Value)
	if n.Kind != yaml.ScalarNode || err != nil {
		d.errorf(n, at, "want operations a second like 200 or 200/s, or 0 for no limit, got %s", yamlnode.Describe(n))
	}
	return v
}

const maxRate = 1e7

// ParseRate parses operations per second: "200", "0.5" or "200/s".
func ParseRate(s string) (float64, error) {
	v, err := strconv.ParseFloat(strings.TrimSuffix(s, "/s"), 64)
	if err != nil || v < 0 || math.IsNaN(v) || v > maxRate {
		return 0, fmt.Errorf("parse rate %q: want operations a second like 200, or 0 for no limit", s)
	}
	return v, nil
}

func (d *decoder) readCPUs(n *yaml.Node, at string) float64 {
	n = yamlnode.ResolveAlias(n)
	v, err := ParseCPUs(n.Value)
	if n.Kind != yaml.ScalarNode || err != nil {
		d.errorf(n, at, "want a number of CPUs like 0.5 or 2, got %s", yamlnode.Describe(n))
	}
	return v
}

const minCPUs, maxCPUs = 0.01, 1024

// ParseCPUs parses the number of CPUs that a node may use: "0.5", "2".
func ParseCPUs(s string) (float64, error) {
	v, err := strconv.ParseFloat(s, 64)
	if err != nil || !(v >= minCPUs && v <= maxCPUs) {
		return 0, fmt.Errorf("parse CPUs %q: want a number like 0.5 or 2", s)
	}
	return v, nil
}

func (d *decoder) readDuration(n *yaml.Node, at string) time.Duration {
	before := len(d.errs)
	v := d.readDurationOrZero(n, at)
	if v == 0 && len(d.errs) == before {
		d.errorf(n, at, "want more than 0s, for example 1ms")
	}
	return v
}

func (d *decoder) readDurationOrZero(n *yaml.Node, at string) time.Duration {
	n = yamlnode.ResolveAlias(n)
	v, err := time.ParseDuration(n.Value)
	if n.Kind != yaml.ScalarNode || err != nil || v < 0 {
		if _, bare := strconv.ParseFloat(n.Value, 64); bare == nil && n.Kind == yaml.ScalarNode && n.Value != "0" {
			d.errorf(n, at, "want a duration with a unit, got the number %s; write %ss or %sms", n.Value, n.Value, n.Value)
			return 0
		}
		d.errorf(n, at, "want a duration like 60s, got %s", yamlnode.Describe(n))
		return 0
	}
	return v
}

func (d *decoder) readSize(n *yaml.Node, at string) int64 {
	n = yamlnode.ResolveAlias(n)
	v, err := ParseSize(n.Value)
	if n.Kind != yaml.ScalarNode || err != nil {
		d.errorf(n, at, "want a size like 4GiB, got %s", yamlnode.Describe(n))
	}
	return v
}

func sortedKeys(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }
