package fusefs

import (
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// leaveTimeout is how long a crash waits for the last users of the mount, such
// as the namespace of a container that has just died.
const leaveTimeout = 10 * time.Second

// Faults tells which operations of the disk fail, and how slow the disk is. The zero value is a
// healthy disk.
type Faults struct {
	ReadOnly, Full                      bool
	Delay                               time.Duration
	ReadErrors, WriteErrors, SyncErrors float64
}

// FaultCounts counts how many operations were affected by each fault. The key is the text of the
// error, or Delay.
type FaultCounts map[string]int64

// Delay is the key for delays in FaultCounts.
const Delay = "delay"

// FS is a mounted file system. The methods of FS may be called from any
// goroutine.
type FS struct {
	dir, back, data string
	log             *undoLog

	mu        sync.Mutex // guards the fields below
	faults    Faults
	stalled   time.Time // until this time, the disk completes no operation
	rng       *rand.Rand
	server    *fuse.Server
	root      *node
	met       FaultCounts
	uncounted int // how many callers are in WithoutCounting
}

// Mount mounts the file system on dir. The files of the file system are in
// back/data, and the undo log is in back/undo. Mount needs root rights and
// /dev/fuse.
func Mount(dir, back string) (*FS, error) {
	f := &FS{dir: dir, back: back, data: filepath.Join(back, "data"), rng: rand.New(rand.NewPCG(1, 2)), met: FaultCounts{}}
	if err := os.MkdirAll(f.data, 0o755); err != nil {
		return nil, fmt.Errorf("create the backing folder: %w", err)
	}
	if err := restrictFolder(back); err != nil {
		return nil, fmt.Errorf("protect the backing folder: %w", err)
	}
	var err error
	f.log, err = newLog(filepath.Join(back, "undo"))
	if err != nil {
		return nil, errors.Join(err, unix.Unmount(back, unix.MNT_DETACH))
	}
	return f, f.mount()
}

// restrictFolder mounts a folder on itself, with options that forbid to follow
// links and to open devices. These options are necessary because all operations
// use paths, and a user of the file system can replace any file by a link or a
// device at any moment.
func restrictFolder(back string) error {
	// Hide the mount from the host. An error means that the folder is not a
	// mount yet.
	_ = unix.Mount("", back, "", unix.MS_PRIVATE, "")
	if err := unix.Mount(back, back, "", unix.MS_BIND, ""); err != nil {
		return err
	}
	flags := uintptr(unix.MS_NOSYMFOLLOW | unix.MS_NODEV | unix.MS_NOSUID)
	err := unix.Mount("", back, "", unix.MS_BIND|unix.MS_REMOUNT|flags, "")
	var st unix.Statfs_t
	if err == nil {
		err = unix.Statfs(back, &st)
	}
	if err == nil && st.Flags&stNoSymFollow == 0 { // the kernel does not support the option, and returned no error
		err = errors.New("a disk that is slow, read-only or has errors needs Linux 5.10 or later, which can keep its files from leading elsewhere")
	}
	if err != nil {
		return errors.Join(err, unix.Unmount(back, unix.MNT_DETACH))
	}
	return nil
}

// stNoSymFollow is ST_NOSYMFOLLOW of statfs.
const stNoSymFollow = 0x2000

func (f *FS) mount() error {
	var st unix.Stat_t
	if err := unix.Stat(f.data, &st); err != nil {
		return fmt.Errorf("look at the folder behind: %w", err)
	}
	root := &node{LoopbackNode: &fs.LoopbackNode{RootData: &fs.LoopbackRoot{Path: f.data, Dev: st.Dev}}, fs: f}
	root.RootData.RootNode = root
	// Only this package changes the backing folder, so the kernel may keep its
	// cache. By default, the kernel drops a file's content from the cache when
	// the file's time has changed, even during a write. A read that comes
	// before the end of the write would then put the old content back into the
	// cache, and it would stay there.
	long := time.Hour
	server, err := fs.Mount(f.dir, root, &fs.Options{
		EntryTimeout: &long, AttrTimeout: &long,
		MountOptions: fuse.MountOptions{
			AllowOther: true, DirectMountStrict: true, Name: "capstan", FsName: "capstan",
			ExplicitDataCacheControl: true,
			Options:                  []string{"default_permissions"}, MaxWrite: 1 << 20,
			Logger: log.New(io.Discard, "", 0),
		},
	})
	if err != nil {
		return fmt.Errorf("mount on %s: %w", f.dir, err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.server, f.root = server, root
	return nil
}

// SetFaults changes the faults of the disk. If a fault affects reads, SetFaults
// also clears the kernel's cache, so that reads reach the disk.
func (f *FS) SetFaults(want Faults) {
	f.mu.Lock()
	f.faults = want
	root := f.root
	f.mu.Unlock()
	if want.Delay == 0 && want.ReadErrors == 0 {
		return
	}
	dir, err := unix.Open(f.dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return
	}
	defer unix.Close(dir)
	dropCache(dir, root.EmbeddedInode())
}

// stallTime is how long a disk stalls. If the server is killed in this time, it
// cannot have synced anything after the stall began.
const stallTime = 5 * time.Second

// Stall pauses all reads, writes and syncs for the time stallTime.
func (f *FS) Stall() { f.stall(stallTime) }

func (f *FS) stall(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stalled = time.Now().Add(d)
}

// dropCache removes the content of a file from the kernel's cache. dropCache
// keeps pages that are being written or are mapped. A FUSE notification would
// also remove these pages. Then a read that comes before the end of a write
// would put the old content back into the cache, and it would stay there.
// Errors are ignored, because they mean that the file no longer exists.
func dropCache(dir int, n *fs.Inode) {
	for _, child := range n.Children() {
		if child.IsDir() {
			dropCache(dir, child)
			continue
		}
		// A user of the file system may have put a link or a device there.
		how := unix.OpenHow{Flags: unix.O_RDONLY | unix.O_NONBLOCK | unix.O_CLOEXEC,
			Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_NO_XDEV}
		if fd, err := unix.Openat2(dir, child.Path(nil), &how); err == nil {
			_ = unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED)
			unix.Close(fd)
		}
	}
}

// Crash undoes everything that was not synced. All users of the mount must have
// ended before the call. Afterwards the file system has a new mount.
func (f *FS) Crash() error {
	defer f.stall(0)
	if err := f.unmount(); err != nil {
		return errors.Join(err, f.mount()) // without a mount, the server would start with an empty folder
	}
	if err := f.log.rollback(); err != nil {
		return errors.Join(fmt.Errorf("take back what was not synced: %w", err), f.mount())
	}
	return f.mount()
}

// Commit makes the current state permanent, as if everything were synced.
func (f *FS) Commit() error {
	f.log.mu.Lock()
	var errs []error
	for _, c := range f.log.files {
		c.mu.Lock()
		errs = append(errs, c.deleteSaved())
		c.mu.Unlock()
	}
	f.log.mu.Unlock()
	return errors.Join(append(errs, f.log.commit())...)
}

// Close ends the mount and keeps all files as they are.
func (f *FS) Close() error {
	return errors.Join(f.unmount(), f.Commit(), unix.Unmount(f.back, unix.MNT_DETACH))
}

func (f *FS) unmount() error {
	if err := unix.Unmount(f.dir, unix.MNT_DETACH); err != nil {
		return fmt.Errorf("unmount %s: %w", f.dir, err)
	}
	f.mu.Lock()
	server := f.server
	f.mu.Unlock()
	gone := make(chan struct{})
	go func() {
		server.Wait()
		close(gone)
	}()
	select {
	case <-gone:
		return nil
	case <-time.After(leaveTimeout):
		return fmt.Errorf("unmount %s: it is still in use after %v", f.dir, leaveTimeout)
	}
}

// currentFaults returns the faults at this moment.
func (f *FS) currentFaults() Faults {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.faults
}

// FaultCounts returns how many operations were affected by each fault since the first mount.
func (f *FS) FaultCounts() FaultCounts {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.met)
}

// WithoutCounting calls the function do. While this function runs, no faults
// are counted, not even those that affect operations of other processes.
func (f *FS) WithoutCounting(do func()) {
	step := func(d int) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.uncounted += d
	}
	step(1)
	defer step(-1)
	do()
}

// countFault counts an operation that was affected by a fault. The caller holds f.mu.
func (f *FS) countFault(what string) {
	if f.uncounted == 0 {
		f.met[what]++
	}
}

func (f *FS) countError(errno syscall.Errno) syscall.Errno {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.countFault(errno.Error())
	return errno
}

// drawError randomly decides whether an operation fails with EIO.
func (f *FS) drawError(probability float64) bool {
	if probability <= 0 {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.rng.Float64() >= probability {
		return false
	}
	f.countFault(syscall.EIO.Error())
	return true
}

// mayChange returns 0 if names and attributes may be changed now. Otherwise
// mayChange returns the error for such a change.
func (f *FS) mayChange() syscall.Errno {
	if f.currentFaults().ReadOnly {
		return f.countError(syscall.EROFS)
	}
	return 0
}

// mayGrow returns 0 if a change may use more space now. Otherwise mayGrow
// returns the error for such a change.
func (f *FS) mayGrow() syscall.Errno {
	now := f.currentFaults()
	switch {
	case now.ReadOnly:
		return f.countError(syscall.EROFS)
	case now.Full:
		return f.countError(syscall.ENOSPC)
	}
	return 0
}
