package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
)

// notation is a set of ways in which Python, pandas and spreadsheets write a value, and JSON does not.
type notation uint8

const (
	decimals   notation = 1 << iota // 1.0, 2.5, 1e-05
	padded                          // 2.50
	booleans                        // True, FALSE
	nulls                           // None, nan
	containers                      // (1, 2), ['a']
)

// tableTexts has the notations that are only texts in a table. The rows show that: a table
// with 1.1 and 1.10 has versions, and one with 1.5 and ["1.5"] has texts without quotes.
type tableTexts struct{ keys, values notation }

// errReadAgain means that earlier cells have turned out to be texts.
var errReadAgain = errors.New("the table must be read again")

// cellReader converts the cells of keys, or those of values, to JSON.
type cellReader struct {
	texts     *notation
	separator rune

	seen   notation // was converted in some row
	inRow  notation // was converted in an argument of this row
	quoted notation // stood in quotes
	places int      // the number of decimal places of all fractions, or -1 if it varies
}

// appendValue appends a cell that may have one of the given notations.
func (c *cellReader) appendValue(b []byte, cell string, possible notation) (_ []byte, used notation) {
	start := len(b)
	b, found := c.appendConverted(b, cell)
	if found == 0 || found&^possible != 0 || found&*c.texts != 0 {
		b, found = appendCell(b[:start], cell), 0
	}
	c.seen |= found
	if found == containers || strings.IndexByte(`[{"`, cell[0]) >= 0 {
		c.noteQuoted(b[start:])
	}
	return b, found
}

// appendConverted returns the notation of a cell, and appends its value if it has one.
func (c *cellReader) appendConverted(b []byte, cell string) ([]byte, notation) {
	switch word, kind := wordOf(cell); {
	case kind != 0:
		return append(b, word...), kind
	case strings.IndexByte("[({", cell[0]) >= 0 && !json.Valid([]byte(cell)), cell == "set()":
		if v, ok := appendPython(b, cell); ok {
			return v, containers
		}
		return b, 0
	}
	if whole, ok := wholeOf(cell, c.separator); ok {
		return append(b, whole...), decimals
	}
	if !isDecimal(cell) || c.separator != ',' && strings.HasSuffix(cell, "0") && thousands.MatchString(cell) {
		return b, 0
	}
	kind := decimals
	if !strings.ContainsAny(cell, "eE") {
		c.notePlaces(len(cell) - 1 - strings.IndexByte(cell, '.'))
		if strings.HasSuffix(cell, "0") {
			kind |= padded
		}
	}
	return appendNumber(b, []byte(cell)), kind
}

func (c *cellReader) notePlaces(n int) {
	if c.places == 0 {
		c.places = n
	} else if c.places != n {
		c.places = -1
	}
}

// noteQuoted looks at the strings in a JSON value.
func (c *cellReader) noteQuoted(v []byte) {
	for at := bytes.IndexByte(v, '"'); at >= 0; at = bytes.IndexByte(v, '"') {
		end, _ := skipString(v, at)
		text := string(v[at+1 : end-1])
		v = v[end:]
		if len(v) > 0 && v[0] == ':' { // a name in an object
			continue
		}
		_, kind := wordOf(text)
		switch {
		case isDecimal(text):
			kind = decimals
		case strings.HasPrefix(text, "("), strings.HasPrefix(text, "['"):
			kind = containers
		}
		c.quoted |= kind
	}
}

// checkRow returns errReadAgain if a row shows that some converted cells are texts.
func (c *cellReader) checkRow(r *record) error {
	texts := c.seen & c.quoted
	if c.places < 0 {
		texts |= c.seen & padded
	}
	if c.inRow&(nulls|containers) != 0 && (r.call != nil || r.Kind == Invoke) {
		f := foldName(r.F)
		writes := slices.Contains([]string{"write", "put", "set", "store"}, f)
		if writes || slices.Contains([]string{"add", "append", "enqueue", "push", "insert"}, f) {
			texts |= c.inRow & nulls // otherwise, the value could not be told from an empty object
		}
		argument := r.Value
		if r.call != nil {
			argument = r.call.in
		}
		if _, _, pair := SplitPair(argument); writes && pair && r.key == nil {
			texts |= c.inRow & containers // otherwise, its first part would count as a key
		}
	}
	c.inRow = 0
	if texts == 0 {
		return nil
	}
	*c.texts |= texts
	return errReadAgain
}

