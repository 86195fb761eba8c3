package main

import (
	"regexp"
	"slices"
	"testing"

	"github.com/spf13/pflag"
)

// checkInputs has a history of each kind, on which each option that fits makes a difference.
func checkInputs() map[string]string {
	const registers = `{"process":0,"type":"invoke","f":"write","value":1}
{"process":0,"type":"ok","f":"write","value":1}
{"process":1,"type":"invoke","f":"cas","value":[1,2]}
{"process":1,"type":"fail","f":"cas","value":[1,2]}
{"process":1,"type":"invoke","f":"read","value":null}
{"process":1,"type":"ok","f":"read","value":null}
{"process":1,"type":"invoke","f":"write","value":"3"}
{"process":1,"type":"ok","f":"write","value":"3"}
{"process":1,"type":"invoke","f":"read","value":null}
{"process":1,"type":"ok","f":"read","value":3}
`
	return map[string]string{
		"registers.jsonl": registers,
		"set.csv":         "client,op,value,start,end,status\na,add,1,10,20,ok\nb,read,[],30,40,ok\nb,read,[1],50,60,ok\n",
		"lists.edn": `{:process 0, :type :invoke, :f :txn, :value [[:append 5 1]]}
{:process 0, :type :ok, :f :txn, :value [[:append 5 1]]}
{:process 0, :type :invoke, :f :txn, :value [[:r 5 nil]]}
{:process 0, :type :ok, :f :txn, :value [[:r 5 []]]}
`,
		"etcd/client-1/operations.json": `{"Input":{"Type":"range","Range":{"Start":"x"}},"Call":1,"Output":{"Range":{},"Revision":1},"Return":2}` + "\n",
		"orders.json":                   `{"5":[1]}`,
	}
}

// TestEveryOptionIsUsedOrRefused tries each flag of `capstan check` on each kind of input. The
// flag must change what capstan prints or writes: a refusal does, too.
func TestEveryOptionIsUsedOrRefused(t *testing.T) {
	t.Parallel()
	values := map[string]string{
		"model": "kv", "init": "9", "nil": "wildcard", "rename": "read=peek", "failed-cas": "mismatch", "consistency": "causal",
		"version-orders": "orders.json", "without": "special", "ignore": "shard", "total": "5", "certificate": "proof", "report": "folder",
		"as-written": "true", "text-numbers": "true", "wfr-keys": "true", "sequential-keys": "true", "linearizable-keys": "true",
		"shrink": "true", "negative-balances": "true", "no-duplicates": "true",
	}
	// These are used, but change the result only if a limit is reached, or a history has a doubt.
	always := []string{"timeout", "memory", "json"}
	quiet := map[string][]string{"as-written": {"set.csv", "lists.edn", "saved"}, "text-numbers": {"set.csv", "lists.edn", "saved"}}
	var flags []string
	new(app).checkCommand().Flags().VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(always, f.Name) {
			flags = append(flags, f.Name)
		}
	})
	dir := t.TempDir()
	writeFiles(t, dir, checkInputs())
	inShell(t, dir, "capstan run sim/async --time-limit 2s -o run; capstan check set.csv --report saved")
	duration := regexp.MustCompile(`"checked_ns":\d+`)
	for _, input := range []string{"registers.jsonl", "set.csv", "lists.edn", "run", "run/history.jsonl", "saved", "etcd", "- <registers.jsonl"} {
		check := func(option string) string {
			output, _ := inShell(t, dir, "rm -rf proof folder; capstan check --json "+option+" "+input+" || echo $?; ls")
			return duration.ReplaceAllString(output, "")
		}
		plain := check("")
		for _, name := range flags {
			if values[name] == "" {
				t.Fatalf("--%s is missing in this test", name)
			}
			if output := check("--" + name + "=" + values[name]); output == plain && !slices.Contains(quiet[name], input) {
				t.Errorf("check --%s %s: the flag was neither used nor refused: %.300s", name, input, output)
			}
		}
	}
}
