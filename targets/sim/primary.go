package sim

import (
	"time"

	world "github.com/capstan-dev/capstan/cluster/sim"
)

// These are the time limits and sizes of the topologies async and sync.
const (
	beatEvery  = 100 * time.Millisecond
	silence    = 1000 * time.Millisecond // a backup reacts after this time without messages from the primary
	silenceMax = 2000 * time.Millisecond // each backup waits a random time between silence and silenceMax
	batchLimit = 512                     // the maximum number of entries in one message
)

// backupConfig selects one of the topologies async and sync, and a planted bug.
type backupConfig struct {
	sync      bool // wait for a majority before a write is acknowledged
	localRead bool
	bug       string
}

// entry is one entry of the log.
type entry struct {
	view uint64
	id   opID
	op   op
}

// replica is a node of the topologies async and sync. Each view has one
// primary, which appends writes to its log and streams the log to the backups.
// The nodes elect the primary themselves.
//
// A backup that gets no messages from the primary first asks the other nodes
// whether they still get messages from the primary. An isolated node gets no
// answers, so it changes nothing. If a majority gets no messages either, the
// backup asks for votes for the next view. A node votes once per view, and only
// for a candidate whose log is not behind its own. The former primary becomes a
// backup when it receives a message from the new view. The former primary then
// drops the entries that the new primary does not have.
//
// In async, the primary acknowledges a write when the write is on its own disk,
// and answers reads by itself. If the primary is isolated, the writes that it
// acknowledges in this time are lost. In sync, the primary waits until a write
// is on a majority of disks. Before a read, the primary asks a majority whether
// it is still the primary.
type replica struct {
	env   *world.Env
	cfg   backupConfig
	disk  syncer
	calls *pendingCalls

	view    uint64
	voted   int
	primary int // the primary of the view, as far as the node knows
	heard   time.Duration
	limit   time.Duration // how long the primary may be silent
	ballot  *ballot

	log     []entry // the entry at index i is log[i-1]
	cuts    int     // how often the end of the log was dropped
	durable int
	commit  int
	applied int
	store   *store

	lead *leadership // nil if the node is a backup
}

// leadership is the state that only a primary has.
type leadership struct {
	first   int // the index of the primary's first own entry; once this entry is committed, the primary knows all earlier writes
	next    []int
	match   []int
	moved   []bool // whether a peer has answered since the last heartbeat
	contact []time.Duration
	round   uint64 // number of the current round, in which backups confirm that this is still the primary
	seen    []uint64
	asked   []pendingRead // the reads in this round
	waiting []pendingRead // the reads for the next round
}

// pendingRead is a client's read that a node cannot answer yet.
type pendingRead struct {
	id opID
	op op
}

// These are the disk records.
type (
	viewRecord struct {
		view  uint64
		voted int
	}
	tailRecord struct {
		prev    int
		entries []entry
	}
)

// appendMsg sends a backup the log entries after the index `prev`. Without
// entries, the message is a heartbeat.
type appendMsg struct {
	view     uint64
	prev     int
	prevView uint64
	entries  []entry
	commit   int
	round    uint64
}

// appendedMsg answers appendMsg. If `ok` is true, the backup has all entries up
// to `match`. If not, the primary must send the entries after `match`.
type appendedMsg struct {
	view  uint64
	ok    bool
	match int
	round uint64
}

func bootReplica(cfg backupConfig) world.Boot {
	return func(env *world.Env) world.Server {
		n := &replica{
			env:     env,
			cfg:     cfg,
			disk:    syncer{env: env, pretend: cfg.bug == bugNoFsync},
			calls:   newPendingCalls(env),
			voted:   nobody,
			primary: nobody,
			store:   newStore(),
		}
		n.recover()
		n.notePrimaryAlive()
		env.After(beatEvery, n.heartbeat)
		return n
	}
}

// recover reads the log from the disk. In the topology async, all
// entries in the log are committed. In the topology sync, the primary decides
// which entries are committed.
func (n *replica) recover() {
	for _, r := range n.env.Records() {
		switch r := r.(type) {
		case viewRecord:
			n.view, n.voted = r.view, r.voted
		case tailRecord:
			n.log = append(n.log[:r.prev], r.entries...)
		}
	}
	n.durable = len(n.log)
	if !n.cfg.sync {
		n.commitTo(n.durable)
	}
}

