package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// screen writes messages for people to stderr. On a terminal, the last lines show the runs in
// progress, and are redrawn again and again. If stderr is not a terminal, these lines are printed
// from time to time. All times are measured from the start of the command.
type screen struct {
	w     io.Writer // only for the screen's own control codes, and for what is harmless already
	text  *textWriter
	start time.Time
	// width returns the number of columns of the terminal. width is nil if
	// there is no terminal.
	width func() int

	mu     sync.Mutex
	runs   []*progress
	footer int // how many lines about runs in progress are on the terminal now
	quit   chan struct{}
}

// These are the intervals at which the lines about the runs in progress are written: to a terminal,
// and to a file.
const (
	redraw    = 200 * time.Millisecond
	heartbeat = 10 * time.Second
)

// newScreen returns a screen that writes to w. `to` is the file that receives
// the output of w. If this file is a terminal, the screen has a width.
func newScreen(w, to io.Writer, args ...string) *screen {
	return &screen{w: w, text: newTextWriter(w, args), start: time.Now(), width: widthOf(to)}
}

func writesToTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// widthOf returns a function that returns the number of columns of a terminal.
// widthOf returns nil if w is not a terminal.
func widthOf(w io.Writer) func() int {
	if !writesToTerminal(w) || os.Getenv("TERM") == "dumb" {
		return nil
	}
	return func() int {
		columns, _, err := term.GetSize(int(w.(*os.File).Fd()))
		if err != nil {
			return 80
		}
		return columns
	}
}

// Write implements io.Writer, for all other output to stderr.
func (s *screen) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clearFooter()
	return s.text.Write(b)
}

// verbatim returns a writer to stderr that escapes nothing.
func (s *screen) verbatim() io.Writer { return stdoutWriter{Writer: s.w, screen: s} }

// stdoutWriter writes to stdout. If stdout and stderr are the same terminal,
// stdoutWriter first removes the lines about the runs in progress.
type stdoutWriter struct {
	io.Writer
	screen *screen
	// width returns the number of columns of the terminal. width is nil if
	// stdout is not a terminal.
	width func() int
}

// Columns returns the number of columns of the terminal, or 0 if stdout is not a
// terminal.
func (a stdoutWriter) Columns() int {
	if a.width == nil {
		return 0
	}
	return a.width()
}

func (a stdoutWriter) Write(b []byte) (int, error) {
	a.screen.mu.Lock()
	defer a.screen.mu.Unlock()
	a.screen.clearFooter()
	return a.Writer.Write(b)
}

// clock returns the time since the start of the command.
func (s *screen) clock() string { return fmt.Sprintf("[%6.1fs]", time.Since(s.start).Seconds()) }

// printLine prints a text that is not redrawn.
func (s *screen) printLine(name, text string) {
	s.clearFooter()
	line := fmt.Sprintf("%s  %s%s", s.clock(), name, strings.ReplaceAll(text, "\n", "\n"+strings.Repeat(" ", len(s.clock())+2)))
	fmt.Fprintln(s.text, strings.Join(s.wrapLine(line), "\n"))
}

// wrapLine breaks a text that is wider than the terminal. The new lines begin
// below the text after the clock.
func (s *screen) wrapLine(text string) []string {
	if s.width == nil {
		return []string{text}
	}
	width := max(s.width()-1, 40) // many terminals begin a new line after the last column
	var lines []string
	line := ""
	for word := range strings.SplitSeq(text, " ") {
		if line != "" && utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > width {
			lines = append(lines, line)
			line = strings.Repeat(" ", len(s.clock())+1)
		}
		if line != "" || len(lines) > 0 {
			line += " "
		}
		line += word
	}
	return append(lines, line)
}

// clearFooter removes the lines about the runs in progress from the terminal.
func (s *screen) clearFooter() {
	if s.footer > 0 {
		fmt.Fprint(s.w, s.eraseFooter())
	}
}

