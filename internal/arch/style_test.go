package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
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
