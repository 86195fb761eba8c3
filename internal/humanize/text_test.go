package humanize

import "testing"

func TestName(t *testing.T) {
	for name, want := range map[string]string{
		"": "", "n1": "n1", `Zoë "Z" a\b`: `Zoë "Z" a\b`, "[::1]:80": "[::1]:80",
		"a\nb": `"a\nb"`, "\x1b[31m\"": `"\u001b[31m\""`, "a\u009b\x7f": `"a\u009b\u007f"`, "a\u202eb": `"a\u202eb"`,
		"a\xffb": `"a\xffb"`, "::error::": `"::error::"`,
	} {
		if got := Name(name); got != want {
			t.Errorf("Name(%q) is %s, want %s", name, got, want)
		}
	}
}
