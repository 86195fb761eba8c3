// Package output writes and removes the files of all commands. It replaces or removes a file only if
// the file is empty, or if its content shows that some release of capstan wrote it.
//
// A command calls Check, or its forms for whole folders, before it does any work. The functions that
// write check again, because a run can take hours.
package output

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
)

// ErrForeign matches each refusal to touch what belongs to somebody else.
var ErrForeign = errors.New("capstan would change what it did not make")

type foreignError struct {
	path string
	kind Kind
}

func (e *foreignError) Unwrap() error { return ErrForeign }

func (e *foreignError) Error() string {
	place := "folder"
	if e.kind.namedByUser() {
		place = "file"
	}
	return fmt.Sprintf("%s is not %s that capstan wrote, and would be overwritten; move it away, or choose another %s", e.path, e.kind, place)
}

// Check returns an error unless a file of this kind may be written to path.
func Check(path string, k Kind) error {
	_, err := find(path, k)
	return err
}

// destination is what a path leads to, behind all links.
type destination struct {
	path   string
	info   fs.FileInfo // nil if there is no file yet
	stream bool        // a device, a pipe or an open descriptor, which cannot be replaced
}

func find(path string, k Kind) (destination, error) {
	d, err := follow(path)
	switch {
	case err != nil || d.stream:
		return d, err
	case d.path != path && !k.namedByUser(): // capstan makes no links
		return d, &foreignError{path, k}
	case d.info == nil:
		return d, nil
	case d.info.IsDir():
		return d, &foreignError{path, k}
	case d.info.Size() == 0 || k == Any:
		return d, nil
	}
	f, err := os.Open(d.path)
	if err != nil {
		return d, err
	}
	defer f.Close()
	if !k.recognize(f) {
		return d, &foreignError{path, k}
	}
	return d, nil
}

// descriptors matches the folders that list the open files of a process. /dev/stdout leads to one.
var descriptors = regexp.MustCompile(`^(/dev|/proc/\d+(/task/\d+)?)/fd$`)

const maxLinks = 40

func follow(path string) (destination, error) {
	for range maxLinks {
		info, err := os.Lstat(path)
		if errors.Is(err, fs.ErrNotExist) {
			return destination{path: path}, nil
		}
		if err != nil {
			return destination{}, err
		}
		dir, err := folderOf(path)
		if err != nil {
			return destination{}, err
		}
		if descriptors.MatchString(dir) {
			return destination{path, info, true}, nil
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			return destination{path, info, !info.Mode().IsRegular() && !info.IsDir()}, nil
		}
		path, err = os.Readlink(path)
		if err != nil {
			return destination{}, err
		}
		if !filepath.IsAbs(path) {
			path = dir + string(filepath.Separator) + path
		}
	}
	return destination{}, &fs.PathError{Op: "open", Path: path, Err: syscall.ELOOP}
}

// folderOf differs from filepath.Dir for a path with ".." behind a link.
func folderOf(path string) (string, error) {
	dir, _ := filepath.Split(path)
	return filepath.EvalSymlinks(dir + ".")
}

// Write writes a whole file, or leaves the old one as it was.
func Write(path string, k Kind, content []byte) error {
	if k == Picture {
		content = append([]byte(pictureMark), content...)
	}
	return install(path, k, bytes.NewReader(content))
}

func install(path string, k Kind, content io.ReadSeeker) error {
	d, err := find(path, k)
	if err != nil {
		return err
	}
	// An empty file is from mktemp or the shell. It keeps its owner, and those who have opened it.
	if d.stream || d.info != nil && d.info.Size() == 0 {
		return d.overwrite(content)
	}
	err = d.replace(content, k == History || k == Any)
	if d.info == nil || !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EBUSY) && !errors.Is(err, syscall.EROFS) {
		return err
	}
	// The folder is closed to us, or the file is mounted into a container by itself.
	if _, err := content.Seek(0, io.SeekStart); err != nil {
		return err
	}
	return d.overwrite(content)
}

