package compare

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"slices"
	"syscall"
	"testing"
	"time"

	original "github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/tests/v3/robustness/model"

	"github.com/capstan-dev/capstan/linearize/porcupine"
)

var (
	reports = flag.String("reports", "", "`FOLDER` with report folders of etcd's robustness tests")
	raw     = flag.Bool("raw", false, "leave all unanswered puts open")
	limit   = flag.Duration("limit", time.Minute, "time limit of one check")
)

func decodeAll[T any](t *testing.T, pattern string) (all []T) {
	files, _ := filepath.Glob(pattern)
	for _, file := range files {
		f, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		for d := json.NewDecoder(f); d.More(); {
			var v T
			if err := d.Decode(&v); err != nil {
				t.Fatal(file, err)
			}
			all = append(all, v)
		}
		f.Close()
	}
	return all
}

// load returns the operations that etcd's tests hand to porcupine. These tests
// complete lost answers from the servers' logs and from watches. Here, only the
// watches are used: a put that they saw has a revision, and has ended when a later
// revision was returned. Any other put had no effect. Deletes stay unanswered.
func load(t *testing.T, dir string) (ops []porcupine.Operation) {
	revisions := map[model.PutOptions]int64{}
	for _, watch := range decodeAll[model.WatchOperation](t, dir+"/client-*/watch.json") {
		for _, response := range watch.Responses {
			for _, e := range response.Events {
				revisions[model.PutOptions{Key: e.Key, Value: e.Value}] = e.Revision
			}
		}
	}
	recorded := decodeAll[struct {
		ClientID     int
		Input        model.EtcdRequest
		Output       model.MaybeEtcdResponse
		Call, Return int64
	}](t, dir+"/client-*/operations.json")
	for _, o := range recorded {
		if o.Input.Type == model.Defragment || o.Output.Error != "" && o.Input.IsRead() {
			continue
		}
		if o.Output.Error != "" {
			o.Return = math.MaxInt64
		}
		if put := firstPut(o.Input); !*raw && o.Output.Error != "" && put != nil && revisions[*put] > 0 {
			o.Output = model.MaybeEtcdResponse{Persisted: true, PersistedRevision: revisions[*put]}
			for _, later := range recorded {
				if later.Output.Revision >= o.Output.PersistedRevision {
					o.Return = min(o.Return, later.Return)
				}
			}
		}
		if !*raw && o.Output.Error != "" && firstPut(o.Input) != nil {
			continue
		}
		ops = append(ops, porcupine.Operation{ClientId: o.ClientID, Input: o.Input, Output: o.Output, Call: o.Call, Return: o.Return})
	}
	slices.SortFunc(ops, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	return ops
}

func firstPut(r model.EtcdRequest) *model.PutOptions {
	if r.Type != model.Txn || len(r.Txn.OperationsOnSuccess) == 0 || r.Txn.OperationsOnSuccess[0].Type != model.PutOperation {
		return nil
	}
	return &r.Txn.OperationsOnSuccess[0].Put
}

// hints are all that etcd's tests would have to add.
var hints = porcupine.Hints{
	ReadOnly: func(input, output any) bool {
		in, out := input.(model.EtcdRequest), output.(model.MaybeEtcdResponse)
		return in.IsRead() || out.Txn != nil && out.Txn.Failure
	},
	Order: func(_, output any) int64 {
		out := output.(model.MaybeEtcdResponse)
		if revision := max(out.Revision, out.PersistedRevision); revision > 0 {
			return revision
		}
		return math.MaxInt64
	},
}

// plant changes a read in the second half of a history. Either it shows a value
// that was overwritten before its call, or the write that it saw had another value.
func plant(t *testing.T, ops []porcupine.Operation, stale bool) {
	for i := len(ops) * 6 / 10; i < len(ops); i++ {
		in, out := ops[i].Input.(model.EtcdRequest), ops[i].Output.(model.MaybeEtcdResponse)
		if in.Type != model.Range || in.Range.Revision != 0 || len(out.Range.KVs) == 0 {
			continue
		}
		for _, earlier := range slices.Backward(ops[:i]) {
			request, answer := earlier.Input.(model.EtcdRequest), earlier.Output.(model.MaybeEtcdResponse)
			if stale && earlier.Return < ops[i].Call && request.Type == model.Range && *request.Range == *in.Range && answer.Revision < out.Revision-20 {
				ops[i].Output = answer
				return
			}
			if put := firstPut(request); !stale && put != nil && put.Value == out.Range.KVs[0].Value {
				put.Value.Value = "lost"
				return
			}
		}
	}
	t.Fatal("found no place for a violation")
}

// measure logs the CPU time of a check, and the peak of the heap above its size
// before.
func measure(t *testing.T, check func() string) {
	cpu := func() float64 {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
		return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9
	}
	heap := func() int64 {
		sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
		metrics.Read(sample)
		return int64(sample[0].Value.Uint64())
	}
	runtime.GC()
	base, began, done := heap(), cpu(), make(chan string)
	go func() { done <- check() }()
	for peak := base; ; {
		select {
		case <-time.After(10 * time.Millisecond):
			peak = max(peak, heap())
		case verdict := <-done:
			t.Logf("%s, %.2f s, %d MB", verdict, cpu()-began, (max(peak, heap())-base)>>20)
			return
		}
	}
}

func TestEtcd(t *testing.T) {
	dirs, _ := filepath.Glob(filepath.Join(*reports, "*", "traffic.json"))
	if *reports == "" || len(dirs) == 0 {
		t.Skip("needs -reports")
	}
	for _, dir := range dirs {
		dir = filepath.Dir(dir)
		for _, name := range []string{"recorded", "stale", "lost"} {
			t.Run(filepath.Base(dir)+"/"+name, func(t *testing.T) {
				ops, want := load(t, dir), porcupine.Ok
				if name != "recorded" {
					plant(t, ops, name == "stale")
					want = porcupine.Illegal
				}
				m := model.NonDeterministicModel(model.ModelKeys(ops))
				run := func(name string, check func() (porcupine.CheckResult, string)) {
					t.Run(name, func(t *testing.T) {
						measure(t, func() string {
							got, more := check()
							if got != want && got != porcupine.Unknown {
								t.Errorf("got %v", got)
							}
							return fmt.Sprintf("%d operations: %s%s", len(ops), got, more)
						})
					})
				}
				run("hints", func() (porcupine.CheckResult, string) {
					ctx, cancel := context.WithTimeout(t.Context(), *limit)
					defer cancel()
					got, info, _ := porcupine.Check(ctx, m, ops, hints)
					if witness, _ := info.Witness(); witness != nil {
						return got, fmt.Sprintf(" with a witness of %d", len(witness))
					}
					return got, ""
				})
				run("import", func() (porcupine.CheckResult, string) {
					got, _ := porcupine.CheckOperationsVerbose(m, ops, *limit)
					return got, ""
				})
				run("porcupine", func() (porcupine.CheckResult, string) {
					defer model.LinearizationDeadlineTripped.Store(0)
					defer time.AfterFunc(*limit+time.Second, func() { model.LinearizationDeadlineTripped.Store(1) }).Stop()
					got, _ := original.CheckOperationsVerbose(m, ops, *limit)
					return got, ""
				})
			})
		}
	}
}
