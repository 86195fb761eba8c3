package sim

import (
	"encoding/binary"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	world "github.com/capstan-dev/capstan/cluster/sim"
)

type raftConfig struct {
	localRead bool
	bug       string
}

// These are the time limits of the topology raft. A leader calls the library's
// Tick once per heartbeat. After electionTicks calls, the leader checks whether
// it still has a quorum.
const (
	electionTicks = 10
	readRetry     = 300 * time.Millisecond
)

// raftNode is a node of the topology raft. A raftNode has the state machine of
// go.etcd.io/raft, the log on the simulated disk, and its own timers. Followers
// never call Tick, because the library would use random numbers from the
// operating system for election timeouts, and runs could not be repeated.
// Instead, seeded timers decide when a follower forgets its leader and when it
// starts an election.
type raftNode struct {
	env   *world.Env
	cfg   raftConfig
	disk  syncer
	calls *pendingCalls
	raft  *raft.RawNode
	logs  *raft.MemoryStorage

	term    uint64
	leader  int
	heard   time.Duration
	limit   time.Duration
	forgot  bool
	syncing int // number of running syncs

	store   *store
	applied uint64
	reads   readQueue
}

// raftRecord is the disk record of one append.
type raftRecord struct {
	state   *pb.HardState
	entries []*pb.Entry
}

func bootRaft(cfg raftConfig) world.Boot {
	return func(env *world.Env) world.Server {
		n := &raftNode{
			env:    env,
			cfg:    cfg,
			disk:   syncer{env: env, pretend: cfg.bug == bugNoFsync},
			calls:  newPendingCalls(env),
			logs:   raft.NewMemoryStorage(),
			leader: nobody,
			store:  newStore(),
		}
		defer n.endOnPanic()
		n.recover()
		n.noteLeaderAlive()
		env.After(beatEvery, n.heartbeat)
		return n
	}
}

// recover reads the disk, and starts the library with this data.
func (n *raftNode) recover() {
	var voters []uint64
	for i := range n.env.Size() {
		voters = append(voters, uint64(i+1))
	}
	// The log starts after index 1, so it needs no entries that add the
	// members.
	n.mustSucceed(n.logs.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{
		ConfState: &pb.ConfState{Voters: voters}, Index: new(uint64(1)), Term: new(uint64(1)),
	}}))
	state := &pb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)), Commit: new(uint64(1))}
	for _, r := range n.env.Records() {
		r := r.(raftRecord)
		n.mustSucceed(n.logs.Append(r.entries))
		if r.state != nil {
			state = r.state
		}
	}
	n.mustSucceed(n.logs.SetHardState(state))
	n.term = state.GetTerm()
	node, err := raft.NewRawNode(&raft.Config{
		ID:                 uint64(n.env.ID() + 1),
		ElectionTick:       electionTicks,
		HeartbeatTick:      1,
		Storage:            n.logs,
		AsyncStorageWrites: true,
		MaxSizePerMsg:      4 << 10,
		MaxInflightMsgs:    256,
		CheckQuorum:        n.cfg.bug != bugStaleRead,
		PreVote:            true,
		Logger:             noLog{},
	})
	n.mustSucceed(err)
	n.raft = node
}

func (n *raftNode) mustSucceed(err error) {
	if err != nil {
		panic(fmt.Sprintf("sim: raft and its log: %v", err))
	}
}

// endOnPanic ends the process if the library panics because of a planted bug.
func (n *raftNode) endOnPanic() {
	if n.cfg.bug == noBug || n.cfg.bug == "" {
		return
	}
	if p := recover(); p != nil {
		n.env.Crash(fmt.Sprint("panic: ", p))
	}
}

// Receive implements world.Server.
func (n *raftNode) Receive(_ int, msg any) {
	defer n.endOnPanic()
	m := msg.(*pb.Message)
	switch m.GetType() {
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap:
		if m.GetTerm() >= n.term {
			n.noteLeaderAlive()
		}
	case pb.MsgAppResp:
		if m.GetReject() && n.acknowledgedIndex(m.GetFrom()) >= m.GetIndex() {
			return
		}
	}
	// Ignore errors, because they only occur for outdated messages.
	_ = n.raft.Step(m)
	n.processReady()
}

