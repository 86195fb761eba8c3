package arch

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/capstan-dev/capstan"

// layers lists the rows of the architecture, the lowest first. A package may
// import only packages from lower rows, and the packages of the folders that
// contain it.
var layers = [][]string{
	{"history", "internal/stats", "internal/clientpod", "internal/jsonvalue", "internal/memory", "internal/nodelog", "internal/output", "internal/suggest", "internal/task", "internal/testneeds", "internal/humanize", "reports/internal/junit"},
	{"internal/search", "internal/failedcas"},
	{"linearize/internal"},
	{"linearize"},
	{"checker/phase", "checker/operations", "checker/isolation", "checker/internal/versions", "internal/attribution", "internal/finalread", "internal/testbrowser"},
	{"checker/internal/ranks", "checker/internal/place"},
	{"checker/internal/linear/spec"},
	{"checker/internal/txn/txnlog", "checker/internal/txn/graph"},
	{"checker/internal/txn/decide"},
	{"checker/internal/linear/judge"},
	{"checker/internal/linear"}, // the deciders
	{"checker/internal/linear/kv"},
	{"checker/internal/txn/infer"},
	{"checker/internal/txn/predicate"},
	{"checker/internal/txn/explain"},
	{"internal/yamlfile"},
	{"plan/yamlnode"},
	{"internal/settings"},
	{"checker", "workloads/gen", "cluster", "plan"},
	{"checker/early", "checker/strength", "checker/lostwrites", "internal/transcript", "internal/guarantee", "internal/startwatch"},
	{"internal/agent", "cluster/internal/agent/fusefs", "cluster/internal/agent/serving"},
	{"cluster/internal/agent"},
	{"cluster/internal/agent/pod"},
	{"cluster/internal/linknet"},
	{"workloads", "nemesis", "cluster/docker", "cluster/kubernetes", "cluster/external", "cluster/sim"},
	{"internal/faultkinds", "internal/watchstream"},
	{"workloads/watch"},
	{"targets"},
	{"targets/deploy", "targets/internal"},
	{"targets/targettest", "targets/internal/mongowire", "targets/internal/pgclient", "targets/internal/myclient", "targets/internal/cqlclient", "targets/internal/zkclient", "targets/internal/natsclient"},
	{"targets/*"},   // the systems
	{"targets/own"}, // speaks the protocols of others
	{"reports"},
	{"harness/internal/streams", "harness/internal/stall", "harness/internal/health"},
	{"harness/internal/load"},
	{"harness/internal/record", "harness/internal/remote"},
	{"harness", "cmd/internal/etcdreport"},
	{"harness/shrink", "internal/storedplan"}, // they repeat and compare runs
	{"harness/hunt/internal"},
	{"harness/hunt"},
	{"harness/catalog/parts"},
	{"harness/catalog"},
	{""}, // the package for tests in Go
	{"examples"},
	{"harness/web"},
	{"cmd", "internal/arch"},
}

// fences lists external packages that only one folder may import, with the
// reasons. Several folders are separated by spaces.
var fences = map[string]struct{ folder, why string }{
	"github.com/docker/docker":                 {"cluster/docker", "the client library must be replaceable in one folder"},
	"k8s.io/":                                  {"cluster/kubernetes", "the client library must be replaceable in one folder"},
	"github.com/hanwen/go-fuse":                {"cluster/internal/agent/fusefs", "only one package is a file system"},
	"github.com/spf13/cobra":                   {"cmd", "only the command line knows flags"},
	"github.com/jackc/pgx":                     {"targets/internal/pgclient targets/postgres", "a driver belongs to its target"},
	"github.com/go-sql-driver/mysql":           {"targets/internal/myclient", "a driver belongs to its protocol"},
	"go.etcd.io/raft":                          {"targets/sim", "the protocol belongs to its target"},
	"go.etcd.io/etcd":                          {"targets/etcd", "a driver belongs to its target"},
	"go.mongodb.org/mongo-driver":              {"targets/internal/mongowire", "a driver belongs to its protocol"},
	"github.com/go-zookeeper/zk":               {"targets/internal/zkclient", "a driver belongs to its protocol"},
	"github.com/nats-io/nats.go":               {"targets/internal/natsclient targets/nats", "a driver belongs to its protocol"},
	"github.com/gomodule/redigo":               {"targets/redis", "a driver belongs to its target"},
	"github.com/aws/aws-sdk-go-v2":             {"targets/dynamodb", "a driver belongs to its target"},
	"github.com/twmb/franz-go":                 {"targets/kafka", "a driver belongs to its target"},
	"github.com/rabbitmq/amqp091-go":           {"targets/rabbitmq", "a driver belongs to its target"},
	"github.com/apache/cassandra-gocql-driver": {"targets/internal/cqlclient targets/cassandra", "a driver belongs to its target"},
	"cloud.google.com/go/spanner":              {"targets/spanner", "a driver belongs to its target"},
	"github.com/anishathalye/porcupine":        {"checker/internal/linear linearize/porcupine", "it only gives second opinions, and draws for its own users"},
	"github.com/chromedp/chromedp":             {"internal/testbrowser", "one package opens the browser for tests"},
	"gopkg.in/yaml.v3":                         {"plan internal/yamlfile", "the YAML library must be replaceable in one folder"},
}

