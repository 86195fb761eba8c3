package harness

import (
	"testing"
	"time"

	"github.com/capstan-dev/capstan/plan"
)

func TestTimesOfFaults(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		fault plan.Fault
		fits  bool
	}{
		{plan.Fault{Once: true, At: 6 * s, For: 4 * s}, true},
		{plan.Fault{Once: true, At: 6 * s, For: 4*s + 1}, false},
		{plan.Fault{Every: s / 100}, true},
		{plan.Fault{Every: s/100 - 1}, false},
		{plan.Fault{From: 10*s - 1}, true},
		{plan.Fault{From: 10 * s}, false},
	} {
		if err := checkTimes(c.fault, 10*s); (err == nil) != c.fits {
			t.Errorf("%+v: %v", c.fault, err)
		}
	}
}

func TestVersionAndImage(t *testing.T) {
	for c, fits := range map[[2]string]bool{{"7.2", ""}: true, {"", "redis"}: true, {"7.2", "redis"}: false, {"7 or 8", ""}: false} {
		if err := checkVersion(plan.Plan{Version: c[0], Image: c[1]}); (err == nil) != fits {
			t.Errorf("%q: %v", c, err)
		}
	}
}
