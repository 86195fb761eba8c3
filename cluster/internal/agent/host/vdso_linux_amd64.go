package host

import (
	"bufio"
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// canPatch is true if clocks can be shifted on this kind of processor.
const canPatch = true

// The kernel maps a small library, the vDSO, into every process. Programs use
// this library to read clocks without a system call. In the memory of one
// process, capstan replaces those functions of the library that read the wall
// clock. Each function becomes a jump to capstan's own code, which makes the
// system call and then computes the shifted time.
//
// capstan's code is in a block in the same mapping, after the library's own
// content. The first write gives the process its own copy of the page, which
// its children inherit. So neither the original library nor another process
// ever changes.
//
// The block has this layout. All numbers are little-endian.
const (
	atMagic  = 0
	atIndex  = 8  // offset of the active rule from the first one
	atRules  = 16 // two rules of 24 bytes: base, offset, rate
	ruleSize = 24
	atFixed  = 64 // the rest of the block never changes
	atCode   = 96
	jumpSize = 5
)

const magic = "capstan1"

// library is the vDSO that the kernel gives to every 64-bit program. The
// library is read from this process. Other processes may have changed their
// copies of the library. So capstan never trusts or executes these copies.
// capstan only compares them with this library.
type library struct {
	kernel  []byte // the original
	patched []byte // with our block and the jumps to it, but without a rule
	idle    []byte // with our block, but the original functions are in use
	entry   []int  // offsets of the replaced functions, in the order of the variable functions
	block   int    // offset of our block
}

var (
	errNoVDSO  = errors.New("process has no vDSO")
	errUnknown = errors.New("its vDSO is neither the kernel's nor the one with our clock: it has changed it itself, or is no program of 64 bits")
)

func readLibrary() (*library, error) {
	start, size, err := findVDSO(os.Getpid())
	if err != nil {
		return nil, fmt.Errorf("find our own vDSO: %w", err)
	}
	mem, err := os.Open("/proc/self/mem")
	if err != nil {
		return nil, fmt.Errorf("read our own vDSO: %w", err)
	}
	defer mem.Close()
	image := make([]byte, size)
	if _, err := mem.ReadAt(image, start); err != nil {
		return nil, fmt.Errorf("read our own vDSO: %w", err)
	}
	return newLibrary(image)
}

func newLibrary(image []byte) (*library, error) {
	l := &library{kernel: image}
	if err := l.findFunctions(); err != nil {
		return nil, fmt.Errorf("read our own vDSO: %w", err)
	}
	l.block = blockPosition(image)
	if l.block < 0 {
		return nil, errors.New("our own vDSO has no room")
	}
	l.idle = slices.Clone(image)
	clear(l.idle[l.block : l.block+atCode])
	copy(l.idle[l.block+atMagic:], magic)
	copy(l.idle[l.block+atCode:], code)
	l.patched = slices.Clone(l.idle)
	for i, entry := range l.entry {
		copy(l.patched[entry:], l.jumpCode(i))
	}
	return l, nil
}

func (l *library) findFunctions() error {
	f, err := elf.NewFile(bytes.NewReader(l.kernel))
	if err != nil {
		return err
	}
	if f.Machine != elf.EM_X86_64 {
		return fmt.Errorf("it is for %v", f.Machine)
	}
	symbols, err := f.DynamicSymbols()
	if err != nil {
		return err
	}
	for _, want := range functions {
		i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == want.name })
		if i < 0 || symbols[i].Value+jumpSize > uint64(len(l.kernel)) {
			return fmt.Errorf("it has no %s", want.name)
		}
		l.entry = append(l.entry, int(symbols[i].Value))
	}
	return nil
}

// blockPosition returns the position for the block: behind the content of the
// image or, if there is no space, over the section headers. The section headers
// are not needed at run time. If both places are too small, blockPosition
// returns -1.
func blockPosition(image []byte) int {
	headers := binary.LittleEndian.Uint64(image[0x28:])
	count := int(binary.LittleEndian.Uint16(image[0x3c:]))
	if headers == 0 || headers > uint64(len(image)) {
		return -1
	}
	size := atCode + len(code)
	for _, at := range []int{int(headers) + 64*count, int(headers)} {
		at = (at + 63) &^ 63
		if at+size <= len(image) {
			return at
		}
	}
	return -1
}

