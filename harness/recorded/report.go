package recorded

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"math/bits"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
)

// Report writes a run directory, with reports, for a history that was checked.
// version is the version of the program. command is the command that repeats
// the check.
func Report(dir string, f *history.File, o Options, res reports.Results, version, command string) (reports.Run, error) {
	defer tuneGarbageCollector(f)()
	r := reports.Run{Dir: plan.Dir(dir), Results: res}
	h := o.kept.take(f)
	runtime.GC() // the report can have the memory of the check
	var err error
	if h == nil {
		h, _, err = f.Read(o.Ignore...)
	}
	if len(h.Events) == 0 {
		return r, fmt.Errorf("write report: %w", err)
	}
	if err := CanReport(dir); err != nil {
		return r, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return r, fmt.Errorf("create run directory: %w", err)
	}
	if err := writeHistory(r.Dir, h); err != nil {
		return r, err
	}
	info := plan.Info{Capstan: version, Command: command, Nodes: nodesOf(h), Recorded: &plan.Recorded{File: filepath.Base(f.Name), Model: res.Model}}
	if !h.Timeless() {
		info.Duration = h.Events[len(h.Events)-1].Time - h.Events[0].Time
	}
	if err := r.Dir.WriteInfo(info); err != nil {
		return r, err
	}
	r.History = &history.History{Events: h.Events} // as if it were read from the directory
	if err := r.HashFiles(); err != nil {
		return r, err
	}
	r.Info, err = r.Dir.ReadInfo()
	if err != nil {
		return r, err
	}
	r.Plan, r.History.Clients = info.Recorded.Plan(), res.Clients
	return r, reports.WriteAll(r)
}

func writeHistory(d plan.Dir, h *history.History) error {
	f, err := output.Create(d.History(), output.History)
	if err != nil {
		return fmt.Errorf("write history: %w", err)
	}
	defer f.Close()
	if err := history.Write(f, h); err != nil {
		return err
	}
	if err := f.Commit(); err != nil {
		return fmt.Errorf("write history: %w", err)
	}
	return nil
}

// ForReport returns options with which Check leaves its history to Report. Report then reads
// the file again only if the check has changed the events. They serve one file at a time.
func (o Options) ForReport() Options {
	o.kept = &keptHistory{seed: maphash.MakeSeed()}
	return o
}

// keptHistory is a history with the hash that it had when it was read. A nil one keeps nothing.
type keptHistory struct {
	file *history.File
	h    *history.History
	seed maphash.Seed
	sum  uint64
}

func (k *keptHistory) keep(f *history.File, h *history.History) {
	if k != nil {
		k.file, k.h, k.sum = f, h, k.hash(h)
	}
}

// take returns the events of a file as they were read, or nil.
func (k *keptHistory) take(f *history.File) *history.History {
	if k == nil || k.file != f {
		return nil
	}
	h := k.h
	k.file, k.h = nil, nil
	if k.hash(h) != k.sum {
		return nil
	}
	return &history.History{Events: h.Events}
}

func (k *keptHistory) hash(h *history.History) (sum uint64) {
	for i := range h.Events {
		e := &h.Events[i]
		for _, n := range [...]uint64{uint64(e.Index), uint64(e.Time), uint64(e.Due), uint64(e.Process), uint64(e.Kind), uint64(e.Refusal),
			maphash.String(k.seed, e.F), maphash.String(k.seed, e.Node), maphash.Bytes(k.seed, e.Value), maphash.String(k.seed, e.Err)} {
			sum = bits.RotateLeft64((sum^n)*0x9e3779b97f4a7c15, 31)
		}
	}
	return sum
}

// CanReport returns an error if a folder contains a run that capstan made
// itself, or if the report would replace a file that capstan did not write. If the
// folder contains a report about a recorded history, the new report replaces it.
func CanReport(dir string) error {
	d := plan.Dir(dir)
	if _, err := os.Stat(d.History()); err == nil {
		if info, err := d.ReadInfo(); err != nil || info.Recorded == nil {
			return fmt.Errorf("%s already holds another history, %s; choose another folder", dir, d.History())
		}
	}
	return cmp.Or(output.Check(d.History(), output.History), output.Check(d.Info(), output.Info), output.CheckReports(dir))
}

func nodesOf(h *history.History) []string {
	nodes := []string{}
	for i := range h.Events {
		if n := h.Events[i].Node; n != "" && !slices.Contains(nodes, n) {
			nodes = append(nodes, n)
		}
	}
	slices.Sort(nodes)
	return nodes
}
