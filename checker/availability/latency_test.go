package availability

import (
	"testing"
)

func TestEachQuantile(t *testing.T) {
	var values []int64
	for v := range int64(1000) {
		values = append(values, 1000-v)
	}
	h := newHistogram()
	if got, want := quantiles(h, values), (Quantiles{500, 900, 990, 999, 1000}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	if got, want := quantiles(h, []int64{-5}), (Quantiles{1, 1, 1, 1, 1}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
