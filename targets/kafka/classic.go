package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/capstan-dev/capstan/workloads/log"
)

const (
	// A join waits for the other members for up to rebalanceMillis, which must fit into a call.
	rebalanceMillis = 300
	// sessionMillis is the shortest session that brokers allow by default.
	sessionMillis = 6000
	consumers     = "consumer"
)

// classicHeartbeat is heartbeat for brokers before Kafka 4. Their members join again after each change, and one assigns the partitions.
func (c *conn) classicHeartbeat(ctx context.Context) (err error) {
	m := &c.member
	if m.epoch < 0 {
		req := &kmsg.LeaveGroupRequest{Version: 2, Group: c.topic, MemberID: m.id}
		_, err = askCoordinator(ctx, c, ofGroup, req, func(r *kmsg.LeaveGroupResponse) int16 { return r.ErrorCode })
		if isOutdated(err) { // the group has gone on without it
			return nil
		}
		return err
	}
	if m.epoch > 0 {
		req := &kmsg.HeartbeatRequest{Version: 4, Group: c.topic, MemberID: m.id, Generation: m.epoch}
		_, err = askCoordinator(ctx, c, ofGroup, req, func(r *kmsg.HeartbeatResponse) int16 { return r.ErrorCode })
	}
	if m.epoch == 0 || isOutdated(err) {
		err = c.join(ctx)
	}
	if err != nil {
		*m = member{id: m.id}
		return fmt.Errorf("take part in the group: %w", err)
	}
	return nil
}

// isOutdated returns true if a member must join again.
func isOutdated(err error) bool {
	return errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.UnknownMemberID)
}

func (c *conn) join(ctx context.Context) error {
	m := &c.member
	wish := kmsg.ConsumerMemberMetadata{Topics: []string{c.topic}}
	// In version 3, a new member gets its id at once.
	req := &kmsg.JoinGroupRequest{Version: 3, Group: c.topic, MemberID: m.id, ProtocolType: consumers,
		SessionTimeoutMillis: sessionMillis, RebalanceTimeoutMillis: rebalanceMillis,
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "roundrobin", Metadata: wish.AppendTo(nil)}}}
	joined, err := askCoordinator(ctx, c, ofGroup, req, func(r *kmsg.JoinGroupResponse) int16 { return r.ErrorCode })
	if errors.Is(err, kerr.UnknownMemberID) && m.id != "" {
		*m = member{}
		return c.join(ctx)
	}
	if err != nil {
		return err
	}
	*m = member{id: joined.MemberID, epoch: joined.Generation}
	sync := &kmsg.SyncGroupRequest{Version: 3, Group: c.topic, MemberID: m.id, Generation: m.epoch, GroupAssignment: c.assign(joined.Members)}
	synced, err := askCoordinator(ctx, c, ofGroup, sync, func(r *kmsg.SyncGroupResponse) int16 { return r.ErrorCode })
	if err != nil {
		return err
	}
	var share kmsg.ConsumerMemberAssignment
	if err := share.ReadFrom(synced.MemberAssignment); err != nil {
		return fmt.Errorf("read the assignment: %w", err)
	}
	for _, t := range share.Topics {
		m.partitions = t.Partitions
	}
	return nil
}

// assign deals the partitions to the members. Only the leader of the group gets a list of them.
func (c *conn) assign(members []kmsg.JoinGroupResponseMember) (all []kmsg.SyncGroupRequestGroupAssignment) {
	for i, m := range members {
		t := kmsg.ConsumerMemberAssignmentTopic{Topic: c.topic}
		for p := i; p < log.Keys; p += len(members) {
			t.Partitions = append(t.Partitions, int32(p))
		}
		share := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{t}}
		all = append(all, kmsg.SyncGroupRequestGroupAssignment{MemberID: m.MemberID, MemberAssignment: share.AppendTo(nil)})
	}
	return all
}
