package fusefs_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster/internal/agent/fusefs"
)

// TestReadersSeeWhatWasWritten checks that a reader sees all data that was
// written. One process writes a log record by record, as databases do, and
// another one reads its end. The file has its full length from the beginning.
// Meanwhile the disk becomes slow and fast again.
func TestReadersSeeWhatWasWritten(t *testing.T) {
	m := mount(t)
	var running sync.WaitGroup
	for i := range 4 {
		l := &followed{path: m.path(fmt.Sprint("log", i)), record: bytes.Repeat([]byte("log "), 25)}
		m.write(t, fmt.Sprint("log", i), string(make([]byte, 10_000*len(l.record))), true)
		running.Go(func() {
			if err := l.write(); err != nil {
				t.Error(err)
			}
		})
		running.Go(func() {
			if err := l.follow(); err != nil {
				t.Error(err)
			}
		})
	}
	over := make(chan struct{})
	go func() {
		running.Wait()
		close(over)
	}()
	for slow := true; ; slow = !slow {
		select {
		case <-over:
			return
		case <-time.After(10 * time.Millisecond):
		}
		if slow {
			m.SetFaults(fusefs.Faults{Delay: time.Nanosecond})
		} else {
			m.SetFaults(fusefs.Faults{})
		}
	}
}

// followed is a log that has one writer and one reader.
type followed struct {
	path   string
	record []byte
	end    atomic.Int64 // end of the written records
	over   atomic.Bool
}

func (l *followed) write() error {
	defer l.over.Store(true)
	f, err := os.OpenFile(l.path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	for range 10_000 {
		if _, err := f.WriteAt(l.record, l.end.Load()); err != nil {
			return err
		}
		l.end.Add(int64(len(l.record)))
	}
	return nil
}

// follow reads the end of the log repeatedly. It returns an error if a written
// record is missing there.
func (l *followed) follow() error {
	f, err := os.Open(l.path)
	if err != nil {
		return err
	}
	defer f.Close()
	var errs []error
	for last := false; !last && len(errs) < 5; {
		last = l.over.Load()
		end := l.end.Load()
		page := make([]byte, end%8192)
		from := end - int64(len(page))
		if _, err := f.ReadAt(page, from); err != nil {
			return err
		}
		if i := bytes.IndexByte(page, 0); i >= 0 {
			errs = append(errs, fmt.Errorf("%s: %d bytes were written, but read from %d on there is nothing", l.path, end, from+int64(i)))
		}
	}
	return errors.Join(errs...)
}