// Receive implements world.Server.
func (n *replica) Receive(from int, msg any) {
	switch m := msg.(type) {
	case appendMsg:
		n.onAppend(from, m)
	case appendedMsg:
		n.onAppended(from, m)
	case askVote:
		n.onAskVote(from, m)
	case voteMsg:
		n.onVote(from, m)
	case forward:
		n.onForward(from, m)
	case answer:
		n.calls.answerCall(m.id, m.res)
	}
}

// Request implements world.Server.
func (n *replica) Request(c *world.Call) {
	if _, ok := c.Body.(askRole); ok {
		c.Reply(role{primary: n.primary, ready: n.primary != nobody})
		return
	}
	o := c.Body.(op)
	switch {
	case o.reads() && n.cfg.localRead:
		c.Reply(n.store.readState(o))
	case n.lead != nil:
		n.serve(n.registerCall(c, o), o)
	case n.primary == nobody:
		c.Reply(reject("no primary is known"))
	default:
		n.forwardToPrimary(n.registerCall(c, o), o)
	}
}

// registerCall adds a call to the pending calls and returns its id.
func (n *replica) registerCall(c *world.Call, o op) opID {
	id := n.calls.register(c)
	if n.cfg.bug == bugPhantomFail && !o.reads() {
		n.calls.giveUp(id)
	}
	return id
}

// forwardToPrimary forwards a request to the primary.
func (n *replica) forwardToPrimary(id opID, o op) {
	n.env.Send(n.primary, forward{id, o})
	switch {
	case n.cfg.bug == bugAckOnForward && !o.reads() && o.kind != opCAS:
		n.calls.answerCall(id, result{ok: true})
	case n.cfg.bug == bugDoubleApply && !o.reads():
		n.env.After(resendAfter, func() {
			if n.calls.isOpen(id) && n.primary != nobody {
				n.env.Send(n.primary, forward{id, o})
			}
		})
	}
}

func (n *replica) onForward(from int, m forward) {
	if n.lead == nil {
		n.env.Send(from, answer{m.id, reject("forwarded to a node that is not the primary")})
		return
	}
	n.serve(m.id, m.op)
}

// serve handles a request as the primary.
func (n *replica) serve(id opID, o op) {
	switch {
	case !o.reads():
		n.proposeWrite(entry{view: n.view, id: id, op: o})
	case !n.cfg.sync || n.cfg.bug == bugStaleRead:
		n.finish(id, n.store.readState(o))
	default:
		n.lead.waiting = append(n.lead.waiting, pendingRead{id, o})
		n.startRound()
	}
}

// finish answers a request, directly or through the node that
// received it.
func (n *replica) finish(id opID, res result) {
	if n.calls.isOwn(id) {
		n.calls.answerCall(id, res)
	} else if int(id.node) != n.env.ID() {
		n.env.Send(int(id.node), answer{id, res})
	}
}

// heartbeat does the periodic work of a node.
func (n *replica) heartbeat() {
	n.env.After(beatEvery, n.heartbeat)
	if n.lead != nil {
		n.sendHeartbeats()
	} else if n.env.Now()-n.heard > n.limit {
		n.probePeers()
	}
}

// notePrimaryAlive records that the primary is alive, and chooses a new random
// timeout for it.
func (n *replica) notePrimaryAlive() {
	n.heard = n.env.Now()
	n.limit = silence + time.Duration(n.env.Rand().Int64N(int64(silenceMax-silence)))
}

// enterView makes the node a backup of the primary in the given view.
func (n *replica) enterView(view uint64, primary int) {
	if view > n.view {
		n.view, n.voted = view, nobody
		n.env.Append(viewRecord{view, nobody})
	} else if n.primary == primary {
		return
	}
	n.primary = primary
	n.ballot = nil
	if primary != nobody {
		n.env.Logf("view %d: the primary is %s", view, n.env.Name(primary))
	}
	n.becomeBackup()
}

// becomeBackup makes a primary a backup. The next primary may still commit the
// writes that this node has not acknowledged.
func (n *replica) becomeBackup() {
	if n.lead == nil {
		return
	}
	n.env.Logf("view %d: no longer primary, log ends at %d, committed %d", n.view, len(n.log), n.commit)
	n.lead = nil
	n.calls.replyAll(result{outcome: unknown, why: "the primary changed"})
}
