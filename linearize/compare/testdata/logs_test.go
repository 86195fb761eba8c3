package porcupine

import (
	"io"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	original "github.com/anishathalye/porcupine"

	. "github.com/capstan-dev/capstan/linearize/porcupine"
)

func visualizeTempFile(t *testing.T, model Model, info LinearizationInfo) {
	if err := Visualize(model, info, io.Discard); err != nil {
		t.Fatal(err)
	}
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// timeOf returns the verdict and the mean CPU time of a check.
func timeOf(check func(Model, []Event) bool, model Model, events []Event) (ok bool, spent time.Duration) {
	runtime.GC()
	began, n := cpuTime(), time.Duration(0)
	for ; spent < 40*time.Millisecond || n < 20 && spent < time.Second; spent = cpuTime() - began {
		ok, n = check(model, events), n+1
	}
	return ok, spent / n
}

func TestLogs(t *testing.T) {
	worst, worstName, logs := 0.0, "", 0
	var allTheirs, allOurs time.Duration
	for _, group := range []struct {
		name, files string
		parse       func(string) []Event
		model       Model
	}{
		{"etcd 0.4", "jepsen/*.log", parseJepsenLog, etcdModel},
		{"key-value, by key", "kv/*.txt", parseKvLog, kvModel},
		{"key-value, as one object", "kv/c10-*.txt", parseKvLog, kvNoPartitionModel},
	} {
		files, _ := filepath.Glob("test_data/" + group.files)
		var sumTheirs, sumOurs time.Duration
		for _, file := range files {
			events := group.parse(file)
			want, theirs := timeOf(original.CheckEvents, group.model, events)
			got, ours := timeOf(CheckEvents, group.model, events)
			if got != want {
				t.Errorf("%s: got %t, want %t", file, got, want)
			}
			ratio := float64(ours) / float64(theirs)
			if ratio > 1 || len(files) < 10 {
				t.Logf("  %s: porcupine %v, linearize %v", file, theirs, ours)
			}
			if ratio > worst {
				worst, worstName = ratio, file
			}
			sumTheirs, sumOurs, logs = sumTheirs+theirs, sumOurs+ours, logs+1
		}
		t.Logf("%s, %d logs: porcupine %v, linearize %v", group.name, len(files), sumTheirs, sumOurs)
		allTheirs, allOurs = allTheirs+sumTheirs, allOurs+sumOurs
	}
	t.Logf("%d logs: %.1f times as fast in sum; at worst %.2f times the time, for %s", logs, float64(allTheirs)/float64(allOurs), worst, worstName)
}
