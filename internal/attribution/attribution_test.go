package attribution_test

import (
	"testing"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/attribution"
)

func TestFind(t *testing.T) {
	window := func(name string, from, to time.Duration, proven bool) history.Window {
		from, to = from*time.Second, to*time.Second
		return history.Window{FaultDetail: history.FaultDetail{Fault: name, Proven: proven},
			Begin: from, Start: from, Stop: to, End: to, Started: true, Stopped: true}
	}
	windows := []history.Window{window("pause", 3, 5, false), window("isolate", 10, 20, true), window("kill", 30, 35, true)}
	windows[2].Begin -= time.Second
	const isolate, kill = "isolate was in force from 10.000 s to 20.000 s", "kill was in force from 30.000 s to 35.000 s"
	for _, tt := range []struct {
		name        string
		first, last time.Duration
		want        string
	}{
		{"written during a fault", 12, 60, "Fault " + isolate + "."},
		{"written a second before", 9, 60, "Fault " + isolate + "; it began 1.000 s after the first of these operations."},
		{"read during a fault", 12, 32, "Fault " + kill + "."},
		{"written during the injection", 29, 60, "Fault " + kill + "; its injection began at 29.000 s."},
		{"written long before", 1, 60, "Between these operations, fault " + isolate + "; fault " + kill + "."},
		{"only a fault that was not proven", 4, 8, ""},
		{"after all faults", 40, 60, ""},
	} {
		if got := attribution.Find(windows, []time.Duration{tt.first * time.Second, tt.last * time.Second}).String(); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}
