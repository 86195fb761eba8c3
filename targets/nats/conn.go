package nats

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/natsclient"
	"github.com/capstan-dev/capstan/targets/internal/singleconn"
	"github.com/capstan-dev/capstan/workloads/log"
	"github.com/capstan-dev/capstan/workloads/queue"
)

const (
	// ackWait is the time after which an element without acknowledgement comes out again.
	ackWait = 2 * time.Second
	// batch is the largest number of messages of a poll.
	batch = 1000
	// askSingly is how long a poll goes on to ask a server that returns one message at a time.
	askSingly = 50 * time.Millisecond
)

// conn is one connection to one server.
type conn struct {
	*natsclient.Conn
	streams
	tested *atomic.Pointer[string] // see system
	js     jetstream.JetStream
	held   string // the subject that acknowledges the last dequeued element
}

var _ interface {
	log.Store
	queue.Store
} = (*conn)(nil)

func (s *system) connect(ctx context.Context, node string, user *url.Userinfo) (*conn, error) {
	raw, err := s.Dial(ctx, node, port)
	if err != nil {
		return nil, err
	}
	c := &conn{streams: s.streams, tested: &s.tested}
	c.Conn, err = natsclient.Open(ctx, raw, &url.URL{Host: node, User: user}, nil)
	if err != nil {
		return nil, err
	}
	c.js, err = jetstream.New(c.Conn.Conn)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Open implements targets.System.
func (s *system) Open(ctx context.Context, node string, _ int) (io.Closer, error) {
	c, err := s.connect(ctx, node, nil)
	if err != nil {
		return nil, targets.NotApplied(fmt.Errorf("connect to %s: %w", node, err))
	}
	return c, nil
}

// call makes one call of the library. A request for which the server knows no
// receiver had no effect.
func (c *conn) call(ctx context.Context, f func() error) error {
	if c.Closed() {
		return targets.ErrClosed
	}
	err := singleconn.Until(ctx, func() { _ = c.Close() }, func(context.Context) error { return f() })
	if errors.Is(err, nats.ErrNoResponders) || errors.Is(err, jetstream.ErrNoStreamResponse) {
		return targets.NotApplied(err)
	}
	return err
}

func subject(stream string, key int) string { return stream + "." + strconv.Itoa(key) }

func (c *conn) publish(ctx context.Context, subject string, value int) (sequence int64, err error) {
	err = c.call(ctx, func() error {
		ack, err := c.js.Publish(ctx, subject, []byte(strconv.Itoa(value)), jetstream.WithRetryAttempts(0))
		if err == nil {
			sequence = int64(ack.Sequence)
		}
		return err
	})
	return sequence, err
}

// request sends a request, and passes its answers to `more` until it returns false. The
// library's own fetch would report a lost answer as an empty one.
func (c *conn) request(ctx context.Context, subject, body string, more func(*nats.Msg) (bool, error)) error {
	return c.call(ctx, func() error {
		answers, err := c.SubscribeSync(nats.NewInbox())
		if err != nil {
			return err
		}
		err = c.PublishRequest(subject, answers.Subject, []byte(body))
		for again := true; again && err == nil; {
			var m *nats.Msg
			m, err = answers.NextMsgWithContext(ctx)
			if err == nil {
				again, err = more(m)
			}
		}
		if ctx.Err() == nil {
			_ = answers.Unsubscribe() // it fails only on a closed connection
		}
		return err
	})
}

// valueOf returns the value of a message. `ok` is false if the answer says that there
// are no more messages.
func valueOf(m *nats.Msg) (value int, ok bool, err error) {
	switch status := m.Header.Get("Status"); status {
	case "":
		value, err = strconv.Atoi(string(m.Data))
		return value, err == nil, err
	case "204", "404", "408":
		return 0, false, nil
	default:
		return 0, false, fmt.Errorf("status %s: %s", status, m.Header.Get("Description"))
	}
}

// Send implements log.Store. An offset is the number of a message in the stream.
func (c *conn) Send(ctx context.Context, key, value int) (int64, error) {
	c.tested.CompareAndSwap(nil, &c.log)
	return c.publish(ctx, subject(c.log, key), value)
}

// Poll implements log.Store. Any replica may answer.
func (c *conn) Poll(ctx context.Context, key int, from int64) (messages []log.Message, err error) {
	for began := time.Now(); ; {
		next, single, err := c.get(ctx, key, from)
		messages = append(messages, next...)
		if err != nil || !single || len(messages) >= batch || time.Since(began) > askSingly {
			return messages, err
		}
		from = next[0].Offset + 1
	}
}

// get asks for a batch of messages. They travel one by one and may get lost, so each names the one
// before it. A release without batches sends only the first, and then `single` is true.
func (c *conn) get(ctx context.Context, key int, from int64) (messages []log.Message, single bool, err error) {
	body := fmt.Sprintf(`{"seq":%d,"next_by_subj":%q,"batch":%d}`, max(1, from), subject(c.log, key), batch)
	previous := "0"
	err = c.request(ctx, "$JS.API.DIRECT.GET."+c.log, body, func(m *nats.Msg) (bool, error) {
		value, ok, err := valueOf(m)
		named := m.Header.Get(nats.JSLastSequence)
		single = ok && named == ""
		if !ok || !single && named != previous {
			return false, err
		}
		previous = m.Header.Get(nats.JSSequence)
		offset, err := strconv.ParseInt(previous, 10, 64)
		messages = append(messages, log.Message{Key: key, Value: value, Offset: offset})
		return !single, err
	})
	return messages, single, err
}

// Enqueue implements queue.Store.
func (c *conn) Enqueue(ctx context.Context, key, element int) error {
	c.tested.CompareAndSwap(nil, &c.queue)
	_, err := c.publish(ctx, subject(c.queue, key), element)
	return err
}

// Dequeue implements queue.Store.
func (c *conn) Dequeue(ctx context.Context, key int) (element int, ok bool, err error) {
	err = c.request(ctx, "$JS.API.CONSUMER.MSG.NEXT."+subject(c.queue, key), `{"batch":1,"no_wait":true}`, func(m *nats.Msg) (_ bool, err error) {
		element, ok, err = valueOf(m)
		c.held = m.Reply
		return false, err
	})
	return element, ok, err
}

// Acknowledge implements queue.Store. It waits until the server confirms.
func (c *conn) Acknowledge(ctx context.Context, _, _ int) error {
	if c.held == "" {
		return targets.NotApplied(errors.New("the connection holds no element"))
	}
	return c.request(ctx, c.held, "+ACK", func(*nats.Msg) (bool, error) { return false, nil })
}

// Empty implements queue.Store. The consumer alone does not know about messages that
// its replica of the stream still lacks, so Empty also asks the leader of the stream.
func (c *conn) Empty(ctx context.Context, key int) (bool, error) {
	stream, err := c.streamInfo(ctx, c.queue, allCurrent)
	if err != nil || stream.State.Subjects[subject(c.queue, key)] == 0 {
		return err == nil, err
	}
	consumer, err := c.consumerInfo(ctx, key, hasLeader)
	return err == nil && consumer.NumAckPending == 0 && consumer.Delivered.Stream >= stream.State.LastSeq, err
}

func (c *conn) streamInfo(ctx context.Context, name string, want func(*jetstream.ClusterInfo) error) (info *jetstream.StreamInfo, err error) {
	stream, err := c.js.Stream(ctx, name)
	if err == nil {
		info, err = stream.Info(ctx, jetstream.WithSubjectFilter(name+".*"))
	}
	if err == nil {
		err = want(info.Cluster)
	}
	if err != nil {
		return nil, targets.NotApplied(fmt.Errorf("ask about stream %s: %w", name, err))
	}
	return info, nil
}

func (c *conn) consumerInfo(ctx context.Context, key int, want func(*jetstream.ClusterInfo) error) (*jetstream.ConsumerInfo, error) {
	consumer, err := c.js.Consumer(ctx, c.queue, strconv.Itoa(key))
	if err == nil {
		err = want(consumer.CachedInfo().Cluster)
	}
	if err != nil {
		return nil, targets.NotApplied(fmt.Errorf("ask about consumer %d: %w", key, err))
	}
	return consumer.CachedInfo(), nil
}
