package history

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// shortenedNumbers finds numbers that a spreadsheet has shortened to its 15 digits, or
// to even fewer, like 1.23E+15. Different values may have become equal.
type shortenedNumbers struct {
	names   *fieldNames
	columns []longNumbers
}

// longNumbers describes the numbers of one column that have more than 15 digits.
type longNumbers struct {
	matter bool        // the column has clients, keys, values or times
	values bool        // it has keys or values
	first  *ParseError // about the first one
	most   int         // the most digits before the zeros at the end
}

var scientific = regexp.MustCompile(`^-?[0-9]([.,][0-9]+)?E\+[0-9]+$`)

// rounded matches a whole number of more than 16 digits that pandas has made a float.
var rounded = regexp.MustCompile(`^-?[0-9]\.[0-9]{13,}e\+(1[6-9]|[2-3][0-9])$`)

const spreadsheetDigits = 15

var errShortened = errors.New("which a spreadsheet has probably shortened, so different numbers may have become equal; want all digits, in a column of text")

// read looks at the cells that name clients, keys, values and times.
func (s *shortenedNumbers) read(line int, names, cells []string) error {
	if s.columns == nil {
		for _, name := range names {
			matter := slices.Contains([]string{"process", "key", "value", "input", "output", "time", "start", "end"}, s.names.find(name))
			values := slices.Contains([]string{"key", "value", "input", "output"}, s.names.find(name))
			s.columns = append(s.columns, longNumbers{matter: matter, values: values})
		}
	}
	for i, cell := range cells {
		if !s.columns[i].matter || len(cell) < 5 {
			continue
		}
		wrong := func() *ParseError {
			return &ParseError{Line: line, Unclear: true, Msg: fmt.Sprintf("%s: got %s, %v", names[i], cell, errShortened)}
		}
		if strings.Contains(cell, "E+") && scientific.MatchString(cell) || s.columns[i].values && len(cell) > 18 && rounded.MatchString(cell) {
			return wrong()
		}
		digits := strings.TrimPrefix(cell, "-")
		if len(digits) <= spreadsheetDigits || strings.Trim(digits, "0123456789") != "" {
			continue
		}
		c := &s.columns[i]
		c.most = max(c.most, len(strings.TrimRight(digits, "0")))
		if c.first == nil {
			c.first = wrong()
		}
	}
	return nil
}

// check returns an error if all long numbers of a column end with zeros after exactly 15
// digits.
func (s *shortenedNumbers) check() error {
	for _, c := range s.columns {
		if c.most == spreadsheetDigits {
			return c.first
		}
	}
	return nil
}
