package output

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Kind says what a file is for. A file is replaced only by one of the same kind. The text is for messages.
type Kind string

// These are the files of a run directory.
const (
	Plan    Kind = "the plan of a run"
	Info    Kind = "the description of a run"
	Reserve Kind = "reserved space"
	History Kind = "a history"
	Results Kind = "a file of results"
	Report  Kind = "a report"
	JUnit   Kind = "a JUnit file"
	RunLog  Kind = "the log of a run"
	NodeLog Kind = "the log of a node"
	// Picture is a page that porcupine drew. Write marks it, because users of porcupine have such pages, too.
	Picture Kind = "a picture"
)

// These are the files about many runs.
const (
	Overview   Kind = "an overview"
	MatrixText Kind = "a table in Markdown"
	MatrixCSV  Kind = "a table in CSV"
	MatrixJSON Kind = "a table in JSON"
	Hunt       Kind = "the state of a hunt"
)

// These are the files whose names the user chooses. Their paths may be links.
const (
	Certificate Kind = "a certificate"
	Simulation  Kind = "a simulated history"
	Answers     Kind = "a list of answers"
	Images      Kind = "an archive of images"
	// Any replaces every file. It is for the library functions that promise this to their callers.
	Any Kind = "a file"
)

func (k Kind) namedByUser() bool {
	return k == Certificate || k == Simulation || k == Answers || k == Images || k == Any
}

const pictureMark = "<!-- drawn by porcupine for capstan -->\n"

// headSize is how much of a file decides about most kinds. So a file that has lost its end is still known.
const headSize = 64 << 10

const (
	text     = `"(?:[^"\\]|\\.)*"`
	pageHead = `^<!DOCTYPE html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n` +
		`<meta http-equiv="Content-Security-Policy" .*\n<meta name="viewport" .*\n`
)

// beginning returns a pattern for how all releases have begun a file. A space stands for any white space.
func (k Kind) beginning() string {
	switch k {
	case Info:
		return `^\{(?s:.*)"capstan": ` + text + `, "started": "`
	case Reserve: // earlier releases wrote run.json into this file, and then renamed it
		return `^\x00+$|` + Info.beginning()
	case Results:
		return `^\{ "version": \d+, ("file": ` + text + `, )?("model": ` + text + `, )?("clients": \{ "-?\d+": "|` +
			`"judged": \{ "history\.jsonl": "|` +
			`"verdict": "(valid|invalid|unknown)", ("promise": ` + text + `, )?"reason": ` + text + `, "checks": )|` +
			`^\{ "version": (\d+,? )?$` // nearly all of it is lost
	case Report:
		return pageHead + `<meta name="generator" content="capstan\s`
	case Overview:
		return pageHead + `<title>.*· capstan</title>\n<style>`
	case JUnit:
		return `^<\?xml version="1\.0" encoding="UTF-8"\?>\n<testsuite name="capstan(\s[^"]*)?" tests="\d+" failures="\d+" errors="\d+"` +
			` skipped="\d+"( time="[\d.]+" timestamp="[^"]*")?> (<testcase name="[^"]*" classname="capstan\.|</testsuite>)`
	case RunLog:
		return `^time=\S+ level=INFO msg="(starting|connecting to|attaching to) .*, seed \d+`
	case NodeLog:
		return `^(# virtual seconds since the cluster began;|\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}(Z|[+-]\d\d:\d\d)\s)`
	case Picture:
		return "^" + pictureMark
	case MatrixText:
		return `^\| run \| verdict \| found \| claim \| (stands \| )?ready \| MiB a node \|`
	case MatrixCSV:
		return `^run,target,workload,level,faults,seed,outcome,verdict,expected,found,claim,`
	case MatrixJSON: // the first release wrote a list
		return `^\{ "version": \d+, "headline": ` + text + `, ("baseline": ` + text + `, )?"cells": \[|` +
			`^\[ \{ "name": ` + text + `,(?s:.*)"ready_ns": `
	case Hunt:
		return `^\{ "plan": ` + text + `, "seed": \d+, "groups":`
	case Answers:
		return `^\{ "isolation": ` + text + `, "workload": ` + text + `, "transactions": \d+, "seed": \d+, "planted": \[`
	case Certificate:
		return `^\{("key":` + text + `,)?"order":\[[\d,]*(\](\}\n|,"assumed":\{)|$)`
	}
	panic("output: no pattern for " + string(k))
}

func (k Kind) begins(head []byte) bool {
	return regexp.MustCompile(strings.ReplaceAll(k.beginning(), " ", `\s*`)).Match(head)
}

// recognize reports whether capstan wrote a file that is not empty.
func (k Kind) recognize(f *os.File) bool {
	head, err := io.ReadAll(io.NewSectionReader(f, 0, headSize))
	if err != nil {
		return false
	}
	dir, name := filepath.Split(f.Name())
	switch k {
	case Plan:
		return isPlan(head)
	case History:
		return isHistory(f, head)
	case Simulation:
		return isSimulation(head)
	case Images:
		return isImages(f)
	case Certificate:
		return k.begins(head) && onlyCertificates(f)
	case NodeLog:
		if strings.HasPrefix(name, "file-") { // a copy from a container can have any content
			return file{dir + "holder.log", NodeLog}.ours()
		}
	}
	return k.begins(head)
}

