package arch

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

// eachGoFile parses all code of the module, tests too.
func eachGoFile(t *testing.T, visit func(*token.FileSet, *ast.File)) {
	t.Helper()
	positions := token.NewFileSet()
	err := filepath.WalkDir(moduleRoot(t), func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(name, ".go") {
			return err
		}
		file, err := parser.ParseFile(positions, name, nil, 0)
		if err != nil {
			return err
		}
		visit(positions, file)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestNoInit forbids init functions, because they register things without the
// caller's knowledge.
func TestNoInit(t *testing.T) {
	eachGoFile(t, func(positions *token.FileSet, file *ast.File) {
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil && f.Name.Name == "init" {
				t.Errorf("%s: an init function; want the caller to pass what is needed", positions.Position(f.Pos()))
			}
		}
	})
}

// TestConditionsHideNoWrite allows only declarations in the head of an if or a
// switch. Anything else there looks like a question, and is a write.
func TestConditionsHideNoWrite(t *testing.T) {
	eachGoFile(t, func(positions *token.FileSet, file *ast.File) {
		for node := range ast.Preorder(file) {
			var head ast.Stmt
			switch s := node.(type) {
			case *ast.IfStmt:
				head = s.Init
			case *ast.SwitchStmt:
				head = s.Init
			}
			if a, ok := head.(*ast.AssignStmt); head != nil && (!ok || a.Tok != token.DEFINE) {
				t.Errorf("%s: the head of a condition changes something; want that on a line of its own", positions.Position(head.Pos()))
			}
		}
	})
}

// maxLine is the greatest length of a line of new code. A tab counts as one.
const maxLine = 140

// longText matches a string that is better kept on one line, where a search finds it.
var longText = regexp.MustCompile("\"[^\"]{40,}\"|`[^`]{40,}`")

// TestLinesAreShort holds new code to maxLine. testdata/long-lines.list says how many
// longer lines each folder may keep. These numbers only shrink.
func TestLinesAreShort(t *testing.T) {
	root := moduleRoot(t)
	long := map[string][]string{}
	eachGoFile(t, func(positions *token.FileSet, file *ast.File) {
		name := positions.File(file.Pos()).Name()
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		dir, _ := filepath.Rel(root, filepath.Dir(name)) // both are absolute
		for i, line := range strings.Split(string(text), "\n") {
			if utf8.RuneCountInString(line) > maxLine && !longText.MatchString(line) {
				long[dir] = append(long[dir], fmt.Sprintf("%s:%d", filepath.Base(name), i+1))
			}
		}
	})
	allowed := map[string]int{}
	for _, line := range linesOf(t, "testdata/long-lines.list") {
		dir, number, _ := strings.Cut(line, " ")
		allowed[dir], _ = strconv.Atoi(number) // a bad number allows none
	}
	for dir, lines := range long {
		if len(lines) > allowed[dir] {
			t.Errorf("%s has %d lines of more than %d characters, want at most %d; break the new ones among %s",
				dir, len(lines), maxLine, allowed[dir], strings.Join(lines, " "))
		}
	}
}
