package main

import (
	"io"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/capstan-dev/capstan/internal/humanize"
)

// textWriter is the last guard for what histories and servers have chosen: nothing that
// passes it controls a terminal, or is a command to the runner of a CI job. The escapes are
// those of JSON, so JSON keeps its meaning.
type textWriter struct {
	w io.Writer
	// arguments quotes the arguments of the command that have line breaks, like names of files.
	arguments *strings.Replacer

	mu     sync.Mutex
	inLine bool   // the current line has more than blanks
	held   string // an end that the next write may complete to a character or a command
}

func newTextWriter(w io.Writer, args []string) *textWriter {
	var pairs []string
	for _, arg := range args {
		if strings.Contains(strings.TrimSpace(arg), "\n") {
			pairs = append(pairs, arg, humanize.Line(arg))
		}
	}
	return &textWriter{w: w, arguments: strings.NewReplacer(pairs...)}
}

func (t *textWriter) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := t.held + string(b)
	end := len(text) - openEnd(text)
	text, t.held = text[:end], text[end:]
	text = harmless(t.arguments.Replace(text), t.inLine)
	last := strings.LastIndexByte(text, '\n')
	t.inLine = t.inLine && last < 0 || strings.TrimSpace(text[last+1:]) != ""
	if _, err := io.WriteString(t.w, text); err != nil {
		return 0, err
	}
	return len(b), nil
}

// flush writes what is held back.
func (t *textWriter) flush() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.held != "" {
		_, _ = io.WriteString(t.w, humanize.Text(t.held)) // maskingWriter remembers an error
		t.held = ""
	}
}

// openEnd returns the length of the incomplete character or command with which a text ends.
func openEnd(text string) int {
	for _, begin := range []string{"::", ":", "##", "#"} {
		if strings.HasSuffix(text, begin) {
			return len(begin)
		}
	}
	for n := 1; n < utf8.UTFMax && n <= len(text); n++ {
		if end := text[len(text)-n:]; !utf8.FullRuneInString(end) {
			return n
		}
	}
	return 0
}

// GitHub's runner obeys ::name:: after the blanks of a line, and ##[name] anywhere.
var runnerCommand = regexp.MustCompile(`(?m)^([\s\p{Z}]*):(:[^0-9])`)

// harmless escapes the control characters and the commands in a text. inLine is true if the
// text continues a line.
func harmless(text string, inLine bool) string {
	text = strings.ReplaceAll(humanize.Text(text), "##[", `##\u005b`)
	if !strings.Contains(text, "::") {
		return text
	}
	first := 0
	if inLine {
		first = strings.IndexByte(text+"\n", '\n')
	}
	return text[:first] + runnerCommand.ReplaceAllString(text[first:], `$1\u003a$2`)
}
