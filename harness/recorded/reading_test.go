package recorded_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/harness/recorded"
)

// calls returns a history of calls that do not overlap. A call is "CLIENT OPERATION KEY VALUE",
// and an error may follow if it failed. The key - stands for none.
func calls(text string) string {
	lines := ""
	for i, call := range strings.Split(text, ";") {
		f, status := strings.Fields(call), `"ok"`
		if len(f) > 4 {
			status = fmt.Sprintf(`"fail","error":%q`, f[4])
		}
		lines += fmt.Sprintf(`{"client":%q,"op":%q,"key":%s,"value":%s,"start":%d,"end":%d,"status":%s}`+"\n", f[0], f[1], f[2], f[3], 100*i+10, 100*i+50, status)
	}
	return strings.ReplaceAll(lines, `"key":-,`, "")
}

// TestCertainVerdictsStand has a pair of histories for each doubt. In the first, the readings
// differ. The second adds a violation that no answer explains.
func TestCertainVerdictsStand(t *testing.T) {
	const (
		stale      = `; a write "z" 1; a write "z" 2; a read "z" 1`
		staleTxn   = `; a txn - [["w",9,1]]; a txn - [["w",9,2]]; a txn - [["r",9,1]]`
		lostAppend = `; a txn - [["append",9,1]]; a txn - [["r",9,[]]]`
	)
	for _, c := range []struct{ name, doubtful, certain, model, asks string }{
		{"a first value of 0", `a read "x" 0`, stale, "register", "with --init '0', it is valid"},
		{"a first value that is written later", `a read "x" 0; b write "x" 0`, `; b write "z" 1; b write "z" 2; a read "z" 1`, "", "with --init '0', it is valid"},
		{"first values by key", `a read "x" 0; a read "y" 5`, stale, "register", `--init '{"x":0,"y":5}'`},
		{"first values that only a cas finds", `a cas "x" [0,1]; a cas "y" [5,1]`, stale, "", `--init '{"x":0,"y":5}'`},
		{"first elements", `a add - 5; a read - [5,77]`, `; a add - 4; a read - [5,77]`, "set", "with this --init, it is valid"},
		{"a first sum", `a read - 90; a add - 1; a read - 91`, `; a read - 90`, "counter", "--init '90'"},
		{"a word for null", `a dequeue - "None"`, `; a enqueue - 1; a enqueue - 2; a dequeue - 2`, "fifo-queue", `if "None" means null, it is valid`},
		{"a timeout as fail", `a write "x" 1 timeout; a read "x" 1`, stale, "", "may have happened, it is valid"},
		{"two doubts", `a read "y" 0; a write "x" 1 timeout; a read "x" 1`, stale, "", "may have happened and with --init '0', it is valid"},
		{"numbers as texts", `a write "x" 1; a read "x" "1"; a cas "x" ["1",2]`, `; a read "x" "1"`, "", "seem to, it is valid"},
		{"texts with the same number", `a write "x" "007"; a cas "x" ["007","7"]; a write "y" "07"; a read "x" 7`, stale, "", "seem to, it is valid"},
		{"a first value hides a read of nil", `a read "x" 0; a write "x" 5; a read "x" null`, stale, "", "(which ignores reads of nil"},
		{"keys as texts", `a write 1 5; a read "1" 5`, `; a write 1 6; a read "1" 5`, "", "keys are the same, it is valid"},
		{"keys in values", `a write - "x=1"; a write - "y=1"; a read - "x=1"`, `; a write - "x=2"; a read - "x=1"`, "", "with these keys, it is valid"},
		{"lost values", `a write "y" 1; a write "x" "NaN"; a read "x" 3`, stale, "", "such values, it is valid"},
		{"two clocks", `c write "x" 6; a read "x" 7; b write "x" 7`, stale, "", "mean nothing, it is valid"},
		{"first values of transactions", `a txn - [["r",3,5]]; a txn - [["w",3,6]]`, staleTxn, "", "with this --init, it is valid"},
		{"first elements of transactions", `a txn - [["r",3,[5]]]; a txn - [["append",3,6]]`, lostAppend, "", "with this --init, it is valid"},
		{"texts in transactions", `a txn - [["append",3,6]]; a txn - [["r",3,["6"]]]`, lostAppend, "list-append", "seem to, it is valid"},
		{"a transaction that timed out", `a txn - [["append",3,6]] timeout; a txn - [["r",3,[6]]]`, lostAppend, "", "may have happened, it is valid"},
		{"several models", `a enqueue - 1; a enqueue - 2; a dequeue - 2; a dequeue - 1`, `; a dequeue - 9`, "", "as fifo-queue, it is invalid; as unordered-queue, it is valid"},
	} {
		o := recorded.Options{Model: c.model}
		if verdict, said := judge(t, calls(c.doubtful), o); verdict != "unknown" || !strings.Contains(said, c.asks) {
			t.Errorf("%s: got %s, want a question with %q\n%s", c.name, verdict, c.asks, said)
		}
		if c.name == "several models" {
			o.Init = "[]"
		}
		verdict, said := judge(t, calls(c.doubtful+c.certain), o)
		if noted := strings.Contains(said, "either way") || strings.Contains(said, "the verdict is the same"); verdict != "invalid" || !noted {
			t.Errorf("%s, with a certain violation: got %s, want invalid and the doubt as a note\n%s", c.name, verdict, said)
		}
	}
}

func TestWitnessDependsOnNoDoubt(t *testing.T) {
	_, said := judge(t, calls(`a read "x" 0; a write "x" 1; b write "x" 2; b read "x" 1`), recorded.Options{})
	if strings.Contains(said, "nothing ever wrote") || !strings.Contains(said, "had overwritten") {
		t.Errorf("want only the stale read as a witness:\n%s", said)
	}
}

func TestValidUnderEachReading(t *testing.T) {
	for _, text := range []string{`a enqueue - 1; a dequeue - 1`, `a read "1" null; a write 1 5; a read 1 5`} {
		if verdict, said := judge(t, calls(text), recorded.Options{}); verdict != "valid" || !strings.Contains(said, "the verdict is") {
			t.Errorf("%s: got %s, want valid with a note\n%s", text, verdict, said)
		}
	}
}
