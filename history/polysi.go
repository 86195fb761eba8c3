package history

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// stepLine matches a line of the text format of the isolation checkers PolySI and
// Plume: op(key,value,session,transaction).
var stepLine = regexp.MustCompile(`^([rw])\( *(\d+), *(\d+), *(\d+), *(-?\d+) *\)$`)

func isStepLine(b []byte) bool {
	line, _, _ := bytes.Cut(b, []byte("\n"))
	return stepLine.Match(bytes.TrimSpace(line))
}

// textTxn is a transaction whose steps stand in several lines.
type textTxn struct {
	line    int32
	session string
	steps   [][3]string // operation, key and value
	aborted bool
}

// readSteps reads a file with one step of a transaction in each line. The steps of a
// transaction have the same number. The number -1 marks a step that was aborted. All
// registers begin with 0, unless a transaction writes 0.
func (s *historyBuilder) readSteps(r io.Reader) error {
	if s.first != nil { // the steps have no names of fields
		return nil
	}
	var all []*textTxn
	byID, zero := map[[2]string]*textTxn{}, map[string]bool{}
	in := bufio.NewScanner(r)
	line := int32(1)
	for ; in.Scan(); line++ {
		if line%checkEvery == 0 { // until the end of the file, all is in memory twice
			if err := s.checkLimits(int(line)+2*len(all), 0, line); err != nil {
				return err
			}
		}
		s.read += int64(len(in.Bytes())) + 1
		text := strings.TrimSpace(in.Text())
		if text == "" {
			continue
		}
		m := stepLine.FindStringSubmatch(text)
		if m == nil {
			return &ParseError{Line: int(line), Col: 1, Unclear: true, Msg: fmt.Sprintf("got %.40q, want op(key,value,session,transaction), like w(1,2,0,3)", text)}
		}
		op, key, value, id := m[1], plainNumber(m[2]), plainNumber(m[3]), [2]string{m[4], m[5]}
		zero[key] = zero[key] || op == "w" && value == "0"
		t := byID[id]
		if t == nil || m[5] == "-1" {
			t = &textTxn{line: line, session: plainNumber(m[4]), aborted: m[5] == "-1"}
			all, byID[id] = append(all, t), t
		}
		t.steps = append(t.steps, [3]string{op, key, value})
	}
	if err := in.Err(); errors.Is(err, bufio.ErrTooLong) {
		return &ParseError{Line: int(line), Col: 1, Msg: "the line is longer than 64 KiB, want one step in each line, like w(1,2,0,3)"}
	} else if err != nil {
		return readError(err)
	}
	d := s.decoder(nil)
	for i, t := range all {
		all[i], s.read = nil, s.size*int64(i)/int64(len(all)) // from this share, add knows how many events will come
		var steps []string
		for _, x := range t.steps {
			if x[0] == "r" && x[2] == "0" && !zero[x[1]] {
				x[2] = "null"
			}
			steps = append(steps, fmt.Sprintf(`["%s",%s,%s]`, x[0], x[1], x[2]))
		}
		kind := "ok"
		if t.aborted {
			kind = "fail"
		}
		e, err := d.decodeLine(fmt.Appendf(nil, `{"process":%s,"type":"%s","f":"txn","value":[%s]}`, t.session, kind, strings.Join(steps, ",")))
		if err != nil {
			err.Line = int(t.line)
			return err
		}
		e.Line = t.line
		if err := s.add(e); err != nil {
			return err
		}
	}
	return nil
}

// plainNumber removes zeros at the beginning of a number.
func plainNumber(digits string) string {
	return string(appendNumber(nil, []byte(digits)))
}
