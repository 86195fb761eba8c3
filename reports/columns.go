package reports

import (
	"bufio"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"html/template"
	"io"
	"slices"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/capstan-dev/capstan/history"
)

// column contains one property of all operations, for example their start
// times. The column is compressed, and stored in an element of the page that
// the browser does not execute. The page's script unpacks the column. Because
// of the compression, a million operations fit into a page.
type column struct {
	Name string
	Text pieces // base64 of gzip
}

// pieces is a long text that never has to be copied as a whole.
type pieces []template.HTML

func (p *pieces) Write(b []byte) (int, error) {
	*p = append(*p, template.HTML(b))
	return len(b), nil
}

// names is a table that assigns a number to each text, in the order
// in which the texts first appear.
type names struct {
	all   []string
	known map[string]int
}

func (n *names) number(name string) uint64 {
	i, ok := n.known[name]
	if !ok {
		if n.known == nil {
			n.known = map[string]int{}
		}
		i = len(n.all)
		n.known[name] = i
		n.all = append(n.all, showControls(name))
	}
	return uint64(i)
}

// The column "state" has one number for each operation. The bits of this number
// show the outcome, whether the client got an answer, whether the system
// supports the operation, and the dataFinding.
const (
	stateAnswered   = 1 << 2
	stateNotOffered = 1 << 3
	stateFinding    = 4 // position of the dataFinding, in bits
)

// dataFinding is what the measurements found about the data of an operation,
// for example that its write was lost later.
type dataFinding uint8

const (
	noFinding dataFinding = iota
	unseenWrite
	staleRead
	lostWrite
)

// dataFindings returns the dataFinding of each operation.
func dataFindings(r Results, ops *operationList) []dataFinding {
	events := [...]history.Indexes{staleRead: staleReads(r), lostWrite: nil}
	if r.Durability != nil {
		events[unseenWrite], events[lostWrite] = r.Durability.Unseen, r.Durability.Lost
	}
	of := make([]dataFinding, len(ops.pairs))
	for i, o := range ops.all {
		for f := range events {
			if _, found := slices.BinarySearch(events[f], o.Number()); found {
				of[i] = dataFinding(f)
			}
		}
	}
	return of
}

// staleReads returns the invocations of all reads that were certainly stale.
func staleReads(r Results) history.Indexes {
	if r.Staleness != nil {
		return r.Staleness.Stale
	}
	for _, c := range r.Checks {
		var figures struct {
			StaleReads history.Indexes `json:"stale_reads"` // of the check of sets
		}
		if json.Unmarshal(c.Data, &figures) == nil && len(figures.StaleReads) > 0 {
			return figures.StaleReads
		}
	}
	return nil
}

// packed contains all operations as columns. In the columns, numbers
// stand for the names of operations and nodes.
type packed struct {
	count     int
	columns   []column
	fs, nodes []string
}

func packOperations(ops *operationList, of []dataFinding) packed {
	var f, node names
	var numbers []*packer
	for _, name := range []string{"start", "wait", "took", "event", "process", "node", "f", "state"} {
		numbers = append(numbers, newPacker(name, gzip.HuffmanOnly)) // they have few repetitions
	}
	words, errors := newPacker("words", goodForText), newPacker("error", goodForText)
	at := map[int]uint64{} // the last node of each process
	last := operation{Call: &history.Event{}}
	var line []byte
	for i, o := range ops.all {
		e := o.firstEvent()
		for c, n := range [...]uint64{
			microsBetween(last.Start, o.Start),
			encodeSigned(o.waitingTime(), last.waitingTime()),
			microsBetween(o.Start, o.gaveUp()),
			uint64(max(e.Index-last.Number(), 0)),
			uint64(e.Process),
			encodeChange(at, e.Process, node.number(e.Node)),
			f.number(e.F),
			o.state(of[i]),
		} {
			numbers[c].addNumber(n)
		}
		line = o.appendWords(line[:0])
		words.addLine(line)
		line = append(line[:0], o.Err()...)
		errors.addLine(line)
		last = *o
	}
	all := packed{count: len(ops.pairs), fs: f.all, nodes: node.all}
	for _, p := range append(numbers, words, errors) {
		all.columns = append(all.columns, p.finish())
	}
	return all
}

func micros(t time.Duration) uint64 { return uint64(max(t, 0) / time.Microsecond) }

// microsBetween returns the time between two moments in microseconds. Each
// moment is rounded before the subtraction, so that sums have no rounding
// error.
func microsBetween(a, b time.Duration) uint64 { return max(micros(b), micros(a)) - micros(a) }

// waitingTime returns how long after its due time an operation started.
func (o *operation) waitingTime() uint64 { return microsBetween(o.firstEvent().Asked(), o.Start) }

// encodeSigned returns the difference a - b as a number that is not negative:
// 0, -1, 1, -2, 2 become 0, 1, 2, 3, 4.
func encodeSigned(a, b uint64) uint64 {
	if a >= b {
		return 2 * (a - b)
	}
	return 2*(b-a) - 1
}

// encodeChange returns 0 if a process is still at the same place (its node),
// and otherwise the number of the new place plus one.
func encodeChange(at map[int]uint64, process int, place uint64) uint64 {
	if last, known := at[process]; known && last == place {
		return 0
	}
	at[process] = place
	return place + 1
}

// gaveUp returns the time at which the client stopped waiting.
func (o *operation) gaveUp() time.Duration {
	if o.Done != nil {
		return max(o.Done.Time, o.Start)
	}
	return max(o.End, o.Start)
}

func (o *operation) state(f dataFinding) uint64 {
	s := uint64(o.Outcome()) | uint64(f)<<stateFinding
	if o.Done != nil && o.Done.Answered() {
		s |= stateAnswered
	}
	if o.Call == nil || o.Done != nil && o.Done.NotOffered() {
		s |= stateNotOffered
	}
	return s
}

// goodForText is the gzip level for texts. With a higher gzip level, the
// compressed texts are hardly smaller, and take three times as long.
const goodForText = 6

// packer compresses a column while it is written. All its writers end in memory, so
// they return no errors.
type packer struct {
	*bufio.Writer
	name    string
	zip     *gzip.Writer
	encoder io.Closer
	text    pieces
}

func newPacker(name string, level int) *packer {
	p := &packer{name: name}
	encoder := base64.NewEncoder(base64.StdEncoding, &p.text)
	p.zip, _ = gzip.NewWriterLevel(encoder, level)
	p.Writer, p.encoder = bufio.NewWriter(p.zip), encoder
	return p
}

// addNumber needs only one byte for a small number.
func (p *packer) addNumber(n uint64) { p.Write(binary.AppendUvarint(p.AvailableBuffer(), n)) }

// addLine shortens a text, and writes it as one line. It may change the text.
func (p *packer) addLine(text []byte) {
	if len(text) > maxShown {
		text = []byte(cutText(string(text), maxShown))
	}
	for i, c := range text {
		if c == '\n' {
			text[i] = ' '
		}
	}
	p.Write(text)
	p.WriteByte('\n')
}

func (p *packer) finish() column {
	p.Flush()
	p.zip.Close()
	p.encoder.Close()
	return column{p.name, p.text}
}
