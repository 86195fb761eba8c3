package own

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// selector says where an answer has its value.
type selector struct {
	// field is a path like data.value. It is empty if the whole answer is the value.
	field []string
	// mayLack is true if a missing path or an empty text means that there is no value.
	mayLack bool
	base64  bool
}

// eachItem stands in a path for all items of a list.
const eachItem = "[]"

var selectorForm = regexp.MustCompile(`^((?:[\w.-]|\[\])*)(\??)(\|base64)?(\??)$`)

// parseSelector reads texts like "value?", "0.value" and "rows[].id|base64".
func parseSelector(text string) (s selector, ok bool) {
	m := selectorForm.FindStringSubmatch(text)
	if m == nil || text == "" {
		return s, false
	}
	s.mayLack, s.base64 = m[2]+m[4] != "", m[3] != ""
	if m[1] != "" {
		s.field = strings.Split(strings.TrimPrefix(strings.ReplaceAll(m[1], eachItem, "."+eachItem), "."), ".")
	}
	return s, true
}

// pick returns the value in an answer, or nil if there is none.
func (s selector) pick(body []byte) (json.RawMessage, error) {
	v := json.RawMessage(bytes.TrimSpace(body))
	if len(v) == 0 && s.mayLack {
		return nil, nil
	}
	if len(s.field) == 0 && !json.Valid(v) {
		v, _ = json.Marshal(string(v)) // plain text
	}
	return s.descend(v, 0, body)
}

func (s selector) descend(v json.RawMessage, depth int, body []byte) (json.RawMessage, error) {
	if depth == len(s.field) {
		return s.decode(v)
	}
	name, path := s.field[depth], s.field[:depth+1]
	if name == eachItem {
		return s.collect(v, depth, body)
	}
	if index, err := strconv.Atoi(name); err == nil && bytes.HasPrefix(v, []byte("[")) {
		var list []json.RawMessage
		if err := json.Unmarshal(v, &list); err != nil || len(list) == 0 {
			return nil, err
		}
		if index < 0 || index >= len(list) {
			return nil, fmt.Errorf("the list %s in the answer has no item %s", shorten(v), strings.Join(path, "."))
		}
		return s.descend(list[index], depth+1, body)
	}
	var object map[string]json.RawMessage
	if err := json.Unmarshal(v, &object); err != nil {
		return nil, fmt.Errorf("find %s in the answer %s: %w", strings.Join(s.field, "."), shorten(body), err)
	}
	if v, found := object[name]; found {
		return s.descend(v, depth+1, body)
	}
	if s.mayLack && !slices.Contains(path, eachItem) { // an item without the field would look like a lost element
		return nil, nil
	}
	return nil, fmt.Errorf("the answer %s has no field %s", shorten(body), strings.Join(path, "."))
}

func (s selector) collect(v json.RawMessage, depth int, body []byte) (json.RawMessage, error) {
	var items []json.RawMessage
	err := json.Unmarshal(v, &items)
	if err != nil {
		return nil, fmt.Errorf("the answer has %s where a list should be", shorten(v))
	}
	for i := range items {
		items[i], err = s.descend(items[i], depth+1, body)
		if err != nil {
			return nil, err
		}
	}
	return json.Marshal(append([]json.RawMessage{}, items...))
}

func (s selector) decode(v json.RawMessage) (json.RawMessage, error) {
	if string(v) == "null" || string(v) == `""` && s.mayLack {
		return nil, nil
	}
	if !s.base64 {
		return v, nil
	}
	text, err := base64.StdEncoding.DecodeString(plainText(v))
	if err != nil {
		return nil, fmt.Errorf("decode %s as base64: %w", shorten(v), err)
	}
	if bytes.HasPrefix(text, []byte("[")) && json.Valid(text) {
		return text, nil
	}
	return json.Marshal(string(text))
}
