package history

import (
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

// TestUsualRecordsNeedNoMemory checks that usual records do not take the slow ways, which
// would also hide the mistakes of the fast ones.
func TestUsualRecordsNeedNoMemory(t *testing.T) {
	const records = 5000
	lines := func(s *historyBuilder, r io.Reader) error { return s.readLines(r, nil) }
	for record, read := range map[string]func(*historyBuilder, io.Reader) error{
		`{"index":%d,"time":1234567890,"due":90,"process":19,"type":"invoke","f":"write","node":"n1","value":[1,{"a":null}]}`: lines,
		`{"value": [["r", 5, [1, 2]]], "index": %d, "type": "ok", "process": "a", "f": "txn", "key": "x", "note": 1}`:         lines,
		"{\n \"index\": %d,\n \"type\": \"ok\"\n}":                                          func(s *historyBuilder, r io.Reader) error { return s.readValues(r, nil) },
		`{:index %d, :type :ok, :process 3, :f :txn, :value [[:r :x #{2 1}] (:w "y" nil)]}`: func(s *historyBuilder, r io.Reader) error { return s.readEDN(r, nil) },
	} {
		var text strings.Builder
		for i := range records {
			fmt.Fprintf(&text, record+"\n", i)
		}
		allocations := testing.AllocsPerRun(1, func() {
			var s historyBuilder
			if err := read(&s, strings.NewReader(text.String())); err != nil || len(s.events) != records {
				t.Errorf("%s: %d events, %v", record, len(s.events), err)
			}
		})
		if allocations > records/10 {
			t.Errorf("%s: %v allocations for %d records", record, allocations, records)
		}
	}
}

// TestNumberRun compares numberRun with its definition. It may stop early only because
// fewer than eight bytes are left.
func TestNumberRun(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	run := regexp.MustCompile(`^([1-9][0-9]*,)*`)
	for range 50_000 {
		b := make([]byte, r.IntN(34))
		for i := range b {
			b[i] = "0123456789,,,"[r.IntN(13)]
			if r.IntN(30) == 0 {
				b[i] = byte(r.IntN(256))
			}
		}
		if got, want := numberRun(b, ','), len(run.Find(b[:len(b)/8*8])); got != want {
			t.Fatalf("%q: got %d, want %d", b, got, want)
		}
	}
}
