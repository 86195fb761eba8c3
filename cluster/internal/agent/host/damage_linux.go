package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// probeFile is the file that a probe writes in the data folder.
const probeFile = ".capstan-probe"

// The server controls its data folder. At any time, the server can create a
// link to the outside, a pipe, a device, or more files than can be listed. So
// all access uses the function openRegular and an os.Root, which never leaves
// the folder.
const (
	maxEntries = 1 << 20
	maxDepth   = 64
	// flipBit flips no bit after the first maxCountedSize bytes of a file,
	// because sparse files can have many exabytes without content.
	maxCountedSize = 1 << 40
)

// target is a file that may be damaged.
type target struct {
	path string // below the data folder
	size int64
}

// damageFiles flips bits in files or truncates them, and syncs the result to
// the disk.
func (d *disks) damageFiles(_ context.Context, w Damage) ([]string, error) {
	dir, err := os.OpenRoot(dataDir(w.Volume))
	if err != nil {
		return nil, fmt.Errorf("open volume %s: %w", w.Volume, err)
	}
	defer dir.Close()
	return w.apply(dir)
}

func (w Damage) apply(dir *os.Root) ([]string, error) {
	files, err := findTargets(dir, w.Files)
	if err != nil {
		return nil, fmt.Errorf("look for files of volume %s: %w", w.Volume, err)
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("volume %s has no file with content that %q matches", w.Volume, w.Files)
	}
	rng := rand.New(rand.NewPCG(w.Seed, 0))
	var did []string
	var errs []error
	note := func(text string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("damage file: %w", err))
			return
		}
		did = append(did, text)
	}
	for range w.Flips {
		note(flipBit(dir, files, rng))
	}
	if w.Truncate > 0 {
		note(truncate(dir, files[rng.IntN(len(files))], w.Truncate))
	}
	return did, errors.Join(errs...)
}

// findTargets lists the matching files in order, without empty files.
func findTargets(dir *os.Root, pattern string) (files []target, err error) {
	seen := 0
	err = fs.WalkDir(dir.FS(), ".", func(below string, e fs.DirEntry, err error) error {
		seen++
		if seen > maxEntries {
			return fs.SkipAll
		}
		if err != nil && below != "." {
			return nil // the file was removed in the meantime, or is not a file any more
		}
		if err != nil {
			return err
		}
		if e.IsDir() && strings.Count(below, "/") >= maxDepth {
			return fs.SkipDir
		}
		if !e.Type().IsRegular() || e.Name() == probeFile {
			return nil
		}
		ok, err := matches(pattern, below)
		if err != nil || !ok {
			return err
		}
		if info, err := e.Info(); err == nil && info.Size() > 0 {
			files = append(files, target{below, info.Size()})
		}
		return nil
	})
	return files, err
}

// openRegular opens a regular file of a folder for reading and writing.
// openRegular checks the type before it opens the file, because opening a
// device or a pipe has side effects.
func openRegular(dir *os.Root, name string) (*os.File, error) {
	at, err := dir.OpenFile(name, unix.O_PATH, 0)
	if err != nil {
		return nil, err
	}
	defer at.Close()
	st, err := at.Stat()
	if err != nil {
		return nil, err
	}
	if !st.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is no regular file any more", name)
	}
	return os.OpenFile(fmt.Sprintf("/proc/self/fd/%d", at.Fd()), os.O_RDWR, 0)
}

func matches(pattern, name string) (bool, error) {
	if pattern == "" {
		return true, nil
	}
	whole, err := path.Match(pattern, name)
	if err != nil || whole {
		return whole, err
	}
	return path.Match(pattern, path.Base(name))
}

// flipBit flips one random bit. Each bit of all files is equally likely.
func flipBit(dir *os.Root, files []target, rng *rand.Rand) (string, error) {
	weight := func(f target) int64 { return min(f.size, maxCountedSize) }
	var all int64
	for _, f := range files {
		all += weight(f)
	}
	at := rng.Int64N(all)
	i := 0
	for ; at >= weight(files[i]); i++ {
		at -= weight(files[i])
	}
	bit := rng.IntN(8)
	f, err := openRegular(dir, files[i].path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, at); err != nil {
		return "", err
	}
	b[0] ^= 1 << bit
	if _, err := f.WriteAt(b, at); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s: bit %d of byte %d flipped", files[i].path, bit, at), f.Sync()
}

