package linear

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// errIgnored is what a decoder returns for a call that says nothing about the object.
var errIgnored = errors.New("the call says nothing")

// open decodes the calls of a key into the operations of x. `decode` gets neither
// failed calls, nor reads without an answer.
func (x *object[S, In, Out]) open(k *keyCalls, v verbs, decode func(call) (In, Out, error)) (_ problem, err error) {
	x.calls = k
	x.ops, x.at, err = decodeCalls(k, func(c call) (in In, out Out, use bool, err error) {
		switch f := c.Invoke.F; {
		case !v.has(f):
			return in, out, false, k.unknownOpError(c, v.usual...)
		case c.failed() || c.crashed() && (f == "read" || f == "get" || f == "contains"):
			return in, out, false, nil
		}
		in, out, err = decode(c)
		if errors.Is(err, errIgnored) {
			return in, out, false, nil
		}
		return in, out, true, err
	})
	return x, err
}

// A model accepts the operation names in both lists. Error messages show only the first list.
type verbs struct{ usual, also []string }

func verbsOf(usual ...string) verbs { return verbs{usual: usual} }

func (v verbs) has(f string) bool { return slices.Contains(v.usual, f) || slices.Contains(v.also, f) }

// elements decodes the list that a call returned. Null is an empty list.
func (c call) elements(values *jsonvalue.Names) ([]int32, error) {
	all := []int32{}
	if !jsonvalue.IsNull(c.out) && !jsonvalue.Elements(c.out, func(v json.RawMessage) { all = append(all, values.NumberOf(v)) }) {
		return nil, c.resultError("a list")
	}
	return all, nil
}

const aNumber = "a whole number below 2^40"

// parseNumber decodes aNumber, so that no sum can overflow. For another value, it
// returns what `wrong` makes of `want`.
func parseNumber(v json.RawMessage, wrong func(string) error, want string) (int64, error) {
	const most = 1 << 40
	n, err := strconv.ParseInt(string(v), 10, 64)
	if err != nil || n <= -most || n >= most {
		return 0, wrong(want)
	}
	return n, nil
}

// initError reports that Options.Init does not fit the model.
func (k *keyCalls) initError(want string) error {
	return fmt.Errorf("initial value of model %s: want %s", k.model, want)
}