// eraseFooter returns the control codes that remove the lines about the runs in
// progress.
func (s *screen) eraseFooter() string {
	if s.footer == 0 {
		return ""
	}
	codes := "\r\x1b[K" + strings.Repeat("\x1b[1A\r\x1b[K", s.footer-1)
	s.footer = 0
	return codes
}

// maxFooter is the maximum number of lines about runs in progress, because all
// of them must fit on the terminal. If there is more to say, each run has only
// one line.
const maxFooter = 8

// maxOwn is the maximum number of lines about one run.
const maxOwn = 4

// refreshLines redraws the lines about the runs in progress until quit is closed.
func (s *screen) refreshLines(quit chan struct{}) {
	every := heartbeat
	if s.width != nil {
		every = redraw
	}
	t := time.NewTicker(every)
	defer t.Stop()
	for {
		select {
		case <-quit:
			return
		case <-t.C:
			s.draw()
		}
	}
}

func (s *screen) draw() {
	s.mu.Lock()
	defer s.mu.Unlock()
	var lines, wrapped []string
	for i, p := range s.runs {
		if s.width != nil && i == maxFooter-1 && len(s.runs) > maxFooter {
			lines = append(lines, fmt.Sprintf("%10s and %d more runs", "", len(s.runs)-i))
			break
		}
		if status := p.status(); status != "" {
			lines = append(lines, fmt.Sprintf("%s  %s%s", s.clock(), humanize.Line(p.name), humanize.Line(status)))
			own := s.wrapLine(lines[len(lines)-1])
			if len(own) > maxOwn {
				own = append(own[:maxOwn-1], own[maxOwn-1]+" …")
			}
			wrapped = append(wrapped, own...)
		}
	}
	if s.width == nil {
		for _, l := range lines {
			fmt.Fprintln(s.text, l)
		}
		return
	}
	if len(wrapped) <= maxFooter && len(s.runs) <= maxFooter {
		lines = wrapped
	}
	for i, l := range lines {
		if r := []rune(l); len(r) >= s.width() {
			lines[i] = string(r[:max(s.width()-2, 0)]) + "…"
		}
	}
	// With a single write, the lines do not flicker.
	fmt.Fprint(s.w, s.eraseFooter()+harmless(strings.Join(lines, "\n"), false))
	s.footer = len(lines)
}

// followRun shows the progress of a run until close is called. Each line about
// the run begins with name, which is empty if there is only one run.
func (s *screen) followRun(name string) *progress {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &progress{screen: s, name: name, since: time.Now()}
	s.runs = append(s.runs, p)
	if len(s.runs) == 1 {
		s.quit = make(chan struct{})
		go s.refreshLines(s.quit)
	}
	return p
}

// progress shows people how far a run is. It implements
// harness.Progress.
type progress struct {
	*screen
	name string

	phase, step string
	found       string    // the first violation
	since       time.Time // when the current step began, or the phase if there is no step
	at          time.Duration
	ended       int
	rate        rateMeter
	faults      []history.FaultDetail // in force
	sides       map[string]callCount  // since the last fault began or ended
}

// callCount counts the calls that ended on one side.
type callCount struct{ answered, all int }

// rateMeter measures the rate of operations over the last seconds.
type rateMeter struct {
	old, new struct {
		at    time.Duration
		ended int
	}
}

const rateOver = 3 * time.Second

func (m *rateMeter) count(at time.Duration, ended int) {
	if at-m.new.at >= rateOver {
		m.old, m.new.at, m.new.ended = m.new, at, ended
	}
}

func (m *rateMeter) perSecond(at time.Duration, ended int) float64 {
	if at <= m.old.at {
		return 0
	}
	return float64(ended-m.old.ended) / (at - m.old.at).Seconds()
}

// rename changes the name with which the lines of the run begin.
func (p *progress) rename(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.name = name
}

// Phase implements harness.Progress.
func (p *progress) Phase(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.phase, _, _ = strings.Cut(text, ",")
	p.step, p.since = "", time.Now()
	p.printLine(p.name, text)
}

// Step implements harness.Progress.
func (p *progress) Step(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.step, p.since = text, time.Now()
}

// Warn implements harness.Progress.
func (p *progress) Warn(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.printLine(p.name, "warning: "+text)
}

