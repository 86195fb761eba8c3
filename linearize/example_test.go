package linearize_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/capstan-dev/capstan/linearize"
)

// request is a put of a value, or else a get. The answer to a put is "".
type request struct {
	put        bool
	key, value string
}

// keyValue is the model of a key-value store. A state is the value of one key.
var keyValue = linearize.Model[string, request, string]{
	Key: func(r request) any { return r.key },
	Step: func(value string, r request, answer string) (string, bool) {
		if r.put {
			return r.value, true
		}
		return value, answer == value
	},
}

// store is the system under test.
type store struct{ values sync.Map }

func (s *store) do(r request) string {
	if r.put {
		s.values.Store(r.key, r.value)
		return ""
	}
	value, _ := s.values.LoadOrStore(r.key, "")
	return value.(string)
}

// Four clients use a key-value store at the same time, and record their calls.
func Example() {
	var s store
	var clock atomic.Int64
	var clients sync.WaitGroup
	history := make([]linearize.Op[request, string], 400)
	for client := range 4 {
		clients.Go(func() {
			for i := client * 100; i < client*100+100; i++ {
				op := &history[i]
				op.In = request{put: i%2 == 0, key: fmt.Sprint("key", i%3), value: fmt.Sprint(i)}
				op.Call = clock.Add(1)
				op.Out = s.do(op.In)
				op.Return = clock.Add(1)
			}
		})
	}
	clients.Wait()

	result, err := linearize.Check(context.Background(), keyValue, history)
	fmt.Println(result.OK, err)
	// Output: true <nil>
}

// A put without an answer explains the first get. Nothing explains the second.
func ExampleCheck_witness() {
	history := []linearize.Op[request, string]{
		{In: request{put: true, key: "x", value: "new"}, Call: 1, Return: linearize.Never},
		{In: request{put: true, key: "y", value: "other"}, Call: 2, Return: 3},
		{In: request{key: "x"}, Out: "new", Call: 4, Return: 5},
		{In: request{key: "x"}, Out: "", Call: 6, Return: 7},
	}
	result, err := linearize.Check(context.Background(), keyValue, history)
	fmt.Println(result.OK, err)
	for _, i := range result.Witness {
		fmt.Printf("get %s returned %q\n", history[i].In.key, history[i].Out)
	}
	// Output:
	// false <nil>
	// get x returned "new"
	// get x returned ""
}