// jumpCode returns the jump instruction for a function's entry.
func (l *library) jumpCode(i int) []byte {
	distance := l.block + functions[i].at - (l.entry[i] + jumpSize)
	return binary.LittleEndian.AppendUint32([]byte{0xe9}, uint32(int32(distance)))
}

// blockValues contains the values in a block that can change: its index and its
// rules.
type blockValues struct {
	index uint64
	rules [2]rule
}

func (n blockValues) inForce() rule { return n.rules[n.index/ruleSize] }

// blockValuesOf reads the values in the block that can change. ok is false if
// the rest of `image` differs from `ours`.
func (l *library) blockValuesOf(image, ours []byte) (n blockValues, ok bool) {
	from, to := l.block+atIndex, l.block+atFixed
	if !bytes.Equal(image[:from], ours[:from]) || !bytes.Equal(image[to:], ours[to:]) {
		return n, false
	}
	number := func(at int) int64 { return int64(binary.LittleEndian.Uint64(image[l.block+at:])) }
	for i := range n.rules {
		at := atRules + ruleSize*i
		n.rules[i] = rule{base: number(at), offset: number(at + 8), rate: number(at + 16)}
	}
	n.index = uint64(number(atIndex))
	return n, n.index == 0 || n.index == ruleSize
}

func (r rule) encode() []byte {
	b := binary.LittleEndian.AppendUint64(nil, uint64(r.base))
	b = binary.LittleEndian.AppendUint64(b, uint64(r.offset))
	return binary.LittleEndian.AppendUint64(b, uint64(r.rate))
}

// vdso is the library in the memory of one process.
type vdso struct {
	*library
	pid   int
	mem   *os.File
	start int64
	image []byte
}

func (l *library) openVDSO(pid int) (*vdso, error) {
	start, size, err := findVDSO(pid)
	if err != nil {
		return nil, err
	}
	if size != int64(len(l.kernel)) {
		return nil, errUnknown
	}
	return l.openAt(pid, start, os.O_RDWR)
}

func (l *library) openAt(pid int, start int64, flag int) (*vdso, error) {
	mem, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), flag, 0)
	if err != nil {
		return nil, fmt.Errorf("open its memory: %w", err)
	}
	v := &vdso{library: l, pid: pid, mem: mem, start: start, image: make([]byte, len(l.kernel))}
	if _, err := mem.ReadAt(v.image, start); err != nil {
		return nil, errors.Join(fmt.Errorf("read its vDSO: %w", err), mem.Close())
	}
	return v, nil
}

// maxMappings is how many bytes of a process's list of mappings are read. The
// process controls the size of that list: it can map many files with long
// names.
const maxMappings = 64 << 20

// findVDSO finds the kernel's mapping of the vDSO, and ignores files with the
// same name.
func findVDSO(pid int) (start, size int64, err error) {
	maps, err := os.Open(fmt.Sprintf("/proc/%d/maps", pid))
	if err != nil {
		return 0, 0, fmt.Errorf("read its mappings: %w", err)
	}
	defer maps.Close()
	lines := bufio.NewScanner(io.LimitReader(maps, maxMappings))
	for lines.Scan() {
		f := strings.Fields(lines.Text())
		if len(f) != 6 || f[5] != "[vdso]" {
			continue
		}
		var end int64
		if _, err := fmt.Sscanf(f[0], "%x-%x", &start, &end); err != nil || end <= start {
			return 0, 0, fmt.Errorf("read mapping %q: %w", lines.Text(), err)
		}
		return start, end - start, nil
	}
	if err := lines.Err(); err != nil {
		return 0, 0, fmt.Errorf("read its mappings: %w", err)
	}
	return 0, 0, errNoVDSO
}

func (v *vdso) close() error { return v.mem.Close() }

