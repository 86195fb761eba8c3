package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestArchiveReplacesNothing unpacks a release in a folder of the user. A script stands in for the
// compiler, because four builds take minutes.
func TestArchiveReplacesNothing(t *testing.T) {
	if exec.Command("sh", "-c", "git ls-files --error-unmatch main.go && realpath -m . && command -v sha256sum").Run() != nil {
		t.Skip("a release is built in a clone, with the tools of GNU")
	}
	tools, user := place{t, t.TempDir(), ""}, place{t, t.TempDir(), ""}
	tools.put("go", "#!/bin/sh\nwhile [ \"$1\" != -o ]; do shift; done\necho \"$GOOS $GOARCH\" >\"$2\"\n")
	tools.put("docker", "#!/bin/sh\nexit 1\n")
	mine := []string{"README.md", "LICENSE", "CONTRIBUTING.md", "docs/ci.md", "examples/own/kv.go", "dist/linux-notes/todo"}
	for _, name := range mine {
		user.put(name, "of the user")
	}
	const script = `chmod +x "$1"/*; PATH="$1:$PATH" ../../.ci/release v9 "$2/dist"; cd "$2"; tar xzf dist/capstan-v9-darwin-arm64.tar.gz`
	if err := os.Chmod(user.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("sh", "-ec", script, "sh", tools.dir, user.dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	files := user.files(".")
	want := map[string]string{"capstan": "darwin arm64\n", "capstan-linux-arm64": "linux arm64\n"}
	for _, name := range mine {
		want[name] = "of the user"
	}
	for name, content := range want {
		if files[name] != content {
			t.Errorf("%s is %.40q, want %q", name, files[name], content)
		}
	}
	if files[filepath.Join("capstan-v9", "LICENSE")] == "" {
		t.Error("want the license in capstan-v9")
	}
	if info, err := os.Stat(user.dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("got %v, %v; want the mode of the folder unchanged", info, err)
	}
}
