package recorded_test

import (
	"fmt"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/harness/recorded"
)

// TestRareQuestions has histories that are only wrong if they mean what capstan first assumes.
// A call is "OPERATION KEY VALUE", and the calls do not overlap.
func TestRareQuestions(t *testing.T) {
	type options = recorded.Options
	for _, c := range []struct {
		calls         string
		o             options
		verdict, says string
	}{
		{`add "k" 1; add "k" 2; read "k" 2`, options{}, "unknown", "add-and-get"},
		{`write - 1; read - null`, options{Model: "cas-register", Nil: "wildcard"}, "valid", "ignored 1 read of nil"},
		{`write - 1; read - null`, options{Model: "register", Nil: "wildcard"}, "valid", "ignored 1 read of nil"},
		{`add - 5; read - 1; add - 5; read - 3`, options{}, "invalid", "a sum of 5"},
		{`read 3 42; write 3 7`, options{}, "unknown", `--init '{"3":42}'`},
		{`pop - 2; pop - 1`, options{Model: "stack"}, "unknown", "[1,2]"},
		{`pop - 2; pop - 1`, options{Model: "stack", Init: "[1,2]"}, "valid", ""},
		{`pop - 1; pop - 2`, options{Model: "stack", Init: "[1,2]"}, "invalid", ""},
		{`txn - [["r",3,5]]; txn - [["w",3,6]]`, options{}, "unknown", `--init '{"3":5}'`},
		{`txn - [["r",3,5]]; txn - [["r",3,4]]; txn - [["w",3,6]]`, options{}, "invalid", ""},
		{`txn - [["r",3,[5]]]; txn - [["append",3,6]]`, options{}, "unknown", `--init '{"3":[5]}'`},
		{`txn - [["r",3,[5]]]; txn - [["r",3,[4]]]; txn - [["append",3,6]]`, options{}, "invalid", ""},
		{`txn - [["r",3,5]]; txn - [["w",3,6]]`, options{AsWritten: true}, "invalid", ""},
		{`write - "c1:1"; write - "c2:1"; read - "c1:1"`, options{}, "unknown", "--as-written"},
		{`write - "c1:1"; write - "c2:1"; read - "c1:1"`, options{AsWritten: true}, "invalid", "had overwritten"},
		{`write - "NaN"; read - "NaN"`, options{AsWritten: true}, "valid", ""},
		{`append - "p"; read - "['p']"`, options{}, "unknown", "looks like a list"},
		{`append 1 "p"; append 1 "q"; read 1 "p,q"`, options{}, "unknown", "looks like a list"},
		{`append - "p"; append - "q"; read - "p,q"`, options{Model: "kv"}, "invalid", ""},
		{`append - "p,"; append - "q"; read - "q,p"`, options{}, "invalid", ""},
		{`add - "p"; read - "{'p'}"`, options{}, "unknown", "in line 2 is a list"},
		{`txn - "[('w',1,2)]"`, options{}, "unknown", "in line 1 is a list"},
		{`txn - [["add",3,6]]; txn - [["r",3,[6,5]]]`, options{Init: `{"3":[5]}`}, "valid", ""},
		{`txn - [["add",3,6]]; txn - [["r",3,[6]]]`, options{Init: `{"3":[5]}`}, "unknown", "began with [5]"},
	} {
		text := ""
		for i, call := range strings.Split(c.calls, ";") {
			f := strings.Fields(call)
			text += fmt.Sprintf(`{"client":"p","op":%q,"key":%s,"value":%s,"start":%d,"end":%d,"status":"ok"}`+"\n", f[0], f[1], f[2], 2*i+1, 2*i+2)
		}
		if verdict, said := judge(t, strings.ReplaceAll(text, `"key":-,`, ""), c.o); verdict != c.verdict || !strings.Contains(said, c.says) {
			t.Errorf("%s: %s, want %s and %q\n%s", c.calls, verdict, c.verdict, c.says, said)
		}
	}
}

func TestReadBeforeItsWrite(t *testing.T) {
	call := func(time, process int, f string, value int) string {
		return fmt.Sprintf("{:time %d :process %d :type :invoke :f :%s :value %d}\n{:time %d :process %[2]d :type :ok :f :%[3]s :value %[4]d}\n", time, process, f, value, time+1)
	}
	read, write, again := call(1, 0, "read", 7), call(3, 1, "write", 7), call(5, 0, "read", 7)
	for _, c := range []struct {
		name, text string
		asWritten  bool
		want       string
	}{
		{"one log", read + write + again, false, "invalid"},
		{"two logs", read + again + write, false, "unknown"},
		{"two logs whose times ascend", read + write, false, "unknown"},
		{"two logs, the first with two clients", read + call(3, 2, "write", 8) + call(5, 0, "read", 8) + call(7, 1, "write", 7), false, "unknown"},
		{"two logs with one clock", read + write, true, "invalid"},
	} {
		if verdict, said := judge(t, c.text, recorded.Options{Nil: "absent", AsWritten: c.asWritten}); verdict != c.want {
			t.Errorf("%s: %s, want %s\n%s", c.name, verdict, c.want, said)
		}
	}
}

func TestRecordThatPythonPrinted(t *testing.T) {
	if verdict, said := judge(t, "{'process': 0, 'type': 'ok', 'f': 'read', 'value': None}\n", recorded.Options{}); verdict != "unknown" || !strings.Contains(said, "json.dumps") {
		t.Errorf("%s, %s", verdict, said)
	}
}

func TestModelsThatNeedProcesses(t *testing.T) {
	for _, c := range []struct{ model, level, op, want string }{
		{"mutex", "", "acquire", "valid"},
		{"owner-aware-mutex", "", "acquire", "unknown"},
		{"reentrant-mutex", "", "acquire", "unknown"},
		{"register", "linearizable", "write", "valid"},
		{"register", "sequential", "write", "unknown"},
	} {
		text := fmt.Sprintf("{:type :invoke, :f :%s, :value 1}\n{:type :ok, :f :%[1]s, :value 1}", c.op)
		verdict, said := judge(t, text, recorded.Options{Model: c.model, Consistency: c.level})
		if verdict != c.want || verdict == "unknown" && !strings.Contains(said, "name their process") {
			t.Errorf("%v: %s, %s", c, verdict, said)
		}
	}
}

func TestGarbageCollectorIsRestored(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(123))
	limit := debug.SetMemoryLimit(-1)
	judge(t, "{:process 0, :type :ok, :f :txn, :value [[:append :x 1]]}", recorded.Options{Model: "list-append"})
	if percent, now := debug.SetGCPercent(123), debug.SetMemoryLimit(-1); percent != 123 || now != limit {
		t.Errorf("%d %%, and a limit of %d", percent, now)
	}
}
