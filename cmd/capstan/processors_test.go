package main

import (
	"runtime"
	"testing"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/history"
)

type deafProgress struct{ harness.Progress }

func (deafProgress) Phase(string)        {}
func (deafProgress) Event(history.Event) {}

func TestChecksGetAllProcessorsBack(t *testing.T) {
	all, p := runtime.GOMAXPROCS(0), &oneProcessor{Progress: deafProgress{}}
	p.Event(history.Event{})
	p.Event(history.Event{})
	during := runtime.GOMAXPROCS(0)
	p.Phase("checking")
	if after := runtime.GOMAXPROCS(0); during != 1 || after != all {
		t.Errorf("%d processors during the load, and %d after it; want 1 and %d", during, after, all)
	}
}
