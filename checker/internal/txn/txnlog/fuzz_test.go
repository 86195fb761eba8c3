package txnlog_test

import (
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/history"
)

// FuzzOpen checks that no file causes a panic. If a file can be streamed, reading it
// as a whole must give the same log.
func FuzzOpen(f *testing.F) {
	for _, text := range forms {
		f.Add([]byte(text))
	}
	f.Add([]byte(`[{:type :ok, :process 0, :value [[:w 1 2] [:r "x" 3.5] [:append [1] {:a 1}] [:r 5 (1 2)]]}`))
	f.Add([]byte("{:type :ok :process 1 :value [[:r 1 [1 2]]]}\n{:type :ok :process 2 :value [[:r 1 [2 1]] [:r 1 [1 3]]]}\n{:type :ok :process 1 :value [[:r 1 [1 3 4]]]}"))
	f.Fuzz(func(t *testing.T, text []byte) {
		l := stream(t, string(text), false)
		if l == nil {
			return
		}
		h, _, err := history.Open(write(t, string(text)))
		if err != nil {
			t.Fatal(err)
		}
		whole, err := txnlog.FromHistory(h)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := showLog(l), showLog(whole); got != want {
			t.Errorf("as a stream: %s\nwant %s", got, want)
		}
	})
}
