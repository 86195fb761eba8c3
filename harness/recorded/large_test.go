package recorded_test

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/harness/recorded"
	"github.com/capstan-dev/capstan/history"
)

// formats has the lines of an invocation and of a completion. Their arguments are the client,
// the operation, the key, the argument, the answer, the start and the end.
func formats() map[string][2]string {
	return map[string][2]string{
		"json": {
			`{"process":%[1]d,"type":"invoke","f":"%[2]s","value":[%[3]d,%[4]s],"time":%[6]d}` + "\n",
			`{"process":%[1]d,"type":"ok","f":"%[2]s","value":[%[3]d,%[5]s],"time":%[7]d}` + "\n",
		},
		"edn": {
			"{:process %[1]d, :type :invoke, :f :%[2]s, :value [%[3]d %[4]s], :time %[6]d}\n",
			"{:process %[1]d, :type :ok, :f :%[2]s, :value [%[3]d %[5]s], :time %[7]d}\n",
		},
		"csv": {"", "c%[1]d,%[2]s,k%[3]d,%[5]s,%[6]d,%[7]d,ok\n"},
	}
}

// writeRegisters writes linearizable calls of ten clients, with 1,000 calls for each key.
func writeRegisters(t testing.TB, format string, calls int) string {
	path := filepath.Join(t.TempDir(), "history")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	out, lines, null := bufio.NewWriter(f), formats()[format], "null"
	if format == "edn" {
		null = "nil"
	} else if format == "csv" {
		out.WriteString("client,op,key,value,start,end,status\n")
	}
	random, values := rand.New(rand.NewPCG(1, 2)), map[int]string{}
	var open [10][]any
	for n := range calls + len(open) {
		client, key := n%len(open), random.IntN(calls/1000)
		if open[client] != nil {
			fmt.Fprintf(out, lines[1], open[client]...)
		}
		open[client] = nil
		if n >= calls {
			continue
		}
		op, argument := "read", null
		if values[key] == "" || random.IntN(2) == 0 {
			op, argument = "write", fmt.Sprint(n)
			values[key] = argument
		}
		open[client] = []any{client, op, key, argument, values[key], 10*n + 1, 10 * (n + len(open))}
		if lines[0] != "" {
			fmt.Fprintf(out, lines[0], open[client]...)
		}
	}
	if err := out.Flush(); err != nil {
		t.Fatal(err)
	}
	return path
}

func checkValid(t testing.TB, path string, without ...string) {
	f, err := history.OpenFile(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	res, err := recorded.Check(t.Context(), f, recorded.Options{Timeout: time.Hour, VerdictOnly: true, Without: without})
	if err != nil || res.Verdict != checker.Valid {
		t.Fatalf("got %v, %s and %v", res.Verdict, res.Reason, err)
	}
}

// TestRegistersLeaveLittleGarbage keeps the peak of memory near the 224 bytes that the two
// events of a call need.
func TestRegistersLeaveLittleGarbage(t *testing.T) {
	const calls = 200_000
	for format, most := range map[string]uint64{"json": 342, "edn": 342, "csv": 452} {
		path := writeRegisters(t, format, calls)
		allocated := func(without ...string) uint64 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			checkValid(t, path, without...)
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		own := allocated(linear.StepSecond)
		if each := own / calls; each > most {
			t.Errorf("%s: allocated %d bytes for each call, want at most %d", format, each, most)
		}
		const porcupine = 8 << 20 // its budget does not grow with the history
		if format == "json" && allocated() > own+porcupine {
			t.Errorf("porcupine allocated more than %d MiB", porcupine>>20)
		}
	}
}

func BenchmarkRegisters(b *testing.B) {
	for format := range formats() {
		for _, calls := range []int{1e4, 1e6} {
			b.Run(fmt.Sprint(format, "/", calls), func(b *testing.B) {
				path := writeRegisters(b, format, calls)
				b.ReportAllocs()
				for b.Loop() {
					checkValid(b, path)
				}
			})
		}
	}
}
