package humanize

import "testing"

func TestNumber(t *testing.T) {
	for n, want := range map[int]string{0: "0", 999: "999", 1000: "1,000", 12364: "12,364", 1234567: "1,234,567", -100: "-100", -1000: "-1,000"} {
		if got := Number(n); got != want {
			t.Errorf("%d is written %s, want %s", n, got, want)
		}
	}
}

func TestCount(t *testing.T) {
	for n, want := range map[int]string{0: "0 keys", 1: "1 key", 1200: "1,200 keys"} {
		if got := Count(n, "key"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := Count(2, "process"); got != "2 processes" {
		t.Errorf("got %s, want 2 processes", got)
	}
}
