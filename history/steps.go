package history

import (
	"encoding/json"
	"strings"
)

// isSteps reports whether a value is a transaction. A transaction is a list of
// micro-operations, and each micro-operation begins with its name.
func isSteps(v json.RawMessage) bool {
	return len(v) > 2 && v[0] == '[' && v[1] == '[' && v[2] == '"' || string(v) == "[]"
}

// CheckSteps returns an error if the micro-operations of a completion differ
// from those of its invocation. Each micro-operation has the form [name key
// value]. Only the values that reads returned may differ.
func (p Pair) CheckSteps() error {
	if p.Invoke == nil || p.Complete == nil || isNull(p.Invoke.Value) || isNull(p.Complete.Value) || string(p.Invoke.Value) == string(p.Complete.Value) {
		return nil
	}
	asked, done := elements(p.Invoke.Value), elements(p.Complete.Value)
	if !isSteps(p.Invoke.Value) || !isSteps(p.Complete.Value) {
		return p.Complete.malformed("value: %.60s does not complete %.60s, which was invoked at event %d", p.Complete.Value, p.Invoke.Value, p.Invoke.Index)
	}
	if len(asked) != len(done) {
		return p.Complete.malformed("value: it has %d micro-operations, but %d were invoked at event %d", len(done), len(asked), p.Invoke.Index)
	}
	for i := range asked {
		if !sameStep(asked[i], done[i]) {
			return p.Complete.malformed("value: %.60s does not complete the micro-operation that was invoked at event %d, %.60s", done[i], p.Invoke.Index, asked[i])
		}
	}
	return nil
}

func sameStep(asked, done json.RawMessage) bool {
	if string(asked) == string(done) {
		return true
	}
	a, b := elements(asked), elements(done)
	if len(a) < 2 || len(b) < 2 || string(a[0]) != string(b[0]) || string(a[1]) != string(b[1]) {
		return false
	}
	switch strings.Trim(string(a[0]), `":`) {
	case "r", "read", "rp":
		return len(a) <= 3 && len(b) <= 3
	}
	return false
}

// elements returns the elements of a list in canonical JSON. If v
// is not a list, the result is empty.
func elements(v json.RawMessage) (out []json.RawMessage) {
	if len(v) < 2 || v[0] != '[' {
		return nil
	}
	for i := 1; i < len(v)-1; {
		end := endOf(v, i)
		out = append(out, v[i:end])
		i = end + 1
	}
	return out
}
