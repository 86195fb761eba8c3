package yamlfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLimitsApplyToAllFilesOfAProject(t *testing.T) {
	nested := "x0: &a0 [1]\n"
	for i := range 20 {
		nested += fmt.Sprintf("x%d: &a%[1]d [*a%d, *a%[2]d, *a%[2]d]\n", i+1, i)
	}
	files := map[string]string{
		"nested.yaml": nested,
		"large.yaml":  "# " + strings.Repeat("a", maxBytes),
		"text.yaml":   "a: &a " + strings.Repeat("a", 1<<20) + "\nb: [" + strings.Repeat("*a, ", 20) + "]",
		"itself.yaml": "a: &a {b: {<<: *a}}",
		"usual.yaml":  "x: &x {image: db}\nservices: {a: *x, b: {<<: *x, extends: a}}\ninclude: [usual.yaml, missing.yaml]",
	}
	wants := map[string]string{
		"nested.yaml": "nested.yaml:10:20: the file is too large: want at most 100,000 values", "large.yaml": "at most 2 MiB",
		"text.yaml": "at most 16 MiB of text", "itself.yaml": "itself.yaml:1:16: *a is a part of what it stands for",
	}
	dir := t.TempDir()
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	for name, text := range files {
		write(name, text)
		for _, form := range []string{"include: [%s]", "a: 1\n---\ninclude: [{path: [%s]}]", "services: {a: {extends: {file: %s}}}"} {
			err := CheckCompose(write("compose.yaml", fmt.Sprintf(form, name)))
			if want := wants[name]; (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%q with %s: got %v, want %q", form, name, err, want)
			}
		}
	}
}
