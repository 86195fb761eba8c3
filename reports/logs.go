package reports

import (
	"bufio"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/plan"
)

// logLine is a line of a node's log, with its time in the run.
type logLine struct {
	At         time.Duration
	Node, Text string
}

const (
	// maxLogBytes limits the size of the logs in a report. If the logs are
	// larger, the report contains only the lines around faults and anomalies.
	maxLogBytes = 1 << 20
	maxLogLine  = 300
	logMargin   = 2 * time.Second
)

// readLogs returns the lines of the nodes' logs that were written during the
// run, sorted by time. The result `missing` explains which lines are missing.
// If there are no logs, readLogs returns no lines.
func readLogs(r Run, end time.Duration, moments []time.Duration) (lines []logLine, missing string) {
	files, size := logFiles(r.Dir)
	all, kept := 0, 0
	wanted := func(at time.Duration) bool {
		if at < -logMargin || at > end+logMargin {
			return false
		}
		all++
		return size <= maxLogBytes || kept <= maxLogBytes && slices.ContainsFunc(moments, func(t time.Duration) bool { return (at - t).Abs() <= logMargin })
	}
	for _, path := range files {
		err := readLog(path, r.Info.Started.Add(r.Info.Boot), wanted, func(l logLine) {
			lines = append(lines, l)
			kept += len(l.Text)
		})
		if err != nil {
			missing = "Not all logs could be read: " + showControls(err.Error()) + ". "
		}
	}
	slices.SortStableFunc(lines, func(a, b logLine) int { return cmp.Compare(a.At, b.At) })
	if len(lines) < all {
		missing += fmt.Sprintf("The report has %s of %s lines, those around faults and anomalies. The folder nodes has all.", humanize.Number(len(lines)), humanize.Number(all))
	}
	return lines, missing
}

// logFiles returns the logs of a run's nodes, and their size in bytes.
func logFiles(d plan.Dir) (files []string, size int64) {
	if d == "" {
		return nil, 0
	}
	all, _ := filepath.Glob(filepath.Join(d.Nodes(), "*", "*.log")) // Glob fails only for an invalid pattern
	for _, path := range all {
		if info, err := os.Stat(path); err == nil && filepath.Base(path) != "holder.log" { // holder.log is the log of capstan's own agent
			files, size = append(files, path), size+info.Size()
		}
	}
	return files, size
}

// findMoments returns the times when faults begin and end, and the times of the
// first operations of anomalies.
func findMoments(windows []history.Window, witnesses []witness) []time.Duration {
	var all []time.Duration
	for _, w := range windows {
		all = append(all, w.Begin, w.End)
	}
	for i := range witnesses {
		all = append(all, witnesses[i].At())
	}
	return all
}

var (
	escapes = regexp.MustCompile("\x1b\\[[0-9;?]*[A-Za-z]")
	opened  = regexp.MustCompile(`^.* first client connected at ([0-9.]+)`)
)

// readLog reads a log file, and calls the function `keep` for each line with a
// wanted time. Each line begins with its time. A container engine writes the
// time at which it received the line. The simulator writes the virtual time in
// seconds.
func readLog(path string, zero time.Time, wanted func(time.Duration) bool, keep func(logLine)) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	node, offset := showControls(filepath.Base(filepath.Dir(path))), 0.0
	in := bufio.NewScanner(f)
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		stamp, text := splitStamp(in.Text())
		if stamp == "#" {
			if m := opened.FindStringSubmatch(text); m != nil {
				offset, _ = strconv.ParseFloat(m[1], 64)
			}
			continue
		}
		at, known := logTime(stamp, zero, offset)
		if !known || !wanted(at) {
			continue
		}
		text = strings.ReplaceAll(escapes.ReplaceAllString(text, ""), "\t", " ")
		keep(logLine{At: at, Node: node, Text: showControls(cutText(text, maxLogLine))})
	}
	if err := in.Err(); err != nil {
		return &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return nil
}

// Some programs write the date and the time of day as two words.
var dateAndTime = regexp.MustCompile(`^(\d{4})[-/](\d\d)[-/](\d\d) (\d\d:\d\d:\d\d)(?:[.,](\d+))?Z? +`)

// splitStamp splits a line of a log into its time and its text. A time without a
// zone is in UTC, as usual in containers.
func splitStamp(line string) (stamp, text string) {
	line = strings.TrimLeft(line, " ")
	if m := dateAndTime.FindStringSubmatch(line); m != nil {
		return fmt.Sprintf("%s-%s-%sT%s.%s0Z", m[1], m[2], m[3], m[4], m[5]), line[len(m[0]):]
	}
	stamp, text, _ = strings.Cut(line, " ")
	return stamp, text
}

// logTime converts the time at the beginning of a line to a time since the
// start of the run.
func logTime(stamp string, zero time.Time, offset float64) (at time.Duration, known bool) {
	if t, err := time.Parse(time.RFC3339Nano, stamp); err == nil {
		return t.Sub(zero), true
	}
	virtual, err := strconv.ParseFloat(stamp, 64)
	return time.Duration((virtual - offset) * float64(time.Second)), err == nil
}

// packLogs writes a column of lines. Each line begins with its time in ms and its node.
func packLogs(lines []logLine) column {
	p := newPacker("logs", goodForText)
	for _, l := range lines {
		fmt.Fprintf(p, "%d\t%s\t%s\n", l.At.Milliseconds(), strings.ReplaceAll(l.Node, "\t", " "), strings.ReplaceAll(l.Text, "\n", " "))
	}
	return p.finish()
}
