package host_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capstan-dev/capstan/cluster/internal/agent/host"
)

// TestCode executes the injected machine code.
func TestCode(t *testing.T) {
	for _, tt := range []struct {
		offset  time.Duration
		elapsed time.Duration // since the clock was set
		drift   float64
	}{
		{0, 0, 0},
		{100 * time.Second, time.Hour, 0},
		{-100*time.Second - 999999999, 0, 0},
		{time.Hour, time.Hour, 1},
		{0, time.Hour, -0.5},
		{-30 * 365 * 24 * time.Hour, 24 * time.Hour, 0.001},
	} {
		before := time.Now()
		base, rate := before.Add(-tt.elapsed).UnixNano(), int64(tt.drift*(1<<32))
		times, monotonic, err := host.Functions(base, int64(tt.offset), rate)
		must(t, err)
		least := host.At(before.UnixNano(), base, int64(tt.offset), rate)
		most := host.At(time.Now().UnixNano(), base, int64(tt.offset), rate)
		for i, coarse := range []time.Duration{0, 20 * time.Millisecond, time.Microsecond, time.Second} {
			if got := times[i]; got < least-int64(coarse) || got > most {
				t.Errorf("%+v: function %d says %d, the rule %d to %d", tt, i, got, least, most)
			}
		}
		var ts unix.Timespec
		must(t, unix.ClockGettime(unix.CLOCK_MONOTONIC, &ts))
		if diff := time.Duration(ts.Nano() - monotonic); diff < 0 || diff > time.Second {
			t.Errorf("%+v: the monotonic clock is %v off", tt, diff)
		}
	}
}

// TestPlace checks that the block replaces the section headers of the vDSO if
// there is no space behind its file.
func TestPlace(t *testing.T) {
	for _, tt := range []struct {
		spare  int
		behind bool
	}{{host.BlockSize + 64, true}, {10, false}} {
		at, end, err := host.Place(tt.spare)
		must(t, err)
		if at < 0 || (at >= end) != tt.behind || at+host.BlockSize > end+tt.spare {
			t.Errorf("with %d bytes to spare behind %d: %d", tt.spare, end, at)
		}
	}
}

// TestVDSOThatTheProcessChanged checks that capstan neither executes nor
// changes a vDSO that its process has changed.
func TestVDSOThatTheProcessChanged(t *testing.T) {
	other := exec.Command("sleep", "60") // a process that does not read the clock any more
	must(t, other.Start())
	defer func() {
		_ = other.Process.Kill()
		_ = other.Wait()
	}()
	if !eventually(func() bool {
		name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", other.Process.Pid))
		return err == nil && string(name) == "sleep\n"
	}) {
		t.Fatal("sleep does not run")
	}
	trap := []byte{0x0f, 0x0b} // an illegal instruction, which ends the process that executes it
	skewed := clockChild(t)
	set(t, skewed.pid, time.Hour, 0)
	for _, tt := range []struct{ pid, behind int }{{other.Process.Pid, 0}, {skewed.pid, 16}} {
		must(t, host.Spoil(tt.pid, tt.behind, trap))
		if offset, isTrue, err := host.ReadClock(tt.pid); err == nil {
			t.Errorf("its clock is taken for one that is %v off, true: %t", offset, isTrue)
		}
		if _, err := host.SetClock(tt.pid, time.Minute, 0); err == nil {
			t.Error("it got a clock over its own")
		}
		if changed, err := host.SetClock(tt.pid, 0, 0); changed || err != nil {
			t.Errorf("the heal has a part in it: %t, %v", changed, err)
		}
	}
}

func eventually(f func() bool) bool {
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if f() {
			return true
		}
	}
	return false
}

// TestFileCalledVDSO checks that a mapped file is never taken for the vDSO,
// whatever its name and size.
func TestFileCalledVDSO(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a [vdso]")
	must(t, os.WriteFile(file, nil, 0o600))
	must(t, os.Truncate(file, 1<<40))
	t.Setenv(mapEnv, file)
	c := clockChild(t)
	set(t, c.pid, time.Hour, 0).want(t, c)
}
