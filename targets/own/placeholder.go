package own

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// placeholder matches {key}, {key|base64}, and {?rev} for a value that may be missing.
var placeholder = regexp.MustCompile(`\{(\??)([a-z_-]+)(?:\|([a-z0-9]+))?\}`)

// runNumber is a placeholder that every request can use. If the system was
// already running before the run, the value is a number that no other run has.
const runNumber = "run"

// nodeName is a placeholder of the requests that are no operations, for the node that gets them.
const nodeName = "node"

// arguments maps the names of placeholders to JSON values.
type arguments map[string]any

// fill replaces the placeholders of a text. The function `write` gives a value its
// form in the protocol.
func (a arguments) fill(text string, write func(any) string) string {
	var filled strings.Builder
	for {
		before, p, after := cutPlaceholder(text)
		if p == "" && filled.Len() == 0 {
			return text
		}
		filled.WriteString(before)
		if p == "" {
			return filled.String()
		}
		filled.WriteString(write(a.valueOf(p)))
		text = after
	}
}

// cutPlaceholder finds what the expression `placeholder` finds first. The expression
// would take longer than the rest of a call. `p` is empty if there is no placeholder.
func cutPlaceholder(text string) (before, p, after string) {
	skip := func(i int, also string) int {
		for i < len(text) && ('a' <= text[i] && text[i] <= 'z' || strings.IndexByte(also, text[i]) >= 0) {
			i++
		}
		return i
	}
	for open := range len(text) {
		if text[open] != '{' {
			continue
		}
		start := open + 1
		if strings.HasPrefix(text[start:], "?") {
			start++
		}
		end := skip(start, "_-")
		if end > start && strings.HasPrefix(text[end:], "|") {
			start = end + 1
			end = skip(start, "0123456789")
		}
		if end > start && strings.HasPrefix(text[end:], "}") {
			return text[:open], text[open : end+1], text[end+1:]
		}
	}
	return text, "", ""
}

func (a arguments) fillWords(words []string) []string {
	filled := make([]string, len(words))
	for i, w := range words {
		filled[i] = a.fill(w, plainText)
	}
	return filled
}

func (a arguments) valueOf(p string) any {
	name, filter, _ := strings.Cut(strings.Trim(p, "{?}"), "|")
	switch v := a[name]; {
	case v == nil || filter == "":
		return v
	case filter == "base64":
		return base64.StdEncoding.EncodeToString([]byte(plainText(v)))
	default:
		return unquoted(plainText(v))
	}
}

// unquoted is a text that no protocol puts into quotes.
type unquoted string

// fillPath replaces the placeholders of a URL. {?rev} becomes the parameter rev=VALUE, or nothing.
func (a arguments) fillPath(path string) string {
	query := false
	var filled strings.Builder
	for path != "" {
		before, p, after := cutPlaceholder(path)
		filled.WriteString(before)
		if p == "" {
			break
		}
		name, _, _ := strings.Cut(strings.Trim(p, "{?}"), "|")
		optional, v := p[1] == '?', a.valueOf(p)
		path, query = after, query || strings.Contains(before, "?")
		switch {
		case optional && v == nil:
		case optional && query:
			filled.WriteString("&" + name + "=" + url.QueryEscape(plainText(v)))
		case optional:
			filled.WriteString("?" + name + "=" + url.QueryEscape(plainText(v)))
			query = true
		case query: // a plus sign would mean a space there
			filled.WriteString(strings.ReplaceAll(url.PathEscape(plainText(v)), "+", "%2B"))
		default:
			filled.WriteString(url.PathEscape(plainText(v)))
		}
	}
	return filled.String()
}

func jsonText(v any) string {
	switch v := v.(type) {
	case unquoted:
		return string(v)
	case int:
		return strconv.Itoa(v)
	}
	b, _ := json.Marshal(v)
	return string(b)
}

// plainText is like jsonText, but a text has no quotes.
func plainText(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case json.RawMessage:
		if s := ""; json.Unmarshal(v, &s) == nil {
			return s
		}
	}
	return jsonText(v)
}
