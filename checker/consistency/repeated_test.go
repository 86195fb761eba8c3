package consistency

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestRepeatedValuesAccuseNobody has calls one after the other on correct registers. Values are
// written several times, so that a read does not show which write it saw.
func TestRepeatedValuesAccuseNobody(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 60 {
		text, now := "", []string{"null", "null"}
		for range 12 {
			key, f := rng.IntN(2), "read"
			if rng.IntN(2) == 0 {
				f, now[key] = "write", fmt.Sprint(rng.IntN(3))
			}
			text += fmt.Sprintln(rng.IntN(2), f, key, now[key])
		}
		in, err := FromHistory(parse(t, text), Options{})
		if err != nil {
			t.Fatal(err)
		}
		c, err := decideModels(t.Context(), in.Ops, in.Init, Options{})
		if err != nil {
			t.Fatal(err)
		}
		if len(c.found) > 0 {
			t.Fatalf("%s%+v", text, c.found)
		}
	}
}