func (v *vdso) write(at int, b []byte) error {
	if _, err := v.mem.WriteAt(b, v.start+int64(at)); err != nil {
		return fmt.Errorf("write to its vDSO, which a hardened kernel allows only with proc_mem.force_override=always: %w", err)
	}
	return nil
}

// setRule changes the clock of the process. setRule writes to the inactive one
// of the two rules, and then activates this rule.
func (v *vdso) setRule(now blockValues, r rule) error {
	index := ruleSize - now.index
	if err := v.write(v.block+atRules+int(index), r.encode()); err != nil {
		return err
	}
	return v.write(v.block+atIndex, binary.LittleEndian.AppendUint64(nil, index))
}

// writeEntries copies the first instructions of the replaced functions from
// image to the process.
func (v *vdso) writeEntries(image []byte) error {
	var errs []error
	for _, entry := range v.entry {
		errs = append(errs, v.write(entry, image[entry:entry+jumpSize]))
	}
	return errors.Join(errs...)
}

// install writes the block, and then the jumps to it.
func (v *vdso) install(r rule) error {
	block := slices.Clone(v.idle[v.block : v.block+atCode+len(code)])
	copy(block[atRules:], r.encode())
	return v.whileStopped(func() error {
		return errors.Join(v.write(v.block, block), v.writeEntries(v.patched))
	})
}

// setClock sets the clock of the process. To restore the true time, setClock
// leaves the block in memory without a rule, because a thread may still execute
// the block. The next change uses the same block again. If the process has
// changed its vDSO itself, setClock does not touch it.
func (v *vdso) setClock(want rule) (changed bool, err error) {
	if n, ok := v.blockValuesOf(v.image, v.patched); ok {
		switch {
		case want.isTrue():
			return true, errors.Join(v.setRule(n, rule{}), v.whileStopped(func() error { return v.writeEntries(v.kernel) }))
		case n.inForce() == want:
			return false, nil
		}
		return true, v.setRule(n, want)
	}
	if want.isTrue() {
		return false, nil
	}
	if n, ok := v.blockValuesOf(v.image, v.idle); ok {
		return true, errors.Join(v.setRule(n, want), v.whileStopped(func() error { return v.writeEntries(v.patched) }))
	}
	if !bytes.Equal(v.image, v.kernel) {
		return false, errUnknown
	}
	return true, v.install(want)
}

// setClock sets the clock of one process. setClock returns the address of its
// vDSO, and whether the clock was changed.
func (l *library) setClock(pid int, want rule) (at int64, changed bool, err error) {
	v, err := l.openVDSO(pid)
	if errors.Is(err, errNoVDSO) || errors.Is(err, errUnknown) && want.isTrue() {
		return 0, false, nil // a kernel thread, a process that is about to call exec, or a process that has changed its vDSO
	}
	if err == nil {
		defer v.close()
		changed, err = v.setClock(want)
	}
	if err != nil {
		return 0, false, fmt.Errorf("set the clock of process %d: %w", pid, err)
	}
	return v.start, changed, nil
}

// hasClock returns true if a process has the wanted clock. `at` is the address
// at which the vDSO of the process was. If the process has started another
// program since then, it no longer has this clock.
func (l *library) hasClock(pid int, at int64, want rule) bool {
	v, err := l.openAt(pid, at, os.O_RDONLY)
	if err != nil {
		return false
	}
	defer v.close()
	n, ok := v.blockValuesOf(v.image, v.patched)
	return ok && n.inForce() == want
}

// readClock returns the offset of a process's clock from the true time,
// according to the rule in its memory. readClock checks that the code next to
// the rule is exactly ours. isTrue is true if the process has the kernel's own
// functions.
func (l *library) readClock(pid int) (offset int64, isTrue bool, err error) {
	v, err := l.openVDSO(pid)
	if err != nil {
		return 0, false, err
	}
	defer v.close()
	if n, ok := v.blockValuesOf(v.image, v.patched); ok {
		now, err := trueTime()
		return n.inForce().apply(now) - now, false, err
	}
	if _, ok := v.blockValuesOf(v.image, v.idle); !ok && !bytes.Equal(v.image, v.kernel) {
		return 0, false, errUnknown
	}
	return 0, true, nil
}
