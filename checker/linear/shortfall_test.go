package linear_test

import (
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/internal/transcript"
)

func TestNoMemoryIsNotNoTime(t *testing.T) {
	res := check(t, "register", linear.Options{Memory: 1}, transcript.Parse(t, "0 invoke write 1\n0 ok write 1"))
	if res.Verdict != checker.Unknown || res.Shortfall == checker.OutOfTime || !strings.Contains(res.Reason, "memory") {
		t.Errorf("%v, %v: %s", res.Verdict, res.Shortfall, res.Reason)
	}
}