// acknowledgedIndex returns the last log index that a follower has acknowledged
// to this leader. With bugNoFsync, a follower may lose such entries, and then
// rejects the next ones. If the library saw these rejections, it would send the
// next entries again and again.
func (n *raftNode) acknowledgedIndex(follower uint64) (index uint64) {
	n.raft.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id == follower {
			index = p.Match
		}
	})
	return index
}

// Request implements world.Server.
func (n *raftNode) Request(c *world.Call) {
	defer n.endOnPanic()
	if _, ok := c.Body.(askRole); ok {
		c.Reply(role{primary: n.leader, ready: n.leader != nobody})
		return
	}
	if ask, ok := c.Body.(askTransfer); ok {
		n.raft.TransferLeader(uint64(ask.to + 1))
		c.Reply(nil)
		n.processReady()
		return
	}
	switch o := c.Body.(op); {
	case !o.reads():
		n.write(c, o)
	case n.cfg.localRead, n.cfg.bug == bugStaleRead && n.leads():
		c.Reply(n.store.readState(o))
	case n.leader == nobody:
		c.Reply(reject("no leader is known"))
	default:
		n.reads.waiting = append(n.reads.waiting, pendingRead{n.calls.register(c), o})
		n.startReads()
	}
	n.processReady()
}

func (n *raftNode) leads() bool { return n.leader == n.env.ID() }

// write proposes an operation. The library forwards the proposal
// to the leader.
func (n *raftNode) write(c *world.Call, o op) {
	if n.cfg.bug == bugCASOnStale && o.kind == opCAS {
		v, ok := n.store.registers[o.key]
		if !ok || v != o.a {
			c.Reply(result{})
			return
		}
		o = op{kind: opWrite, key: o.key, a: o.b}
	}
	id := n.calls.register(c)
	if err := n.raft.Propose(encode(id, o)); err != nil {
		n.calls.answerCall(id, reject("no leader is known"))
		return
	}
	switch {
	case n.cfg.bug == bugAckBeforeQuorum && n.leads() && o.kind != opCAS:
		n.calls.answerCall(id, result{ok: true})
	case n.cfg.bug == bugDoubleApply:
		n.env.After(resendAfter, func() { n.proposeAgain(id, o) })
	case n.cfg.bug == bugPhantomFail:
		n.calls.giveUp(id)
	}
}

// proposeAgain is a planted bug: it proposes an operation a second time if the
// operation is not answered yet.
func (n *raftNode) proposeAgain(id opID, o op) {
	defer n.endOnPanic()
	if n.calls.isOpen(id) && n.raft.Propose(encode(id, o)) == nil {
		n.processReady()
	}
}

// encode encodes an operation and its id as a log entry.
func encode(id opID, o op) []byte {
	b := make([]byte, 0, 48)
	b = append(b, byte(o.kind))
	b = binary.AppendUvarint(b, uint64(id.node))
	b = binary.AppendUvarint(b, uint64(id.life))
	b = binary.AppendUvarint(b, id.seq)
	b = binary.AppendVarint(b, int64(o.key))
	b = binary.AppendVarint(b, int64(o.a))
	return binary.AppendVarint(b, int64(o.b))
}

func decode(b []byte) (opID, op) {
	o := op{kind: opKind(b[0])}
	b = b[1:]
	number := func() uint64 {
		v, n := binary.Uvarint(b)
		b = b[n:]
		return v
	}
	signed := func() int {
		v, n := binary.Varint(b)
		b = b[n:]
		return int(v)
	}
	id := opID{node: uint32(number()), life: uint32(number()), seq: number()}
	o.key, o.a, o.b = signed(), signed(), signed()
	return id, o
}

// heartbeat does the periodic work of a node.
func (n *raftNode) heartbeat() {
	defer n.endOnPanic()
	n.env.After(beatEvery, n.heartbeat)
	silent := n.env.Now() - n.heard
	switch {
	case n.leads():
		n.raft.Tick()
	case silent > n.limit:
		n.noteLeaderAlive()
		// Ignore the error. A node that cannot start an election stays as it is.
		_ = n.raft.Campaign()
	case silent > silence && !n.forgot:
		n.forgot = true
		// Without this call, the node would not vote, because it believes that
		// it has a leader.
		_ = n.raft.ForgetLeader()
	}
	n.retryReads()
	n.processReady()
}

