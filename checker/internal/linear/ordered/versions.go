package ordered

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// VersionIn is the input of an operation on a register with versions: a write
// of V if Write is true, and otherwise a read.
type VersionIn struct {
	Write bool
	V     int32
}

// VersionOut is the answer to an operation. For a write, Version is the version
// that it created, and V has no meaning. For a read, Version and V are the
// version and the value that the read found.
type VersionOut struct {
	Version int64
	V       int32
}

type versionOp = spec.Op[VersionIn, VersionOut]

// VersionsModel returns the specification of a register with versions. Each
// write creates a version with a larger number than all earlier versions. There
// may be gaps between the numbers of the versions. The state of the model is
// the answer to a read. `seen` lists the versions to try for a crashed write,
// in ascending order. `seen` needs only the versions that reads returned.
func VersionsModel(initial VersionOut, seen []int64) spec.Model[VersionOut, VersionIn, VersionOut] {
	return spec.Model[VersionOut, VersionIn, VersionOut]{
		Name: "versioned register",
		Init: initial,
		Step: func(s VersionOut, in VersionIn, out VersionOut) (VersionOut, bool) {
			if !in.Write {
				return s, s == out
			}
			return VersionOut{out.Version, in.V}, out.Version > s.Version
		},
		Outs: func(s VersionOut, in VersionIn) []VersionOut {
			if !in.Write {
				return []VersionOut{s}
			}
			var outs []VersionOut
			for _, v := range seen {
				if v > s.Version {
					outs = append(outs, VersionOut{Version: v})
				}
			}
			return outs
		},
		Pure:  func(in VersionIn, _ VersionOut) bool { return !in.Write },
		Equal: spec.Same[VersionOut],
		Hash:  func(s VersionOut) uint64 { return uint64(s.Version)*0x9e3779b97f4a7c15 ^ uint64(s.V) },
		Object: func() func(VersionIn, VersionOut) bool {
			version, value := initial.Version, initial.V
			return func(in VersionIn, out VersionOut) bool {
				if !in.Write {
					return out.Version == version && out.V == value
				}
				newer := out.Version > version
				version, value = out.Version, in.V
				return newer
			}
		},
	}
}

// version describes one version of the register.
type version struct {
	number int64
	write  int32 // the write that created it, or -1 if unknown
	read   int32 // the first read that found it, or -1
}

// versions puts the write of version k into group 2k, and its reads into group 2k+1.
type versions struct {
	grouping[VersionIn, VersionOut]
	all []version // ascending
}

// DecideVersions decides whether the history of a register with versions is
// linearizable. The result is always exact. DecideVersions takes O(n log n)
// time. Values may be written several times.
//
// The versions determine the order of the operations, except for crashed
// writes. If a read returned a version that no write returned, a crashed write
// of the same value created this version. If one value has several such
// versions and several crashed writes, DecideVersions matches them in order:
// the crashed write that was called first creates the lowest version. No other
// assignment is better, because the lower version must exist before the higher
// one.
func DecideVersions(ops []spec.Op[VersionIn, VersionOut], initial VersionOut, b spec.Budget) spec.Finding[VersionOut] {
	if spec.Exceeds(b, len(ops), bytesEach) {
		return spec.Finding[VersionOut]{Why: spec.OutOfMemory}
	}
	d := newVersions(ops, initial)
	f := d.decide(2*len(d.all), b, d.describePair)
	if f.Outcome != spec.Legal {
		return f
	}
	f.Assumed = map[int32]VersionOut{}
	for _, v := range d.all {
		if v.write >= 0 && ops[v.write].Crashed {
			f.Assumed[v.write] = VersionOut{Version: v.number}
		}
	}
	return f
}

func newVersions(ops []versionOp, initial VersionOut) *versions {
	d := &versions{newGrouping(ops), []version{{initial.Version, -1, -1}}}
	for run := range d.runs(func(out VersionOut) int64 { return out.Version }) {
		if ops[run[0]].Out.Version <= initial.Version {
			d.addInitial(run, initial)
		} else {
			d.addVersion(run)
		}
	}
	d.matchCrashed()
	return d
}

// addInitial adds the operations that returned the initial version or a lower one.
func (d *versions) addInitial(run []int32, initial VersionOut) {
	for _, i := range run {
		switch o := &d.Ops[i]; {
		case o.In.Write:
			d.Refute(fmt.Sprintf("{%d} made version %d, but there was version %d already at the start", i, o.Out.Version, initial.Version), i)
		case o.Out.Version < initial.Version:
			d.Refute(fmt.Sprintf("{%d} found version %d, but it was version %d already at the start", i, o.Out.Version, initial.Version), i)
		case o.Out.V != initial.V:
			d.Refute(fmt.Sprintf("{%d} found {=%d} in version %d, which is {=%d}", i, o.Out.V, o.Out.Version, initial.V), i)
		default:
			d.group[i] = 1
		}
	}
}

