package output

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

type file struct {
	path string
	kind Kind
}

// ours reports whether the file exists, and may be removed.
func (f file) ours() bool {
	d, err := find(f.path, f.kind)
	return err == nil && d.info != nil && !d.stream && d.path == f.path
}

func checkAll(files []file) error {
	for _, f := range files {
		if err := Check(f.path, f.kind); err != nil {
			return err
		}
	}
	return nil
}

// CheckOverview returns an error unless an overview may be written into a folder.
func CheckOverview(dir string) error {
	return checkAll([]file{
		{filepath.Join(dir, "index.html"), Overview}, {filepath.Join(dir, "matrix.md"), MatrixText},
		{filepath.Join(dir, "matrix.csv"), MatrixCSV}, {filepath.Join(dir, "matrix.json"), MatrixJSON},
		{filepath.Join(dir, "junit.xml"), JUnit},
	})
}

// CheckReports returns an error unless the reports of a run may be written into its directory.
func CheckReports(dir string) error { return checkAll(reportFiles(dir)) }

// CheckRun returns an error if a file of somebody else has a name that a run needs.
func CheckRun(dir string) error { return checkAll(runFiles(dir)) }

var pictureNames = regexp.MustCompile(`^\d+\.html$`)

func reportFiles(dir string) []file {
	files := []file{
		{filepath.Join(dir, "results.json"), Results}, {filepath.Join(dir, "report.html"), Report}, {filepath.Join(dir, "junit.xml"), JUnit},
	}
	return append(files, pictures(dir)...)
}

func pictures(dir string) []file {
	dir = filepath.Join(dir, "porcupine")
	if info, err := os.Lstat(dir); err == nil && !info.IsDir() {
		return []file{{filepath.Join(dir, "1.html"), Picture}}
	}
	var files []file
	for _, e := range entries(dir) {
		if pictureNames.MatchString(e.Name()) {
			files = append(files, file{filepath.Join(dir, e.Name()), Picture})
		}
	}
	return files
}

// runFiles lists the names that a run uses. A file comes before those by which it is recognized.
func runFiles(dir string) []file {
	files := append([]file{{filepath.Join(dir, "history.jsonl"), History}}, reportFiles(dir)...)
	nodes := filepath.Join(dir, "nodes")
	if info, err := os.Stat(nodes); err == nil && !info.IsDir() {
		files = append(files, file{filepath.Join(nodes, "n1"), NodeLog})
	}
	for _, node := range entries(nodes) {
		for _, e := range entries(filepath.Join(nodes, node.Name())) {
			if strings.HasSuffix(e.Name(), ".log") {
				files = append(files, file{filepath.Join(nodes, node.Name(), e.Name()), NodeLog})
			}
		}
	}
	return append(files, file{filepath.Join(dir, "run.json.tmp"), Reserve}, file{filepath.Join(dir, "run.json"), Info},
		file{filepath.Join(dir, "plan.yaml"), Plan}, file{filepath.Join(dir, "run.log"), RunLog})
}

// entries returns nothing for what is no folder, or cannot be read. Then nothing in it is touched.
func entries(dir string) []fs.DirEntry {
	all, _ := os.ReadDir(dir)
	return all
}

func onlyOurs(files []file) []file {
	return slices.DeleteFunc(files, func(f file) bool { return !f.ours() })
}

// RemovePictures removes the pictures of an earlier report from a run directory.
func RemovePictures(dir string) error {
	var errs []error
	for _, f := range pictures(dir) {
		errs = append(errs, Remove(f.path, f.kind))
	}
	RemoveEmpty(filepath.Join(dir, "porcupine"))
	return errors.Join(errs...)
}

