package history

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/capstan-dev/capstan/internal/humanize"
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
// of the header. If readTable adds to texts, it returns errReadAgain.
func (s *historyBuilder) readTable(r io.Reader, ignore ignoredFields, texts *tableTexts) error {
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
	in := newTableReader(&boundedRows{r: buffered, separator: byte(header.separator), line: header.line + 1}, header.separator)
	in.ReuseRecord = true
	d := s.decoder(ignore)
	var names []string
	rows := rowReader{
		keys:   cellReader{texts: &texts.keys, separator: header.separator},
		values: cellReader{texts: &texts.values, separator: header.separator},
	}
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
			return readError(err)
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
			s.addColumns(&rows, d, names)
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
		rows.split(d, cells)
		if name, err := d.decodeMembers(false); err != nil {
			if err := points.check(); err != nil { // probably the reason
				return err
			}
			return &ParseError{Line: line, Msg: humanize.Name(name) + ": " + err.Error()}
		}
		if err := cmp.Or(rows.keys.checkRow(&d.record), rows.values.checkRow(&d.record)); err != nil {
			return err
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

// maxCells is the number of cells that a row may have. The CSV reader needs 40 bytes for each.
const maxCells = bufferSize

// boundedRows passes a table on until a row is too long or has too many cells.
type boundedRows struct {
	r         io.Reader
	separator byte
	line      int // where the current row begins
	quoted    bool

	size, cells, breaks int // of the current row
}

func (t *boundedRows) Read(b []byte) (int, error) {
	switch {
	case t.size > MaxLine:
		return 0, &ParseError{Line: t.line, Col: 1, Msg: tooLong + "; perhaps a quote is missing"}
	case t.cells > maxCells:
		msg := fmt.Sprintf("the row has more than %d cells, want one event or call in each row", maxCells)
		return 0, &ParseError{Line: t.line, Col: 1, Msg: msg}
	}
	n, err := t.r.Read(b[:min(len(b), bufferSize, MaxLine+1-t.size)])
	for rest, quote := b[:n], true; quote; {
		var part []byte
		part, rest, quote = bytes.Cut(rest, []byte(`"`))
		t.count(part)
		if quote {
			t.size, t.quoted = t.size+1, !t.quoted
		}
	}
	return n, err
}

// count takes note of a text without quotes.
func (t *boundedRows) count(part []byte) {
	breaks := bytes.Count(part, []byte("\n"))
	t.breaks += breaks
	if !t.quoted {
		if breaks > 0 {
			part = part[bytes.LastIndexByte(part, '\n')+1:]
			t.line, t.size, t.cells, t.breaks = t.line+t.breaks, 0, 0, 0
		}
		t.cells += bytes.Count(part, []byte{t.separator})
	}
	t.size += len(part)
}

// unnamed matches the name that pandas gives to a column without one, like the index of a
// table that it has saved before.
var unnamed = regexp.MustCompile(`^Unnamed: [0-9.]+$`)

// addColumns tells a rowReader what the names of the header mean.
func (s *historyBuilder) addColumns(rows *rowReader, d *decoder, names []string) {
	for _, name := range names {
		if unnamed.MatchString(name) && !d.ignore.has(name) {
			name = ""
		}
		field := ""
		if s.first == nil {
			field = s.names.find(name)
		}
		rows.columns = append(rows.columns, d.columnNamed(bytes.ToValidUTF8([]byte(name), []byte("\uFFFD"))))
		rows.fields = append(rows.fields, field)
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
