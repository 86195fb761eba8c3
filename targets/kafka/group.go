package kafka

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/capstan-dev/capstan/workloads/log"
)

// member is the client's part in the group, by the protocol of Kafka 4 or by the classic one.
type member struct {
	id         string
	epoch      int32 // 0 before it has joined
	partitions []int32
	done       []kmsg.OffsetCommitRequestTopicPartition // the offsets to commit
}

// Subscribe implements log.Group. It leaves the group, and the next Consume joins it.
func (c *conn) Subscribe(ctx context.Context) error {
	if c.member.epoch == 0 {
		return nil
	}
	defer func() { c.member = member{} }()
	c.member.epoch = -1
	return c.heartbeat(ctx)
}

// heartbeat tells the coordinator which partitions the member has, and learns which it gets.
func (c *conn) heartbeat(ctx context.Context) error {
	modern, err := c.coordinatorTakes(ctx, ofGroup, kmsg.ConsumerGroupHeartbeat, 1)
	if err != nil {
		return err
	}
	if !modern {
		return c.classicHeartbeat(ctx)
	}
	m := &c.member
	m.id = cmp.Or(m.id, rand.Text())
	req := &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: c.topic, MemberID: m.id, MemberEpoch: m.epoch, RebalanceTimeoutMillis: 3000,
		SubscribedTopicNames: []string{c.topic}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}
	if len(m.partitions) > 0 {
		req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: c.topicID, Partitions: m.partitions})
	}
	r, err := askCoordinator(ctx, c, ofGroup, req, func(r *kmsg.ConsumerGroupHeartbeatResponse) int16 { return r.ErrorCode })
	if err != nil {
		*m = member{id: m.id}
		return fmt.Errorf("send heartbeat: %w", err)
	}
	m.epoch = r.MemberEpoch
	if r.Assignment != nil {
		m.partitions = nil
		for _, t := range r.Assignment.Topics {
			m.partitions = t.Partitions
		}
	}
	return nil
}

// Consume implements log.Group. It polls from the offsets that the group has committed.
// After an error, the group has not moved past any message that no call returned.
func (c *conn) Consume(ctx context.Context) ([]log.Message, error) {
	messages, err := c.consume(ctx)
	if err != nil {
		c.member.done = nil
	}
	return messages, c.refusal(err)
}

func (c *conn) consume(ctx context.Context) (all []log.Message, err error) {
	m := &c.member
	if len(m.done) > 0 {
		req := &kmsg.OffsetCommitRequest{Version: 9, Group: c.topic, MemberID: m.id, Generation: m.epoch, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: c.topic, Partitions: m.done}}}
		m.done = nil
		if _, err := askCoordinator(ctx, c, ofGroup, req, func(r *kmsg.OffsetCommitResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode }); err != nil {
			return nil, fmt.Errorf("commit offsets: %w", err)
		}
	}
	if err := c.heartbeat(ctx); err != nil || len(m.partitions) == 0 {
		return nil, err
	}
	offsets, err := c.committed(ctx)
	if err != nil {
		return nil, err
	}
	for _, key := range slices.Sorted(slices.Values(m.partitions)) {
		got, err := c.fetch(ctx, int(key), offsets[key])
		if err != nil && !errors.Is(err, kerr.OffsetOutOfRange) { // the log may have lost its end
			return nil, err
		}
		all = append(all, got...)
		if len(got) > 0 {
			m.done = append(m.done, kmsg.OffsetCommitRequestTopicPartition{Partition: key, Offset: got[len(got)-1].Offset + 1, LeaderEpoch: -1})
		}
	}
	return all, nil
}

// committed returns the offsets from which the group continues.
func (c *conn) committed(ctx context.Context) (offsets [log.Keys]int64, err error) {
	req := &kmsg.OffsetFetchRequest{Version: 7, Group: c.topic}
	r, err := askCoordinator(ctx, c, ofGroup, req, func(r *kmsg.OffsetFetchResponse) int16 { return r.ErrorCode })
	if err != nil {
		return offsets, fmt.Errorf("fetch offsets: %w", err)
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			offsets[p.Partition], err = max(0, p.Offset), errors.Join(err, c.check(p.ErrorCode))
		}
	}
	return offsets, err
}
