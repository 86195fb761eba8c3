package arch

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var printAPI = flag.String("api", "", "print what the packages in this checkout export, and end")

// TestAPIKeepsItsPromise compares what the packages export with the lists in
// testdata. There is one list for each release whose programs must keep working.
// testdata/api-broken.list has the only exceptions, each after the number of its release.
func TestAPIKeepsItsPromise(t *testing.T) {
	if *printAPI != "" {
		for _, line := range exported(t, *printAPI).lines {
			fmt.Println(line)
		}
		return
	}
	now := exported(t, moduleRoot(t))
	excused := linesOf(t, "testdata/api-broken.list")
	if len(excused) != brokenLines {
		t.Errorf("api-broken.list has %d lines, want %d; if a line was given back, lower brokenLines", len(excused), brokenLines)
	}
	var broken []string
	for release, promised := range releases(t) {
		for _, line := range promised {
			if now.has(line) {
				continue
			}
			line = fmt.Sprintf("%d %s", release+1, line)
			broken = append(broken, line)
			if !slices.Contains(excused, line) {
				t.Errorf("gone or changed since release %s\nwant a deprecated form of it in former.go", line)
			}
		}
	}
	for _, line := range excused {
		if !slices.Contains(broken, line) {
			t.Errorf("not broken: %s\nwant this line removed from api-broken.list", line)
		}
	}
}

// brokenLines is the length of api-broken.list. It must never grow.
const brokenLines = 102

// releases returns the exported names of each release, the oldest first.
func releases(t *testing.T) (all [][]string) {
	t.Helper()
	lists, err := filepath.Glob("testdata/api-*.txt")
	if err != nil || len(lists) == 0 {
		t.Fatalf("there are no lists of former APIs: %v", err)
	}
	for n := range lists {
		all = append(all, linesOf(t, fmt.Sprintf("testdata/api-%d.txt", n+1)))
	}
	return all
}

func linesOf(t *testing.T, file string) []string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.FieldsFunc(string(b), func(r rune) bool { return r == '\n' })
}

// TestOnlyMeantPackagesGrow fails if a package that the README does not name gets a
// new exported name. Such a name would be a promise to users who do not need it.
// The folder of a new workload or target is the exception.
func TestOnlyMeantPackagesGrow(t *testing.T) {
	root := moduleRoot(t)
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, meant, _ := strings.Cut(string(readme), "## As a Go library")
	meant, _, _ = strings.Cut(meant, "\n## ")
	var known []string
	released := map[string]bool{}
	for _, line := range slices.Concat(releases(t)...) {
		known = append(known, nameOf(line))
		pkg, _, _ := strings.Cut(line, ": ")
		released[pkg] = true
	}
	for _, line := range exported(t, root).lines {
		pkg, what, _ := strings.Cut(line, ": ")
		if strings.HasPrefix(what, "field ") || strings.HasPrefix(what, "method ") || strings.Contains(meant, "`"+pkg+"`") {
			continue
		}
		if parent := path.Dir(pkg); (parent == "workloads" || parent == "targets") && !released[pkg] {
			continue // the catalog could not list it if it were internal
		}
		if !slices.Contains(known, nameOf(line)) {
			t.Errorf("%s is new; want it in an internal package, or the package in the README", line)
		}
	}
}

// nameOf returns the package and the name of a feature.
func nameOf(feature string) string {
	pkg, rest, _ := strings.Cut(feature, ": ")
	words := strings.FieldsFunc(rest, func(r rune) bool { return strings.ContainsRune(" ([\n", r) })
	return pkg + "." + words[1]
}

// keeps returns true if programs that use the old feature compile with the new
// one. A function may have got optional parameters.
func keeps(now, old string) bool {
	if now == old || strings.ReplaceAll(now, "...", "") == old {
		return true
	}
	at := strings.LastIndex(old, ")")
	for ; at > 0 && strings.Contains(old, " func "); at = strings.LastIndex(old[:at], ")") {
		rest, found := strings.CutPrefix(now, old[:at])
		if extra, _, ok := strings.Cut(rest, old[at:]); found && ok && strings.HasPrefix(strings.TrimPrefix(extra, ", "), "...") && strings.HasSuffix(now, old[at:]) {
			return true
		}
	}
	return false
}

// api has a line for each exported name, field and method, in sorted order.
type api struct {
	lines []string
	// aliases has, for each package, the types for which its aliases and those of its imports stand.
	aliases map[string]map[string]string
}

