package history

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// File is a history file that is open for reading. If the file is packed with
// gzip, its content is unpacked. Text in UTF-16 is converted to UTF-8.
type File struct {
	// Name is the name of the file in errors.
	Name string
	// Cut explains why the end of the file is missing. Cut is nil if the file
	// is complete.
	Cut error
	// Unused lists the fields that Read should ignore, but that no event has.
	Unused []string

	// Rename maps names of operations in the file to the names that they get.
	Rename map[string]string
	// TextNumbers takes each number that is written as a text, like "83", as a number.
	TextNumbers bool

	file   *os.File
	size   int64
	memory int64 // for the history; 0 means all that is available
	texts  tableTexts
}

// Stdin is the path that stands for standard input.
const Stdin = "-"

// OpenFile opens a history file, or the history file of a run directory.
// Content that is packed, or can be read only once, is copied to a temporary file first.
// OpenFile refuses a gzip that unpacks to more than 512 MiB and 100 times its size.
func OpenFile(path string) (*File, error) { return OpenFileContext(context.Background(), path) }

// OpenFileContext is like OpenFile, but gives up unpacking and copying when ctx ends.
func OpenFileContext(ctx context.Context, path string) (*File, error) {
	if path == Stdin {
		return prepare(ctx, "standard input", os.Stdin)
	}
	path, err := historyFile(path)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open history: %w", err)
	}
	return prepare(ctx, path, f)
}

// Close closes the file.
func (f *File) Close() error { return f.file.Close() }

// Size returns the size of the unpacked content.
func (f *File) Size() int64 { return f.size }

// ReadAt reads the unpacked content.
func (f *File) ReadAt(p []byte, off int64) (int, error) { return f.file.ReadAt(p, off) }

// readContent reads the file from its beginning. If f.Cut is set, the reader
// ends with this error.
func (f *File) readContent() io.Reader {
	all := io.NewSectionReader(f.file, 0, f.size)
	if f.Cut == nil {
		return all
	}
	return io.MultiReader(all, brokenReader{f.Cut})
}

// brokenReader is a reader whose first read already returns an error.
type brokenReader struct{ error }

func (b brokenReader) Read([]byte) (int, error) { return 0, b.error }

// Read reads the events, as Open does.
func (f *File) Read(ignore ...string) (*History, Format, error) {
	format, err := f.format()
	if err != nil {
		return &History{}, format, err
	}
	b := f.newBuilder(format, ignore)
	fields := ignoreFields(ignore)
	err = f.readEvents(b, format, fields)
	for errors.Is(err, errReadAgain) {
		b = f.newBuilder(format, ignore)
		err = f.readEvents(b, format, fields)
	}
	h, err := b.build(err)
	f.Unused = fields.unused()
	return h, format, InFile(f.Name, err)
}

func (f *File) newBuilder(format Format, ignore []string) *historyBuilder {
	// The first record shows what the names of the fields mean. If it has a mistake,
	// the second reading reports the mistake.
	first := historyBuilder{first: map[string]json.RawMessage{}, spelling: spelling{f.Rename, f.TextNumbers}}
	_ = f.readEvents(&first, format, ignoreFields(ignore))
	return &historyBuilder{progress: progress{size: f.size, memory: f.memory}, names: newFieldNames(first.first), spelling: first.spelling}
}

// format recognizes the format of the file.
func (f *File) format() (Format, error) {
	start, err := bufio.NewReaderSize(f.readContent(), 64<<10).Peek(64 << 10)
	if err != nil && err != io.EOF && len(start) == 0 {
		return UnknownFormat, err
	}
	format := detectFormat(start)
	if format == UnknownFormat && bytes.HasPrefix(start, []byte("JEPSEN")) {
		return format, &ParseError{File: f.Name, Line: 1, Col: 1, Msg: "this is Jepsen's own store; its history is also in history.edn, in the same folder"}
	}
	if format == UnknownFormat {
		return format, &ParseError{File: f.Name, Line: 1, Col: 1, Msg: fmt.Sprintf("not a history: it begins with %.20q, want JSON lines, a JSON array, CSV with a header, or Jepsen's EDN", start)}
	}
	return format, nil
}

// readEvents passes the events of the file to a builder.
func (f *File) readEvents(b *historyBuilder, format Format, ignore ignoredFields) error {
	in := b.watch(f.readContent())
	switch format {
	case EDN:
		return b.readEDN(in, ignore)
	case CSV:
		return b.readTable(in, ignore, &f.texts)
	case stepLines:
		return b.readSteps(in)
	case JSONArray, jsonValues:
		return b.readValues(in, ignore)
	default:
		return b.readLines(in, ignore)
	}
}
