package availability_test

import (
	"testing"

	"github.com/capstan-dev/capstan/checker/availability"
)

func TestUnmetCallsAreAnswered(t *testing.T) {
	c := availability.Counts{OK: 100, Fail: 20, Info: 3, Unmet: 5}
	c.Add(c)
	if c.Total() != 246 || c.Answered() != 210 || c.Refused() != 30 {
		t.Errorf("%d calls, %d answered, %d refused", c.Total(), c.Answered(), c.Refused())
	}
}
