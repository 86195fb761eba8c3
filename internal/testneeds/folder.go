package testneeds

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
)

// InFolder runs the tests of a package that starts clusters in containers. The
// temporary files of these tests are in one folder, which is removed even if
// the tests crash.
func InFolder(m *testing.M) int {
	if !slices.Contains(asked(), Docker) {
		return m.Run()
	}
	dir, sweep, err := createFolder()
	if err != nil {
		fmt.Fprintln(os.Stderr, "make a folder for the tests:", err)
		return 1
	}
	defer sweep()
	os.Setenv("TMPDIR", dir)
	return m.Run()
}

// sweeper is a shell script that waits until its input ends. Then the script
// kills the processes whose temporary files are in the folder, and removes the
// folder.
const sweeper = `trap "" HUP INT QUIT TERM
cat
grep -lzF "TMPDIR=$1" /proc/[0-9]*/environ 2>/dev/null | cut -d/ -f3 | xargs -r kill -9
rm -rf "$1"`

// createFolder creates a folder for temporary files. When this process ends,
// for whatever reason, the sweeper removes the folder. So even after a timeout,
// no child process keeps a cluster running. What remains in the container
// engine is removed by the next start of a cluster.
func createFolder() (dir string, sweep func(), err error) {
	dir, err = os.MkdirTemp("", "capstan-*-test")
	if err != nil {
		return "", nil, err
	}
	sh := exec.Command("sh", "-c", sweeper, "sh", dir)
	in, err := sh.StdinPipe()
	if err == nil {
		err = sh.Start()
	}
	return dir, func() {
		_ = in.Close()
		_ = sh.Wait() // files that remain are not a test failure
	}, err
}