// addVersion adds all operations that returned one version.
func (d *versions) addVersion(run []int32) {
	k, number := int32(len(d.all)), d.Ops[run[0]].Out.Version
	write, read := int32(-1), int32(-1)
	if n := slices.IndexFunc(run, func(i int32) bool { return d.Ops[i].In.Write }); n >= 0 {
		write = run[n]
	}
	for _, i := range run {
		switch o := &d.Ops[i]; {
		case i == write:
			d.group[i] = 2 * k
		case o.In.Write:
			d.Refute(fmt.Sprintf("{%d} and {%d} both made version %d", write, i, number), write, i)
		case write >= 0 && d.Ops[write].In.V != o.Out.V:
			d.Refute(fmt.Sprintf("{%d} found {=%d} in version %d, which {%d} made with {=%d}", i, o.Out.V, number, write, d.Ops[write].In.V), i, write)
		case read < 0:
			read, d.group[i] = i, 2*k+1
		case d.Ops[read].Out.V != o.Out.V:
			d.Refute(fmt.Sprintf("{%d} found {=%d} in version %d, {%d} found {=%d} in it", read, d.Ops[read].Out.V, number, i, o.Out.V), read, i)
		default:
			d.group[i] = 2*k + 1
		}
	}
	d.all = append(d.all, version{number, write, read})
}

// matchCrashed finds the crashed writes that created the versions which reads
// returned, but no write. It leaves out the versions that nobody can have created.
func (d *versions) matchCrashed() {
	crashed, made := map[int32][]int32{}, map[int32][]version{} // by value
	for _, i := range spec.ByCall(d.Ops, spec.Where(d.Ops, func(o *versionOp) bool { return o.Crashed && o.In.Write })) {
		crashed[d.Ops[i].In.V] = append(crashed[d.Ops[i].In.V], i)
	}
	for k, deadline := range d.deadlines(len(d.all), 2) {
		v := &d.all[k]
		if k == 0 || v.write >= 0 {
			continue
		}
		value := d.Ops[v.read].Out.V
		left := crashed[value][len(made[value]):]
		if len(left) == 0 || d.Ops[left[0]].Call > d.Ops[deadline].Return {
			d.reportUnmade(v, deadline, left, made[value])
			continue
		}
		v.write, d.group[left[0]] = left[0], int32(2*k)
		made[value] = append(made[value], *v)
	}
	for i, g := range d.group {
		if g > 1 && d.all[g/2].write < 0 {
			d.group[i] = leftOut
		}
	}
}

// maxPairs is the maximum number of versions that a conflict shows together
// with the crashed writes that created them. Further versions are only counted.
const maxPairs = 4

// reportUnmade reports a version that no write can have created. Operation z returned
// first among those on this version and later ones. Of the crashed writes of its
// value, those that are `left` were called after that, and the others `made` earlier
// versions.
func (d *versions) reportUnmade(v *version, z int32, left []int32, made []version) {
	of, value := []int32{v.read}, d.Ops[v.read].Out.V
	say := fmt.Sprintf("{%d} found {=%d} in version %d, but no write of {=%d} can have made that version", v.read, value, v.number, value)
	if len(left) > 0 {
		of = append(of, left[0], z)
		say += fmt.Sprintf(": {%d} returned with version %d {%d<%d} before {%d} began", z, d.Ops[z].Out.Version, z, left[0], left[0])
	}
	if n := len(made); n > 0 {
		for _, m := range made[max(0, n-maxPairs):] {
			of = append(of, m.read, m.write, z)
		}
		say += fmt.Sprintf("; %d writes of it without an answer had begun by then, but they must have made as many earlier versions", n)
	}
	d.RefuteShown(d.Ops[v.read].Return, say, of...)
}

func (d *versions) describePair(x, y int32) (string, []int32) {
	newer, older, did := d.all[d.group[x]/2], d.all[d.group[y]/2], "found"
	if d.Ops[y].In.Write {
		did = "made"
	}
	say := fmt.Sprintf("{%d} returned with version %d {%d<%d} before {%d} began, yet {%d} %s version %d, which is older", x, newer.number, x, y, y, y, did, older.number)
	if newer == older {
		say = fmt.Sprintf("{%d} found version %d and returned {%d<%d} before {%d}, which made it, began", x, newer.number, x, y, y)
	}
	return say, []int32{newer.write, older.write}
}

// VersionsNeeds is explained in package spec. A read needs the write that created
// its version.
func VersionsNeeds(ops []spec.Op[VersionIn, VersionOut], initial VersionOut) [][]int32 {
	d := newVersions(ops, initial)
	needs := make([][]int32, len(ops))
	for i, g := range d.group {
		if g >= 0 && !ops[i].In.Write && d.all[g/2].write >= 0 {
			needs[i] = []int32{d.all[g/2].write}
		}
	}
	return needs
}
