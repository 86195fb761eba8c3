package history

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/capstan-dev/capstan/internal/memory"
)

const (
	// A gzip may unpack to maxUnpacked bytes, or to maxRatio times its size if that is more.
	// Real histories have ratios of 5 to 30.
	maxUnpacked = 512 << 20
	maxRatio    = 100
	// maxCopy limits the temporary file of an input that may never end.
	maxCopy = 16 << 30

	gzipMark = "\x1f\x8b"
)

// prepare returns a file that can be read several times, and from any position.
func prepare(ctx context.Context, name string, f *os.File) (*File, error) {
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && isPlain(f) {
		return &File{Name: name, file: f, size: info.Size()}, nil
	}
	defer f.Close()
	copied, err := os.CreateTemp("", "capstan-history-")
	if err != nil {
		return nil, fmt.Errorf("copy %s: %w", name, err)
	}
	if err := os.Remove(copied.Name()); err != nil { // the content can still be read until the file is closed
		return nil, errors.Join(fmt.Errorf("copy %s: %w", name, err), copied.Close())
	}
	out := &File{Name: name, file: copied}
	limits := copyLimits{unpacked: maxUnpacked, total: maxCopy}
	if free := memory.Available(); free > 0 {
		limits.total = min(maxCopy, 2*free)
	}
	// Nothing interrupts a read of a pipe, so the caller does not wait for it. The copying
	// ends with its next write, because the file is closed.
	done := make(chan error, 1)
	go func() { done <- out.fill(f, limits) }()
	select {
	case err = <-done:
	case <-ctx.Done():
		err = fmt.Errorf("read %s: %w", name, context.Cause(ctx))
	}
	if err != nil {
		return nil, errors.Join(err, copied.Close())
	}
	return out, nil
}

// isPlain reports whether a file begins with neither the mark of gzip nor a byte order mark.
func isPlain(f *os.File) bool {
	start := make([]byte, len(byteOrderMark))
	if _, err := f.ReadAt(start, 0); err != nil && err != io.EOF {
		return false
	}
	for _, mark := range []string{gzipMark, byteOrderMark, "\xff\xfe", "\xfe\xff"} {
		if bytes.HasPrefix(start, []byte(mark)) {
			return false
		}
	}
	return true
}

// copyLimits has the sizes that the constants above describe.
type copyLimits struct{ unpacked, total int64 }

// fill copies a source into the empty file, unpacked and as UTF-8.
func (f *File) fill(source io.Reader, limits copyLimits) error {
	counted := &countingReader{r: source}
	in := bufio.NewReaderSize(counted, bufferSize)
	start, err := in.Peek(len(gzipMark))
	if err != nil && err != io.EOF {
		return fmt.Errorf("read %s: %w", f.Name, err)
	}
	var content io.Reader = in
	packed := string(start) == gzipMark
	if packed {
		content, err = gzip.NewReader(in)
		if err != nil {
			return fmt.Errorf("unpack %s: %w", f.Name, err)
		}
	}
	content = transform.NewReader(content, unicode.BOMOverride(transform.Nop))
	for buffer := make([]byte, bufferSize); ; {
		n, readErr := fillBuffer(buffer, content)
		if _, err := f.file.Write(buffer[:n]); err != nil {
			return fmt.Errorf("copy %s: %w", f.Name, err)
		}
		f.size += int64(n)
		switch {
		case readErr == io.EOF:
			return nil
		case readErr != nil && packed:
			f.Cut = fmt.Errorf("unpack %s: %w", f.Name, readErr)
			return nil
		case readErr != nil:
			return fmt.Errorf("copy %s: %w", f.Name, readErr)
		case f.size == bufferSize && detectFormat(buffer) == UnknownFormat:
			return nil // Read refuses it by this part
		case f.size > max(limits.unpacked, maxRatio*counted.n):
			return f.refuse("it unpacks to more than %d MiB and %d times its size", limits.unpacked>>20, maxRatio)
		case f.size > limits.total:
			return f.refuse("it has more than %d MiB", limits.total>>20)
		}
	}
}

func (f *File) refuse(format string, args ...any) error {
	msg := "the history is too large: " + fmt.Sprintf(format, args...) + "; if that is right, save it as a plain file first"
	return &ParseError{File: f.Name, Unclear: true, Msg: msg}
}

// fillBuffer is like io.ReadFull, but passes on the reader's own error.
func fillBuffer(b []byte, r io.Reader) (n int, err error) {
	for more := 0; n < len(b) && err == nil; n += more {
		more, err = r.Read(b[n:])
	}
	return n, err
}

type countingReader struct {
	r io.Reader
	n int64
}

func (c *countingReader) Read(b []byte) (int, error) {
	n, err := c.r.Read(b)
	c.n += int64(n)
	return n, err
}
