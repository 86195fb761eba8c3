package host

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// event is a file of perf_event_open(2) that watches one thread. The kernel removes the event
// when the file is closed, and so at the latest when the agent dies.
type event int

func openEvent(attr unix.PerfEventAttr, tid int) (event, error) {
	attr.Size = uint32(unsafe.Sizeof(attr))
	fd, err := unix.PerfEventOpen(&attr, tid, -1, -1, unix.PERF_FLAG_FD_CLOEXEC)
	return event(fd), err
}

func (e event) close() { _ = unix.Close(int(e)) } // nothing was written

const inUserCode = unix.PerfBitDisabled | unix.PerfBitExcludeKernel | unix.PerfBitExcludeHv

// atAddress happens when the thread is about to execute an address. It uses one of the
// processor's debug registers, and changes no byte of the program.
func atAddress(address uint64) unix.PerfEventAttr {
	const execute, length = 4, 8
	return unix.PerfEventAttr{Type: unix.PERF_TYPE_BREAKPOINT, Bp_type: execute, Ext1: address, Ext2: length, Sample: 1, Bits: inUserCode}
}

// debugRegisters is how many events of atAddress a thread can have.
const debugRegisters = 4

// afterWork happens when the thread has used a processor for some time.
func afterWork(d time.Duration) unix.PerfEventAttr {
	return unix.PerfEventAttr{Type: unix.PERF_TYPE_SOFTWARE, Config: unix.PERF_COUNT_SW_CPU_CLOCK, Sample: uint64(d), Bits: inUserCode}
}

// checkBreakpoints returns an error if this machine does not let the agent set breakpoints.
func checkBreakpoints() error {
	e, err := openEvent(atAddress(uint64(os.Getpagesize())), 0)
	switch {
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("set a hardware breakpoint: %w; want an engine that grants CAP_SYS_ADMIN and allows perf_event_open", err)
	case err != nil:
		return fmt.Errorf("set a hardware breakpoint: %w; want a kernel and a processor that have them", err)
	}
	e.close()
	return nil
}

// signalOnce makes the event send a signal to its thread, the first time that it happens.
func (e event) signalOnce(tid int, signal unix.Signal) error {
	const ownerIsThread = 0
	owner := [2]int32{ownerIsThread, int32(tid)}
	if _, _, errno := unix.Syscall(unix.SYS_FCNTL, uintptr(e), unix.F_SETOWN_EX, uintptr(unsafe.Pointer(&owner))); errno != 0 {
		return errno
	}
	if _, err := unix.FcntlInt(uintptr(e), unix.F_SETSIG, int(signal)); err != nil {
		return err
	}
	if _, err := unix.FcntlInt(uintptr(e), unix.F_SETFL, unix.O_ASYNC); err != nil {
		return err
	}
	return unix.IoctlSetInt(int(e), unix.PERF_EVENT_IOC_REFRESH, 1)
}

func (e event) hasCounted() bool {
	var count [8]byte
	_, err := unix.Read(int(e), count[:])
	return err == nil && count != [8]byte{}
}

// The agent samples the stacks of a server until it has enoughSamples, or for maxSampling.
const (
	sampleEvery   = 100 * time.Microsecond
	enoughSamples = 300
	maxSampling   = 400 * time.Millisecond
	drainEvery    = 10 * time.Millisecond
	ringPages     = 8
)

// sampler records the stack of one thread at intervals of its running time.
type sampler struct {
	event
	thread
	ring []byte
}

func openSampler(t thread) (sampler, error) {
	attr := afterWork(sampleEvery)
	attr.Bits, attr.Sample_type = unix.PerfBitExcludeCallchainKernel, unix.PERF_SAMPLE_CALLCHAIN
	e, err := openEvent(attr, t.tid)
	if err != nil {
		return sampler{}, err
	}
	ring, err := unix.Mmap(int(e), 0, (1+ringPages)*os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		e.close()
	}
	return sampler{e, t, ring}, err
}

func (s sampler) close() {
	_ = unix.Munmap(s.ring) // it was mapped
	s.event.close()
}

// drain passes on each address of the new stacks, and returns the number of stacks.
func (s sampler) drain(found func(address uint64)) (stacks int) {
	page, data := (*unix.PerfEventMmapPage)(unsafe.Pointer(&s.ring[0])), s.ring[os.Getpagesize():]
	word := func(at uint64) uint64 { return binary.LittleEndian.Uint64(data[at%uint64(len(data)):]) }
	head := atomic.LoadUint64(&page.Data_head)
	for at := page.Data_tail; at < head; at += max(8, word(at)>>48) {
		if uint32(word(at)) != unix.PERF_RECORD_SAMPLE {
			continue
		}
		stacks++
		for i := uint64(16); i < word(at)>>48; i += 8 {
			found(word(at + i))
		}
	}
	atomic.StoreUint64(&page.Data_tail, head)
	return stacks
}

// runningFunctions returns the functions of the server's own code that its threads are in for a short while,
// and how often each was on a stack.
func runningFunctions(ctx context.Context, threads []thread) map[string]int {
	var samplers []sampler
	for _, t := range threads {
		if len(t.program.functions) == 0 {
			continue
		}
		if s, err := openSampler(t); err == nil { // otherwise the thread has ended, or the others must do
			defer s.close()
			samplers = append(samplers, s)
		}
	}
	seen, isOwn := map[string]int{}, map[string]bool{}
	end := time.Now().Add(maxSampling)
	for stacks := 0; len(samplers) > 0 && stacks < enoughSamples && time.Now().Before(end) && ctx.Err() == nil; {
		time.Sleep(drainEvery)
		for _, s := range samplers {
			stacks += s.drain(func(address uint64) {
				name := s.program.nameAt(address - s.shift)
				if seen[name] == 0 {
					isOwn[name] = s.program.isOwn(name)
				}
				seen[name]++
			})
		}
	}
	maps.DeleteFunc(seen, func(name string, _ int) bool { return !isOwn[name] })
	return seen
}