type pkg struct {
	ImportPath, Dir, Doc, Name string
	Imports, Deps              []string
	TestImports, XTestImports  []string
}

// folder returns the package's path inside the module.
func folder(importPath string) string {
	return strings.TrimPrefix(strings.TrimPrefix(importPath, module), "/")
}

func packages(t *testing.T) []pkg {
	t.Helper()
	cmd := exec.Command("go", "list", "-json=ImportPath,Dir,Doc,Name,Imports,Deps,TestImports,XTestImports", module+"/...")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	var all []pkg
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p pkg
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
}

// row returns the index of the layer that a folder belongs to. If several names
// in the list fit, the longest one counts.
func row(dir string) (int, bool) {
	best, found, length := 0, false, -1
	for i, names := range layers {
		for _, n := range names {
			matches, _ := path.Match(n, dir) // the patterns are valid
			if (matches || inside(dir, n)) && len(n) > length {
				best, found, length = i, true, len(n)
			}
		}
	}
	return best, found
}

func inside(dir, parent string) bool { return dir == parent || strings.HasPrefix(dir, parent+"/") }

// isFormer returns true for a package that only keeps old programs working. Such
// a package may import every other one, and none may import it.
func (p pkg) isFormer() bool { return strings.Contains(p.Doc, "deprecated name") }

func TestLayers(t *testing.T) {
	all := packages(t)
	former := map[string]bool{}
	for _, p := range all {
		former[p.ImportPath] = p.isFormer()
	}
	for _, p := range all {
		if p.isFormer() {
			continue
		}
		from := folder(p.ImportPath)
		mine, ok := row(from)
		if !ok {
			t.Errorf("%s is in no layer: add %q to a row of layers in internal/arch/arch_test.go, above all that it imports", from, from)
			continue
		}
		for _, imp := range p.Imports {
			if !strings.HasPrefix(imp, module) {
				checkFence(t, from, imp)
				continue
			}
			to := folder(imp)
			if former[imp] {
				t.Errorf("%s imports %s, which is only there for old programs", from, to)
			}
			if path.Dir(from) == "workloads" && path.Dir(to) == "workloads" {
				continue // a workload may use the Store of another
			}
			theirs, _ := row(to)
			if theirs > mine || theirs == mine && !inside(from, to) && mine > 0 && mine < len(layers)-1 {
				t.Errorf("%s imports %s, which does not lie below it; a new folder needs a row of its own: add %q to one above %q, in layers of internal/arch/arch_test.go", from, to, from, to)
			}
		}
	}
}

func checkFence(t *testing.T, from, imp string) {
	t.Helper()
	for outside, f := range fences {
		if strings.HasPrefix(imp, outside) && !slices.ContainsFunc(strings.Fields(f.folder), func(dir string) bool { return inside(from, dir) }) {
			t.Errorf("%s imports %s; only %s may: %s", from, imp, f.folder, f.why)
		}
	}
}

// engines are the folders that run nodes, or reach them elsewhere.
var engines = []string{"cluster/docker", "cluster/kubernetes", "cluster/external", "cluster/sim"}

// TestWhatIsReached holds for indirect imports what TestLayers holds for direct ones.
// A program that only judges a file, or runs the simulator, must not link Docker,
// Kubernetes or a driver.
func TestWhatIsReached(t *testing.T) {
	all := packages(t)
	byPath := map[string]pkg{}
	for _, p := range all {
		byPath[p.ImportPath] = p
	}
	for _, p := range all {
		from := folder(p.ImportPath)
		if p.isFormer() {
			continue
		}
		for _, imp := range p.Imports {
			for _, dep := range append([]string{imp}, byPath[imp].Deps...) {
				if why := whyOutOfReach(from, dep); why != "" {
					t.Errorf("%s reaches %s through %s; want %s", from, dep, imp, why)
					break
				}
			}
		}
	}
}

