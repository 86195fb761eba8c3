package jsonvalue

import (
	"encoding/base64"
	"encoding/json"
	"html"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/width"
)

var (
	decimal = regexp.MustCompile(`^[+-]?[0-9]*[.,]?[0-9]+$`)
	lost    = regexp.MustCompile(`[^!->@-~]`) // "?" and all that is not ASCII
	marks   = strings.NewReplacer(`"`, "", `'`, "", `\`, "")
)

// Plain returns the same text for values that different programs write for one value, like
// 5 and "5", or true and "True". It ignores blanks, quotes, capital letters, encodings,
// and letters that an encoding has lost. It is too coarse to compare values, and only finds the
// probable origin of a value that nobody wrote.
func Plain(v string) string {
	if digits := strings.Trim(v, `"`); strings.Trim(digits, "0123456789") == "" { // many numbers are also valid Base64
		return strings.TrimLeft(digits, "0")
	}
	text := v
	for inner := ""; strings.HasPrefix(text, `"`) && json.Unmarshal([]byte(text), &inner) == nil; {
		text = inner
	}
	text = strings.TrimSpace(text)
	if bytes, python := strings.CutPrefix(text, "b'"); python {
		text = bytes
	}
	if b, err := base64.StdEncoding.DecodeString(text); err == nil && len(b) > 2 && utf8.Valid(b) && strings.IndexFunc(string(b), func(r rune) bool { return r < ' ' }) < 0 {
		text = string(b)
	}
	if decoded, err := url.PathUnescape(text); err == nil {
		text = decoded
	}
	text = norm.NFC.String(marks.Replace(strings.ToLower(width.Fold.String(html.UnescapeString(text)))))
	text = strings.Trim(strings.Join(strings.Fields(text), ""), "/$€£")
	if ascii := lost.ReplaceAllString(text, ""); ascii != "" {
		text = ascii
	}
	if hex, ok := strings.CutPrefix(text, "0x"); ok {
		if n, err := strconv.ParseUint(hex, 16, 64); err == nil {
			return strconv.FormatUint(n, 10)
		}
	}
	if decimal.MatchString(text) {
		sign := strings.Repeat("-", strings.Count(text, "-"))
		text = strings.TrimLeft(strings.Replace(text, ",", ".", 1), "+-0")
		if strings.Contains(text, ".") {
			text = strings.TrimRight(strings.TrimRight(text, "0"), ".")
		}
		return sign + text
	}
	return text
}

// PlainForms returns what Plain returns for a value, and for other values that programs may
// make of it: a rounded number, another word for true or false, and 1 for "x=1".
func PlainForms(v string) []string {
	forms := []string{Plain(v)}
	if f, err := strconv.ParseFloat(forms[0], 64); err == nil && len(forms[0]) > 15 {
		forms = append(forms, Plain(strconv.FormatFloat(f, 'f', -1, 64)), Plain(strconv.FormatFloat(f, 'f', 0, 64)))
	}
	switch forms[0] {
	case "true":
		forms = append(forms, "1", "yes", "t", "y", "on")
	case "false":
		forms = append(forms, Plain("0"), "no", "f", "n", "off")
	}
	if _, value, named := strings.Cut(forms[0], "="); named {
		forms = append(forms, Plain(value))
	}
	return forms
}
