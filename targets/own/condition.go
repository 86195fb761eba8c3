package own

import (
	"bytes"
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/plan/yamlnode"
)

// condition is a property of an answer: its HTTP status, or a field of its JSON
// body. Without a comparison, the field must have a value that is not empty.
type condition struct {
	status int
	// path lists the names on the way to the field. In a list, a name stands for
	// this field of any item, and a number for one item.
	path []string
	// compare is "=", "!=", "!" for a field without a value, or empty.
	compare, value string
	text           string // as in the file
}

// meanings tells what the answers of a system mean, except for those that the
// HTTP status alone explains.
type meanings struct {
	// fail proves that a request had no effect, and the field `unmet`
	// that its condition did not hold. After an answer in `errors`, the outcome is
	// unknown. If the field `ok` is set, a write is done only if it meets one of these.
	ok, fail, unmet, errors []condition
}

// usualErrors are the fields by which many systems report an error in an answer
// with status 200. Examples are JSON-RPC, GraphQL, openraft and rqlite.
func usualErrors() (all []condition) {
	for _, name := range []string{"error", "errors", "err", "Error", "Err", "results.error"} {
		all = append(all, condition{path: strings.Split(name, ".")})
	}
	for name, value := range map[string]string{"ok": "false", "success": "false", "status": "error"} {
		all = append(all, condition{path: []string{name}, compare: "=", value: value})
	}
	return all
}

var (
	conditionForm = regexp.MustCompile(`^(!?)([\w-]+(?:\.[\w-]+)*)?(?:\s*(!?=)\s*(.*))?$`)
	wholeNumber   = regexp.MustCompile(`^-?\d+$`)
)

// parseCondition reads FIELD, !FIELD, FIELD=VALUE and FIELD!=VALUE. Without a
// field, the whole answer is compared.
func parseCondition(text string) (c condition, ok bool) {
	m := conditionForm.FindStringSubmatch(strings.ReplaceAll(text, eachItem+".", "."))
	if m == nil || m[2]+m[3] == "" || m[1] != "" && m[2] != "" && m[3] != "" {
		return c, false
	}
	c = (condition{compare: m[1] + m[3], value: m[4], text: text})
	if m[2] != "" {
		c.path = strings.Split(m[2], ".")
	}
	return c, c.compare != "!!="
}

// conditions reads a list of conditions, and of statuses from low to high.
func (r *reader) conditions(f yamlnode.Field, low, high int) []condition {
	all := []condition{}
	for _, item := range r.Items(f) {
		text := item.Node.Value
		if text == "" && !strings.HasPrefix(item.Node.Tag, "!!") {
			text = item.Node.Tag // YAML takes !FIELD without quotes for a tag
		}
		if wholeNumber.MatchString(text) {
			all = append(all, condition{status: r.Integer(item, low, high)})
		} else if c, ok := parseCondition(text); ok {
			all = append(all, c)
		} else {
			r.Errorf(item, "want a status, like 201 or 409, or a field of the answer like error.code, error.code=7 or status!=ok, got %s", yamlnode.Describe(item.Node))
		}
	}
	return all
}

// oneHolds returns true if an answer meets one of the conditions.
func oneHolds(all []condition, status int, body []byte) bool {
	return slices.ContainsFunc(all, func(c condition) bool {
		if c.status != 0 {
			return c.status == status
		}
		if (c.compare == "" || c.compare == "=") && len(c.path) > 0 && !bytes.Contains(body, []byte(`"`+c.path[len(c.path)-1]+`"`)) {
			return false // so most answers need not be parsed
		}
		return c.holds(c.path, body)
	})
}

// holds returns true if the condition holds for the field with this path in a
// JSON value. A text that is no JSON has no fields.
func (c condition) holds(path []string, v json.RawMessage) bool {
	v = bytes.TrimSpace(v)
	var list []json.RawMessage
	if len(path) > 0 && bytes.HasPrefix(v, []byte("[")) && json.Unmarshal(v, &list) == nil {
		if i, err := strconv.Atoi(path[0]); err == nil {
			if i < 0 || i >= len(list) {
				return c.holds(path[1:], nil)
			}
			return c.holds(path[1:], list[i])
		}
		return slices.ContainsFunc(list, func(item json.RawMessage) bool { return c.holds(path, item) })
	}
	if len(path) > 0 {
		var object map[string]json.RawMessage
		_ = json.Unmarshal(v, &object) // any other value does not have the field
		return c.holds(path[1:], object[path[0]])
	}
	text := string(v)
	if s := ""; json.Unmarshal(v, &s) == nil {
		text = s
	}
	equal := text == c.value || wholeNumber.MatchString(c.value) && string(v) == c.value+".0"
	switch c.compare {
	case "=":
		return equal
	case "!=":
		return !equal
	}
	return slices.Contains([]string{"", "null", "false", "0", "[]", "{}"}, text) == (c.compare == "!")
}

// proving returns the conditions that can prove something about an answer. A missing
// field proves nothing in an error, or in the answer to a request without a condition.
func (m meanings) proving(all []condition, q *request, status int, body []byte) []condition {
	lack := func(c condition) bool { return c.compare == "!" }
	if !slices.ContainsFunc(all, lack) || q.conditional && status == http.StatusOK && bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) && !oneHolds(m.errors, status, body) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), lack)
}
