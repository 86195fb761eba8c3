package history

import (
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestSkipperAgreesWithEncodingJSON(t *testing.T) {
	tokens := []string{"[", "[", "]", "]", ",", ",", " ", "\t", "0", "7", "12,345,6,78,", "1.5", "-", "null", `"r"`, `"a b"`, `"\""`, `"`, `{"k":`, "}"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 200_000 {
		b := []byte("[")
		for range random.IntN(9) {
			b = append(b, tokens[random.IntN(len(tokens))]...)
		}
		b = append(b, ']')
		s, valid := skipper{blanks: true}, json.Valid(b)
		if end, ok := s.value(b, 0, 0); (ok && end == len(b)) != valid {
			t.Fatalf("%q: got end %d and %v, but its validity is %v", b, end, ok, valid)
		}
		compact := valid && len(appendCompact(nil, b)) == len(b)
		if end, ok := skipValue(b, 0); (ok && end == len(b)) != compact || valid && s.spaced == compact {
			t.Fatalf("%q: got end %d, %v and spaced %v, but its compactness is %v", b, end, ok, s.spaced, compact)
		}
	}
}

func TestLeadingNaturalOfEachLength(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		want := random.Int64N(1 << random.IntN(63))
		text := strconv.FormatInt(want, 10)
		for _, rest := range []string{"", ",1234567", "/1234567", ":1234567", "\xb01234567"} {
			if n, digits := leadingNatural([]byte(text + rest)); n != want || digits != len(text) {
				t.Fatalf("%q: got %d with %d digits", text+rest, n, digits)
			}
		}
	}
}
