package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// destructive lists what can replace or remove a file without asking whose it is.
var destructive = []string{
	"os.WriteFile", "os.Create", "os.OpenFile", "os.Remove", "os.RemoveAll", "os.Rename", "os.Truncate",
	"ioutil.WriteFile", "output.Any", "plan.ReplaceFile", "history.WriteFile",
}

// mayWrite lists the packages that are free to use them.
var mayWrite = map[string]string{
	"internal/output":               "it asks whose a file is",
	"cluster/internal/agent/fusefs": "runs in a container, as the disk of a node",
	"cluster/internal/agent/host":   "runs in a container, and injects faults there",
	"cluster/internal/agent/pod":    "runs in a pod that capstan made",
}

// exactWrites lists all other uses, as FILE FUNCTION NAME.
var exactWrites = map[string]string{
	"capstan.go report os.RemoveAll":                         "a temporary folder",
	"cluster/docker/program_build.go buildAgent os.Rename":   "capstan's own folder in the cache",
	"cmd/capstan/github.go publishStep os.OpenFile":          "only appends, to the files that GitHub names for this",
	"cmd/capstan/up.go detach os.Remove":                     "a temporary file",
	"cmd/capstan/up.go serveCluster os.Remove":               "the temporary file of detach",
	"harness/live/client.go All os.Remove":                   "a dead socket in capstan's own folder",
	"harness/internal/remote/agent.go Close os.RemoveAll":    "a temporary folder in a pod",
	"harness/internal/remote/agent.go takeOver os.WriteFile": "a temporary folder in a pod",
	"history/unpack.go prepare os.Remove":                    "a temporary file",
	"history/journal.go WriteFile output.Any":                "for other programs, which choose the file",
	"linearize/porcupine/info.go VisualizePath os.Create":    "for other programs, as in porcupine",
	"plan/dir.go ReplaceFile output.Any":                     "for other programs, which choose the file",
	"targets/own/compose.go composeUp os.Remove":             "a temporary file",
	"targets/own/handover.go takeOver os.WriteFile":          "a temporary folder in a pod",
}

func TestOnlyOutputReplacesFiles(t *testing.T) {
	used := map[string]bool{}
	for _, p := range packages(t) {
		dir := folder(p.ImportPath)
		if mayWrite[dir] != "" {
			continue
		}
		files, _ := filepath.Glob(filepath.Join(p.Dir, "*.go")) // the pattern is valid
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			for _, use := range destructiveUses(t, file) {
				use = filepath.Join(dir, filepath.Base(file)) + " " + use
				used[use] = true
				if exactWrites[use] == "" {
					t.Errorf("%s: want a function of internal/output, which spares the files of others", use)
				}
			}
		}
	}
	for use := range exactWrites {
		if !used[use] {
			t.Errorf("%s is gone: want it removed from exactWrites", use)
		}
	}
}

func destructiveUses(t *testing.T, file string) (uses []string) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, decl := range parsed.Decls {
		function := "var"
		if f, ok := decl.(*ast.FuncDecl); ok {
			function = f.Name.Name
		}
		ast.Inspect(decl, func(n ast.Node) bool {
			if s, ok := n.(*ast.SelectorExpr); ok {
				if x, ok := s.X.(*ast.Ident); ok && slices.Contains(destructive, x.Name+"."+s.Sel.Name) {
					uses = append(uses, function+" "+x.Name+"."+s.Sel.Name)
				}
			}
			return true
		})
	}
	return uses
}
