package targets_test

import (
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/targets"
)

func TestClaimUnderFaults(t *testing.T) {
	c := targets.Claim{Model: "linearizable", Source: "manual", Except: []string{"crash", "kill"}}
	for faults, kind := range map[string]string{
		"":                                 "",
		"partition:one, rekill, drift":     "",
		"kill":                             "kill",
		"pause + 1s kill(same)":            "kill",
		"partition, crash(all)":            "crash",
		"disk-damage(one, flips=3)":        "disk-damage",
		"disk-slow(100ms, of=n3), storm":   "",
		"isolate(primary) + 3s crash:same": "crash",
	} {
		left, why := c.Under(strings.Split(faults, ", "))
		if (left.Model == "") != (kind != "") || (why == "") != (kind == "") || !strings.Contains(why, kind) {
			t.Errorf("under %q: %+v, %q; want it withdrawn by %q", faults, left, why, kind)
		}
	}
	for text, ends := range map[string]bool{
		"delay(1ms) + mix(kill(one), pause)":        true,
		"mix(pause:one,mix(drift, stop+2s crash))":  true,
		"unplanned kill(n1)":                        true,
		"pause(n1 kill) + mix(stop:crash, isolate)": false, // these are names of nodes
	} {
		if left, _ := c.Under([]string{text}); (left.Model == "") != ends {
			t.Errorf("under %q, %q is left; want it ended: %t", text, left.Model, ends)
		}
	}
	if _, why := (targets.Claim{}).Under([]string{"disk-damage"}); why != "" {
		t.Errorf("what was not promised is withdrawn: %s", why)
	}
}
