package lostwrites

import (
	"fmt"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/versions"
)

type observation = versions.Observation

// version holds the known facts about one value of a register.
type version struct {
	versions.Version
	write
	last time.Duration // when the last operation that returned or found the value ended, or -1
	by   []int32       // the values of the cas operations that certainly replaced it
	seen seenTimes
}

// registerMeter measures one register after the other, and reuses its lists.
type registerMeter struct {
	*meter
	versions     []version
	observations []observation // sorted by Begin
	writes       []versions.Write

	byNode [][]observation
	newer  []observation
	missed missedValueSearch
}

func (k *registerMeter) measure() {
	r := versions.Read(k.ctx, k.Table, k.key, k.o.Init, k.o.IgnoreNilReads || k.o.NilSaysNothing)
	if k.ctx.Err() != nil {
		return
	}
	k.names, k.observations, k.writes, k.versions = r.Names, r.Observations, r.Writes, k.versions[:0]
	for n, v := range r.Versions {
		k.versions = append(k.versions, version{Version: v, write: unwritten(n), last: -1})
		if v.Sets > 1 {
			k.r.Ambiguous++
		}
	}
	for _, l := range r.Observations {
		k.versions[l.Value].last = max(k.versions[l.Value].last, l.End)
	}
	for _, w := range r.Writes {
		v := &k.versions[w.Value]
		k.addUpdate(&v.write, w.Op)
		if v.ack == never {
			v.at = v.VisibleAt
		}
		if v.From >= 0 && v.IsSingle() { // a crashed cas took effect if its value was returned or found
			k.versions[v.From].by = append(k.versions[v.From].by, w.Value)
		}
	}
	k.findLost()
	k.findForked()
	k.findReturned()
}

// findForked counts the values that were replaced by two cas operations.
func (k *registerMeter) findForked() {
	for i := range k.versions {
		if v := &k.versions[i]; v.IsSingle() && len(v.by) > 1 {
			a, b := &k.versions[v.by[0]], &k.versions[v.by[1]]
			k.count(forked, &v.write, func() (string, []int32) {
				text := fmt.Sprintf("%s was written once, but two compare-and-sets replaced it, %s and %s", k.names.Text(v.value), k.describeWrite(&a.write), k.describeWrite(&b.write))
				return text, []int32{a.op, b.op, k.firstWitness(a), k.firstWitness(b)}
			})
		}
	}
}

// firstWitness returns the operation that ended first, of those that wrote,
// returned or found a value.
func (k *registerMeter) firstWitness(v *version) int32 {
	for _, l := range k.observations {
		if l.Value == v.value && l.End == v.VisibleAt {
			return l.Op
		}
	}
	return v.op
}