var (
	// A saved plan has all limits, even those that have their default, in a fixed order.
	planLimits = regexp.MustCompile(`(?m)^concurrency: \d+\n(clients-from: .*\n)?rate: .*\ntime-limit: .*\n(boot-timeout: .*\n)?` +
		`op-timeout: .*\n(client-pause: .*\n)?quiesce: .*\ncheck-timeout: .*\ncheck-memory: .*\nseed: \d+\n`)
	planComment = regexp.MustCompile(`(?m)^([^"'\n]*\s)?#`)
)

func isPlan(head []byte) bool { return planLimits.Match(head) && !planComment.Match(head) }

var firstEvent = regexp.MustCompile(`^\{("capstan":\d+,)?"index":-?\d+,"time":-?\d+,("due":\d+,)?"process":[^,]+,"type":"\w+","f":"`)

// isHistory also asks the other files of the run, because the histories of early releases have
// no mark, and other tools write the same fields.
func isHistory(f *os.File, head []byte) bool {
	first := firstEvent.FindSubmatch(head)
	if first == nil {
		return false
	}
	dir, name := filepath.Split(f.Name())
	if !(file{dir + "run.json", Info}).ours() && !(file{dir + "run.log", RunLog}).ours() {
		return false
	}
	var results struct{ Judged map[string]string }
	b, _ := os.ReadFile(dir + "results.json") // a run that was killed has none
	if len(first[1]) > 0 || json.Unmarshal(b, &results) != nil || results.Judged[name] == "" {
		return true
	}
	sum := sha256.New()
	_, err := io.Copy(sum, f)
	return err == nil && hex.EncodeToString(sum.Sum(nil)) == results.Judged[name]
}

var (
	simulatedEvent = regexp.MustCompile(`^\{[:"]index(?: |":)(\d+), ?[:"]time(?: |":)(\d+), ?[:"]type(?: :|":")(\w+)"?, ?` +
		`[:"]process(?: |":)(\d+),(?: :f :txn, :value |"f":"txn","value":)\[.*\]\}$`)
	predicateEvent = regexp.MustCompile(`^\{:type :\w+, :f :\S+, :value .*, :time (\d+), :process \d+, :index \d+\}$|` +
		`^\{(?:"capstan":\d+,)?"index":\d+,"time":(\d+),"process":\d+,"type":"\w+","f":"[^"]+","value":.*\}$`)
)

// isSimulation goes by the clock of the simulation, because its lines are exactly those of Jepsen.
// Each step of a client takes a random time of up to 2^20 ns. With predicates, each event takes 1 ms.
func isSimulation(head []byte) bool {
	lines := strings.Split(string(head), "\n")
	lines = lines[:len(lines)-1] // the last one is empty or cut
	return len(lines) > 0 && (hasRandomSteps(lines) || hasEvenSteps(lines))
}

func hasRandomSteps(lines []string) bool {
	const longestStep, shortestTransaction = 1 << 20, int(5 * time.Microsecond)
	invoked := map[string]int{}
	for i, line := range lines {
		m := simulatedEvent.FindStringSubmatch(line)
		if m == nil || m[1] != strconv.Itoa(i) {
			return false
		}
		at, _ := strconv.Atoi(m[2]) // the pattern has only digits
		switch {
		case i == 0 && (at == 0 || at > longestStep):
			return false
		case m[3] == "invoke":
			invoked[m[4]] = at
		case at-invoked[m[4]] < shortestTransaction:
			return false
		}
	}
	return true
}

func hasEvenSteps(lines []string) bool {
	if !strings.Contains(lines[0], "init") {
		return false
	}
	for i, line := range lines {
		m := predicateEvent.FindStringSubmatch(line)
		if m == nil || m[1]+m[2] != strconv.Itoa((i+1)*int(time.Millisecond)) {
			return false
		}
	}
	return true
}

func onlyCertificates(r io.Reader) bool {
	lines := json.NewDecoder(r)
	lines.DisallowUnknownFields()
	for {
		var c struct {
			Key            string
			Order, Assumed json.RawMessage
		}
		err := lines.Decode(&c)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // earlier releases left half a line after Ctrl-C
			return true
		}
		if err != nil || c.Order == nil {
			return false
		}
	}
}

// isImages looks for the holder, which is in each of capstan's archives, and hardly in one from `docker save`.
func isImages(f *os.File) bool {
	archive := tar.NewReader(f)
	for {
		entry, err := archive.Next()
		if err != nil {
			return false
		}
		if entry.Name == "manifest.json" {
			manifest, err := io.ReadAll(io.LimitReader(archive, 16*headSize))
			return err == nil && bytes.Contains(manifest, []byte(`capstan-holder:`))
		}
	}
}
