package history

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// header says where the header of a CSV file is, and what separates its cells.
type header struct {
	line      int // how many lines are before the header, for example with a title
	offset    int // how many bytes are before the header
	separator rune
}

// findHeader looks for the header of a CSV file in the first lines of a text. A
// header is a list of field names, at least two of which are known.
func findHeader(b []byte) (h header, found bool) {
	const most = 10 // lines before the header
	for rest := b; h.line <= most && len(rest) > 0; h.line++ {
		line, after, _ := bytes.Cut(rest, []byte("\n"))
		for _, h.separator = range ",;\t|" {
			cells, err := newTableReader(bytes.NewReader(line), h.separator).Read()
			if err == nil && knownNames(cells) >= 2 {
				return h, true
			}
		}
		h.offset += len(line) + 1
		rest = after
	}
	return h, false
}

// knownNames returns how many fields of a header capstan knows.
func knownNames(cells []string) int {
	fields := map[string]bool{}
	for _, name := range cells {
		if field, _, _ := timeField(name); field != "" {
			fields[field] = true
		}
		for _, calls := range []bool{true, false} {
			if field := (&fieldNames{calls: calls, own: map[string]string{}, taken: map[string]string{}}).find(strings.TrimSpace(name)); fieldOf(field) != 0 {
				fields[field] = true
			}
		}
	}
	return len(fields)
}

// newTableReader returns a reader for CSV that ignores spaces after separators,
// also before a quote.
func newTableReader(r io.Reader, separator rune) *csv.Reader {
	in := csv.NewReader(r)
	in.Comma = separator
	in.TrimLeadingSpace = separator != '\t'
	in.FieldsPerRecord = -1
	return in
}

// readTable reads a CSV file. Each row is decoded like a JSON object with the names
// of the header.
func (s *historyBuilder) readTable(r io.Reader, ignore ignoredFields) error {
	buffered := bufio.NewReaderSize(r, bufferSize)
	start, _ := buffered.Peek(bufferSize) // an error comes again when the rows are read
	if bytes.IndexByte(start, '\r') >= 0 && bytes.IndexByte(start, '\n') < 0 {
		buffered = bufio.NewReaderSize(returnsAsNewlines{buffered}, bufferSize)
		start, _ = buffered.Peek(bufferSize)
	}
	header, _ := findHeader(start)
	if _, err := buffered.Discard(header.offset); err != nil {
		return fmt.Errorf("read history: %w", err)
	}
	in := newTableReader(buffered, header.separator)
	in.ReuseRecord = true
	d := s.decoder(ignore)
	var names []string
	var columns []*column
	var points decimalPoints
	shortened := shortenedNumbers{names: s.names}
	for {
		cells, err := in.Read()
		if err == io.EOF {
			return cmp.Or(points.check(), shortened.check())
		}
		if wrong, ok := errors.AsType[*csv.ParseError](err); ok {
			return &ParseError{Line: header.line + wrong.Line, Col: wrong.Column, Msg: "not CSV: " + wrong.Err.Error()}
		} else if err != nil {
			return fmt.Errorf("read history: %w", err)
		}
		line, _ := in.FieldPos(0)
		line, s.read = line+header.line, in.InputOffset()
		empty := true
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
			empty = empty && cells[i] == ""
		}
		if names == nil {
			names = slices.Clone(cells)
			for _, name := range names {
				columns = append(columns, d.columnNamed(bytes.ToValidUTF8([]byte(name), []byte("\uFFFD"))))
			}
			continue
		}
		if empty { // spreadsheets add such rows
			continue
		}
		if len(cells) != len(names) {
			return &ParseError{Line: line, Col: 1, Msg: fmt.Sprintf("not CSV: the row has %d cells, but the header has %d", len(cells), len(names))}
		}
		if slices.Equal(cells, names) { // the files of several clients, one after the other
			continue
		}
		if s.first == nil {
			if err := cmp.Or(s.checkText(line, names, cells), shortened.read(line, names, cells)); err != nil {
				return err
			}
		}
		if header.separator != ',' {
			points.read(line, names, cells)
		}
		d.splitRow(columns, cells)
		if name, err := d.decodeMembers(false); err != nil {
			if err := points.check(); err != nil { // probably the reason
				return err
			}
			return &ParseError{Line: line, Msg: name + ": " + err.Error()}
		}
		d.record.Line = int32(line)
		if err := s.add(&d.record); err != nil {
			return err
		}
	}
}

