package etcd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/capstan-dev/capstan/internal/watchstream"
	"github.com/capstan-dev/capstan/targets"
)

var _ watchstream.Store = (*Conn)(nil)

const (
	streamPrefix = "watched/"
	// A connection keeps this many responses until its process asks for them.
	streamBuffer = 128
	// For slow watchers, values are padded, and gRPC's window does not grow. So a rest of
	// a second is enough to fill the buffers of the server.
	slowPadding, slowWindow = 1024, 1 << 16
)

// WriteKeys implements watchstream.Store.
func (c *Conn) WriteKeys(ctx context.Context, w watchstream.Write) (watchstream.Write, error) {
	value := strconv.Itoa(w.ID)
	if c.s.slow {
		value += strings.Repeat(" ", slowPadding)
	}
	var ops []clientv3.Op
	for _, key := range w.Delete {
		ops = append(ops, clientv3.OpDelete(streamPrefix+strconv.Itoa(key)))
	}
	for _, key := range w.Put {
		ops = append(ops, clientv3.OpPut(streamPrefix+strconv.Itoa(key), value))
	}
	if len(ops) == 1 && ops[0].IsPut() {
		resp, err := c.request(ctx, ops[0])
		if err == nil {
			w.Revision = resp.Put().Header.Revision
		}
		return w, err
	}
	resp, err := c.executeTxn(ctx, nil, ops, nil)
	if err != nil {
		return w, err
	}
	w.Revision = resp.Header.Revision
	for i, key := range w.Delete {
		if resp.Responses[i].GetResponseDeleteRange().GetDeleted() > 0 {
			w.Deleted = append(w.Deleted, key)
		}
	}
	return w, nil
}

// Compact implements watchstream.Store.
func (c *Conn) Compact(ctx context.Context, revision int64) error {
	if c.Closed() {
		return targets.ErrClosed
	}
	_, err := c.s.kv.Compact(ctx, revision)
	return classifyError(err)
}

// stream is an open watch. It does not use the watcher of etcd's library, which would silently
// open another stream if this one breaks, and hide events that it has already seen.
type stream struct {
	watch     pb.Watch_WatchClient
	close     context.CancelFunc
	responses chan *pb.WatchResponse
	err       error // why responses was closed
	after     int64
}

// WatchKeys implements watchstream.Store.
func (c *Conn) WatchKeys(ctx context.Context, w watchstream.Watch) (watchstream.Watch, error) {
	if c.Closed() {
		return w, targets.ErrClosed
	}
	if c.stream != nil && c.stream.after != w.After {
		c.closeStream()
	}
	err := c.s.Until(ctx, func(ctx context.Context) (err error) {
		if c.stream == nil {
			w.Opened = true
			if err := c.openStream(ctx, w.After); err != nil {
				return err
			}
		}
		if w.Progress { // if the stream has ended, its responses say why
			_ = c.stream.watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
		}
		w.Responses, err = c.takeResponses()
		return err
	})
	if err == nil && len(w.Responses) == 0 { // a frozen member is silent too, but has not answered
		_, err = c.request(ctx, clientv3.OpGet(streamPrefix, clientv3.WithSerializable()))
	}
	if err != nil {
		c.closeStream()
		return w, classifyError(fmt.Errorf("watch: %w", err))
	}
	return w, nil
}

func (c *Conn) openStream(ctx context.Context, after int64) error {
	ctx, cancel := context.WithCancel(ctx)
	s := &stream{close: cancel, responses: make(chan *pb.WatchResponse, streamBuffer), after: after}
	c.stream = s
	var err error
	s.watch, err = c.s.watch.Watch(ctx)
	if err != nil {
		return err
	}
	go s.receive()
	prefix := c.s.prefix + streamPrefix
	return s.watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix)), StartRevision: after + 1, ProgressNotify: c.notices,
	}}})
}

// receive ends with the stream, which also ends with the connection.
func (s *stream) receive() {
	defer close(s.responses)
	for s.err == nil {
		var r *pb.WatchResponse
		r, s.err = s.watch.Recv()
		if s.err != nil || r.Created && !r.Canceled {
			continue
		}
		select {
		case s.responses <- r:
		case <-s.watch.Context().Done():
			s.err = errors.New("the stream has ended")
		}
	}
}

func (c *Conn) closeStream() {
	if c.stream != nil {
		c.stream.close()
		c.stream = nil
	}
}

// takeResponses waits up to watchFor for a response, and returns it with those that have come since.
func (c *Conn) takeResponses() (all []watchstream.Response, err error) {
	s, timeout := c.stream, time.After(watchFor)
	for len(all) == 0 || len(s.responses) > 0 && len(all) < 4*streamBuffer {
		select {
		case <-timeout:
			return all, nil
		case r, open := <-s.responses:
			if !open {
				return nil, s.err
			}
			response, err := c.translate(r)
			if err != nil {
				return nil, err
			}
			all, s.after = append(all, response), response.Advance(s.after)
			if response.Compacted > 0 {
				c.closeStream()
				return all, nil
			}
		}
	}
	return all, nil
}

func (c *Conn) translate(r *pb.WatchResponse) (out watchstream.Response, err error) {
	switch {
	case r.CompactRevision > 0:
		out.Compacted = r.CompactRevision
	case r.Canceled:
		return out, errors.New("the member has canceled it: " + r.CancelReason)
	case len(r.Events) == 0:
		out.Progress = r.GetHeader().GetRevision()
	}
	for _, e := range r.Events {
		event := watchstream.Event{Revision: e.GetKv().GetModRevision()}
		event.Key, err = strconv.Atoi(strings.TrimPrefix(string(e.GetKv().GetKey()), c.s.prefix+streamPrefix))
		if err == nil && e.Type != mvccpb.Event_DELETE {
			event.Value, err = strconv.Atoi(strings.TrimSpace(string(e.Kv.Value)))
		}
		if err != nil {
			return out, fmt.Errorf("read an event: %w", err)
		}
		out.Events = append(out.Events, event)
	}
	return out, nil
}
