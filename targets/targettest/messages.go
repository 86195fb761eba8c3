package targettest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads/log"
	"github.com/capstan-dev/capstan/workloads/queue"
)

// pause waits a moment before the next attempt.
func pause(ctx context.Context, what string) error {
	select {
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", what, ctx.Err())
	case <-time.After(settle / 10):
		return nil
	}
}

// pollUntil polls a log from its beginning up to a value.
func pollUntil(ctx context.Context, l log.Store, key, last int) (all []log.Message, err error) {
	for from := int64(0); err == nil; {
		var got []log.Message
		got, err = l.Poll(ctx, key, from)
		for _, m := range got {
			all, from = append(all, m), m.Offset+1
			if m.Value == last {
				return all, nil
			}
		}
		if err == nil && len(got) == 0 {
			err = pause(ctx, fmt.Sprintf("poll key %d up to the acknowledged message %d", key, last))
		}
	}
	return all, err
}

func valuesOf(messages []log.Message) (values []int) {
	for _, m := range messages {
		values = append(values, m.Value)
	}
	return values
}

// sendProbe reads the log up to a further message, because a poll need not return
// the latest messages.
func (s *suite) sendProbe() probe {
	return probe{name: "log send", do: func(ctx context.Context, c io.Closer, x int) error {
		_, err := storeOf[log.Store](c).Send(ctx, 0, x)
		return err
	}, count: func(ctx context.Context, c io.Closer, x int) (int, error) {
		l, last := storeOf[log.Store](c), s.newNumber()
		if _, err := l.Send(ctx, 0, last); err != nil {
			return 0, err
		}
		all, err := pollUntil(ctx, l, 0, last)
		return occurrences(valuesOf(all), x), err
	}}
}

// isEmpty asks until the store answers. A store may refuse while a replica lags,
// because it must prove that the queue is empty.
func isEmpty(ctx context.Context, q queue.Store, key int) (bool, error) {
	for {
		empty, err := q.Empty(ctx, key)
		if !isRetriable(err) || pause(ctx, "ask again") != nil {
			return empty, err
		}
	}
}

// drain dequeues and acknowledges until the queue is empty.
func drain(ctx context.Context, q queue.Store, key int) (all []int, err error) {
	for empty := false; !empty && err == nil; {
		var element int
		var ok bool
		element, ok, err = q.Dequeue(ctx, key)
		if err == nil && ok {
			all, err = append(all, element), q.Acknowledge(ctx, key, element)
		} else if err == nil {
			empty, err = isEmpty(ctx, q, key)
			if err == nil && !empty {
				err = pause(ctx, "wait until the queue is empty")
			}
		}
	}
	return all, err
}

func enqueueProbe() probe {
	var out []int
	return probe{name: "enqueue", do: func(ctx context.Context, c io.Closer, x int) error {
		return storeOf[queue.Store](c).Enqueue(ctx, 0, x)
	}, count: func(ctx context.Context, c io.Closer, x int) (int, error) {
		more, err := drain(ctx, storeOf[queue.Store](c), 0)
		out = append(out, more...)
		return occurrences(out, x), err
	}}
}

func (s *suite) testLog(t T, ctx context.Context, l log.Store) {
	const key = 1
	var want []log.Message
	send := func() {
		m := log.Message{Key: key, Value: s.newNumber()}
		var err error
		m.Offset, err = l.Send(ctx, key, m.Value)
		Must(t, err)
		want = append(want, m)
	}
	send()
	send()
	if txns, ok := l.(log.Transactions); ok {
		for _, commit := range []bool{false, true} {
			two := []log.Message{{Key: key, Value: s.newNumber()}, {Key: key, Value: s.newNumber()}}
			if err := txns.SendAll(ctx, two, commit); err == nil && commit {
				want = append(want, two...)
			} else if !errors.Is(err, history.ErrNotOffered) {
				Must(t, err)
			}
		}
	}
	send()
	last := want[len(want)-1].Value
	got, err := pollUntil(ctx, l, key, last)
	Must(t, err)
	got = got[max(0, len(got)-len(want)):] // a system of a user may have older messages
	if !slices.EqualFunc(got, want, func(g, w log.Message) bool { return g == w || w.Offset == log.NoOffset && g.Value == w.Value }) {
		t.Fatalf("polled %+v, want %+v", got, want)
	}
	if rest, err := l.Poll(ctx, key, got[1].Offset); err != nil || len(rest) > 0 && rest[0] != got[1] {
		t.Errorf("a poll from offset %d returned %+v, %v; want %+v first", got[1].Offset, rest, err, got[1])
	}
	if g, ok := l.(log.Group); ok {
		testGroup(t, ctx, g, got)
	}
}

// testGroup checks that a new member continues where the group has stopped.
func testGroup(t T, ctx context.Context, g log.Group, want []log.Message) {
	Must(t, g.Subscribe(ctx))
	var got []log.Message
	consume := func() {
		more, err := g.Consume(ctx)
		Must(t, errors.Join(err, pause(ctx, "consume the last message")))
		got = append(got, slices.DeleteFunc(more, func(m log.Message) bool { return !slices.Contains(want, m) })...)
	}
	for len(got) < len(want) {
		consume()
	}
	consume()
	Must(t, g.Subscribe(ctx))
	for range 5 {
		consume()
	}
	if !slices.Equal(got, want) {
		t.Errorf("the group got %+v, want %+v", got, want)
	}
}

// testQueue checks the order, and that a queue keeps an element without acknowledgement.
func (s *suite) testQueue(t T, ctx context.Context, q queue.Store) {
	const key = 1
	want := []int{s.newNumber(), s.newNumber(), s.newNumber()}
	for _, element := range want {
		Must(t, q.Enqueue(ctx, key, element))
	}
	if got, err := drain(ctx, q, key); err != nil || !slices.Equal(got, want) {
		t.Errorf("dequeued %v, %v; want %v", got, err, want)
	}
	Must(t, q.Enqueue(ctx, key, want[0]+1000))
	other := s.openConn(t, s.node)
	for held := false; !held; {
		var err error
		_, held, err = storeOf[queue.Store](other).Dequeue(ctx, key)
		Must(t, errors.Join(err, pause(ctx, "dequeue the element")))
	}
	if empty, err := isEmpty(ctx, q, key); err != nil || empty {
		t.Errorf("while another client holds an element, the queue is empty: %t, %v", empty, err)
	}
	Must(t, other.Close())
	if got, err := drain(ctx, q, key); err != nil || !slices.Equal(got, []int{want[0] + 1000}) {
		t.Errorf("after its consumer has gone, an element without acknowledgement must come out again; got %v, %v", got, err)
	}
}