// RemoveRun removes what capstan wrote into a run directory, also during a search that was killed.
// Files of others stay, and so do the folders that hold them.
func RemoveRun(dir string) error {
	if dir == "" {
		return nil
	}
	var errs []error
	for _, f := range onlyOurs(runFiles(dir)) {
		errs = append(errs, os.Remove(f.path))
	}
	for _, e := range entries(dir) {
		if temporaryNames.MatchString(e.Name()) {
			errs = append(errs, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	removeEmptyFolders(dir)
	return errors.Join(errs...)
}

func removeEmptyFolders(run string) {
	nodes := filepath.Join(run, "nodes")
	for _, e := range entries(nodes) {
		RemoveEmpty(filepath.Join(nodes, e.Name()))
	}
	RemoveEmpty(nodes)
	RemoveEmpty(filepath.Join(run, "porcupine"))
	RemoveEmpty(run)
}

// RemoveEmpty removes a folder if nothing is in it.
func RemoveEmpty(dir string) {
	if info, err := os.Lstat(dir); err == nil && info.IsDir() {
		_ = os.Remove(dir) // fails if the folder holds something
	}
}

// MoveRun moves what capstan wrote from one run directory to another.
func MoveRun(from, to string) error {
	if err := CheckRun(to); err != nil {
		return err
	}
	for _, f := range onlyOurs(runFiles(from)) {
		if err := move(f.path, from, to); err != nil {
			return err
		}
	}
	removeEmptyFolders(from)
	return nil
}

func move(path, from, to string) error {
	moved, err := samePlace(path, from, to)
	if err != nil {
		return err
	}
	return os.Rename(path, moved)
}

// samePlace returns the path that a file somewhere in one folder has in another, and creates its folder.
func samePlace(path, from, to string) (string, error) {
	name, err := filepath.Rel(from, path)
	if err != nil {
		return "", err
	}
	path = filepath.Join(to, name)
	return path, os.MkdirAll(filepath.Dir(path), 0o755)
}

// Scratch is a folder with a name that nobody else knows. So everything in it is capstan's.
type Scratch struct{ path string }

// NewScratch chooses a new name in a folder. It creates nothing.
func NewScratch(parent string) Scratch { return Scratch{filepath.Join(parent, temporaryName())} }

// Path returns the path of a file or folder in s.
func (s Scratch) Path(name string) string { return filepath.Join(s.path, name) }

// Remove removes a file or folder in s, with all that it holds. The name "." is s itself.
func (s Scratch) Remove(name string) error {
	if name == "" {
		return nil
	}
	return os.RemoveAll(s.Path(name))
}

// Publish moves a run out of s. Unlike MoveRun, it also moves files that it does not know, like
// the logs of a target in another program, unless their names are taken.
func (s Scratch) Publish(name, to string) error {
	from := s.Path(name)
	if _, err := os.Stat(from); err != nil {
		return err
	}
	if err := MoveRun(from, to); err != nil {
		return err
	}
	return filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) || err == nil && e.IsDir() {
			return nil
		}
		if err != nil {
			return err
		}
		if _, err := os.Lstat(filepath.Join(to, strings.TrimPrefix(path, from))); err == nil {
			return nil
		}
		return move(path, from, to)
	})
}

// siteFiles are the files of a run that a web site has.
func siteFiles(run string) []file {
	return append([]file{{filepath.Join(run, "report.html"), Report}, {filepath.Join(run, "plan.yaml"), Plan}}, pictures(run)...)
}

// CheckSite returns an error unless CopyToSite may copy the report of a run to a folder.
func CheckSite(run, to string) error {
	for _, f := range siteFiles(to) {
		if err := Check(f.path, f.kind); err != nil && !sameContent(f.path, filepath.Join(run, filepath.Base(f.path))) {
			return err
		}
	}
	return nil
}

// sameContent recognizes the copy of a plan that the user has edited in the run directory.
func sameContent(copied, original string) bool {
	a, errA := os.ReadFile(copied)
	b, errB := os.ReadFile(original)
	return errA == nil && errB == nil && bytes.Equal(a, b)
}

// CopyToSite copies the report of a run, its pictures and its plan. There is no plan if another
// tool recorded the history.
func CopyToSite(run, to string) error {
	for _, f := range siteFiles(run) {
		content, err := os.ReadFile(f.path)
		if f.kind == Plan && errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		copied, err := samePlace(f.path, run, to)
		if err == nil && !sameContent(copied, f.path) {
			err = install(copied, f.kind, bytes.NewReader(content))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
