package riak

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/targets"
)

const (
	headerContext = "X-Riak-Vclock"
	plain         = "text/plain"
)

// object is the result of a read. If the key is absent, the object has no
// value. After concurrent writes, the object may have several values
// (siblings).
type object struct {
	values []string
	// context is the causal context, which a write needs to replace these
	// values.
	context string
}

// params returns the quorums as parameters of a request.
func (c *Conn) params(names ...string) string {
	q := url.Values{}
	for _, n := range names {
		q.Set(n, c.levels[n])
	}
	return "?" + q.Encode()
}

func (c *Conn) reads() string  { return c.params(levelR, levelPR) }
func (c *Conn) writes() string { return c.params(levelW, levelPW, levelDW) }

// fetch reads an object with all its siblings. If the node answers
// with an error, the read certainly had no effect.
func (c *Conn) fetch(ctx context.Context, bucket, key string) (object, error) {
	// Without siblings the answer has the value's own content type, which must
	// be accepted too.
	header := http.Header{"Accept": {"multipart/mixed, */*;q=0.5"}}
	a, err := c.request(ctx, http.MethodGet, objectPath(bucket, key)+c.reads(), header, nil)
	if err != nil {
		return object{}, err
	}
	o := object{context: a.header.Get(headerContext)}
	switch a.status {
	case http.StatusNotFound:
		return o, checkAbsent(a)
	case http.StatusOK:
		o.values = []string{string(a.body)}
		return o, nil
	case http.StatusMultipleChoices:
		o.values, err = siblings(a)
		if err != nil {
			return o, targets.NotApplied(err)
		}
		return o, nil
	}
	return o, targets.NotApplied(a.refusal())
}

// checkAbsent returns nil if an answer with status 404 is about the key. A node
// that starts or shuts down has no paths, and also answers 404. So does a node
// that does not know the bucket type.
func checkAbsent(a *answer) error {
	var datatype struct{ Error string }
	_ = json.Unmarshal(a.body, &datatype) // the answer for an object is no JSON
	if datatype.Error == "notfound" || string(bytes.TrimSpace(a.body)) == "not found" {
		return nil
	}
	return targets.NotApplied(a.refusal())
}

// siblings returns the values of an answer with several parts,
// without tombstones.
func siblings(a *answer) ([]string, error) {
	_, params, err := mime.ParseMediaType(a.header.Get("Content-Type"))
	if err != nil {
		return nil, fmt.Errorf("read siblings: %w", err)
	}
	var values []string
	for parts := multipart.NewReader(bytes.NewReader(a.body), params["boundary"]); ; {
		part, err := parts.NextRawPart()
		if errors.Is(err, io.EOF) {
			return values, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read siblings: %w", err)
		}
		value, err := io.ReadAll(part)
		if err != nil {
			return nil, fmt.Errorf("read sibling: %w", err)
		}
		if part.Header.Get("X-Riak-Deleted") == "" {
			values = append(values, string(value))
		}
	}
}

// store writes an object. The new value replaces the values that the causal
// context covers.
func (c *Conn) store(ctx context.Context, bucket, key, value, causal string) error {
	header := http.Header{"Content-Type": {plain}}
	if causal != "" {
		header.Set(headerContext, causal)
	}
	a, err := c.request(ctx, http.MethodPut, objectPath(bucket, key)+c.writes(), header, strings.NewReader(value))
	if err != nil {
		return err
	}
	err = a.writeError()
	if errors.Is(err, errBetween) && c.damaged.Load() {
		return errDamaged
	}
	return err
}

// modifyObject reads an object, calls the function `modify` with it, and writes
// the new value back. If the read fails, modifyObject certainly had no effect.
func (c *Conn) modifyObject(ctx context.Context, bucket, key string, modify func(object) (string, error)) error {
	return retryRefused(ctx, func() error {
		o, err := c.fetch(ctx, bucket, key)
		if err != nil {
			return targets.NotApplied(err)
		}
		value, err := modify(o)
		if err != nil {
			return targets.NotApplied(err)
		}
		return c.store(ctx, bucket, key, value, o.context)
	})
}

// retryRefused repeats an attempt that consensus refused because of a
// concurrent write. A refused attempt certainly had no effect. Shortly before
// the deadline, retryRefused does not start another attempt, because the
// outcome of that attempt could be unknown.
func retryRefused(ctx context.Context, attempt func() error) error {
	for {
		began := time.Now()
		err := attempt()
		end, limited := ctx.Deadline()
		if !errors.Is(err, errBetween) || limited && time.Until(end) < 2*time.Since(began) {
			return err
		}
	}
}

// These are the bucket types: one for objects, and one for each data type.
const (
	typeObjects  = "capstan"
	typeSets     = "capstan-set"
	typeCounters = "capstan-counter"
	typeMaps     = "capstan-map"
)

func objectPath(bucket, key string) string {
	return "/types/" + typeObjects + "/buckets/" + bucket + "/keys/" + key
}
