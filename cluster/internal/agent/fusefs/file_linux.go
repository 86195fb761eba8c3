package fusefs

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// file is an open file. Locks, seeks and attributes are passed on to the
// backing file.
type file struct {
	*fs.LoopbackFile
	fs *FS
	f  *os.File
}

func newFile(f *FS, of *os.File) *file {
	return &file{LoopbackFile: fs.NewLoopbackFileFromOS(of), fs: f, f: of}
}

func (h *file) fd() int { return int(h.f.Fd()) }

// PassthroughFd returns false. Otherwise the kernel would access the backing
// file directly and bypass this package.
func (h *file) PassthroughFd() (int, bool) { return 0, false }

// pause delays an operation of the disk: by the delay in the faults, or until a
// stall is over. If the caller was killed in the meantime, pause returns EINTR,
// and the operation must not take place, as in a power failure. No program ever
// sees this error, because the caller is dead.
func (f *FS) pause(ctx context.Context) syscall.Errno {
	f.mu.Lock()
	d := f.faults.Delay
	if d > 0 {
		f.countFault(Delay)
	}
	d = max(d, time.Until(f.stalled))
	f.mu.Unlock()
	if d <= 0 {
		return 0
	}
	end := time.After(d)
	select {
	case <-end:
		return 0
	case <-ctx.Done(): // the caller got a signal
	}
	if caller, ok := fuse.FromContext(ctx); ok && wasKilled(caller.Pid) {
		return syscall.EINTR
	}
	<-end
	return 0
}

// wasKilled returns true if a thread was killed by SIGKILL but has not ended yet.
func wasKilled(thread uint32) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", thread))
	if err != nil {
		return false
	}
	for line := range strings.Lines(string(status)) {
		name, value, _ := strings.Cut(line, ":")
		if name != "SigPnd" && name != "ShdPnd" {
			continue
		}
		pending, err := strconv.ParseUint(strings.TrimSpace(value), 16, 64)
		if err == nil && pending&(1<<(unix.SIGKILL-1)) != 0 {
			return true
		}
	}
	return false
}

// Read implements fs.FileReader.
func (h *file) Read(ctx context.Context, buf []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	if errno := h.fs.pause(ctx); errno != 0 {
		return nil, errno
	}
	if h.fs.drawError(h.fs.currentFaults().ReadErrors) {
		return nil, syscall.EIO
	}
	return h.LoopbackFile.Read(ctx, buf, off)
}

// Write implements fs.FileWriter.
func (h *file) Write(ctx context.Context, data []byte, off int64) (n uint32, errno syscall.Errno) {
	if errno := h.fs.pause(ctx); errno != 0 {
		return 0, errno
	}
	if errno := h.fs.mayGrow(); errno != 0 {
		return 0, errno
	}
	if h.fs.drawError(h.fs.currentFaults().WriteErrors) {
		return 0, syscall.EIO
	}
	err := h.changeRange(off, off+int64(len(data)), func() error {
		n, errno = h.LoopbackFile.Write(ctx, data, off)
		return nil
	})
	return n, errnoOf(errno, err)
}

// changeRange saves a range of the file to the undo log, and then calls the function
// do, which changes it.
func (h *file) changeRange(from, to int64, do func() error) error {
	c, err := h.fs.log.lockContent(h.fd())
	if err != nil {
		return err
	}
	defer c.mu.Unlock()
	if err := h.fs.log.saveBefore(c, from, to); err != nil {
		return err
	}
	return do()
}

const farAway = int64(1) << 62

func (h *file) truncate(size int64) syscall.Errno {
	return fs.ToErrno(h.changeRange(size, farAway, func() error { return unix.Ftruncate(h.fd(), size) }))
}

// Fsync implements fs.FileFsyncer.
func (h *file) Fsync(ctx context.Context, flags uint32) syscall.Errno {
	if errno := h.fs.pause(ctx); errno != 0 {
		return errno
	}
	now := h.fs.currentFaults()
	if h.fs.drawError(now.SyncErrors) {
		return syscall.EIO
	}
	c, err := h.fs.log.lockContent(h.fd())
	if err != nil {
		return fs.ToErrno(err)
	}
	if now.ReadOnly && !c.clean {
		c.mu.Unlock()
		return h.fs.countError(syscall.EROFS)
	}
	err = c.deleteSaved()
	c.mu.Unlock()
	if err != nil {
		return fs.ToErrno(err)
	}
	return fs.ToErrno(h.fs.log.commit())
}

// Allocate implements fs.FileAllocater.
func (h *file) Allocate(ctx context.Context, off, size uint64, mode uint32) (errno syscall.Errno) {
	if mode&^(unix.FALLOC_FL_KEEP_SIZE|unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_ZERO_RANGE) != 0 {
		return syscall.EOPNOTSUPP
	}
	may := h.fs.mayGrow
	if mode&unix.FALLOC_FL_PUNCH_HOLE != 0 {
		may = h.fs.mayChange
	}
	if errno := may(); errno != 0 {
		return errno
	}
	err := h.changeRange(int64(off), int64(off+size), func() error {
		errno = h.LoopbackFile.Allocate(ctx, off, size, mode)
		return nil
	})
	return errnoOf(errno, err)
}
