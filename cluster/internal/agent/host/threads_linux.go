package host

import (
	"fmt"
	"io"
	"os"
	"sync"
)

// A server may have any number of threads and programs. The agent looks at no more than these.
const (
	maxThreads  = 1000
	maxPrograms = 16
)

// thread is a thread of a server.
type thread struct {
	pid, tid int
	process  string
	program  *program
	shift    uint64 // from an address of the file to the address in memory
}

// programs reads each executable once, even if several containers run it.
type programs struct {
	mu    sync.Mutex
	known map[fileID]*program
}

type fileID struct{ size, modified int64 }

// serverProcesses lists the first process of a container and its descendants, but no commands that the engine runs there.
func serverProcesses(container string) ([]stat, error) {
	all, err := livingProcesses(container)
	var family []stat
	parents := map[int]bool{}
	for i, s := range all {
		if i == 0 || parents[s.parent] {
			family, parents[s.pid] = append(family, s), true
		}
	}
	return family, err
}

// threadsOf leaves out processes that end meanwhile.
func (p *programs) threadsOf(processes []stat) (all []thread) {
	for _, s := range processes {
		prog, entry := p.programOf(s.pid), entryOf(s.pid)
		if prog == nil || entry == 0 || len(all) >= maxThreads {
			continue
		}
		for _, tid := range listThreads(s.pid) {
			all = append(all, thread{pid: s.pid, tid: tid, process: s.name, program: prog, shift: entry - prog.entry})
		}
	}
	return all
}

func (p *programs) programOf(pid int) *program {
	f, err := os.Open(fmt.Sprintf("/proc/%d/exe", pid))
	if err != nil {
		return nil
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil
	}
	id := fileID{info.Size(), info.ModTime().UnixNano()}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.known[id] == nil {
		if p.known == nil || len(p.known) == maxPrograms {
			p.known = map[fileID]*program{}
		}
		p.known[id] = readProgram(f)
	}
	return p.known[id]
}

// entryOf returns the address at which the kernel started the program of a process, or 0.
func entryOf(pid int) uint64 {
	const atEntry = 9
	f, err := os.Open(fmt.Sprintf("/proc/%d/auxv", pid))
	if err != nil {
		return 0
	}
	defer f.Close()
	pairs, _ := io.ReadAll(io.LimitReader(f, 4096))
	for t := table(pairs); len(t) > 0; t = t.from(16) {
		if t.number(0, 8) == atEntry {
			return t.number(8, 8)
		}
	}
	return 0
}
