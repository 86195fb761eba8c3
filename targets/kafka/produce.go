package kafka

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/task"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads/log"
)

// producer is the identity by which brokers recognize repeated messages.
type producer struct {
	known    bool
	id       int64
	epoch    int16
	sequence [log.Keys]int32
}

const (
	// A producer that retries lets the broker wait for replicas only for attemptTime.
	attemptTime, retryAfter = 250 * time.Millisecond, 20 * time.Millisecond
	// Kafka aborts the transaction of a dead client after transactionTime.
	transactionTime = 3 * time.Second
)

func (c *conn) transactional() bool { return c.levels[levelProducer] == "transactional" }

func (c *conn) initProducer(ctx context.Context) (err error) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version, req.TransactionTimeoutMillis = 4, int32(transactionTime.Milliseconds())
	var r *kmsg.InitProducerIDResponse
	switch {
	case c.producer.known:
		return nil
	case c.transactional():
		req.TransactionalID = &c.id
		r, err = askCoordinator(ctx, c, ofTransactions, req, func(r *kmsg.InitProducerIDResponse) int16 { return r.ErrorCode })
	case c.levels[levelProducer] == "idempotent":
		r, err = ask[*kmsg.InitProducerIDResponse](ctx, c, c.node, req)
		if err == nil {
			err = c.check(r.ErrorCode)
		}
	default:
		r = &kmsg.InitProducerIDResponse{ProducerID: -1, ProducerEpoch: -1}
	}
	if err != nil {
		return targets.NotApplied(fmt.Errorf("get a producer id: %w", err))
	}
	c.producer = producer{known: true, id: r.ProducerID, epoch: r.ProducerEpoch}
	return nil
}

// Send implements log.Store.
func (c *conn) Send(ctx context.Context, key, value int) (int64, error) {
	m := []log.Message{{Key: key, Value: value}}
	err := c.initProducer(ctx)
	if err == nil && c.transactional() {
		err = c.SendAll(ctx, m, true)
	} else if err == nil {
		err = c.produce(ctx, &m[0])
	}
	return m[0].Offset, err
}

// SendAll implements log.Transactions.
func (c *conn) SendAll(ctx context.Context, messages []log.Message, commit bool) error {
	if !c.transactional() {
		return history.ErrNotOffered
	}
	if err := c.initProducer(ctx); err != nil {
		return err
	}
	if err := c.produceAll(ctx, messages); err != nil {
		// Nobody will commit this transaction. The next initProducer aborts it.
		c.producer.known = false
		return targets.NotApplied(err)
	}
	req := &kmsg.EndTxnRequest{Version: endsEpoch, TransactionalID: c.id, Commit: commit,
		ProducerID: c.producer.id, ProducerEpoch: c.producer.epoch}
	r, err := askCoordinator(ctx, c, ofTransactions, req, func(r *kmsg.EndTxnResponse) int16 { return r.ErrorCode })
	if err != nil {
		c.producer.known = false
		err = fmt.Errorf("end transaction: %w", err)
		if !commit {
			return targets.NotApplied(err)
		}
		return err
	}
	if r.Version >= endsEpoch {
		c.producer = producer{known: true, id: r.ProducerID, epoch: r.ProducerEpoch}
	}
	return nil
}

// endsEpoch is the version of EndTxn from which each transaction has an epoch of its own, and brokers add its partitions.
const endsEpoch = 5

func (c *conn) produceAll(ctx context.Context, messages []log.Message) error {
	byBrokers, err := c.coordinatorTakes(ctx, ofTransactions, kmsg.EndTxn, endsEpoch)
	if err == nil && !byBrokers {
		err = c.addPartitions(ctx, messages)
	}
	for i := 0; i < len(messages) && err == nil; i++ {
		err = c.produce(ctx, &messages[i])
	}
	return err
}

// addPartitions waits until the coordinator has finished the previous transaction.
func (c *conn) addPartitions(ctx context.Context, messages []log.Message) error {
	t := kmsg.AddPartitionsToTxnRequestTopic{Topic: c.topic}
	for _, m := range messages {
		if !slices.Contains(t.Partitions, int32(m.Key)) {
			t.Partitions = append(t.Partitions, int32(m.Key))
		}
	}
	req := &kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: c.id, ProducerID: c.producer.id, ProducerEpoch: c.producer.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{t}}
	for {
		_, err := askCoordinator(ctx, c, ofTransactions, req, func(r *kmsg.AddPartitionsToTxnResponse) int16 {
			return r.Topics[0].Partitions[0].ErrorCode // if one fails, all have an error
		})
		if !errors.Is(err, kerr.ConcurrentTransactions) || task.Sleep(ctx, retryAfter) != nil {
			return err
		}
	}
}

// produce sends a message, and sets its offset. Unless the producer is plain, it sends
// the same request again while a broker answers with a passing error.
func (c *conn) produce(ctx context.Context, m *log.Message) error {
	batch := c.encodeBatch(*m)
	var unknown error // the first attempt that may have taken effect
	for {
		err := c.produceOnce(ctx, m, batch)
		if err == nil {
			c.producer.sequence[m.Key]++
			return nil
		}
		if unknown == nil && !errors.Is(err, history.ErrNotApplied) {
			unknown = err
		}
		passing := kerr.IsRetriable(err) || errors.Is(err, kerr.ConcurrentTransactions)
		if passing && c.levels[levelProducer] != "plain" {
			select {
			case <-time.After(retryAfter):
				continue
			case <-ctx.Done():
			}
		}
		if unknown != nil {
			c.producer.known = false
			return unknown
		}
		return err
	}
}

func (c *conn) produceOnce(ctx context.Context, m *log.Message, batch []byte) error {
	leader, err := c.leader(ctx, m.Key)
	if err != nil {
		return err
	}
	req := &kmsg.ProduceRequest{Version: 12, Acks: -1, TimeoutMillis: int32(attemptTime.Milliseconds()),
		Topics: []kmsg.ProduceRequestTopic{{Topic: c.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: int32(m.Key), Records: batch}}}}}
	if c.levels[levelAcks] == "1" {
		req.Acks = 1
	}
	if c.levels[levelProducer] == "plain" {
		req.TimeoutMillis = 30_000
	}
	if c.transactional() {
		req.TransactionID = &c.id
	}
	r, err := ask[*kmsg.ProduceResponse](ctx, c, leader, req)
	if err != nil {
		return err
	}
	p := r.Topics[0].Partitions[0]
	m.Offset = p.BaseOffset
	// Even NOT_LEADER_OR_FOLLOWER can come after the broker has appended the message.
	err = c.check(p.ErrorCode)
	if errors.Is(err, kerr.NotEnoughReplicas) {
		return targets.NotApplied(err)
	}
	return err
}

// encodeBatch returns a record batch with one message.
func (c *conn) encodeBatch(m log.Message) []byte {
	record := kmsg.Record{Value: strconv.AppendInt(nil, int64(m.Value), 10)}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{PartitionLeaderEpoch: -1, Magic: 2, FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: c.producer.id, ProducerEpoch: c.producer.epoch, FirstSequence: -1, NumRecords: 1, Records: record.AppendTo(nil)}
	if c.producer.id >= 0 {
		batch.FirstSequence = c.producer.sequence[m.Key]
	}
	if c.transactional() {
		batch.Attributes = 1 << 4
	}
	// The length and the checksum cover all bytes after their own field.
	const lengthAt, checksumAt = 8, 17
	b := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(b[lengthAt:], uint32(len(b)-lengthAt-4))
	binary.BigEndian.PutUint32(b[checksumAt:], crc32.Checksum(b[checksumAt+4:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}
