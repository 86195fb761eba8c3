package availability

import (
	"testing"
	"time"
)

func TestEachQuantile(t *testing.T) {
	quantiles := func(c *calls) Quantiles {
		c.OK = 1
		return latencyOf(scope{}, []part{{calls: c}}, newHistogram()).Quantiles
	}
	for _, each := range []int{1, 100} { // more than maxListed
		var c calls
		for v := range 1000 * each {
			c.response.add(time.Duration(1000 - v/each))
		}
		if got, want := quantiles(&c), (Quantiles{500, 900, 990, 999, 1000}); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	var c calls
	c.response.add(-5)
	if got, want := quantiles(&c), (Quantiles{1, 1, 1, 1, 1}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
