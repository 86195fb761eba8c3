package swarm

import (
	"hash/fnv"
	"strings"
	"time"
	"unicode"

	"github.com/capstan-dev/capstan/internal/nodelog"
	"github.com/capstan-dev/capstan/reports"
)

const (
	// maxSeen limits the memory. A system whose texts never repeat is always new.
	maxSeen = 20_000
	// maxTexts limits how many errors and lines of logs are read for each run.
	maxTexts = 50_000
	// gistWords are enough to tell one message from another.
	gistWords = 16
)

// noticeSigns returns true if a run has shown something that no run before it has: a kind
// of line in a log, of error or of anomaly, or a change of leader under its faults.
func (m *Memory) noticeSigns(r reports.Run) (isNew bool) {
	texts := 0
	notice := func(text string) {
		texts++
		if texts > maxTexts {
			return
		}
		sum := fnv.New32a()
		sum.Write([]byte(Gist(text)))
		if !m.Seen[sum.Sum32()] && len(m.Seen) < maxSeen {
			m.Seen[sum.Sum32()], isNew = true, true
		}
	}
	if l := r.Info.Leaders; l != nil && len(l.Changes) > 0 {
		notice("new leader " + strings.Join(r.Info.Injected, " "))
	}
	for _, c := range r.Results.Checks {
		for _, a := range c.Anomalies {
			notice("anomaly " + r.Info.Claim + " " + strings.Map(digitAsLetter, a.Kind))
		}
	}
	files, _ := nodelog.Files(r.Dir.Nodes())
	during := func(at time.Duration) bool { return at >= 0 && texts < maxTexts/2 }
	for _, file := range files {
		_ = nodelog.Read(file, r.Info.Started.Add(r.Info.Boot), during, func(l nodelog.Line) { notice(l.Text) }) // what is unreadable is not new
	}
	last := ""
	for i := range r.History.Events {
		if e := &r.History.Events[i]; e.Err != "" && e.Err != last {
			notice(e.F + " " + e.Err)
			last = e.Err
		}
	}
	return isNew
}

// digitAsLetter keeps names like G0 and G1a apart in a gist.
func digitAsLetter(r rune) rune {
	if '0' <= r && r <= '9' {
		return 'a' + r - '0'
	}
	return r
}

// Gist returns the first words of a message, without those that have digits: numbers, times, addresses and ids.
func Gist(text string) string {
	var words []string
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' }) {
		if !strings.ContainsFunc(word, unicode.IsDigit) {
			words = append(words, word)
		}
		if len(words) == gistWords {
			break
		}
	}
	return strings.Join(words, " ")
}