func (d destination) open() (*os.File, error) {
	if d.stream {
		return os.OpenFile(d.path, os.O_WRONLY|os.O_APPEND, 0)
	}
	return os.OpenFile(d.path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
}

func (d destination) overwrite(content io.Reader) error {
	f, err := d.open()
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	if err != nil && !d.stream {
		_ = f.Truncate(0) // half a file would be worse than none
	}
	return errors.Join(err, f.Close())
}

func (d destination) replace(content io.Reader, durable bool) error {
	f, err := d.temporary()
	if err != nil {
		return err
	}
	if d.info != nil {
		_ = f.Chmod(d.info.Mode().Perm()) // some file systems have no modes
	}
	_, err = io.Copy(f, content)
	if err == nil && durable {
		err = f.Sync()
	}
	if closed := f.Close(); err == nil {
		err = closed
	}
	if err == nil {
		err = os.Rename(f.Name(), d.path)
	}
	if err != nil {
		os.Remove(f.Name())
	}
	return d.blame(err)
}

// temporary creates a file beside the destination.
func (d destination) temporary() (*os.File, error) {
	dir, _ := filepath.Split(d.path)
	f, err := os.OpenFile(dir+temporaryName(), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o644)
	return f, d.blame(err)
}

// blame puts the name that the user knows into an error about a temporary file.
func (d destination) blame(err error) error {
	var e *fs.PathError
	if errors.As(err, &e) {
		return &fs.PathError{Op: e.Op, Path: d.path, Err: e.Err}
	}
	return err
}

func temporaryName() string { return "capstan-" + rand.Text()[:16] + ".tmp" }

var temporaryNames = regexp.MustCompile(`^capstan-[A-Z2-7]{16}\.tmp$`)

// File collects an output that is too large for Write. Until Commit, the content has no name, so
// that a process that is killed leaves nothing behind. A device or a pipe gets the content at once.
type File struct {
	file *os.File
	to   destination
	kind Kind
	size int64
}

// Create begins a file. The caller must call Close.
func Create(path string, k Kind) (*File, error) {
	d, err := find(path, k)
	if err != nil {
		return nil, err
	}
	f := &File{to: d, kind: k}
	if d.stream {
		f.file, err = d.open()
		return f, err
	}
	f.file, err = d.temporary()
	if err != nil && d.info != nil { // the file may be writable although its folder is not
		f.file, err = os.CreateTemp("", "capstan-")
	}
	if err != nil {
		return nil, err
	}
	return f, os.Remove(f.file.Name())
}

func (f *File) Write(b []byte) (int, error) {
	n, err := f.file.Write(b)
	f.size += int64(n)
	return n, f.to.blame(err)
}

// Size returns the number of bytes written so far.
func (f *File) Size() int64 { return f.size }

// Commit puts the content in the place of the old file.
func (f *File) Commit() error {
	if f.to.stream {
		return nil
	}
	if _, err := f.file.Seek(0, io.SeekStart); err != nil {
		return f.to.blame(err)
	}
	return install(f.to.path, f.kind, f.file)
}

// Close drops the content if there was no Commit.
func (f *File) Close() { f.file.Close() }

// OpenLog begins a log, which others can read while it grows, and of which a part is better than nothing.
func OpenLog(path string, k Kind) (*os.File, error) {
	d, err := find(path, k)
	if err != nil {
		return nil, err
	}
	if d.info != nil && !d.stream { // a hard link elsewhere keeps the old content
		if err := os.Remove(d.path); err != nil {
			return nil, err
		}
	}
	return d.open()
}

// New creates a file that must not exist yet.
func New(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
}

// Remove removes a file if capstan wrote it. Any other file stays, which is no error.
func Remove(path string, k Kind) error {
	if !(file{path, k}).ours() {
		return nil
	}
	return os.Remove(path)
}
