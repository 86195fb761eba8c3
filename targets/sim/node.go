package sim

import (
	"time"

	world "github.com/capstan-dev/capstan/cluster/sim"
)

// nobody is the index that means "no node".
const nobody = -1

// askRole asks a node for its role. The answer is a role.
type askRole struct{}

// role is the answer to askRole: which node is the primary, if there is one,
// and whether the asked node can serve requests.
type role struct {
	primary int
	ready   bool
}

// opID identifies a request by the node that received it from a client, the
// number of that node's process, and a sequence number.
type opID struct {
	node, life uint32
	seq        uint64
}

// The message `forward` sends a client's request to the primary. The message
// `answer` contains the primary's reply.
type (
	forward struct {
		id opID
		op op
	}
	answer struct {
		id  opID
		res result
	}
)

// pendingCalls holds the clients' calls that a node has not answered yet.
type pendingCalls struct {
	env   *world.Env
	seq   uint64
	open  map[uint64]*world.Call
	order []ticket // the oldest first
}

type ticket struct {
	seq uint64
	at  time.Duration
}

// callTimeout is how long a node keeps an unanswered call. By then, clients no
// longer wait for the answer.
const callTimeout = 30 * time.Second

func newPendingCalls(env *world.Env) *pendingCalls {
	return &pendingCalls{env: env, open: map[uint64]*world.Call{}}
}

// register adds a call and returns its id.
func (d *pendingCalls) register(c *world.Call) opID {
	d.seq++
	d.open[d.seq] = c
	d.order = append(d.order, ticket{d.seq, d.env.Now()})
	for len(d.order) > 0 && d.env.Now()-d.order[0].at > callTimeout {
		delete(d.open, d.order[0].seq)
		d.order = d.order[1:]
	}
	return opID{node: uint32(d.env.ID()), life: d.env.Life(), seq: d.seq}
}

// isOwn returns true if the id is from this process.
func (d *pendingCalls) isOwn(id opID) bool {
	return id.node == uint32(d.env.ID()) && id.life == d.env.Life()
}

// isOpen returns true if the call is from this process and not answered yet.
func (d *pendingCalls) isOpen(id opID) bool { return d.isOwn(id) && d.open[id.seq] != nil }

// answerCall answers the call with the given id, unless it was answered before.
func (d *pendingCalls) answerCall(id opID, res result) {
	if c := d.open[id.seq]; c != nil && d.isOwn(id) {
		delete(d.open, id.seq)
		c.Reply(res)
	}
}

// replyAll answers all pending calls, the oldest first.
func (d *pendingCalls) replyAll(res result) {
	for _, t := range d.order {
		if c := d.open[t.seq]; c != nil {
			delete(d.open, t.seq)
			c.Reply(res)
		}
	}
	d.order = d.order[:0]
}

// giveUp is a planted bug: it reports a slow call as failed, although the call
// may still take effect.
func (d *pendingCalls) giveUp(id opID) {
	d.env.After(giveUpAfter, func() { d.answerCall(id, reject("it took too long")) })
}

// writeBack is the interval of disk syncs for a node that does not wait for
// them.
const writeBack = time.Second

// syncer waits until records are on disk, or only pretends to wait.
type syncer struct {
	env     *world.Env
	pretend bool // planted bug no-fsync
	pending bool
}

// afterSync calls f when all appended records are synced.
func (s *syncer) afterSync(f func()) {
	if !s.pretend {
		s.env.Sync(f)
		return
	}
	s.env.After(0, f)
	if !s.pending {
		s.pending = true
		s.env.After(writeBack, func() {
			s.pending = false
			s.env.Sync(func() {})
		})
	}
}