// Found implements harness.Progress.
func (p *progress) Found(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.found = text
	p.printLine(p.name, fmt.Sprintf("first violation after %s: %s", humanize.PreciseTime(p.at, 1), humanize.Line(text)))
}

// Event counts the events of clients, and prints the events of faults.
func (p *progress) Event(e history.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.at = max(p.at, e.Time)
	switch {
	case e.Process == history.Nemesis && e.Kind != history.Invoke:
		p.noteFault(e)
	case e.Process != history.Nemesis && e.Kind != history.Invoke && !e.NotOffered():
		p.ended++
		p.rate.count(p.at, p.ended)
		if p.sides == nil {
			p.sides = map[string]callCount{}
		}
		side := "all"
		if n := len(p.faults); n > 0 {
			side = p.faults[n-1].SideOf(e.Node)
		}
		a := p.sides[side]
		a.all++
		if e.Answered() {
			a.answered++
		}
		p.sides[side] = a
	}
}

func (p *progress) noteFault(e history.Event) {
	var d history.FaultDetail
	if json.Unmarshal(e.Value, &d) != nil {
		return
	}
	p.sides = nil
	p.faults = slices.DeleteFunc(p.faults, func(f history.FaultDetail) bool { return f.ID == d.ID })
	what := "in force"
	if strings.HasPrefix(e.F, "stop-") {
		what = "healed"
	} else if e.Err == "" {
		p.faults = append(p.faults, d)
	}
	fault := fmt.Sprintf("fault %d %s", d.ID, d.Fault)
	at := humanize.PreciseTime(e.Time, 1) + " of the run"
	switch {
	case e.Err != "":
		p.printLine(p.name, fmt.Sprintf("%s at %s: %s", fault, at, humanize.Line(e.Err)))
	case d.State == history.Masked:
		p.printLine(p.name, fmt.Sprintf("%s is masked at %s: %s", fault, at, d.Proof))
	case !d.Proven:
		p.printLine(p.name, fmt.Sprintf("%s at %s: NOT PROVEN %s: %s", fault, at, what, d.Proof))
	default:
		p.printLine(p.name, fmt.Sprintf("%s %s at %s: %s", fault, what, at, d.Proof))
	}
}

// status describes what the run does now, and how much of it is done.
func (p *progress) status() string {
	if p.ended > 0 && strings.HasPrefix(p.phase, "running") {
		what, limit, _ := strings.Cut(p.phase, " for ")
		return fmt.Sprintf("%s, %s of %s: %s", what, humanize.PreciseTime(p.at, 0), limit, p.traffic())
	}
	text := p.phase
	if p.step != "" {
		text = strings.TrimPrefix(text+": "+p.step, ": ")
	}
	if d := time.Since(p.since); d >= time.Second && text != "" {
		text += ", for " + humanize.PreciseTime(d, 0)
	}
	return text
}

// traffic describes the rate of operations, the share of answered calls on each side, and
// the faults in force.
func (p *progress) traffic() string {
	var sides []string
	for _, side := range slices.Sorted(maps.Keys(p.sides)) {
		t := p.sides[side]
		sides = append(sides, strings.TrimPrefix(fmt.Sprintf("%s %d %%", side, 100*t.answered/t.all), "all "))
	}
	text := fmt.Sprintf("%.0f operations/s", p.rate.perSecond(p.at, p.ended))
	if len(sides) > 0 {
		text += ", answered " + strings.Join(sides, ", ")
	}
	var faults []string
	for _, f := range p.faults {
		faults = append(faults, f.Fault)
	}
	if len(faults) > 0 {
		text += ", in force: " + strings.Join(faults, " and ")
	}
	if p.found != "" {
		text += ", violation: " + p.found
	}
	return text
}

// close ends the display of the run.
func (p *progress) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.clearFooter()
	before := len(p.runs)
	p.runs = slices.DeleteFunc(p.runs, func(other *progress) bool { return other == p })
	if before > 0 && len(p.runs) == 0 {
		close(p.quit)
	}
}
