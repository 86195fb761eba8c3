package workloads

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// DecodeArg decodes an operation's argument. An error proves that the operation
// had no effect, because it was never sent.
func DecodeArg[T any](f string, value json.RawMessage) (T, error) {
	var arg T
	if decodeNumbers(value, &arg) {
		return arg, nil
	}
	if err := json.Unmarshal(value, &arg); err != nil {
		return arg, fmt.Errorf("%w: decode the argument of %s: %w", history.ErrNotApplied, f, err)
	}
	return arg, nil
}

// decodeNumbers decodes the most frequent arguments several times faster than encoding/json.
// It returns false for all others.
func decodeNumbers(value json.RawMessage, to any) (ok bool) {
	switch to := to.(type) {
	case *int:
		n, err := strconv.Atoi(string(value))
		*to = n
		return err == nil && strconv.Itoa(n) == string(value) // JSON has neither +1 nor 01
	case *[2]int:
		a, b, ok := history.SplitPair(value)
		return ok && decodeNumbers(a, &to[0]) && decodeNumbers(b, &to[1])
	}
	return false
}

// UnknownOp returns the error for an operation that a workload does not have.
func UnknownOp(workload string, op gen.Op) error {
	return fmt.Errorf("%w: %s has no operation %q", history.ErrNotApplied, workload, op.F)
}

// AppendInts appends a JSON array. AppendInts is faster than encoding/json. The
// speed matters, because reads of sets and lists can be large.
func AppendInts(b []byte, ints []int) []byte {
	b = append(b, '[')
	for i, x := range ints {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, int64(x), 10)
	}
	return append(b, ']')
}