// noteLeaderAlive records that the leader is alive, and chooses a new random
// timeout for it.
func (n *raftNode) noteLeaderAlive() {
	n.heard = n.env.Now()
	n.forgot = false
	n.limit = silence + time.Duration(n.env.Rand().Int64N(int64(silenceMax-silence)))
}

// processReady performs all actions that the library requests.
func (n *raftNode) processReady() {
	for n.raft.HasReady() {
		rd := n.raft.Ready()
		if !raft.IsEmptyHardState(rd.HardState) {
			n.term = rd.HardState.GetTerm()
		}
		if rd.SoftState != nil {
			n.followLeader(int(rd.SoftState.Lead)-1, rd.SoftState.RaftState)
		}
		for _, m := range rd.Messages {
			switch m.GetTo() {
			case raft.LocalAppendThread:
				n.append(m)
			case raft.LocalApplyThread:
				n.apply(m)
			default:
				n.env.Send(int(m.GetTo())-1, m)
			}
		}
		for _, r := range rd.ReadStates {
			n.reads.handleAnswer(r)
		}
		n.answerReads()
	}
}

// followLeader records the current leader. If this node was the leader, the
// outcome of its unanswered requests is unknown.
func (n *raftNode) followLeader(leader int, state raft.StateType) {
	if leader == n.leader {
		return
	}
	led := n.leads()
	n.leader = leader
	if leader == nobody {
		n.env.Logf("term %d: no leader (%s)", n.term, state)
	} else {
		n.env.Logf("term %d: the leader is %s", n.term, n.env.Name(leader))
	}
	if led {
		n.calls.replyAll(result{outcome: unknown, why: "the leader changed"})
	}
}

// append writes to the log. When the write is synced, append
// delivers the messages that depend on it.
func (n *raftNode) append(m *pb.Message) {
	r := raftRecord{entries: m.GetEntries()}
	if m.Term != nil {
		r.state = &pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
		n.mustSucceed(n.logs.SetHardState(r.state))
	}
	n.mustSucceed(n.logs.Append(r.entries))
	empty := r.state == nil && len(r.entries) == 0
	if !empty {
		n.env.Append(r)
	}
	responses := m.GetResponses()
	switch {
	case len(responses) == 0:
	case empty && n.syncing == 0:
		n.deliverLocal(responses)
	default:
		n.syncing++
		n.disk.afterSync(func() {
			defer n.endOnPanic()
			n.syncing--
			n.deliverLocal(responses)
			n.processReady()
		})
	}
}

// deliverLocal delivers the messages that had to wait for a write on this node.
func (n *raftNode) deliverLocal(responses []*pb.Message) {
	for _, m := range responses {
		if to := int(m.GetTo()) - 1; to != n.env.ID() {
			n.env.Send(to, m)
		} else {
			_ = n.raft.Step(m) // an error means that the message is outdated
		}
	}
}

// apply runs committed entries.
func (n *raftNode) apply(m *pb.Message) {
	for _, e := range m.GetEntries() {
		n.applied = e.GetIndex()
		if len(e.GetData()) == 0 {
			continue
		}
		if n.cfg.bug == bugSkipEntry && !n.leads() && n.applied%skipEvery == 0 {
			continue
		}
		id, o := decode(e.GetData())
		res := n.store.apply(o)
		n.calls.answerCall(id, res)
	}
	n.deliverLocal(m.GetResponses())
}

// noLog discards the library's log messages. The node itself logs elections.
type noLog struct{}

func (noLog) Debug(...any)            {}
func (noLog) Debugf(string, ...any)   {}
func (noLog) Error(...any)            {}
func (noLog) Errorf(string, ...any)   {}
func (noLog) Info(...any)             {}
func (noLog) Infof(string, ...any)    {}
func (noLog) Warning(...any)          {}
func (noLog) Warningf(string, ...any) {}

func (noLog) Fatal(v ...any)                 { panic(fmt.Sprint(v...)) }
func (noLog) Fatalf(format string, v ...any) { panic(fmt.Sprintf(format, v...)) }
func (noLog) Panic(v ...any)                 { panic(fmt.Sprint(v...)) }
func (noLog) Panicf(format string, v ...any) { panic(fmt.Sprintf(format, v...)) }

var _ raft.Logger = noLog{}
