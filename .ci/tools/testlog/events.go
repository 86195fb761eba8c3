package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

// event is a line of `go test -json`. See `go doc cmd/test2json`.
type event struct {
	Time                          time.Time
	Action, Package, Test, Output string
}

// test is a test or a subtest.
type test struct {
	pkg, name   string
	result      string // pass, fail or skip; empty if the test was cut off
	began, last time.Time
	output      []string
}

func (t *test) String() string {
	return strings.TrimPrefix(t.pkg, "github.com/capstan-dev/") + " " + t.name
}

// took includes parallel subtests, which the time that Go prints leaves out.
func (t *test) took() time.Duration { return t.last.Sub(t.began) }

func (t *test) failed() bool { return t.result == "fail" || t.result == "" }

func (t *test) isSubtest() bool { return strings.Contains(t.name, "/") }

// log has the tests of one call of `go test`, in the order of their start.
type log struct {
	tests  []*test
	byName map[[2]string]*test
}

// read calls `other` with each event that belongs to no test. A line that is not JSON counts as such an event.
func (l *log) read(r io.Reader, other func(event)) error {
	l.byName = map[[2]string]*test{}
	var now time.Time
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<26)
	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			e = event{Output: lines.Text() + "\n"}
		}
		if e.Time.After(now) {
			now = e.Time
		}
		if e.Test == "" {
			other(e)
			continue
		}
		l.add(e)
	}
	for _, t := range l.tests {
		if t.result == "" {
			t.last = now
		}
	}
	return lines.Err()
}

func (l *log) add(e event) {
	key := [2]string{e.Package, e.Test}
	t := l.byName[key]
	if t == nil {
		t = &test{pkg: e.Package, name: e.Test, began: e.Time}
		l.byName[key] = t
		l.tests = append(l.tests, t)
	}
	switch e.Action {
	case "cont": // a parallel test has waited for its turn until now
		t.began = e.Time
	case "pass", "fail", "skip":
		t.result, t.last = e.Action, e.Time
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			t.output = append(t.output, e.Output)
		}
	}
}

func readFiles(paths []string) ([]*test, error) {
	var tests []*test
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		var l log
		err = l.read(f, func(event) {})
		f.Close()
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		tests = append(tests, l.tests...)
	}
	return tests, nil
}
