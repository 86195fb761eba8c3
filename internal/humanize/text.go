package humanize

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Name returns a name that others have chosen, for a sentence. A name that could act on a
// terminal or begin a line of its own is quoted, as a value in JSON is.
func Name(name string) string {
	if Line(name) == name && !strings.HasPrefix(name, "::") {
		return name
	}
	return `"` + Line(strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(name)) + `"`
}

// Line writes the control characters of a text as escapes, also line breaks and tabs.
func Line(text string) string { return escape(text, "") }

// Text is like Line, but keeps line breaks and tabs.
func Text(text string) string { return escape(text, "\n\t") }

// escape uses the escapes of JSON, so that a JSON text keeps its meaning.
func escape(text, keep string) string {
	var b strings.Builder
	done := 0
	for i := 0; i < len(text); {
		if c := text[i]; c >= ' ' && c <= '~' {
			i++
			continue
		}
		r, size := utf8.DecodeRuneInString(text[i:])
		broken := r == utf8.RuneError && size == 1
		if broken || acts(r) && !strings.ContainsRune(keep, r) {
			b.WriteString(text[done:i])
			done = i + size
			switch short := strings.IndexRune("\n\r\t", r); {
			case broken:
				fmt.Fprintf(&b, `\x%02x`, text[i])
			case short >= 0:
				b.WriteString(`\` + "nrt"[short:short+1])
			default:
				fmt.Fprintf(&b, `\u%04x`, r)
			}
		}
		i += size
	}
	if done == 0 {
		return text
	}
	return b.String() + text[done:]
}

// acts reports whether a character controls a terminal, ends a line, or reverses the text after it.
func acts(r rune) bool {
	return unicode.IsControl(r) || r >= '\u2028' && r <= '\u202e' || r >= '\u2066' && r <= '\u2069'
}
