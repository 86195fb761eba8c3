package history

import (
	"testing"
)

// TestOwnLinesTakeTheFastPath checks that the lines of a journal do not need the slow decoder,
// which would hide the mistakes of the fast one.
func TestOwnLinesTakeTheFastPath(t *testing.T) {
	for _, line := range []string{
		`{"index":7,"time":1234567890,"due":90,"process":19,"type":"invoke","f":"write","node":"n1","value":[1,{"a":null}]}`,
		`{"index":7,"time":0,"process":"nemesis","type":"info","f":"x","value":null,"error":"late"}`,
	} {
		r, ok := new(decoder).decodeCanonical([]byte(line))
		if got, err := appendLine(nil, r.Event); !ok || err != nil || string(got) != line+"\n" {
			t.Errorf("%s: %v, %s, %v", line, ok, got, err)
		}
	}
}
