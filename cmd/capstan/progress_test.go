package main

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capstan-dev/capstan/history"
)

// play simulates the progress of a run. It starts for 25 s, and works for 20 s with one partition.
// Then it is checked.
func play(t *testing.T, p *progress) {
	t.Helper()
	p.Phase("starting db with 3 nodes, seed 1")
	p.Step("pull image db:1 30 of 100 MB")
	time.Sleep(25 * time.Second)
	p.Phase("running register for 20s, 1 fault planned")
	fault := func(f string, d history.FaultDetail) {
		b, err := json.Marshal(d)
		if err != nil {
			t.Fatal(err)
		}
		p.Event(history.Event{Time: 9 * time.Second, Process: history.Nemesis, Kind: history.Info, F: f, Value: b})
	}
	for ms := range 20_000 {
		if ms == 9000 {
			fault("start-partition", history.FaultDetail{ID: 1, Fault: "partition", Proven: true, Proof: "cut", Sides: map[string]string{"n1": "minority", "n2": "majority"}})
		}
		at := time.Duration(ms) * time.Millisecond
		e := history.Event{Time: at, Kind: history.OK, F: "read", Node: []string{"n1", "n2"}[ms/10%2]}
		if ms >= 9000 && e.Node == "n1" {
			e.Kind = history.Info
		}
		if ms%10 == 0 { // 100 operations per second
			p.Event(history.Event{Time: at, Kind: history.Invoke, F: "read", Node: e.Node})
			p.Event(e)
		}
		time.Sleep(time.Millisecond)
	}
	fault("stop-partition", history.FaultDetail{ID: 1, Fault: "partition", Proven: true, Proof: "whole"})
	p.Phase("checking")
	p.Step("linearizable, 1 of 3, at most 2m0s")
	time.Sleep(12 * time.Second)
	p.close()
}

// TestProgressInALog checks that the output has a line for each event, and a line every ten
// seconds. All times must count from the start of the command.
func TestProgressInALog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		play(t, newScreen(&out, &out).followRun(""))
		want := `
[   0.0s]  starting db with 3 nodes, seed 1
[  10.0s]  starting db with 3 nodes: pull image db:1 30 of 100 MB, for 10 s
[  20.0s]  starting db with 3 nodes: pull image db:1 30 of 100 MB, for 20 s
[  25.0s]  running register for 20s, 1 fault planned
[  30.0s]  running register, 5 s of 20s: 100 operations/s, answered 100 %
[  34.0s]  fault 1 partition in force at 9.0 s of the run: cut
[  40.0s]  running register, 15 s of 20s: 100 operations/s, answered majority 100 %, minority 0 %, in force: partition
[  45.0s]  fault 1 partition healed at 9.0 s of the run: whole
[  45.0s]  checking
[  50.0s]  checking: linearizable, 1 of 3, at most 2m0s, for 5 s
`
		if got := out.String(); got != strings.TrimPrefix(want, "\n") {
			t.Errorf("got\n%s", got)
		}
	})
}

// TestProgressOnATerminal interprets the control codes as a terminal does. In the end, the terminal
// must show each event once. The redrawn lines must never be wider than the terminal.
func TestProgressOnATerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		s := newScreen(&out, &out)
		s.width = func() int { return 60 }
		other := s.followRun("run 2: ")
		other.Phase("starting db")
		play(t, s.followRun("run 1: "))
		other.close()
		if _, err := s.Write([]byte("done\n")); err != nil {
			t.Fatal(err)
		}
		lines, widest := replay(out.String())
		if len(lines) != 9 || !strings.HasSuffix(lines[8], "done") || strings.Contains(strings.Join(lines, ""), "operations/s") {
			t.Errorf("the terminal shows\n%s", strings.Join(lines, "\n"))
		}
		if widest > 60 {
			t.Errorf("the footer is %d wide", widest)
		}
		footer := strings.Join(strings.Fields(out.String()), " ")
		if want := "run 1: running register, 15 s of 20s: 100 operations/s, answered majority 100 %, minority 0 %, in force: partition"; !strings.Contains(footer, want) {
			t.Errorf("the footer never says %s", want)
		}
	})
}

// replay returns the lines that a terminal shows in the end, and the length of the longest line
// that was redrawn.
func replay(text string) (lines []string, widest int) {
	lines = []string{""}
	row := 0
	for _, part := range regexp.MustCompile(`\x1b\[1A|\r\x1b\[K|\n|[^\x1b\r\n]+`).FindAllString(text, -1) {
		switch part {
		case "\x1b[1A":
			row--
		case "\r\x1b[K":
			widest = max(widest, len([]rune(lines[row])))
			lines[row] = ""
		case "\n":
			row++
			if row == len(lines) {
				lines = append(lines, "")
			}
		default:
			lines[row] += part
		}
	}
	for len(lines) > 0 && lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	}
	return lines, widest
}