// wordOf returns the JSON for a word like True.
func wordOf(cell string) (string, notation) {
	switch cell {
	case "True", "TRUE":
		return "true", booleans
	case "False", "FALSE":
		return "false", booleans
	case "None", "nan", "NaN", "NaT", "<NA>":
		return "null", nulls
	}
	return "", 0
}

// wholeOf returns 12 for 12.0. Where semicolons separate the cells, 12,0 is the same, but
// 12.000 may be twelve thousand.
func wholeOf(cell string, separator rune) (string, bool) {
	rest := strings.TrimRight(cell, "0")
	whole, point := strings.CutSuffix(rest, ".")
	if !point && separator == ';' {
		whole, point = strings.CutSuffix(rest, ",")
	}
	if whole == "-0" {
		whole = "0"
	}
	return whole, point && rest != cell && isInteger(whole) && (separator == ',' || len(cell)-len(rest) != 3)
}

func isInteger(cell string) bool {
	digits := strings.TrimPrefix(cell, "-")
	for i := range len(digits) {
		if digits[i]-'0' > 9 {
			return false
		}
	}
	return cell == "0" || digits != "" && digits[0] != '0'
}

// isDecimal reports whether a cell is a number with a point, or with an exponent that has a
// sign. Without the sign, 1e5 may be a hexadecimal identifier.
func isDecimal(cell string) bool {
	if cell == "" || cell[0] != '-' && cell[0]-'0' > 9 {
		return false
	}
	if at := strings.IndexAny(cell, "eE"); at >= 0 {
		return strings.ContainsAny(cell[at:], "+-") && len(cell)-at <= len("e+308") && isNumber([]byte(cell))
	}
	return strings.Contains(cell, ".") && isNumber([]byte(cell))
}

// appendCell appends a cell that is JSON as it is, and any other cell as a string.
func appendCell(b []byte, cell string) []byte {
	switch {
	case isInteger(cell), cell == "null", cell == "true", cell == "false":
		return append(b, cell...)
	case strings.IndexByte(`[{"`, cell[0]) >= 0 && !strings.Contains(cell, "\n"):
		if v := []byte(cell); json.Valid(v) {
			return appendCompact(b, v)
		}
	}
	return appendString(b, cell)
}

// rowReader converts the rows of a table to members.
type rowReader struct {
	columns      []*column
	fields       []string // capstan's name for each column; empty if it is not known yet
	keys, values cellReader
}

// split converts the cells of a row to the members of the decoder. Empty cells are left out.
func (t *rowReader) split(d *decoder, cells []string) {
	d.begin()
	for i, cell := range cells {
		if cell == "" {
			continue
		}
		start := len(d.compact)
		switch c := cell[0]; {
		case isInteger(cell):
			d.compact = append(d.compact, cell...)
		case c >= 'a' && c <= 'z' && c != 'n' && c != 's' && c != 't' && c != 'f': // most words: no nan, set(), true or false
			d.compact = appendString(d.compact, cell)
		default:
			d.compact = t.appendField(d.compact, t.fields[i], cell)
		}
		v := d.compact[start:]
		odd := v[0] == '[' || v[0] == '{' || v[0] == '"' && (cell[0] == '"' || bytes.IndexByte(v, '\\') >= 0)
		d.addMember(t.columns[i], v, naturalOf(v), odd)
	}
}

func (t *rowReader) appendField(b []byte, field, cell string) []byte {
	switch field {
	case "key":
		b, _ = t.keys.appendValue(b, cell, decimals|padded|containers)
		return b
	case "value", "input", "output":
		b, used := t.values.appendValue(b, cell, ^notation(0))
		if field != "output" {
			t.values.inRow |= used
		}
		return b
	case "index", "time", "due", "start", "end", "duration", "type", "node", "refusal", "error":
		if _, kind := wordOf(cell); kind == nulls {
			return append(b, "null"...)
		}
		fallthrough
	case "process", "f":
		if whole, ok := wholeOf(cell, t.values.separator); ok {
			return append(b, whole...)
		}
	}
	return appendCell(b, cell)
}
