package recorded_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness/recorded"
)

// TestRefusals checks what is said if an option is wrong or does not fit the history.
func TestRefusals(t *testing.T) {
	const (
		register  = `{"process":0,"type":"invoke","f":"write","value":["x",1]}` + "\n" + `{"process":0,"type":"ok","f":"write","value":["x",1]}`
		lists     = `{"process":0,"type":"ok","f":"txn","value":[["append","x",1],["r","x",[7,1]]]}`
		registers = `{"process":0,"type":"ok","f":"txn","value":[["w","5",1],["r","5",1]]}`
		unowned   = `{"type":"ok","f":"txn","value":[["append","x",1]]}`
		answers   = `{"process":0,"type":"ok","f":"write","value":1}`
	)
	minute := recorded.Options{Timeout: time.Minute}
	with := func(change func(*recorded.Options)) recorded.Options {
		o := minute
		change(&o)
		return o
	}
	for _, c := range []struct {
		text string
		o    recorded.Options
		want string
	}{
		{register, minute, ""},
		{register, recorded.Options{}, `--timeout 0s: want more than 0s`},
		{register, with(func(o *recorded.Options) { o.Init = "(" }), `--init "(": want a value in JSON or EDN, like 0, nil or "a"`},
		{register, with(func(o *recorded.Options) { o.Model = "registr" }), `unknown model "registr" (did you mean "register"?)`},
		{register, with(func(o *recorded.Options) { o.Consistency = "causl" }), `unknown consistency model "causl" (did you mean "causal"?)`},
		{register, with(func(o *recorded.Options) { o.Consistency = "Sequential consistency" }), ""},
		{register, with(func(o *recorded.Options) { o.Model, o.Consistency = "bank", "causal" }), `--consistency causal does not go with model bank, which has no levels`},
		{register, with(func(o *recorded.Options) { o.Model, o.Consistency = "counter", "causal" }), `--consistency causal does not go with model counter; it can be: linearizable`},
		{register, with(func(o *recorded.Options) { o.Nil = "maybe" }), `the meaning of a read of nil cannot be "maybe"; it can be: absent, wildcard`},
		{register, with(func(o *recorded.Options) { o.Init = `{"y":1}` }), `--init has the key y, which no operation uses`},
		{register, with(func(o *recorded.Options) { o.Init = `{"x":1}` }), ""},
		{register, with(func(o *recorded.Options) { o.Init, o.Consistency = `{"x":1}`, "causal" }), `--init by key does not go with --consistency causal; want one value for all keys`},
		{register, with(func(o *recorded.Options) { o.Model, o.Init = "list", "1" }), `--init 1: list needs a list of the first elements, like [1,2]`},
		{register, with(func(o *recorded.Options) { o.Model, o.Init = "fenced-mutex", "1" }), `model fenced-mutex has no initial value to set`},
		{register, with(func(o *recorded.Options) { o.Registers.Sequential = true }), `--sequential-keys is for rw-register, not for register`},
		{answers, with(func(o *recorded.Options) { o.Init = `{"x":1}` }), `--init: the history has no invocations, so it is unknown what came first`},
		{lists, minute, `nobody had added what the first answers contain, so perhaps the store was not empty at first; if it was not, say so with --init '{"x":[7]}', else use --init '{}'`},
		{lists, with(func(o *recorded.Options) { o.Init = "[7]" }), `--init [7]: want the first elements of each key, like {"x":[1,2]}`},
		{lists, with(func(o *recorded.Options) { o.Init = `{"x":7}` }), `--init: key x has 7, want a list of its first elements`},
		{lists, with(func(o *recorded.Options) { o.Init = `{"x":[8]}` }), `1: event 0 (process 0, ok txn): value: key "x" was read as [7,1], but --init says that it began with [8]`},
		{lists, with(func(o *recorded.Options) { o.Init = `{"x":[7]}` }), ""},
		{lists, with(func(o *recorded.Options) { o.Model, o.Registers.Linearizable = "list-append", true }), `--linearizable-keys is for rw-register, not for list-append`},
		{unowned, with(func(o *recorded.Options) { o.Consistency = "strong-session-serializable" }), `not all operations name their process, and strong-session-serializable is about what each process did`},
		{unowned, with(func(o *recorded.Options) { o.Consistency = "serializable" }), ""},
		{registers, with(func(o *recorded.Options) { o.Registers.Orders = map[string][]string{`"5"`: {"1"}} }), ""},
		{registers, with(func(o *recorded.Options) { o.Registers.Orders = map[string][]string{`5`: {"1"}} }), ""},
		{registers, with(func(o *recorded.Options) { o.Registers.Orders = map[string][]string{`"6"`: {"1"}} }), `--version-orders has the key "6", which no transaction uses`},
		{registers, with(func(o *recorded.Options) { o.Registers.Orders = map[string][]string{`"5"`: {`"1"`}} }), `--version-orders has "1" for key "5", but the history has 1; want the same form`},
		{registers, with(func(o *recorded.Options) { o.Registers.Orders = map[string][]string{`5`: {"1", "9"}} }), `has 9 for key 5, which no transaction wrote`},
		{registers, with(func(o *recorded.Options) { o.Init, o.Registers.Orders = "9", map[string][]string{`5`: {"9", "1"}} }), ""},
		{registers, with(func(o *recorded.Options) { o.Registers.Orders = map[string][]string{`5`: {"1"}, `"5"`: {"1"}} }), `key "5" has two orders`},
		{registers, with(func(o *recorded.Options) { o.Init = "1" }), `T0 writes 1 to key "5", which is the initial value: reads of it are ambiguous`},
	} {
		o := c.o
		err := o.Validate()
		if err == nil {
			_, err = recorded.Check(t.Context(), openHistory(t, c.text), o)
		}
		if (err != nil) != (c.want != "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v, want %q", c.o, err, c.want)
		}
	}
}

func TestVersionOrders(t *testing.T) {
	file := filepath.Join(t.TempDir(), "orders.json")
	if _, err := recorded.ReadVersionOrders(file); err == nil {
		t.Error("read a file that does not exist")
	}
	for text, want := range map[string]string{`{"5":[1, 2],"x":["a"]}`: `5: 1 2; "x": "a"`, `[1]`: "", `{"5":1}`: "",
		`null`: "", `{"5":null}`: "", `{"5":[1,null]}`: "", `{"5":[2,1],"5":[1,2]}`: "", `{"x":[1],"\"x\"":[2]}`: "", `{"5":[1],"5.0":[2]}`: ""} {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		orders, err := recorded.ReadVersionOrders(file)
		if got := "5: " + strings.Join(orders["5"], " ") + `; "x": ` + strings.Join(orders[`"x"`], " "); err == nil && got != want || (err != nil) != (want == "") {
			t.Errorf("%s: %s, %v", text, got, err)
		}
	}
}
