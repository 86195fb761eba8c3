package recorded_test

import (
	"bytes"
	"compress/gzip"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capstan-dev/capstan/harness/recorded"
	"github.com/capstan-dev/capstan/history"
)

var update = flag.Bool("update", false, "rewrite the answers in testdata")

// judge checks a history, and returns the verdict with all texts about it.
func judge(t *testing.T, text string, o recorded.Options) (verdict, said string) {
	t.Helper()
	var notes []string
	o.Timeout, o.Memory = time.Minute, 1<<30
	o.Note = func(s string) { notes = append(notes, s) }
	if err := o.Validate(); err != nil {
		t.Fatal(err)
	}
	f := openHistory(t, text)
	res, err := recorded.Check(t.Context(), f, o)
	if err != nil {
		notes = append(notes, err.Error())
	}
	for _, c := range res.Checks {
		for _, a := range c.Anomalies {
			notes = append(notes, fmt.Sprintf("%s%s %v, lines %v: %s", a.Kind, a.Key, a.Events, a.Lines, a.Text))
		}
	}
	return res.Verdict.String(), strings.ReplaceAll(strings.Join(slices.Compact(append(notes, res.Reason)), "\n"), f.Name, "FILE")
}

// TestMeaning checks that a history means what its author probably meant, and that capstan
// asks if this is unclear. An unknown verdict must name what answers the question. All that
// is said about the cases is in testdata.
func TestMeaning(t *testing.T) {
	all := ""
	for n, c := range []struct {
		name, text string
		o          recorded.Options
		verdict    string
		says       string // part of an error, a note or a reason
	}{
		{"an error of the first version proves a mismatch", `
{"index":0,"time":10,"process":3,"type":"invoke","f":"write","value":["k",4]}
{"index":1,"time":20,"process":3,"type":"ok","f":"write","value":["k",4]}
{"index":2,"time":30,"process":3,"type":"invoke","f":"cas","value":["k",[4,9]]}
{"index":3,"time":40,"process":3,"type":"fail","f":"cas","value":["k",[4,9]],"error":"not applied: precondition not met"}`, recorded.Options{}, "invalid", "must have been there"},
		{"the same in EDN", `
{:process 3, :type :invoke, :f :write, :value 4}
{:process 3, :type :ok, :f :write, :value 4}
{:process 3, :type :invoke, :f :cas, :value [4 9]}
{:process 3, :type :fail, :f :cas, :value [4 9], :error "not applied: precondition not met: it is 5"}`, recorded.Options{}, "invalid", "must have been there"},
		{"another error proves nothing", `
{:process 3, :type :invoke, :f :write, :value 4}
{:process 3, :type :ok, :f :write, :value 4}
{:process 3, :type :invoke, :f :cas, :value [4 9]}
{:process 3, :type :fail, :f :cas, :value [4 9], :error "not leader"}`, recorded.Options{}, "valid", ""},

		{"answers with a revision", `
{"client":"p","op":"put","key":"a","value":"red","start":10,"end":20,"status":"ok"}
{"client":"p","op":"put","key":"a","value":"blue","start":30,"end":40,"status":"ok"}
{"client":"q","op":"get","key":"a","value":["red",311],"start":50,"end":60,"status":"ok"}`, recorded.Options{}, "unknown", "[version, value] with --model versioned-register"},
		{"answers with a revision, and one without a value", `
{"client":"p","op":"put","key":"a","value":"red","start":10,"end":20,"status":"ok"}
{"client":"q","op":"get","key":"b","value":[],"start":21,"end":22,"status":"ok"}
{"client":"q","op":"get","key":"a","value":["red",311],"start":50,"end":60,"status":"ok"}`, recorded.Options{}, "unknown", "[version, value] with --model versioned-register"},
		{"answers in a list", `
{"client":"p","op":"write","value":1,"start":10,"end":20,"status":"ok"}
{"client":"p","op":"write","value":2,"start":30,"end":40,"status":"ok"}
{"client":"q","op":"read","value":[1],"start":50,"end":60,"status":"ok"}`, recorded.Options{}, "unknown", "unclear what they mean"},
		{"numbers that the store returns as texts", `
{"client":"p","op":"incr","key":"n","start":1,"end":2,"status":"ok"}
{"client":"p","op":"get","key":"n","value":"1","start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "--text-numbers"},
		{"answers with a revision in a map, and a model", `
{"client":"p","op":"put","key":"a","value":"red","start":10,"end":20,"status":"ok"}
{"client":"q","op":"get","key":"a","value":{"value":"red","version":3},"start":50,"end":60,"status":"ok"}`, recorded.Options{Model: "register"}, "unknown", `only "red" was written`},
		{"reads of all values", `
{"client":"p","op":"write","value":1,"start":10,"end":20,"status":"ok"}
{"client":"p","op":"write","value":2,"start":30,"end":40,"status":"ok"}
{"client":"q","op":"read","value":[1,2],"start":50,"end":60,"status":"ok"}`, recorded.Options{Model: "causal-reverse"}, "valid", ""},

		{"a table in Windows-1252", "client,op,key,value,start,end,status\nkim,write,M\xfcller,1,1,2,ok\nkim,write,M\xf6ller,2,3,4,ok\nkim,read,M\xfcller,1,5,6,ok\n", recorded.Options{}, "unknown", `2: key: "M\xfcller" is not UTF-8`},
		{"a note in Windows-1252", "client,op,value,start,end,status,comment\nkim,write,1,1,2,ok,f\xfcr\n", recorded.Options{}, "valid", ""},
		{"JSON in Windows-1252", `{"client":"kim","op":"write","key":"M` + "\xfc" + `ller","value":1,"start":1,"end":2,"status":"ok"}`, recorded.Options{}, "unknown", "not UTF-8"},
		{"clients in Windows-1252", "client;op;value;start;end;status\nM\xfcller;write;1;1;2;ok\nM\xf6ller;read;1;1;2;ok\n", recorded.Options{}, "unknown", "client: "},
		{"an identifier with an exponent", "client,op,key,value,start,end,status\nkim,write,4.07E+15,1,1,2,ok\n", recorded.Options{}, "unknown", "spreadsheet"},
		{"a value that pandas has rounded", "client,op,value,start,end,status\nkim,write,1.152921504606847e+18,1,2,ok\n", recorded.Options{}, "unknown", "shortened"},
		{"a witness with a supporting call", `
{:process 2, :type :invoke, :f :cas, :value [1 1]} {:process 0, :type :invoke, :f :read, :value nil}
{:process 0, :type :ok, :f :read, :value 1} {:process 2, :type :ok, :f :cas, :value [1 1]}
{:process 0, :type :invoke, :f :cas, :value [2 1]} {:process 0, :type :fail, :f :cas, :value [2 1], :refusal :unmet}`, recorded.Options{Nil: "absent"}, "invalid", "Its writer"},
		{"an identifier with an exponent, in JSON", `{"client":"kim","op":"write","key":"4.07E+15","value":1,"start":1,"end":2,"status":"ok"}`, recorded.Options{}, "unknown", "spreadsheet"},
		{"identifiers with 15 digits and zeros", "client;op;key;value;start;end;status\nkim;write;k;40712345678901200;1;2;ok\nkim;read;k;40712345678901200;3;4;ok\n", recorded.Options{}, "unknown", "spreadsheet"},
		{"times with an exponent", "client,op,value,start,end,status\nkim,write,1,1.7665E+18,1.7665E+18,ok\n", recorded.Options{}, "unknown", "spreadsheet"},
		{"a key in Windows-1252, in EDN", "{:process 0, :type :invoke, :f :write, :value [\"M\xfcller\" 1]}\n", recorded.Options{}, "unknown", "UTF-8"},
		{"long identifiers", "client,op,key,value,start,end,status\nkim,write,k,40712345678901213,1,2,ok\nkim,read,k,40712345678901213,3,4,ok\n", recorded.Options{}, "valid", ""},
		{"two tables, one after the other", "client,op,value,start,end,status\nkim,write,1,1,2,ok\nclient,op,value,start,end,status\nlee,read,1,3,4,ok\n", recorded.Options{}, "valid", "2 operations"},

		{"a first value that is written later", `
{"client":"p","op":"read","key":"a","value":"","start":1,"end":2,"status":"ok"}
{"client":"p","op":"write","key":"a","value":"x","start":3,"end":4,"status":"ok"}
{"client":"p","op":"write","key":"a","value":"","start":5,"end":6,"status":"ok"}
{"client":"p","op":"read","key":"a","value":"","start":7,"end":8,"status":"ok"}`, recorded.Options{}, "unknown", `--init '""'`},
		{"a value that was overwritten is no first value", `
{"client":"p","op":"write","value":0,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"write","value":3,"start":3,"end":4,"status":"ok"}
{"client":"p","op":"read","value":0,"start":5,"end":6,"status":"ok"}`, recorded.Options{}, "invalid", "overwritten"},
		{"a cas that needs a first value", `
{"client":"p","op":"cas","value":[0,3],"start":1,"end":2,"status":"ok"}
{"client":"q","op":"read","value":3,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "--init '0'"},
		{"a cas with its first value", `
{"client":"p","op":"cas","value":[0,3],"start":1,"end":2,"status":"ok"}
{"client":"q","op":"read","value":3,"start":3,"end":4,"status":"ok"}`, recorded.Options{Init: "0"}, "valid", ""},

		{"a remove without its element", `
{"client":"p","op":"add","value":"e","start":1,"end":2,"status":"ok"}
{"client":"q","op":"remove","value":null,"start":3,"status":"info"}
{"client":"q","op":"contains","input":"e","output":false,"start":5,"end":6,"status":"ok"}`, recorded.Options{}, "unknown", ":2: event 2 (process 1, invoke remove): value: missing"},
		{"an enqueue without its element, as events", `
{:process 0, :type :invoke, :f :enqueue, :value nil}
{:process 0, :type :info, :f :enqueue, :value nil}
{:process 1, :type :invoke, :f :dequeue, :value nil}
{:process 1, :type :ok, :f :dequeue, :value 3}`, recorded.Options{Model: "fifo-queue"}, "unknown", "value: missing"},
		{"a write that timed out without its value", `
{"client":"p","op":"write","value":4,"start":1,"end":2,"status":"ok"}
{"client":"q","op":"write","value":null,"start":3,"status":"timeout"}
{"client":"p","op":"read","value":5,"start":4,"end":5,"status":"ok"}`, recorded.Options{}, "unknown", "value: missing"},
		{"a remove that certainly failed needs no element", `
{"client":"p","op":"add","value":"e","start":1,"end":2,"status":"ok"}
{"client":"q","op":"remove","value":null,"start":3,"end":4,"status":"fail"}
{"client":"q","op":"contains","input":"e","output":true,"start":5,"end":6,"status":"ok"}`, recorded.Options{}, "valid", ""},
		{"two locks in the value, as events", `
{:process 0, :type :invoke, :f :acquire, :value :a}
{:process 0, :type :ok, :f :acquire, :value :a}
{:process 1, :type :invoke, :f :acquire, :value :b}
{:process 1, :type :ok, :f :acquire, :value :b}`, recorded.Options{}, "unknown", "belongs into the field key"},
		{"one lock in the value", `
{"client":"p","op":"lock","value":"a","start":1,"end":2,"status":"ok"}
{"client":"p","op":"unlock","value":"a","start":3,"end":4,"status":"ok"}
{"client":"q","op":"lock","value":"a","start":5,"end":6,"status":"ok"}`, recorded.Options{}, "valid", ""},
		{"two queues in the argument of a dequeue", `
{"client":"p","op":"dequeue","input":"a","output":null,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"dequeue","input":"b","output":null,"start":3,"end":4,"status":"ok"}`, recorded.Options{Model: "fifo-queue"}, "unknown", "ignores it"},

		{"first values by key", `
{"client":"p","op":"read","key":"a","value":3,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"read","key":"b","value":4,"start":3,"end":4,"status":"ok"}
{"client":"p","op":"cas","key":"b","value":[4,5],"start":5,"end":6,"status":"ok"}`, recorded.Options{Init: `{"a":3,"b":4}`}, "valid", ""},
		{"a read of another key's first value", `
{"client":"p","op":"read","key":"a","value":4,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"read","key":"b","value":4,"start":3,"end":4,"status":"ok"}`, recorded.Options{Model: "register", Init: `{"a":3,"b":4}`}, "invalid", "nothing ever wrote 4"},
		{"a first value for a key that is not there", `
{"client":"p","op":"read","key":"a","value":4,"start":1,"end":2,"status":"ok"}`, recorded.Options{Model: "register", Init: `{"A":4}`}, "unknown", "--init has the key A"},
		{"a first value that is a map", `
{"client":"p","op":"read","key":"a","value":{"a":1},"start":1,"end":2,"status":"ok"}
{"client":"p","op":"write","key":"a","value":{"a":2},"start":3,"end":4,"status":"ok"}`, recorded.Options{Init: `{"a":1}`}, "valid", ""},

		{"no call was successful", "client,op,key,value,start,end,status\nkim,write,k,1,1,2,error\nkim,read,k,1,3,4,error\n", recorded.Options{}, "unknown", "no acknowledged (ok) operation"},
		{"numbers as texts", `
{"client":"p","op":"write","key":7,"value":12,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"read","key":"7","value":"12","start":3,"end":4,"status":"ok"}`, recorded.Options{TextNumbers: true}, "valid", "on 1 key"},
		{"numbers as texts in transactions", `
{:process 0, :type :ok, :f :txn, :value [[:append 1 5]]}
{:process 0, :type :ok, :f :txn, :value [[:r "1" ["5"]]]}`, recorded.Options{TextNumbers: true}, "valid", ""},
		{"versions are no numbers", `
{"client":"p","op":"write","value":"1.1","start":1,"end":2,"status":"ok"}
{"client":"p","op":"write","value":"1.10","start":3,"end":4,"status":"ok"}
{"client":"p","op":"read","value":"1.1","start":5,"end":6,"status":"ok"}`, recorded.Options{TextNumbers: true}, "invalid", "overwritten"},

		{"a set with removes and whole reads", `
{"client":"p","op":"add","value":"a","start":1,"end":2,"status":"ok"}
{"client":"p","op":"add","value":"b","start":3,"end":4,"status":"ok"}
{"client":"q","op":"remove","value":"a","start":5,"end":6,"status":"ok"}
{"client":"q","op":"read","value":["b","a"],"start":7,"end":8,"status":"ok"}`, recorded.Options{}, "invalid", "remove"},
		{"a register with increments", `
{"client":"p","op":"set","key":"n","value":40,"start":1,"end":2,"status":"ok"}
{"client":"q","op":"decr","key":"n","start":3,"end":4,"status":"ok"}
{"client":"p","op":"incr","key":"n","input":3,"output":42,"start":5,"end":6,"status":"ok"}
{"client":"p","op":"get","key":"n","value":42,"start":7,"end":8,"status":"ok"}`, recorded.Options{}, "valid", ""},
		{"an increment that was lost", `
{"client":"p","op":"set","key":"n","value":40,"start":1,"end":2,"status":"ok"}
{"client":"q","op":"incr","key":"n","start":3,"end":4,"status":"ok"}
{"client":"p","op":"get","key":"n","value":40,"start":7,"end":8,"status":"ok"}`, recorded.Options{}, "invalid", "add 1"},
		{"an increment whose value may be the sum", `
{"client":"p","op":"set","key":"n","value":40,"start":1,"end":2,"status":"ok"}
{"client":"q","op":"incr","key":"n","value":41,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "input and output"},

		{"a key that is not found, although it was written", `
{"client":"p","op":"write","key":"a","value":1,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"read","key":"a","start":3,"end":4,"status":"fail","error":"404 Not Found"}`, recorded.Options{}, "unknown", "--nil wildcard"},
		{"a key that is not found before it was written", `
{"client":"p","op":"read","key":"a","start":1,"end":2,"status":"fail","error":"no such key"}
{"client":"p","op":"write","key":"a","value":1,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "valid", "ignored 1 call"},

		{"an empty queue that is recorded as a failure", `
{"client":"p","op":"enqueue","value":1,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"dequeue","start":3,"end":4,"status":"fail","error":"queue is empty"}`, recorded.Options{Model: "fifo-queue"}, "valid", "ignored 1 call of type dequeue"},

		{"the answer has the element", `
{"type":"invoke","process":0,"f":"add","value":null}
{"type":"ok","process":0,"f":"add","value":"id-4"}
{"type":"invoke","process":1,"f":"read","value":null}
{"type":"ok","process":1,"f":"read","value":[]}`, recorded.Options{}, "invalid", "id-4"},
		{"an add whose element is unknown, and that nobody saw", `
{"client":"p","op":"add","output":31,"start":1,"end":2,"status":"ok"}
{"client":"q","op":"add","start":1,"status":"timeout"}
{"client":"p","op":"read","output":[31],"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "valid", ""},
		{"an add whose element is unknown, and that somebody may have seen", `
{"client":"p","op":"add","output":31,"start":1,"end":2,"status":"ok"}
{"client":"q","op":"add","start":1,"status":"timeout"}
{"client":"p","op":"read","output":[31,32],"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", ":2: event"},
		{"the value of a delete", `
{"client":"p","op":"write","key":"k","value":31,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"delete","key":"k","value":30,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "of a delete"},
		{"the output has the element, and there are keys", `
{"client":"p","op":"add","key":"s","output":31,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"read","key":"s","output":[31],"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "valid", ""},

		{"a set that was not empty", `
{"client":"p","op":"read","value":["x"],"start":1,"end":2,"status":"ok"}
{"client":"p","op":"add","value":"y","start":3,"end":4,"status":"ok"}
{"client":"p","op":"read","value":["x","y"],"start":5,"end":6,"status":"ok"}`, recorded.Options{}, "unknown", `--init '["x"]'`},
		{"a set that was empty", `
{"client":"p","op":"read","value":["x"],"start":1,"end":2,"status":"ok"}
{"client":"p","op":"add","value":"y","start":3,"end":4,"status":"ok"}
{"client":"p","op":"read","value":["x","y"],"start":5,"end":6,"status":"ok"}`, recorded.Options{Init: "[]"}, "invalid", "nobody ever added it"},
		{"an element that a set got later", `
{"client":"p","op":"add","value":"x","start":1,"end":2,"status":"ok"}
{"client":"p","op":"read","value":["x"],"start":3,"end":4,"status":"ok"}
{"client":"p","op":"read","value":["x","y"],"start":5,"end":6,"status":"ok"}`, recorded.Options{Model: "set"}, "invalid", "nobody ever added it"},
		{"a queue that was not empty", `
{"client":"p","op":"enqueue","value":3,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"dequeue","value":1,"start":3,"end":4,"status":"ok"}
{"client":"p","op":"dequeue","value":2,"start":5,"end":6,"status":"ok"}
{"client":"p","op":"dequeue","value":3,"start":7,"end":8,"status":"ok"}`, recorded.Options{Model: "fifo-queue"}, "unknown", `--init '[1,2]'`},
		{"a queue with its first elements", `
{"client":"p","op":"enqueue","value":3,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"dequeue","value":2,"start":3,"end":4,"status":"ok"}`, recorded.Options{Model: "fifo-queue", Init: "[1,2]"}, "invalid", "enqueue 1 (client --init)"},
		{"a counter that was not at 0", `
{"client":"p","op":"read","key":"c","value":90,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"inc","key":"c","start":3,"end":4,"status":"ok"}
{"client":"p","op":"read","key":"c","value":91,"start":5,"end":6,"status":"ok"}`, recorded.Options{}, "unknown", `--init '{"c":90}'`},
		{"a string that was not empty", `
{"client":"p","op":"get","key":"s","value":"ab","start":1,"end":2,"status":"ok"}
{"client":"p","op":"append","key":"s","value":"c","start":3,"end":4,"status":"ok"}
{"client":"p","op":"get","key":"s","value":"abc","start":5,"end":6,"status":"ok"}`, recorded.Options{}, "unknown", `--init '{"s":"ab"}'`},
		{"lists that were not empty", `
{:process 0, :type :invoke, :f :txn, :value [[:r :x nil]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x [1 2]]]}
{:process 0, :type :invoke, :f :txn, :value [[:append :x 3] [:r :x nil]]}
{:process 0, :type :ok, :f :txn, :value [[:append :x 3] [:r :x [1 2 3]]]}`, recorded.Options{}, "unknown", `--init '{"x":[1,2]}'`},
		{"the same lists, checked by search", `
{:process 0, :type :invoke, :f :txn, :value [[:r :x nil]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x [1 2]]]}`, recorded.Options{Model: "txn"}, "unknown", `--init '{"x":[1,2]}'`},
		{"the same lists with their first elements, checked by search", `
{:process 0, :type :invoke, :f :txn, :value [[:r :x nil]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x [1 2]]]}`, recorded.Options{Model: "txn", Init: `{"x":[1,2]}`}, "valid", ""},
		{"lists with their first elements", `
{:process 0, :type :invoke, :f :txn, :value [[:r :x nil]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x [1 2]]]}
{:process 0, :type :invoke, :f :txn, :value [[:append :x 3] [:r :x nil]]}
{:process 0, :type :ok, :f :txn, :value [[:append :x 3] [:r :x [1 2 3]]]}`, recorded.Options{Init: `{"x":[1,2]}`}, "valid", ""},
		{"registers in transactions, with a first value for each key", `
{:process 0, :type :invoke, :f :txn, :value [[:r :x nil] [:r 2 nil]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x 5] [:r 2 6]]}
{:process 0, :type :invoke, :f :txn, :value [[:w :x 6]]}
{:process 0, :type :ok, :f :txn, :value [[:w :x 6]]}`, recorded.Options{Init: `{"x":5,"2":6}`}, "valid", ""},
		{"a list without its first elements", `
{:process 0, :type :ok, :f :txn, :value [[:r :x []]]}
{:process 0, :type :ok, :f :txn, :value [[:append :x 3]]}`, recorded.Options{Model: "list-append", Init: `{"x":[1,2]}`}, "unknown", "--init says that it began with [1,2]"},
		{"an element that appears later is no first content", `
{:process 0, :type :ok, :f :txn, :value [[:append :x 3] [:r :x [3]]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x [3 9]]]}`, recorded.Options{}, "invalid", "9"},

		{"values of writes at the same time", `
{"client":"p","op":"put","key":"a","value":"red","start":1,"end":4,"status":"ok"}
{"client":"q","op":"put","key":"a","value":"blue","start":2,"end":3,"status":"ok"}
{"client":"q","op":"get","key":"a","value":["blue","red"],"start":5,"end":6,"status":"ok"}
{"client":"q","op":"put","key":"a","value":"green","start":7,"end":8,"status":"ok"}
{"client":"p","op":"get","key":"a","value":["green"],"start":9,"end":10,"status":"ok"}`, recorded.Options{}, "unknown", "unclear what they mean"},
		{"a rounded identifier", `
{"client":"p","op":"write","value":9107199254740993,"start":1,"end":2,"status":"ok"}
{"client":"q","op":"read","value":9107199254740992,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "in another form"},
		{"a rounded identifier in a transaction", `
{:process 0, :type :ok, :f :txn, :value [[:w :x 9107199254740993]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x 9107199254740992]]}`, recorded.Options{}, "unknown", "in another form"},
		{"an answer in Base64", `
{"client":"p","op":"put","key":"a","value":"green","start":1,"end":2,"status":"ok"}
{"client":"q","op":"get","key":"a","value":"Z3JlZW4=","start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "in another form"},
		{"a value that nobody wrote", `
{"client":"p","op":"put","key":"a","value":"green","start":1,"end":2,"status":"ok"}
{"client":"q","op":"get","key":"a","value":"grey","start":3,"end":4,"status":"ok"}`, recorded.Options{}, "invalid", "nothing ever wrote"},
		{"an answer that was cut off", `
{"client":"p","op":"put","key":"a","value":"green and red","start":1,"end":2,"status":"ok"}
{"client":"q","op":"get","key":"a","value":"green a...","start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "in another form"},
		{"a key with a blank, and a stale read", `
{"client":"p","op":"write","key":"a ","value":1,"start":1,"end":2,"status":"ok"}
{"client":"q","op":"read","key":"a","value":null,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", `nobody writes to "a"`},
		{"a key in capital letters", `
{"client":"p","op":"write","key":"ab","value":1,"start":1,"end":2,"status":"ok"}
{"client":"q","op":"read","key":"AB","value":1,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "want the same form of a key"},
		{"keys that are numbers and Base64", "client,op,key,value,start,end,status\nkim,write,3781,1,1,2,ok\nlee,read,2601,,3,4,ok\n", recorded.Options{}, "valid", ""},
		{"values that are numbers and Base64", "client,op,value,start,end,status\nkim,write,3781,1,2,ok\nlee,read,2601,3,4,ok\n", recorded.Options{}, "invalid", "nothing ever wrote"},
		{"keys whose form matters", "client,op,key,value,start,end,status\nkim,write,1.1,1,1,2,ok\nkim,write,1.10,2,3,4,ok\nkim,write,2.1,3,5,6,ok\nlee,read,2.10,,7,8,ok\n", recorded.Options{}, "valid", ""},
		{"a linearizable history whose values repeat", "client,op,value,start,end,status\nkim,write,1,1,2,ok\nkim,delete,,3,4,ok\nkim,read,,5,6,ok\n", recorded.Options{Consistency: "sequential"}, "valid", ""},
		{"a stale history whose values repeat", "client,op,value,start,end,status\nkim,write,1,1,2,ok\nkim,write,1,3,4,ok\nkim,write,2,5,6,ok\nlee,read,1,7,8,ok\n", recorded.Options{Consistency: "sequential"}, "valid", "no violation of sequential"},
		{"a read before its write, where times do not matter", "client,op,value,start,end,status\nkim,read,1,1,2,ok\nkim,write,2,3,4,ok\nlee,read,2,5,6,ok\nlee,write,1,7,8,ok\n", recorded.Options{Consistency: "sequential", Nil: "absent"}, "invalid", ""},
		{"an operation with the name of its model", "client,op,input,output,start,end,status\nkim,add-and-get,2,2,1,2,ok\nlee,read,,2,3,4,ok\n", recorded.Options{}, "valid", "judged as add-and-get"},
		{"a set without a final read", "client,op,value,start,end,status\nkim,add,1,1,2,ok\nlee,read,[],3,4,ok\nkim,add,2,5,6,ok\n", recorded.Options{}, "unknown", "--model grow-set"},
		{"keys whose form matters, and one with a blank", `
{"client":"p","op":"write","key":"1.1","value":1,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"write","key":"1.10","value":2,"start":3,"end":4,"status":"ok"}
{"client":"q","op":"read","key":"1.1 ","value":null,"start":5,"end":6,"status":"ok"}`, recorded.Options{}, "unknown", "nobody writes to"},
		{"keys in the values", "client,op,value,start,end,status\nkim,write,a=1,1,2,ok\nkim,write,b=1,3,4,ok\nlee,read,a=1,5,6,ok\n", recorded.Options{}, "unknown", "want the key in the field key"},
		{"keys in the members of the values", `
{"client":"p","op":"write","value":{"key":"a","value":1},"start":1,"end":2,"status":"ok"}
{"client":"p","op":"write","value":{"key":"b","value":1},"start":3,"end":4,"status":"ok"}
{"client":"q","op":"read","value":{"key":"a","value":1},"start":5,"end":6,"status":"ok"}`, recorded.Options{Model: "register"}, "unknown", "want the key in the field key"},
		{"queues in the values", "client,op,value,start,end,status\nkim,enqueue,a->1,1,2,ok\nkim,enqueue,b->1,3,4,ok\nlee,dequeue,b->1,5,6,ok\n", recorded.Options{Model: "fifo-queue"}, "unknown", "want the key in the field key"},
		{"addresses as values", "client,op,value,start,end,status\nkim,write,a:8080,1,2,ok\nkim,write,b:8080,3,4,ok\nlee,read,a:8080,5,6,ok\n", recorded.Options{}, "invalid", "overwritten"},
		{"a truth value as a number", `
{"client":"p","op":"write","value":true,"start":1,"end":2,"status":"ok"}
{"client":"q","op":"read","value":1,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "in another form"},
		{"an answer with more members", `
{"client":"p","op":"put","key":"a","value":{"n":1},"start":1,"end":2,"status":"ok"}
{"client":"q","op":"get","key":"a","value":{"n":1,"_id":"7f"},"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "in another form"},
		{"values that a program could not write", "client,op,value,start,end,status\nkim,write,[object Object],1,2,ok\nkim,read,[object Object],3,4,ok\n", recorded.Options{}, "unknown", "lost its value"},
		{"letters that were lost", "client,op,key,value,start,end,status\nkim,write,M\ufffdller,1,1,2,ok\nkim,read,M\ufffdller,1,3,4,ok\n", recorded.Options{}, "unknown", "letters of it"},
		{"a timeout recorded as a failure", `
{"client":"p","op":"write","value":1,"start":1,"end":2,"status":"fail","error":"i/o timeout"}
{"client":"q","op":"read","value":1,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "want info"},
		{"a transaction that timed out, recorded as a failure", `
{:process 0, :type :invoke, :f :txn, :value [[:append :x 6]]}
{:process 0, :type :fail, :f :txn, :value [[:append :x 6]], :error "deadline exceeded"}
{:process 1, :type :invoke, :f :txn, :value [[:r :x nil]]}
{:process 1, :type :ok, :f :txn, :value [[:r :x [6]]]}`, recorded.Options{}, "unknown", "want info"},
		{"the same, with one record for each call", `
{"client":"p","op":"txn","value":[["w","x",6]],"start":1,"end":2,"status":"fail","error":"timeout"}
{"client":"q","op":"txn","value":[["r","x",6]],"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "want info"},
		{"an answer in a wrong encoding", `
{"client":"p","op":"put","key":"a","value":"Müller","start":1,"end":2,"status":"ok"}
{"client":"q","op":"get","key":"a","value":"MÃ¼ller","start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", "in another form"},
		{"a transaction that was aborted, and seen", `
{:process 0, :type :invoke, :f :txn, :value [[:append :x 6]]}
{:process 0, :type :fail, :f :txn, :value [[:append :x 6]], :error "deadlock"}
{:process 1, :type :invoke, :f :txn, :value [[:r :x nil]]}
{:process 1, :type :ok, :f :txn, :value [[:r :x [6]]]}`, recorded.Options{}, "invalid", "aborted read"},
		{"a refusal that had an effect", `
{"client":"p","op":"write","value":1,"start":1,"end":2,"status":"fail","error":"not leader"}
{"client":"q","op":"read","value":1,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "invalid", "nothing ever wrote"},
		{"a queue with the operations of a stack", "client,op,value,start,end,status\nkim,push,1,1,2,ok\nkim,push,2,3,4,ok\nlee,pop,1,5,6,ok\n", recorded.Options{}, "unknown", "--model fifo-queue"},
		{"a queue with the operations of Java", "client,op,value,start,end,status\nkim,add,2,1,2,ok\nkim,add,1,3,4,ok\nlee,poll,2,5,6,ok\n", recorded.Options{}, "unknown", "--model fifo-queue"},
		{"a counter whose increments return the sum", "client,op,value,start,end,status\nkim,incr,1,1,2,ok\nkim,incr,2,3,4,ok\nlee,get,2,5,6,ok\n", recorded.Options{}, "unknown", "--model add-and-get"},

		{"a register that had a value", `
{"client":"p","op":"read","key":"a","value":42,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"write","key":"a","value":7,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "unknown", `--init '{"a":42}'`},
		{"a register that had no value", `
{"client":"p","op":"read","key":"a","value":42,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"write","key":"a","value":7,"start":3,"end":4,"status":"ok"}`, recorded.Options{Nil: "absent"}, "invalid", "nothing ever wrote 42"},
		{"a value that nobody wrote, after a write", `
{"client":"p","op":"write","key":"a","value":7,"start":1,"end":2,"status":"ok"}
{"client":"p","op":"read","key":"a","value":42,"start":3,"end":4,"status":"ok"}`, recorded.Options{}, "invalid", "nothing ever wrote 42"},
		{"registers in transactions that had values", `
{:process 0, :type :ok, :f :txn, :value [[:r :x 5]]}
{:process 0, :type :ok, :f :txn, :value [[:w :x 6]]}`, recorded.Options{}, "unknown", `--init '{"x":5}'`},
		{"registers in transactions that had no values", `
{:process 0, :type :ok, :f :txn, :value [[:r :x 5]]}
{:process 0, :type :ok, :f :txn, :value [[:w :x 6]]}`, recorded.Options{Init: "null"}, "invalid", "5"},
		{"a value that nobody wrote, after a write, in a transaction", `
{:process 0, :type :ok, :f :txn, :value [[:w :x 6]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x 5]]}`, recorded.Options{}, "invalid", "5"},
		{"an error as a value", "client,op,value,start,end,status\nkim,write,x,1,2,ok\nkim,read,timeout,3,4,ok\n", recorded.Options{}, "unknown", "looks like an error"},
		{"words for no value", "client,op,value,start,end,status\nkim,read,key not found,1,2,ok\nkim,write,x,3,4,ok\n", recorded.Options{}, "unknown", "--nil absent"},
		{"two clocks", "client,op,value,start,end,status\nkim,write,7,1000,2000,ok\nkim,write,8,3000,4000,ok\nlee,write,9,100,200,ok\nlee,read,7,300,400,ok\n", recorded.Options{}, "unknown", "want times of one clock"},

		{"numbers as names of operations", `[{"ClientId":-1,"Input":{"Op":7,"Key":"k","Value":"v"},"Call":1,"Output":{"Value":""},"Return":2},
{"ClientId":0,"Input":{"Op":5,"Key":"k","Value":""},"Call":3,"Output":{"Value":"v"},"Return":4}]`, recorded.Options{}, "unknown", "--rename"},
		{"names for the numbers", `[{"ClientId":-1,"Input":{"Op":7,"Key":"k","Value":"v"},"Call":1,"Output":{"Value":""},"Return":2},
{"ClientId":0,"Input":{"Op":5,"Key":"k","Value":""},"Call":3,"Output":{"Value":""},"Return":4}]`, recorded.Options{Rename: map[string]string{"7": "put", "5": "get"}}, "invalid", "either way, the verdict is invalid"},
		{"the text of PolySI", "w(1, 7, 0, 0)\nw(2, 7, 0, 0)\nr(1, 7, 1, 1)\nr(2, 0, 1, 1)\n", recorded.Options{}, "invalid", ""},
		{"the text of PolySI, with an aborted write", "w(1,7,0,0)\nw(1,8,1,-1)\nr(1,8,2,1)\n", recorded.Options{}, "invalid", "8"},
		{"a wrong line in the text of PolySI", "w(1,7,0,0)\nr(1,7,0)\n", recorded.Options{}, "unknown", ":2:1: got \"r(1,7,0)\""},
		{"a file that was cut off", `
{"process":0,"type":"invoke","f":"write","value":1}
{"process":0,"type":"ok","f":"write","value":1}
{"process":0,"type":"invoke","f":"read","value":null}
{"process":0,"type":"ok","f":"read","value":1}
{"process":0,"type":"inv`, recorded.Options{}, "unknown", "only the first 4 events could be read"},
		{"a register in transactions that was read while it was first written", `
{:process 0, :type :invoke, :f :txn, :value [[:r :x nil]]}
{:process 1, :type :invoke, :f :txn, :value [[:w :x 6]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x 5]]}
{:process 1, :type :ok, :f :txn, :value [[:w :x 6]]}`, recorded.Options{}, "invalid", "5"},
		{"the store of Jepsen", "JEPSEN\x00\x00\x01", recorded.Options{}, "unknown", "history.edn"},
	} {
		text := strings.TrimPrefix(c.text, "\n")
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		if _, err := z.Write([]byte(text)); err != nil || z.Close() != nil {
			t.Fatal(err)
		}
		for i, form := range []string{text, packed.String()} {
			if i > 0 && n%10 > 0 {
				break // a few packed files are enough
			}
			verdict, said := judge(t, form, c.o)
			if i == 0 {
				all += fmt.Sprintf("# %s\n%s: %s\n\n", c.name, verdict, said)
			}
			if verdict != c.verdict || !strings.Contains(said, c.says) {
				t.Errorf("%s: %s, want %s and %q\n%s", c.name, verdict, c.verdict, c.says, said)
				break
			}
		}
	}
	compareAnswers(t, all)
}

func compareAnswers(t *testing.T, got string) {
	t.Helper()
	const file = "testdata/meaning.txt"
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")); diff != "" {
		t.Error(diff)
	}
}

// TestAttachedFaults checks that the lines of capstan attach are faults, wherever they
// stand in the file.
func TestAttachedFaults(t *testing.T) {
	const (
		fault = `{"id":4,"fault":"isolate:n1","nodes":["n1"],"links":[{"from":"n1","to":"n2","state":"drop"}],"began":"2026-12-20T10:00:01Z","in_force":"2026-12-20T10:00:02Z","heal_began":"2026-12-20T10:00:03Z","healed":"2026-12-20T10:00:04Z","proven":true,"proof":"1 cut"}`
		write = `{"client":"p","op":"write","value":1,"start":"2026-12-20T10:00:00Z","end":"2026-12-20T10:00:00.5Z","status":"ok"}`
		late  = `{"client":"p","op":"read","value":1,"start":1766224805000000000,"end":1766224805100000000,"status":"ok"}`
	)
	for name, text := range map[string]string{"last": write + "\n" + fault, "first": fault + "\n" + write, "numbers": late + "\n" + fault} {
		h, _, err := openHistory(t, text).Read()
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		all := history.Windows(h)
		if len(all) != 1 || all[0].Fault != "isolate:n1" || all[0].Force() != history.InForce || all[0].Stop-all[0].Start != time.Second || !all[0].Healed {
			t.Errorf("%s: %+v", name, all)
		}
	}
}
