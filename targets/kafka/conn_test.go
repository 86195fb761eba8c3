package kafka

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/capstan-dev/capstan/workloads/log"
)

// answerHeartbeat answers one request in the version that it has, and returns this version.
func answerHeartbeat(w net.Conn) int16 {
	defer w.Close()
	var size uint32
	_ = binary.Read(w, binary.BigEndian, &size) // the client notices all errors
	request := make([]byte, max(size, 4))
	_, _ = io.ReadFull(w, request)
	r := kmsg.HeartbeatResponse{Version: int16(binary.BigEndian.Uint16(request[2:])), ErrorCode: kerr.RebalanceInProgress.Code}
	header := make([]byte, 4)
	if r.IsFlexible() {
		header = append(header, 0)
	}
	answer := r.AppendTo(header)
	_, _ = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(answer))), answer...))
	return r.Version
}

func TestRequestsHaveAVersionThatTheBrokerTakes(t *testing.T) {
	for newest, want := range map[int16]int16{2: 2, 4: 4, 9: 4} {
		client, broker := net.Pipe()
		c := &conn{wires: map[string]*wire{"n1": {client, map[int16]int16{kmsg.Heartbeat.Int16(): newest}}}}
		sent := make(chan int16, 1)
		go func() { sent <- answerHeartbeat(broker) }()
		r, err := ask[*kmsg.HeartbeatResponse](t.Context(), c, "n1", &kmsg.HeartbeatRequest{Version: 4})
		if got := <-sent; err != nil || got != want || r.ErrorCode != kerr.RebalanceInProgress.Code {
			t.Errorf("up to version %d: sent version %d, and got %+v, %v; want version %d, and the broker's code", newest, got, r, err, want)
		}
	}
}

func TestEachPartitionGetsOneMember(t *testing.T) {
	for members := 1; members <= log.Keys+1; members++ {
		var dealt []int32
		for _, a := range new(conn).assign(make([]kmsg.JoinGroupResponseMember, members)) {
			var share kmsg.ConsumerMemberAssignment
			if err := share.ReadFrom(a.MemberAssignment); err != nil {
				t.Fatalf("read an assignment: %v", err)
			}
			dealt = append(dealt, share.Topics[0].Partitions...)
		}
		slices.Sort(dealt)
		if len(dealt) != log.Keys || len(slices.Compact(slices.Clone(dealt))) != log.Keys {
			t.Errorf("%d members get the partitions %v, want each of %d once", members, dealt, log.Keys)
		}
	}
}

func TestAnElectionOfNobodyIsNotDone(t *testing.T) {
	partitions := []kmsg.ElectLeadersResponseTopicPartition{{ErrorCode: kerr.ElectionNotNeeded.Code}}
	r := &kmsg.ElectLeadersResponse{Topics: []kmsg.ElectLeadersResponseTopic{{Partitions: partitions}}}
	if proof, err := elections(r); !errors.Is(err, errNobodyElected) {
		t.Errorf("without a new leader: got %q, %v, want %v", proof, err, errNobodyElected)
	}
	partitions[0].ErrorCode = 0
	if _, err := elections(r); err != nil {
		t.Errorf("with a new leader: got %v, want no error", err)
	}
}