// has reports whether programs that use a feature still compile.
func (a api) has(feature string) bool {
	if _, found := slices.BinarySearch(a.lines, feature); found {
		return true
	}
	begin, old := featureName.FindString(feature), a.withoutAliases(feature)
	return slices.ContainsFunc(a.lines, func(now string) bool { return strings.HasPrefix(now, begin) && keeps(a.withoutAliases(now), old) })
}

var (
	featureName = regexp.MustCompile(`^\S+ \w+ [\w.]+`)
	identifier  = regexp.MustCompile(`\w+`)
)

func (a api) withoutAliases(feature string) string {
	pkg, rest, _ := strings.Cut(feature, ": ")
	return pkg + ": " + identifier.ReplaceAllStringFunc(rest, func(name string) string { return cmp.Or(a.aliases[pkg][name], name) })
}

func aliasesOf(p *types.Package) map[string]string {
	aliases := map[string]string{}
	for _, p := range append(slices.Clone(p.Imports()), p) {
		for _, name := range p.Scope().Names() {
			if o, isType := p.Scope().Lookup(name).(*types.TypeName); isType && o.IsAlias() {
				aliases[name] = types.TypeString(types.Unalias(o.Type()), func(*types.Package) string { return "" })
			}
		}
	}
	return aliases
}

// exported returns the API of the packages in a checkout.
// Types are written without their package, so that a type may move and leave an alias behind.
func exported(t *testing.T, dir string) api {
	t.Helper()
	cmd := exec.Command("go", "list", "-export", "-deps", "-json=ImportPath,Export,Name", "./...")
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	files := map[string]string{}
	var own []string
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p struct{ ImportPath, Export, Name string }
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		files[p.ImportPath] = p.Export
		if path := folder(p.ImportPath); strings.HasPrefix(p.ImportPath, module) && p.Name != "main" && !strings.Contains("/"+path+"/", "/internal/") {
			own = append(own, p.ImportPath)
		}
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
	var all []string
	aliases := map[string]map[string]string{}
	for _, path := range own {
		p, err := from.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		aliases[cmp.Or(folder(path), "capstan")] = aliasesOf(p)
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				for _, line := range featuresOf(o) {
					all = append(all, cmp.Or(folder(path), "capstan")+": "+line)
				}
			}
		}
	}
	slices.Sort(all)
	return api{slices.Compact(all), aliases}
}

func featuresOf(o types.Object) []string {
	plain := func(*types.Package) string { return "" }
	text := func(t types.Type) string { return types.TypeString(t, plain) }
	signature := func(t types.Type) string { // without the names of parameters
		s := t.(*types.Signature)
		unnamed := func(all *types.Tuple) *types.Tuple {
			var vars []*types.Var
			for v := range all.Variables() {
				vars = append(vars, types.NewParam(0, nil, "", v.Type()))
			}
			return types.NewTuple(vars...)
		}
		return strings.TrimPrefix(text(types.NewSignatureType(nil, nil, nil, unnamed(s.Params()), unnamed(s.Results()), s.Variadic())), "func")
	}
	switch o := o.(type) {
	case *types.Const:
		return []string{fmt.Sprintf("const %s = %s", o.Name(), o.Val())}
	case *types.Func:
		return []string{"func " + o.Name() + signature(o.Type())}
	case *types.Var:
		return []string{"var " + o.Name() + " " + text(o.Type())}
	}
	name := o.Name()
	switch under := o.Type().Underlying().(type) {
	case *types.Interface:
		var methods []string
		for m := range under.Methods() {
			methods = append(methods, m.Name()+signature(m.Type()))
		}
		slices.Sort(methods)
		return []string{"type " + name + " interface " + strings.Join(methods, "; ")}
	case *types.Struct:
		lines := []string{"type " + name}
		for f := range under.Fields() {
			if f.Exported() {
				lines = append(lines, "field "+name+"."+f.Name()+" "+text(f.Type()))
			}
		}
		return append(lines, methodsOf(o, signature)...)
	default:
		return append([]string{"type " + name + " " + text(under)}, methodsOf(o, signature)...)
	}
}

func methodsOf(o types.Object, signature func(types.Type) string) []string {
	var lines []string
	for m := range types.NewMethodSet(types.NewPointer(o.Type())).Methods() {
		if m.Obj().Exported() {
			lines = append(lines, "method "+o.Name()+"."+m.Obj().Name()+signature(m.Type()))
		}
	}
	return lines
}
