package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"io"
	"math"
	"slices"

	"github.com/capstan-dev/capstan/internal/memory"
)

const (
	maxEvents = math.MaxInt32
	// eventBytes is the least memory for one event without its value, including what
	// the checks need for it.
	eventBytes = 180
	// The limits are checked after each checkEvery events. The size of the whole history
	// is estimated as soon as `sample` bytes were read.
	checkEvery = 1 << 12
	sample     = 256 << 10
	bufferSize = 64 << 10
)

// progress knows how much of a file was read, and how much memory its history may use.
type progress struct {
	size   int64 // 0 if unknown
	read   int64
	memory int64 // 0: not determined yet
}

// share returns the part of the file that was read, or 0 if it is too early to tell.
func (p *progress) share() float64 {
	if p.read < sample || p.size < p.read {
		return 0
	}
	return float64(p.read) / float64(p.size)
}

// checkLimits returns an error if the whole history will be too large. So far, there are
// `events` events, whose values have `values` bytes.
func (p *progress) checkLimits(events int, values int64, line int32) error {
	need := float64(events)*eventBytes + float64(values)
	// The first records may be shorter than the others, so the estimate must be far off
	// the limit. Otherwise reading goes on until the limit is reached.
	whole := need
	if share := p.share(); share > 0 {
		whole = need / share
	}
	if p.memory == 0 && whole > 4<<20 {
		p.memory = memory.Available()
	}
	switch limit := float64(p.memory); {
	case events >= maxEvents-checkEvery:
		return &ParseError{Line: int(line), Unclear: true, Msg: "the history is too large: want fewer than 2^31 events; split it by key"}
	case limit > 0 && (need > limit || whole > 2*limit):
		return &ParseError{Line: int(line), Unclear: true, Msg: fmt.Sprintf("the history is too large: it needs about %.0f MiB of memory or more, but only %d MiB are available; use a machine with more memory, or split the history by key", whole/(1<<20), p.memory>>20)}
	}
	return nil
}

// watch returns a reader that checks the limits whenever the parser wants more. A few
// records can fill the memory if they have large values, keys or errors.
func (s *historyBuilder) watch(r io.Reader) io.Reader { return &watchedReader{r: r, builder: s} }

type watchedReader struct {
	r       io.Reader
	builder *historyBuilder
	counted int   // events
	texts   int64 // the bytes of their errors and keys
	keys    int
}

func (w *watchedReader) Read(b []byte) (int, error) {
	s := w.builder
	for ; w.counted < len(s.events); w.counted++ {
		if e := &s.events[w.counted]; len(e.Err)+len(e.Node)+len(e.F) > maxInterned {
			w.texts += int64(len(e.Err) + len(e.Node) + len(e.F))
		}
	}
	for ; w.keys < len(s.keyTexts); w.keys++ {
		w.texts += 2 * int64(len(s.keyTexts[w.keys])) // each key is also copied into a value
	}
	if n := len(s.events); n > 0 {
		if err := s.checkLimits(n, s.values.size+w.texts, s.events[n-1].Line); err != nil {
			return 0, err
		}
	}
	return w.r.Read(b)
}

// makeRoom checks the limits before a record is added. If the list of events is full, it
// allocates the memory for the rest of the file at once.
func (s *historyBuilder) makeRoom(r *record) error {
	n := len(s.events)
	if err := s.checkLimits(n, s.values.size, r.Line); err != nil {
		return err
	}
	if share := s.share(); n == cap(s.events) && share > 0 {
		all := min(float64(n)/share*1.02, maxEvents)
		if s.memory > 0 {
			all = min(all, float64(s.memory/eventBytes))
		}
		s.events = append(memory.Large[Event](0, max(int(all), n+n/16)+checkEvery), s.events...)
		if s.keys != nil {
			s.keys = slices.Grow(s.keys, cap(s.events)-n)
		}
	}
	return nil
}

// valueStore copies values into large chunks of memory. Most short values are equal to a
// recent one, and share its memory.
type valueStore struct {
	chunk  []byte
	size   int64
	recent []json.RawMessage // by hash
	tags   []byte            // more bits of the hash, which save most comparisons
	seed   maphash.Seed
}

const chunkSize, maxShared, recentValues = 64 << 10, 64, 1 << 14

func (s *valueStore) keep(v []byte) json.RawMessage {
	if isNull(v) {
		return jsonNull
	}
	if len(v) > maxShared {
		return s.copyOf(v)
	}
	if s.recent == nil {
		s.recent, s.tags, s.seed = make([]json.RawMessage, recentValues), make([]byte, recentValues), maphash.MakeSeed()
	}
	hash := maphash.Bytes(s.seed, v)
	recent, tag := &s.recent[hash%recentValues], &s.tags[hash%recentValues]
	if *tag != byte(hash>>56) || !bytes.Equal(*recent, v) {
		*recent, *tag = s.copyOf(v), byte(hash>>56)
	}
	return *recent
}

func (s *valueStore) copyOf(v []byte) json.RawMessage {
	s.size += int64(len(v))
	if len(v) > chunkSize/8 {
		return bytes.Clone(v)
	}
	if cap(s.chunk)-len(s.chunk) < len(v) {
		s.chunk = make([]byte, 0, chunkSize)
	}
	start := len(s.chunk)
	s.chunk = append(s.chunk, v...)
	return s.chunk[start:len(s.chunk):len(s.chunk)]
}
