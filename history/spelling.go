package history

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// spelling says how the names and values of a file are written, see File.
type spelling struct {
	rename      map[string]string
	textNumbers bool
}

// canonical is like Canonical, and also applies the option textNumbers. It returns an
// error for a number that a spreadsheet has shortened. If odd is false, v already has the
// canonical form.
func (s spelling) canonical(v json.RawMessage, odd bool) (_ json.RawMessage, err error) {
	if odd {
		v, err = Canonical(v)
	}
	if n := len(v); err == nil && n > 5 && v[0] == '"' && bytes.Contains(v, []byte("E+")) && scientific.Match(v[1:n-1]) {
		return v, fmt.Errorf("got %s, %w", v, errShortened)
	}
	if err != nil || !s.textNumbers {
		return v, err
	}
	out := make(json.RawMessage, 0, len(v))
	for i := 0; i < len(v); {
		end := i + 1
		if v[i] == '"' {
			end, _ = skipString(v, i)
			// Only a number in its usual form is the same as its text. 1.10 may be a version.
			text := v[i+1 : end-1]
			name := end < len(v) && v[end] == ':'
			if !name && isNumber(text) && string(appendNumber(nil, text)) == string(text) {
				out, i = append(out, text...), end
				continue
			}
		}
		out, i = append(out, v[i:end]...), end
	}
	return out, nil
}
