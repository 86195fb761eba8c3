package host

import (
	"encoding/binary"
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Functions calls all functions that the patch replaces, in a patched copy of
// this process's vDSO. times has the results of clock_gettime, of clock_gettime
// for the coarse clock, of gettimeofday, and of time, in nanoseconds.
func Functions(base, offset, rate int64) (times []int64, monotonic int64, err error) {
	l, err := readLibrary()
	if err != nil {
		return nil, 0, err
	}
	c, err := l.copied(rule{base: base, offset: offset, rate: rate})
	if err != nil {
		return nil, 0, err
	}
	defer c.free()
	fine, err := c.clockGettime(unix.CLOCK_REALTIME)
	if err != nil {
		return nil, 0, err
	}
	coarse, err := c.clockGettime(unix.CLOCK_REALTIME_COARSE)
	if err != nil {
		return nil, 0, err
	}
	c.call(1, c.pointer(c.out), 0)
	sec, usec := c.answer()
	c.call(1, c.pointer(c.out), c.pointer(c.out+answerSize-8))
	c.call(1, 0, 0)
	c.call(2, c.pointer(c.out), 0)
	whole, _ := c.answer()
	if returned := c.call(2, 0, 0); int64(returned) > whole+1 || int64(returned) < whole {
		whole = -1
	}
	monotonic, err = c.clockGettime(unix.CLOCK_MONOTONIC)
	return []int64{fine, coarse, sec*1e9 + usec*1e3, whole * 1e9}, monotonic, err
}

// At returns the time that the injected code must return at the true time t.
func At(t, base, offset, rate int64) int64 {
	return rule{base: base, offset: offset, rate: rate}.apply(t)
}

// runnable is a patched vDSO that runs in this process. Space for results
// follows the code, because a goroutine's stack may move. Then comes the code
// by which Go calls the functions.
type runnable struct {
	page     []byte
	entry    []int
	out, way int
}

const answerSize = 16

func (l *library) copied(r rule) (*runnable, error) {
	size := len(l.patched)
	page, err := unix.Mmap(-1, 0, size+4096, unix.PROT_READ|unix.PROT_WRITE|unix.PROT_EXEC, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, fmt.Errorf("make room for code: %w", err)
	}
	copy(page, l.patched)
	copy(page[l.block+atRules:], r.encode())
	return &runnable{page: page, entry: l.entry, out: size, way: size + 64}, nil
}

func (c *runnable) free() { _ = unix.Munmap(c.page) }

func (c *runnable) pointer(at int) uintptr { return uintptr(unsafe.Pointer(&c.page[at])) }

// call calls a C function with two arguments, which Go passes in rax and rbx.
func (c *runnable) call(function int, a, b uintptr) int32 {
	into := []byte{0x48, 0x89, 0xc7, 0x48, 0x89, 0xde, 0x49, 0xba} // mov rdi, rax; mov rsi, rbx; mov r10,
	into = binary.LittleEndian.AppendUint64(into, uint64(c.pointer(c.entry[function])))
	copy(c.page[c.way:], append(into, 0x41, 0xff, 0xe2)) // jmp r10
	code := &struct{ at uintptr }{c.pointer(c.way)}
	return (*(*func(a, b uintptr) int32)(unsafe.Pointer(&code)))(a, b)
}

// answer returns the two numbers that a function has stored.
func (c *runnable) answer() (int64, int64) {
	b := c.page[c.out:]
	return int64(binary.LittleEndian.Uint64(b)), int64(binary.LittleEndian.Uint64(b[8:]))
}

func (c *runnable) clockGettime(clock uintptr) (nanos int64, err error) {
	if r := c.call(0, clock, c.pointer(c.out)); r != 0 {
		return 0, fmt.Errorf("clock_gettime returned %d", r)
	}
	sec, nsec := c.answer()
	return sec*1e9 + nsec, nil
}

// Place returns the position of the block in this process's vDSO if only spare
// bytes were free behind the end of its file.
func Place(spare int) (at, end int, err error) {
	l, err := readLibrary()
	if err != nil {
		return 0, 0, err
	}
	headers := int(l.kernel[0x28]) | int(l.kernel[0x29])<<8
	end = headers + 64*int(l.kernel[0x3c])
	return blockPosition(l.kernel[:end+spare]), end, nil
}

// Spoil overwrites the vDSO of a process, behind bytes after the beginning of a
// function that reads the clock.
func Spoil(pid, behind int, b []byte) error {
	l, err := readLibrary()
	if err != nil {
		return err
	}
	v, err := l.openVDSO(pid)
	if err != nil {
		return err
	}
	defer v.close()
	return v.whileStopped(func() error { return v.write(v.entry[0]+behind, b) })
}

// BlockSize is the size of the block in bytes.
var BlockSize = atCode + len(code)
