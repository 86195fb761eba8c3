package history

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/internal/output"
)

// Recorder stores the events of a run as they happen.
type Recorder interface {
	// Append records an event and sets its index. A worker appends the
	// invocation before it makes the call, and the completion after the call
	// has returned. Events with equal times are therefore in their real order.
	Append(Event) error
	// Flush saves all events so far, so that no crash of this process can lose
	// them.
	Flush() error
}

const (
	flushEvery = 100 * time.Millisecond
	flushSize  = 1 << 20  // number of buffered bytes at which the writer is woken
	blockSize  = 64 << 20 // number of buffered bytes at which Append waits for the disk
)

// ErrClosed is the error of a journal that was already closed.
var ErrClosed = errors.New("journal is closed")

// Journal writes events to a file of JSON lines. After a crash, at most the
// events of the last 100 ms are missing from the file. All methods may be
// called from several goroutines.
type Journal struct {
	path string
	file *os.File

	mu       sync.Mutex // protects the following fields
	buf      []byte
	n        int
	last     time.Duration
	unsorted bool
	err      error
	closed   bool

	writing sync.Mutex // held during a write; must be locked before mu
	spare   []byte     // protected by writing

	wake chan struct{}
	quit chan struct{}
	done chan struct{}
}

// Create creates a file, which must not exist yet, and starts the goroutine
// that writes to it.
func Create(path string) (*Journal, error) {
	f, err := output.New(path)
	if err != nil {
		return nil, fmt.Errorf("create journal: %w", err)
	}
	j := &Journal{
		path: path, file: f,
		wake: make(chan struct{}, 1), quit: make(chan struct{}), done: make(chan struct{}),
	}
	go j.flushLoop()
	return j, nil
}

func (j *Journal) flushLoop() {
	defer close(j.done)
	tick := time.NewTicker(flushEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-j.wake:
		case <-j.quit:
			return
		}
		_ = j.write() // j.err keeps the error
	}
}

// Append records an event and sets its Index to its position. Append usually
// does not wait for the disk. The returned error may come from an earlier
// write.
func (j *Journal) Append(e Event) error {
	size, err := j.buffer(e)
	switch {
	case err != nil:
		return err
	case size > blockSize:
		return j.write()
	case size > flushSize:
		select {
		case j.wake <- struct{}{}:
		default:
		}
	}
	return nil
}

func (j *Journal) buffer(e Event) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.err != nil {
		return 0, j.err
	}
	if j.closed {
		return 0, ErrClosed
	}
	e.Index = j.n
	b, err := appendLine(j.buf, e)
	if err != nil {
		j.err = fmt.Errorf("append to journal: %w", err)
		return 0, j.err
	}
	j.buf = b
	j.unsorted = j.unsorted || e.Time < j.last
	j.last = max(j.last, e.Time)
	j.n++
	return len(j.buf), nil
}

// Len returns the number of events appended so far.
func (j *Journal) Len() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.n
}

// Flush writes all events appended so far to the file.
func (j *Journal) Flush() error { return j.write() }

func (j *Journal) write() error {
	j.writing.Lock()
	defer j.writing.Unlock()
	j.mu.Lock()
	b, err := j.buf, j.err
	j.buf = j.spare[:0]
	j.mu.Unlock()
	if err == nil && len(b) > 0 {
		_, err = j.file.Write(b)
		if err != nil {
			err = fmt.Errorf("write journal: %w", err)
		}
	}
	j.spare = b
	if err != nil {
		j.mu.Lock()
		j.err = err
		j.mu.Unlock()
	}
	return err
}

// Close writes the remaining events and syncs the file to disk. If the events
// are not sorted by time, Close sorts them and gives them new indexes. A second
// Close returns ErrClosed.
func (j *Journal) Close() error {
	j.mu.Lock()
	if j.closed {
		j.mu.Unlock()
		return ErrClosed
	}
	j.closed = true
	j.mu.Unlock()
	close(j.quit)
	<-j.done
	err := j.write()
	if err == nil {
		err = j.file.Sync()
		if err != nil {
			err = fmt.Errorf("sync journal: %w", err)
		}
	}
	if cerr := j.file.Close(); err == nil && cerr != nil {
		err = fmt.Errorf("close journal: %w", cerr)
	}
	if err == nil && j.unsorted {
		err = j.sortByTime()
	}
	return err
}

// sortByTime sorts the events in the file by time. sortByTime replaces the
// whole file atomically.
func (j *Journal) sortByTime() error {
	f, err := os.Open(j.path)
	if err != nil {
		return fmt.Errorf("sort journal: %w", err)
	}
	defer f.Close()
	all := historyBuilder{progress: progress{size: sizeOf(f)}}
	if err := all.readLines(f, nil); err != nil {
		return fmt.Errorf("sort journal: %w", err)
	}
	h := &History{Events: all.events}
	h.Sort()
	for i := range h.Events {
		h.Events[i].Index = i
	}
	if err := WriteFile(j.path, h); err != nil {
		return fmt.Errorf("sort journal: %w", err)
	}
	return nil
}

// Write writes the history as JSON lines.
func Write(w io.Writer, h *History) error { return writeLines(w, h, appendLine) }

func writeLines(w io.Writer, h *History, appendLine func([]byte, Event) ([]byte, error)) error {
	out := bufio.NewWriterSize(w, 256<<10)
	var b []byte
	for _, e := range h.Events {
		var err error
		b, err = appendLine(b[:0], e)
		if err != nil {
			return err
		}
		if _, err := out.Write(b); err != nil {
			return fmt.Errorf("write history: %w", err)
		}
	}
	if err := out.Flush(); err != nil {
		return fmt.Errorf("write history: %w", err)
	}
	return nil
}

// WriteFile writes the history as JSON lines to path. If WriteFile fails, an
// existing file stays unchanged.
func WriteFile(path string, h *History) error {
	f, err := output.Create(path, output.Any)
	if err != nil {
		return fmt.Errorf("write history: %w", err)
	}
	defer f.Close()
	err = Write(f, h)
	if err == nil {
		err = f.Commit()
	}
	if err != nil {
		return fmt.Errorf("write history %s: %w", path, err)
	}
	return syncDir(filepath.Dir(path))
}

// syncDir makes a rename in dir durable.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("sync folder: %w", err)
	}
	defer d.Close()
	if err := d.Sync(); err != nil {
		return fmt.Errorf("sync folder %s: %w", dir, err)
	}
	return nil
}