// whyOutOfReach returns the rule by which a folder must not link a package, or "".
func whyOutOfReach(from, dep string) string {
	own := func(engine string) bool { return inside(from, engine) }
	engine := slices.IndexFunc(engines, func(e string) bool { return inside(dep, module+"/"+e) })
	if engine >= 0 && slices.ContainsFunc(engines, own) && !own(engines[engine]) {
		return "the engines side by side"
	}
	if !needsNoEngine(from) {
		return ""
	}
	if engine >= 0 {
		return "no engine there"
	}
	for outside, f := range fences {
		ofTargetOrEngine := strings.HasPrefix(f.folder, "targets/") || strings.HasPrefix(f.folder, "cluster/")
		if strings.HasPrefix(dep, outside) && ofTargetOrEngine {
			return "no driver there"
		}
	}
	return ""
}

func needsNoEngine(dir string) bool {
	if dir == "harness/catalog" || dir == "harness/web" { // the list of all targets, and a user of it
		return false
	}
	top, _, _ := strings.Cut(dir, "/")
	return dir == "targets" || dir == "cluster" ||
		slices.Contains([]string{"harness", "checker", "reports", "nemesis", "workloads", "plan", "history", "linearize"}, top)
}

// TestHarnessLinksLittle notices a heavy library that no fence names.
func TestHarnessLinksLittle(t *testing.T) {
	const most = 20
	all := packages(t)
	harness := all[slices.IndexFunc(all, func(p pkg) bool { return folder(p.ImportPath) == "harness" })]
	others := slices.DeleteFunc(harness.Deps, func(dep string) bool {
		host, _, _ := strings.Cut(dep, "/")
		return !strings.Contains(host, ".") || inside(dep, module)
	})
	if len(others) > most {
		t.Errorf("harness links %d packages of others, want at most %d: %v", len(others), most, others)
	}
}

func TestPackagesSayWhatTheyAreFor(t *testing.T) {
	for _, p := range packages(t) {
		if p.Doc == "" && p.Name != "arch" {
			t.Errorf("%s has no package comment", folder(p.ImportPath))
		}
		if strings.HasPrefix(p.Name, "util") || strings.HasPrefix(p.Name, "common") {
			t.Errorf("%s: a package is named for its one idea", folder(p.ImportPath))
		}
	}
}

// TestCatalogIsComplete finds workloads, targets and faults that the catalog
// does not list.
func TestCatalogIsComplete(t *testing.T) {
	root := moduleRoot(t)
	catalog, err1 := os.ReadFile(filepath.Join(root, "harness/catalog/catalog.go"))
	more, err2 := os.ReadFile(filepath.Join(root, "harness/catalog/parts/parts.go"))
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	catalog = append(catalog, more...)
	shared := []string{"gen", "deploy", "internal", "targettest", "testdata"} // folders that others use
	for _, p := range packages(t) {
		if p.isFormer() {
			shared = append(shared, path.Base(folder(p.ImportPath)))
		}
	}
	for _, parent := range []string{"targets", "workloads"} {
		entries, err := os.ReadDir(filepath.Join(root, parent))
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			imp := fmt.Sprintf("%q", path.Join(module, parent, e.Name()))
			if e.IsDir() && !slices.Contains(shared, e.Name()) && !strings.Contains(string(catalog), imp) {
				t.Errorf("%s/%s is not in the catalog: import %s in harness/catalog/%s.go and add it to %s%s",
					parent, e.Name(), imp, map[string]string{"targets": "catalog", "workloads": "parts/parts"}[parent], strings.ToUpper(parent[:1]), parent[1:])
			}
		}
	}
	for _, kind := range faultKinds(t, filepath.Join(root, "nemesis")) {
		if line := "nemesis." + kind + "()"; !strings.Contains(string(catalog), line) {
			t.Errorf("fault %s is not in the catalog: add the line %q to Faults in harness/catalog/parts/parts.go", kind, line+",")
		}
	}
}

// faultKinds returns the exported functions of a package that return a Kind.
func faultKinds(t *testing.T, dir string) []string {
	t.Helper()
	var names []string
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || f.Recv != nil || !f.Name.IsExported() || f.Type.Results == nil || len(f.Type.Params.List) > 0 {
				continue
			}
			if id, ok := f.Type.Results.List[0].Type.(*ast.Ident); ok && id.Name == "Kind" {
				names = append(names, f.Name.Name)
			}
		}
	}
	if len(names) == 0 {
		t.Fatal("no fault kinds found: this test looks in the wrong place")
	}
	return names
}

func moduleRoot(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		t.Fatalf("find module root: %v", err)
	}
	return strings.TrimSpace(string(out))
}
