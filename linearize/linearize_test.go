package linearize_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/linearize"
)

type kvOp = linearize.Op[request, string]

func put(key, value string, call, ret int64) kvOp {
	return kvOp{In: request{put: true, key: key, value: value}, Call: call, Return: ret}
}

func get(key, value string, call, ret int64) kvOp {
	return kvOp{In: request{key: key}, Out: value, Call: call, Return: ret}
}

// hard returns a history that is illegal, but takes years to decide.
func hard(key string) []kvOp {
	ops := []kvOp{get(key, "never written", 100, 2000)}
	for i := range int64(60) {
		ops = append(ops, put(key, fmt.Sprint(i), i, 1000+i))
	}
	return ops
}

func TestLimitsGiveNoVerdict(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	defer cancel()
	if _, err := linearize.Check(ctx, keyValue, hard("x")); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("with a deadline: %v", err)
	}
	if _, err := linearize.Check(t.Context(), keyValue, hard("x"), linearize.WithMemory(1<<20)); !errors.Is(err, linearize.ErrMemory) {
		t.Errorf("with little memory: %v", err)
	}
}

func TestMemoryCountsWhatStatesReferTo(t *testing.T) {
	steps := 0
	m := linearize.Model[string, request, string]{Step: func(_ string, r request, _ string) (string, bool) {
		steps++
		return strings.Repeat(r.value+" ", 1<<14), r.put
	}}
	_, err := linearize.Check(t.Context(), m, hard("x"), linearize.WithMemory(16<<20))
	if !errors.Is(err, linearize.ErrMemory) || steps > 200_000 {
		t.Errorf("after %d steps: %v", steps, err)
	}
}

func TestStepThatSeesTheEndOfTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	m := keyValue
	m.Step = func(s string, _ request, _ string) (string, bool) { cancel(); return s, false }
	if _, err := linearize.Check(ctx, m, []kvOp{get("x", "", 1, 2)}); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestHardKeysHideNoViolation(t *testing.T) {
	ops := slices.Concat(hard("a"), hard("b"), hard("c"), []kvOp{put("x", "1", 1, 2), get("x", "", 3, 4)})
	got, err := linearize.Check(t.Context(), keyValue, ops)
	if want := []int{len(ops) - 2, len(ops) - 1}; err != nil || got.OK || !slices.Equal(got.Witness, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestMistakesGiveNoVerdict(t *testing.T) {
	with := func(change func(*linearize.Model[string, request, string])) linearize.Model[string, request, string] {
		m := keyValue
		change(&m)
		return m
	}
	type m = linearize.Model[string, request, string]
	two, calls := []kvOp{put("x", "1", 1, 2), put("y", "1", 3, 4)}, 0
	for _, c := range []struct {
		model m
		ops   []kvOp
		want  string
	}{
		{m{}, two, "no Step"},
		{keyValue, []kvOp{put("x", "1", 5, 0)}, "operation 0 returns at 0, before its call at 5"},
		{with(func(m *m) { m.Step = func(string, request, string) (string, bool) { panic("oh") } }), two, "panicked: oh"},
		{with(func(m *m) { m.Order = func(request, string) int64 { panic("oh") } }), two, "panicked: oh"},
		{with(func(m *m) { m.Key = func(request) any { return []int{} } }), two, "unhashable"},
		{m{Step: func(string, request, string) (string, bool) { calls++; return "1", calls == 1 }}, two[:1], "replay"},
		{keyValue, []kvOp{put("x", "1", 1, 2), get("x", "", 3, linearize.Never), get("x", "2", 4, 5)}, "operation 1 has no answer"},
	} {
		if got, err := linearize.Check(t.Context(), c.model, c.ops); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %+v, %v, want %q", got, err, c.want)
		}
	}
}

func TestMapsAsStates(t *testing.T) {
	for _, clone := range []bool{true, false} {
		m := linearize.Model[map[string]string, request, string]{
			Init: map[string]string{},
			Step: func(s map[string]string, r request, out string) (map[string]string, bool) {
				if !r.put {
					return s, s[r.key] == out
				}
				if clone {
					s = maps.Clone(s)
				}
				s[r.key] = r.value
				return s, true
			},
		}
		got, err := linearize.Check(t.Context(), m, []kvOp{put("x", "1", 1, 4), get("x", "", 2, 5)})
		if got.OK != clone || !clone && !strings.Contains(fmt.Sprint(err), "Step modified the state") {
			t.Errorf("with a copy %t: %+v, %v", clone, got, err)
		}
	}
}

func TestEmptyHistory(t *testing.T) {
	if got, err := linearize.Check(t.Context(), keyValue, nil); !got.OK || err != nil {
		t.Errorf("got %+v, %v", got, err)
	}
}

// busy returns a legal history of one key, in which about eight operations overlap.
func busy(n int) []kvOp {
	r, value := rand.New(rand.NewPCG(1, 2)), ""
	ops := make([]kvOp, n)
	for i := range ops {
		call, ret := int64(i)-r.Int64N(8), int64(i)+r.Int64N(8)
		ops[i] = get("x", value, call, ret)
		if r.IntN(2) == 0 {
			value = fmt.Sprint(i)
			ops[i] = put("x", value, call, ret)
		}
	}
	return ops
}

func TestWitnessOfALongHistory(t *testing.T) {
	ops := append(busy(1000), put("x", "old", 4000, 4001), put("x", "new", 4002, 4003), get("x", "old", 4004, 4005))
	got, err := linearize.Check(t.Context(), keyValue, ops)
	if err != nil || !slices.Equal(got.Witness, []int{1001, 1002}) || len(got.Order) != 1002 {
		t.Errorf("got the witness %v after %d operations, %v", got.Witness, len(got.Order), err)
	}
}

// TestImports checks that programs get nothing but the search, and porcupine if
// they ask for it.
func TestImports(t *testing.T) {
	const module = "github.com/capstan-dev/capstan/"
	own := []string{module + "internal/search", module + "linearize/internal/verdict", module + "linearize"}
	for folder, more := range map[string][]string{".": nil, "./porcupine": {"github.com/anishathalye/porcupine", module + "linearize/porcupine"}} {
		out, err := exec.Command("go", "list", "-deps", "-f", "{{if not .Standard}}{{.ImportPath}}{{end}}", folder).Output()
		got, want := slices.Sorted(slices.Values(strings.Fields(string(out)))), slices.Sorted(slices.Values(slices.Concat(own, more)))
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s imports %v, want %v: %v", folder, got, want, err)
		}
	}
}

func BenchmarkCheck(b *testing.B) {
	for _, n := range []int{1e3, 1e4, 1e5, 1e6} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			ops := busy(n)
			for b.Loop() {
				if got, err := linearize.Check(b.Context(), keyValue, ops); !got.OK {
					b.Fatal(err)
				}
			}
		})
	}
}