// checkText returns an error if a cell is not UTF-8, because two different names could
// then look the same.
func (s *historyBuilder) checkText(line int, names, cells []string) error {
	for i, cell := range cells {
		if utf8.ValidString(cell) {
			continue
		}
		if field := s.names.find(names[i]); field != "error" && !Harmless(field) {
			return &ParseError{Line: line, Unclear: true, Msg: fmt.Sprintf("%s: %q is not UTF-8; save the file as UTF-8", names[i], cell)}
		}
	}
	return nil
}

// returnsAsNewlines reads a text whose lines end with a carriage return, as some
// programs on a Mac write them.
type returnsAsNewlines struct{ io.Reader }

func (r returnsAsNewlines) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	for i := range b[:n] {
		if b[i] == '\r' {
			b[i] = '\n'
		}
	}
	return n, err
}

// splitRow converts the cells of a row to members. Empty cells are left out.
func (d *decoder) splitRow(columns []*column, cells []string) {
	d.begin()
	for i, cell := range cells {
		if cell == "" {
			continue
		}
		start := len(d.compact)
		d.compact = appendCell(d.compact, cell)
		v := d.compact[start:]
		odd := v[0] == '[' || v[0] == '{' || v[0] == '"' && (cell[0] == '"' || bytes.IndexByte(v, '\\') >= 0)
		d.addMember(columns[i], v, naturalOf(v), odd)
	}
}

// decimalPoints finds out whether the times in a table have a decimal point or a
// decimal comma. Spreadsheets write a comma in countries where a semicolon
// separates the cells.
type decimalPoints struct {
	times []bool        // whether each column contains times
	seen  map[byte]bool // the characters that certainly separate decimals
	// unclear contains, for each character, the first number in which it may
	// also separate thousands, like 1.900.
	unclear map[byte]*ParseError
}

var (
	decimalNumber = regexp.MustCompile(`^[0-9]+[.,][0-9]+$`)
	thousands     = regexp.MustCompile(`^[1-9][0-9]{0,2}[.,][0-9]{3}$`)
)

// read notes how the times of a row are written, and replaces each decimal comma
// by a point.
func (p *decimalPoints) read(line int, names, cells []string) {
	if p.times == nil {
		p.seen, p.unclear = map[byte]bool{}, map[byte]*ParseError{}
		for _, name := range names {
			field, _, _ := timeField(name)
			p.times = append(p.times, field != "")
		}
	}
	for i, cell := range cells {
		if !p.times[i] || !strings.ContainsAny(cell, ".,") || !decimalNumber.MatchString(cell) {
			continue
		}
		point := cell[strings.IndexAny(cell, ".,")]
		if !thousands.MatchString(cell) {
			p.seen[point] = true
		} else if p.unclear[point] == nil {
			whole := strings.Replace(cell, string(point), "", 1)
			p.unclear[point] = &ParseError{Line: line, Unclear: true, Msg: fmt.Sprintf("%s: got %s, which may be %s or a decimal number; want %s, or %s0 with a decimal point", names[i], cell, whole, whole, strings.Replace(cell, ",", ".", 1))}
		}
		cells[i] = strings.Replace(cell, ",", ".", 1)
	}
}

// check returns an error for a number like 1.900, unless other numbers show that
// its point separates decimals.
func (p *decimalPoints) check() error {
	for _, point := range []byte(".,") {
		if err := p.unclear[point]; err != nil && (!p.seen[point] || len(p.seen) > 1) {
			return err
		}
	}
	return nil
}

// appendCell appends a cell as JSON. Numbers like 1.10 or 1e5 may be versions or
// identifiers, so they are read as texts.
func appendCell(b []byte, cell string) []byte {
	start := len(b)
	b = append(b, cell...)
	digits := bytes.TrimPrefix(b[start:], []byte("-"))
	switch {
	case cell == "0", cell == "null", cell == "true", cell == "false":
		return b
	case len(digits) > 0 && digits[0] != '0' && skipDigits(digits, 0) == len(digits):
		return b
	case strings.IndexByte(`[{"`, cell[0]) >= 0 && !strings.Contains(cell, "\n") && json.Valid(b[start:]):
		return appendCompact(b[:start], []byte(cell))
	}
	return appendString(b[:start], cell)
}
