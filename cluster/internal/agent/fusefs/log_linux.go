package fusefs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// blockSize is the unit in which content is saved.
const blockSize = 4096

// inode identifies a file in the backing folder, whatever its path.
type inode struct{ dev, ino uint64 }

// undoLog can restore the state of all files at their last sync.
type undoLog struct {
	folder string // holds data that a crash may restore
	next   atomic.Int64

	mu    sync.Mutex // lock this mutex before the mutex of a content, never after
	files map[inode]*content
	names []change // the changes of names, in order
}

// change is one change of a file's name. undo reverses the change. backup is
// the path of the data that undo needs. This data can be deleted once the
// change is permanent.
type change struct {
	undo   func() error
	backup string
}

// content holds the original data of those parts of a file that were changed
// since its last sync.
type content struct {
	mu    sync.Mutex
	file  *os.File // open for reading and writing
	saved *os.File // the saved blocks, at their original offsets; nil until needed
	have  map[int64]bool
	size  int64
	clean bool // nothing has changed since the last sync
}

func newLog(folder string) (*undoLog, error) {
	if err := os.RemoveAll(folder); err != nil {
		return nil, fmt.Errorf("forget an old undo log: %w", err)
	}
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return nil, fmt.Errorf("make the undo log: %w", err)
	}
	return &undoLog{folder: folder, files: map[inode]*content{}}, nil
}

// newPath returns a new path for data that may have to be restored.
func (l *undoLog) newPath() string {
	return filepath.Join(l.folder, strconv.FormatInt(l.next.Add(1), 10))
}

// lockContent returns the content of an open file and locks it, for a change or
// a sync.
func (l *undoLog) lockContent(fd int) (*content, error) {
	for {
		c, err := l.content(fd)
		if err != nil {
			return nil, err
		}
		c.mu.Lock()
		if c.file != nil {
			return c, nil
		}
		c.mu.Unlock() // another call has closed the file in the meantime
	}
}

func (l *undoLog) content(fd int) (*content, error) {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return nil, err
	}
	id := inode{st.Dev, st.Ino}
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.files[id]; c != nil {
		return c, nil
	}
	// Keep the file open. Then the file can be restored even if it is renamed,
	// and its inode number is not reused.
	f, err := os.OpenFile("/proc/self/fd/"+strconv.Itoa(fd), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	c := &content{file: f, have: map[int64]bool{}, clean: true}
	l.files[id] = c
	return c, nil
}

// saveBefore saves the file's content between two offsets before it is changed.
// The caller holds c.mu.
func (l *undoLog) saveBefore(c *content, from, to int64) error {
	if c.clean {
		st, err := c.file.Stat()
		if err != nil {
			return err
		}
		c.size, c.clean = st.Size(), false
	}
	to = min(to, c.size)
	buf := make([]byte, blockSize)
	for b := from / blockSize; b*blockSize < to; b++ {
		if c.have[b] {
			continue
		}
		n, err := c.file.ReadAt(buf, b*blockSize)
		if n == 0 && err != nil {
			break // the file is shorter now, so there is nothing to save
		}
		if err := l.saveBlock(c, buf[:n], b*blockSize); err != nil {
			return err
		}
		c.have[b] = true
	}
	return nil
}

func (l *undoLog) saveBlock(c *content, b []byte, at int64) error {
	if c.saved == nil {
		name := l.newPath()
		f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		if err := os.Remove(name); err != nil {
			return errors.Join(err, f.Close())
		}
		c.saved = f
	}
	_, err := c.saved.WriteAt(b, at)
	return err
}

// deleteSaved deletes the saved content after a sync. The caller holds c.mu.
func (c *content) deleteSaved() error {
	clear(c.have)
	c.clean = true
	if c.saved == nil {
		return nil
	}
	err := c.saved.Close()
	c.saved = nil
	return err
}

// restore gives the file the content that it had at its last sync.
func (c *content) restore() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.clean {
		return nil
	}
	if err := c.file.Truncate(c.size); err != nil {
		return err
	}
	buf := make([]byte, blockSize)
	for b := range c.have {
		at := b * blockSize
		n := min(blockSize, c.size-at)
		if _, err := c.saved.ReadAt(buf[:n], at); err != nil {
			return err
		}
		if _, err := c.file.WriteAt(buf[:n], at); err != nil {
			return err
		}
	}
	return c.deleteSaved()
}

// changeName makes one change of a name, and records how to undo it. The
// function `do` makes the change. If the change would delete a file, `do` must
// move the file to the path `backup` instead.
func (l *undoLog) changeName(do func(backup string) (undo func() error, err error)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	backup := l.newPath()
	undo, err := do(backup)
	if err == nil {
		l.names = append(l.names, change{undo: undo, backup: backup})
	}
	return err
}

// commit makes all changes of names permanent.
func (l *undoLog) commit() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	names := l.names
	l.names = nil
	var errs []error
	for _, n := range names {
		errs = append(errs, l.discard(n.backup))
	}
	if len(l.files) >= maxOpen {
		l.closeClean()
	}
	return errors.Join(errs...)
}

// discard deletes a backup that is not needed any more, and closes the file.
// The caller holds l.mu.
func (l *undoLog) discard(backup string) error {
	var st unix.Stat_t
	if err := unix.Lstat(backup, &st); err != nil {
		return nil // there is no backup
	}
	id := inode{st.Dev, st.Ino}
	if c := l.files[id]; c != nil && st.Nlink == 1 && c.mu.TryLock() {
		// A process that still has the file open may continue to write. lockContent
		// then opens the file again.
		l.forgetFile(id, c)
		c.mu.Unlock()
	}
	return os.RemoveAll(backup)
}

// closeClean closes files that have no unsynced changes and are not in use. The
// caller holds l.mu.
func (l *undoLog) closeClean() {
	for id, c := range l.files {
		if !c.mu.TryLock() {
			continue
		}
		if c.clean {
			l.forgetFile(id, c)
		}
		c.mu.Unlock()
	}
}

// forgetFile closes a file and removes it from the log. The caller holds both
// locks.
func (l *undoLog) forgetFile(id inode, c *content) {
	// Ignore errors: everything is written, and the saved data is not needed
	// any more.
	_, _ = c.file.Close(), c.deleteSaved()
	c.file = nil
	delete(l.files, id)
}

// maxOpen is a limit for the number of open files. When this limit is reached,
// the files without unsynced changes are closed.
const maxOpen = 4096

// rollback undoes all changes since the last sync. rollback first restores the
// content of the files, which does not depend on their names. Then rollback
// undoes the changes of names, the latest first.
func (l *undoLog) rollback() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	for _, c := range l.files {
		errs = append(errs, c.restore())
	}
	for i := len(l.names) - 1; i >= 0; i-- {
		errs = append(errs, l.names[i].undo())
	}
	for _, c := range l.files {
		errs = append(errs, c.file.Close())
	}
	l.names, l.files = nil, map[inode]*content{}
	return errors.Join(errs...)
}