func truncate(dir *os.Root, t target, bytes int64) (string, error) {
	f, err := openRegular(dir, t.path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	size := max(0, t.size-bytes)
	if err := f.Truncate(size); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s: cut from %d to %d bytes", t.path, t.size, size), f.Sync()
}

// probeDisk writes, syncs and reads a small file in the server's data folder.
func (d *disks) probeDisk(_ context.Context, p Probe) (Probed, error) {
	dir, err := openProbed(p)
	if err != nil {
		return Probed{}, fmt.Errorf("open the data folder: %w", err)
	}
	defer dir.Close()
	var r Probed
	measure := func() {
		if err := r.timeOperations(int(dir.Fd())); err != nil {
			r.Err = err.Error()
		}
	}
	if b := d.backing(p.Volume); b != nil {
		b.withoutCounting(measure)
		r.Met = b.faultCounts()
	} else {
		measure()
	}
	return r, nil
}

// openProbed opens the data folder through the server's own mount, if the
// server runs. The server also controls the path to this folder. If the path
// leads to another disk than the agent's, openProbed returns an error.
func openProbed(p Probe) (*os.File, error) {
	ours, err := os.Open(dataDir(p.Volume))
	if err != nil || p.Container == "" {
		return ours, err
	}
	s, err := findServer(Container{Container: p.Container})
	if err == nil && s.pid == 0 {
		return ours, nil
	}
	defer ours.Close()
	if err != nil {
		return nil, err
	}
	dir, err := openInside(fmt.Sprintf("/proc/%d/root", s.pid), p.Target)
	if err != nil {
		return nil, err
	}
	if err := checkSameDisk(dir, ours); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

func checkSameDisk(theirs, ours *os.File) error {
	var a, b unix.Stat_t
	if err := errors.Join(unix.Fstat(int(theirs.Fd()), &a), unix.Fstat(int(ours.Fd()), &b)); err != nil {
		return err
	}
	if a.Dev != b.Dev {
		return errors.New("the server does not use the disk that capstan controls; perhaps the engine's volumes are on a mount that is not shared, which `mount --make-rshared /` would change")
	}
	return nil
}

// openInside opens a folder below a root. An absolute path or link, like /var/run, starts at that root.
func openInside(root, path string) (*os.File, error) {
	top, err := os.Open(root)
	if err != nil {
		return nil, err
	}
	defer top.Close()
	how := unix.OpenHow{Flags: unix.O_DIRECTORY | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_MAGICLINKS}
	if fd, err := unix.Openat2(int(top.Fd()), path, &how); err == nil {
		return os.NewFile(uintptr(fd), path), nil
	}
	// Linux before 5.6 lacks openat2. This way refuses absolute links.
	r, err := os.OpenRoot(root)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return r.OpenFile(strings.TrimPrefix(path, "/"), os.O_RDONLY|unix.O_DIRECTORY, 0)
}

// timeOperations writes, syncs and reads a file and records how long each took.
// timeOperations makes the system calls directly, because package os would make
// additional ones. timeOperations always creates a new file, because an existing
// one may be a link, or a device.
func (r *Probed) timeOperations(dir int) error {
	_ = unix.Unlinkat(dir, probeFile, 0) // the file may not exist; any other error will occur again below
	fd, err := unix.Openat(dir, probeFile, unix.O_RDWR|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return fmt.Errorf("open: %w", err)
	}
	defer unix.Close(fd)
	defer unix.Unlinkat(dir, probeFile, 0)
	content := []byte("capstan was here")
	if err := timed(&r.Write, func() error { _, err := unix.Pwrite(fd, content, 0); return err }); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	if err := timed(&r.Sync, func() error { return unix.Fsync(fd) }); err != nil {
		return fmt.Errorf("sync: %w", err)
	}
	// Drop the file from the page cache, so that the read reaches the disk.
	if err := unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED); err != nil {
		return fmt.Errorf("forget what was written: %w", err)
	}
	got := make([]byte, len(content))
	if err := timed(&r.Read, func() error { _, err := unix.Pread(fd, got, 0); return err }); err != nil {
		return fmt.Errorf("read: %w", err)
	}
	if string(got) != string(content) {
		return fmt.Errorf("read: %q, which is not what was written", got)
	}
	return nil
}

func timed(took *int64, do func() error) error {
	start := time.Now()
	err := do()
	*took = int64(time.Since(start))
	return err
}
