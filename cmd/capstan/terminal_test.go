package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestTextStaysTextHoweverItIsSplit(t *testing.T) {
	for text, want := range map[string]string{
		"é\ta::b: # ✓\n::1 is up:":  "é\ta::b: # ✓\n::1 is up:",
		"\x1b[2J\r\a\u009b\xff\xc3": `\u001b[2J\r\u0007\u009b\xff\xc3`,
		"::error::a\n  ::group::b":  "\\u003a:error::a\n  \\u003a:group::b",
		"a ##[error]b":              `a ##\u005berror]b`,
	} {
		for at := range len(text) {
			var out strings.Builder
			w := newTextWriter(&out, nil)
			fmt.Fprint(w, text[:at])
			fmt.Fprint(w, text[at:])
			w.flush()
			if out.String() != want {
				t.Errorf("%q, split at %d, is written as %q, want %q", text, at, &out, want)
			}
		}
	}
}

func TestGuardKeepsTheMeaningOfJSON(t *testing.T) {
	const text = "\x1b\x7f\u009b\u202e##[error]\n::error::"
	var out strings.Builder
	var got string
	if err := json.NewEncoder(newTextWriter(&out, []string{text})).Encode(text); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(out.String()), &got); err != nil || got != text {
		t.Errorf("%s is %q (%v), want %q", &out, got, err, text)
	}
}
