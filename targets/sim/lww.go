package sim

import (
	"slices"

	world "github.com/capstan-dev/capstan/cluster/sim"
)

// setKey is the key of the cell with the set in topology lww.
const setKey = -1

// fanout is the number of random peers to which a node sends gossip at each
// heartbeat.
const fanout = 2

// gossipLimit is the maximum number of cells in one message.
const gossipLimit = 1024

// lwwNode is a node of the topology lww (last write wins). An lwwNode answers
// all requests by itself, even in a partition, and sends its cells to other
// nodes by gossip. If a cell has two values, the value with the later timestamp
// is kept. The other value is lost without notice. The set is a single value
// that is read, extended and written back. If two nodes add elements at the
// same time, one addition therefore overwrites the other.
type lwwNode struct {
	env   *world.Env
	disk  syncer
	cells map[int]stampedCell
	// changedKeys lists the keys in the order in which they have changed. Each
	// peer gets the changes after the position that it has acknowledged.
	changedKeys []int
	acked       []int
}

// stampedCell is a cell with a timestamp, and with a number or a set. The set
// must not be modified.
type stampedCell struct {
	cell
	set intset
}

// These are the messages and the disk record of the topology lww.
type (
	lwwRecord struct {
		key  int
		cell stampedCell
	}
	lwwGossip struct {
		life  uint32
		upTo  int
		cells []lwwRecord
	}
	lwwAck struct {
		life uint32
		upTo int
	}
)

func bootLWW(bug string) world.Boot {
	return func(env *world.Env) world.Server {
		n := &lwwNode{
			env:   env,
			disk:  syncer{env: env, pretend: bug == bugNoFsync},
			cells: map[int]stampedCell{},
			acked: make([]int, env.Size()),
		}
		for _, r := range env.Records() {
			r := r.(lwwRecord)
			n.merge(r)
		}
		env.After(beatEvery, n.heartbeat)
		return n
	}
}

// merge stores a cell if it is newer than the stored cell.
func (n *lwwNode) merge(r lwwRecord) bool {
	old, ok := n.cells[r.key]
	if ok && !r.cell.newer(old.cell) {
		return false
	}
	n.cells[r.key] = r.cell
	n.changedKeys = append(n.changedKeys, r.key)
	return true
}

// Request implements world.Server.
func (n *lwwNode) Request(c *world.Call) {
	if _, ok := c.Body.(askRole); ok {
		c.Reply(role{primary: nobody, ready: true})
		return
	}
	o := c.Body.(op)
	old, found := n.cells[o.key]
	switch o.kind {
	case opRead:
		c.Reply(result{value: old.v, ok: found})
	case opAll:
		c.Reply(result{all: n.cells[setKey].set.list(), ok: true})
	case opWrite:
		n.write(c, o.key, stampedCell{cell: cell{v: o.a}})
	case opCAS:
		if !found || old.v != o.a {
			c.Reply(result{value: old.v, found: found})
			return
		}
		n.write(c, o.key, stampedCell{cell: cell{v: o.b}})
	case opAdd:
		set := n.cells[setKey].set.clone()
		set.add(o.key)
		n.write(c, setKey, stampedCell{set: set})
	}
}

// write writes a value with a timestamp from the node's clock. If the cell
// already has a later timestamp, the write is lost, but the node acknowledges
// this write anyway.
func (n *lwwNode) write(c *world.Call, key int, v stampedCell) {
	v.at, v.node = n.env.Clock().UnixNano(), n.env.ID()
	n.storeRecord(lwwRecord{key, v})
	n.disk.afterSync(func() { c.Reply(result{ok: true}) })
}

func (n *lwwNode) storeRecord(r lwwRecord) {
	if n.merge(r) {
		n.env.Append(r)
	}
}

// heartbeat sends gossip to some peers.
func (n *lwwNode) heartbeat() {
	n.env.After(beatEvery, n.heartbeat)
	for _, peer := range somePeers(n.env) {
		n.sendGossip(peer)
	}
}

// somePeers returns random peers for gossip.
func somePeers(env *world.Env) []int {
	var peers []int
	for range min(fanout, env.Size()-1) {
		peer := env.Rand().IntN(env.Size() - 1)
		if peer >= env.ID() {
			peer++
		}
		if !slices.Contains(peers, peer) {
			peers = append(peers, peer)
		}
	}
	return peers
}

// sendGossip sends what has changed since the peer's last acknowledgement.
func (n *lwwNode) sendGossip(peer int) {
	from := n.acked[peer]
	upTo := min(len(n.changedKeys), from+gossipLimit)
	if from == upTo {
		return
	}
	m := lwwGossip{life: n.env.Life(), upTo: upTo}
	keys := slices.Clone(n.changedKeys[from:upTo])
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		m.cells = append(m.cells, lwwRecord{key, n.cells[key]})
	}
	n.env.Send(peer, m)
}

// Receive implements world.Server. Gossip is acknowledged after it is synced.
// If a crash deletes the gossip before it is synced, the sender sends it again.
func (n *lwwNode) Receive(from int, msg any) {
	switch m := msg.(type) {
	case lwwGossip:
		for _, r := range m.cells {
			n.storeRecord(r)
		}
		n.disk.afterSync(func() { n.env.Send(from, lwwAck{m.life, m.upTo}) })
	case lwwAck:
		if m.life == n.env.Life() {
			n.acked[from] = max(n.acked[from], m.upTo)
		}
	}
}
