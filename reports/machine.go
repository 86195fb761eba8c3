package reports

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/plan"
)

// Machine describes how busy the machines were on which capstan and the servers
// ran.
type Machine struct {
	// Seconds is the number of seconds that were measured. BusySeconds is the
	// number of these seconds in which capstan waited for a processor for longer
	// than it computed, or in which a trivial call to the machine of the servers
	// took longer than 0.2 s.
	Seconds     int `json:"seconds"`
	BusySeconds int `json:"busy_seconds"`
	// Slowdown says how many times longer the work of capstan took than on an idle
	// machine, in the middle second of the run.
	Slowdown float64 `json:"slowdown"`
	// EchoTime is the time of the slowest trivial call, in the middle second of
	// the run.
	EchoTime time.Duration `json:"echo_time"`
}

// tooBusy is the reason why a requirement was not judged: the machine may have
// caused the delays, and not the system.
const tooBusy checker.Shortfall = "machine too busy"

// busySeconds says for each second of a run whether the machines were busy.
func busySeconds(info plan.Info) []bool {
	busy := make([]bool, max(len(info.ProcessorWait), len(info.EchoTime)))
	for i, share := range info.ProcessorWait {
		busy[i] = share > 0.5
	}
	for i, seconds := range info.EchoTime {
		busy[i] = busy[i] || seconds > 0.2
	}
	return busy
}

// MeasureMachine summarizes what a run recorded about its machines.
// MeasureMachine returns nil if the run recorded nothing.
func MeasureMachine(info plan.Info) *Machine {
	busy := busySeconds(info)
	if len(busy) == 0 {
		return nil
	}
	m := &Machine{Seconds: len(busy), Slowdown: math.Round(10/max(0.01, 1-median(info.ProcessorWait))) / 10,
		EchoTime: time.Duration(median(info.EchoTime) * float64(time.Second))}
	for _, is := range busy {
		if is {
			m.BusySeconds++
		}
	}
	return m
}

// median returns 0 if there are no values.
func median(all []float64) float64 {
	if len(all) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(all))[len(all)/2]
}

// TooBusy returns true if the figures of the run may show the machine instead of
// the system.
func (m *Machine) TooBusy() bool { return m != nil && 10*m.BusySeconds >= m.Seconds }

func (m *Machine) String() string {
	return fmt.Sprintf("the machine was busy for %d of %s", m.BusySeconds, humanize.Count(m.Seconds, "second"))
}

// excuse returns the result of a requirement that the run missed, perhaps because of
// the machine.
func (m *Machine) excuse(res checker.Result) checker.Result {
	res.Verdict, res.Shortfall = checker.Unknown, tooBusy
	res.Reason += ", but " + m.String()
	return res
}

// explains returns true if a busy machine may be the reason why a time is too long.
func (m *Machine) explains(is, limit time.Duration) bool {
	return m.TooBusy() && float64(is) <= max(2, m.Slowdown)*float64(limit)+float64(m.EchoTime)
}
