package history_test

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/history"
)

// TestFormsOfEDN checks what other programs see, and what a round trip cannot show.
func TestFormsOfEDN(t *testing.T) {
	for _, c := range []struct{ f, value, want string }{
		{"azAZ09-?", "null", ":f :azAZ09-?"},
		{"0a", "null", `:f "0a"`},
		{"a b", "null", `:f "a b"`},
		{"a", "[9223372036854775807,9223372036854775808,-9223372036854775809,0.5]", "[9223372036854775807 9223372036854775808N -9223372036854775809N 0.5]"},
	} {
		var got strings.Builder
		err := history.WriteEDN(&got, &history.History{Events: []history.Event{{Kind: history.OK, F: c.f, Value: json.RawMessage(c.value)}}})
		if err != nil || !strings.Contains(got.String(), c.want) {
			t.Errorf("got %s, %v; want %s", &got, err, c.want)
		}
	}
}

// TestEDNInTwoPieces splits the input at each place, as the end of a buffer may do.
func TestEDNInTwoPieces(t *testing.T) {
	const text = `{:process 0, #_ :gone :type :ok, :f :read ; a comment
		:value [#{1} #_ 2 -3 "a\"b" #some/tag {:k nil} 12N]}`
	const want = `[[1],-3,"a\"b",{"k":null},12]`
	for at := range len(text) {
		h, err := history.ReadEDN(io.MultiReader(strings.NewReader(text[:at]), strings.NewReader(text[at:])))
		if err != nil || len(h.Events) != 1 || string(h.Events[0].Value) != want {
			t.Fatalf("split at %d: %+v, %v", at, h, err)
		}
	}
}
