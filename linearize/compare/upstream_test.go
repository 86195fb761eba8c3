package compare

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestUpstream runs porcupine's own tests with this import in place of porcupine.
// Then testdata/logs_test.go times both on the logs of these tests.
func TestUpstream(t *testing.T) {
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/anishathalye/porcupine").Output()
	if err != nil {
		t.Fatal(err)
	}
	module, dir := strings.TrimSpace(string(out)), t.TempDir()
	tests, err1 := os.ReadFile(filepath.Join(module, "porcupine_test.go"))
	logs, err2 := os.ReadFile("testdata/logs_test.go")
	tests = bytes.Replace(tests, []byte("import (\n"), []byte("import (\n. \"github.com/capstan-dev/capstan/linearize/porcupine\"\n"), 1)
	// One test looks at a field that porcupine does not export.
	tests = regexp.MustCompile(`(?s)func TestRegisterModelMetadata.*?\n}\n`).ReplaceAll(tests, nil)
	a, b := filepath.Join(dir, "porcupine_test.go"), filepath.Join(dir, "logs_test.go")
	err = errors.Join(err1, err2, os.WriteFile(a, tests, 0o644), os.WriteFile(b, logs, 0o644),
		os.Symlink(filepath.Join(module, "test_data"), filepath.Join(dir, "test_data")))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "test", "-v", "-short", "-count=1", "-timeout=1h", a, b)
	out, err = cmd.CombinedOutput()
	passed := 0
	for line := range strings.Lines(string(out)) {
		if strings.HasPrefix(line, "--- PASS") {
			passed++
		} else if !strings.HasPrefix(line, "=== RUN") {
			t.Log(strings.TrimSpace(line))
		}
	}
	t.Logf("%d tests passed", passed)
	if err != nil || passed < 100 {
		t.Fatal(err)
	}
}
