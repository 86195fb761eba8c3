package history

import (
	"encoding/json"
	"strings"
	"time"
)

// Windows returns the faults that the events of the nemesis
// describe, sorted by their start. Windows also recognizes the faults of other
// tools by these names: start/stop, start-X/stop-X, kill/start, pause/resume.
func Windows(h *History) []Window {
	w := windowReader{byID: map[int]int{}, open: map[string]int{}}
	for i := range h.Events {
		if e := &h.Events[i]; e.Process == Nemesis {
			w.addEvent(e)
		}
	}
	var end time.Duration
	if n := len(h.Events); n > 0 {
		end = h.Events[n-1].Time
	}
	for i := range w.windows {
		x := &w.windows[i]
		if !x.Started {
			x.Start = x.Begin
		}
		if !x.Stopped {
			x.Stop = end
		}
		if !w.ended[i] {
			x.End = end
		}
	}
	return w.windows
}

type windowReader struct {
	windows []Window
	ended   []bool
	byID    map[int]int    // capstan's own faults: ID -> index in windows
	open    map[string]int // other tools' faults: the f that began it -> index in windows
	pending string         // the operation of another tool whose second event is still missing
}

func (w *windowReader) addWindow(e *Event, d FaultDetail, foreign bool) int {
	if foreign {
		d.ID = len(w.windows) + 1
	}
	w.windows = append(w.windows, Window{FaultDetail: d, Begin: e.Time, Foreign: foreign})
	w.ended = append(w.ended, false)
	return len(w.windows) - 1
}

func (w *windowReader) addEvent(e *Event) {
	var d FaultDetail
	if len(e.Value) > 0 && e.Value[0] == '{' && json.Unmarshal(e.Value, &d) == nil && d.ID > 0 {
		if name, ok := strings.CutPrefix(e.F, "start-"); ok {
			w.startFault(e, d, name)
			return
		}
		if strings.HasPrefix(e.F, "stop-") {
			w.stopFault(e, d)
			return
		}
	}
	w.addForeign(e)
}

func (w *windowReader) startFault(e *Event, d FaultDetail, name string) {
	if d.Fault == "" {
		d.Fault = name
	}
	i, known := w.byID[d.ID]
	if !known {
		i = w.addWindow(e, d, false)
		w.byID[d.ID] = i
		w.windows[i].Proven, w.windows[i].Proof = false, ""
		w.windows[i].Events = append(w.windows[i].Events, e.Index)
		if e.Kind == Invoke || e.Kind == Info && e.Err == "" && !d.Proven {
			return
		}
	} else {
		w.windows[i].Events = append(w.windows[i].Events, e.Index)
	}
	x := &w.windows[i]
	x.FaultDetail, x.Start, x.Started, x.StartErr = d, e.Time, true, e.Err
}

func (w *windowReader) stopFault(e *Event, d FaultDetail) {
	i, known := w.byID[d.ID]
	if !known {
		return
	}
	x := &w.windows[i]
	x.Events = append(x.Events, e.Index)
	if !x.Stopped {
		x.Stop, x.Stopped = e.Time, true
		x.Last = d
		if e.Kind == Invoke || e.Err == "" && (!d.Proven || d.State == InForce) {
			return
		}
	}
	x.End, x.StopErr, x.Healed, x.After = e.Time, e.Err, d.Proven && e.Err == "", d
	w.ended[i] = true
}

// addForeign handles an event of another tool's nemesis. Such a nemesis runs
// one operation after the other, and writes one event at the beginning and one
// event at the end of each operation.
func (w *windowReader) addForeign(e *Event) {
	second := w.pending == e.F
	w.pending = e.F
	if second {
		w.pending = ""
	}
	opener, closes := w.roleOf(e.F, second)
	if opener == "" {
		return
	}
	i, open := w.open[opener]
	if !closes {
		if !open || w.windows[i].Stopped {
			i = w.addWindow(e, FaultDetail{Fault: strings.TrimPrefix(e.F, "start-")}, true)
			w.open[opener] = i
		}
		x := &w.windows[i]
		x.Start, x.Started = e.Time, true
		x.Events = append(x.Events, e.Index)
		return
	}
	x := &w.windows[i]
	if !x.Stopped {
		x.Stop, x.Stopped = e.Time, true
	}
	x.End = e.Time
	x.Events = append(x.Events, e.Index)
	w.ended[i] = true
}

// roleOf tells whether the operation `f` begins or ends a fault. `opener` is
// the operation that began this fault, or "" if f neither begins nor ends one.
// `closes` is true if f ends the fault.
func (w *windowReader) roleOf(f string, second bool) (opener string, closes bool) {
	is := func(name string) bool {
		i, ok := w.open[name]
		return ok && (!w.windows[i].Stopped || second)
	}
	if name, ok := strings.CutPrefix(f, "stop-"); ok && is("start-"+name) {
		return "start-" + name, true
	}
	switch {
	case f == "start" && is("kill"):
		return "kill", true
	case f == "stop" && is("start"):
		return "start", true
	case f == "resume" && is("pause"):
		return "pause", true
	case f == "start", f == "kill", f == "pause", strings.HasPrefix(f, "start-"):
		return f, false
	}
	return "", false
}
