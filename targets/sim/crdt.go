package sim

import (
	"slices"

	world "github.com/capstan-dev/capstan/cluster/sim"
)

// crdtNode is a node of the topology crdt. A crdtNode answers all requests by
// itself, even in a partition, and sends its whole state to other nodes by
// gossip. The counter has a slot for each node, which only that node
// increments. The set only grows. Both data types merge without conflicts, so
// no acknowledged write is ever lost.
type crdtNode struct {
	env   *world.Env
	bug   string
	disk  syncer
	slots []int // the visible counts; the count of the node itself must never decrease
	own   int   // the node's own count, including updates that are not synced yet
	set   intset
}

// crdtState is both the message and the disk record of the topology crdt.
type crdtState struct {
	slots []int
	set   intset
}

// ownRecord is the disk record of an update by the node itself.
type ownRecord struct {
	slot    int
	element int
}

func bootCRDT(bug string) world.Boot {
	return func(env *world.Env) world.Server {
		n := &crdtNode{
			env:   env,
			bug:   bug,
			disk:  syncer{env: env, pretend: bug == bugNoFsync},
			slots: make([]int, env.Size()),
		}
		for _, r := range env.Records() {
			switch r := r.(type) {
			case crdtState:
				n.merge(r)
			case ownRecord:
				if bug != bugForgetSlot {
					n.slots[env.ID()] = max(n.slots[env.ID()], r.slot)
				}
				n.set.add(r.element)
			}
		}
		n.own = n.slots[env.ID()]
		env.After(beatEvery, n.heartbeat)
		return n
	}
}

// Request implements world.Server.
func (n *crdtNode) Request(c *world.Call) {
	if _, ok := c.Body.(askRole); ok {
		c.Reply(role{primary: nobody, ready: true})
		return
	}
	switch o := c.Body.(op); o.kind {
	case opAdd:
		n.addElement(c, o.key)
	case opAll:
		c.Reply(result{all: n.set.list(), ok: true})
	case opGet:
		sum := 0
		for _, v := range n.slots {
			sum += v
		}
		c.Reply(result{value: sum, ok: true})
	}
}

// addElement adds x as soon as the change is on disk. If peers saw a count that
// a crash then undoes, they would ignore the next increments, because peers
// keep the greatest count.
func (n *crdtNode) addElement(c *world.Call, x int) {
	n.own += x
	slot := n.own
	n.env.Append(ownRecord{slot, x})
	n.disk.afterSync(func() {
		n.slots[n.env.ID()] = max(n.slots[n.env.ID()], slot)
		n.set.add(x)
		c.Reply(result{ok: true})
	})
}

// heartbeat sends gossip to some peers.
func (n *crdtNode) heartbeat() {
	n.env.After(beatEvery, n.heartbeat)
	for _, peer := range somePeers(n.env) {
		n.env.Send(peer, crdtState{slices.Clone(n.slots), n.set.clone()})
	}
}

// Receive implements world.Server. Updates from peers also become visible only
// after they are synced. If they became visible earlier, a read after a restart
// could return an older state than a read before the restart.
func (n *crdtNode) Receive(_ int, msg any) {
	m := msg.(crdtState)
	if !n.hasNews(m) {
		return
	}
	n.env.Append(m)
	n.disk.afterSync(func() { n.merge(m) })
}

// hasNews returns true if a merge would change the state.
func (n *crdtNode) hasNews(m crdtState) bool {
	for i, v := range m.slots {
		if v > n.slots[i] || v < n.slots[i] && n.bug == bugNonmonotonic {
			return true
		}
	}
	return !n.set.covers(m.set)
}

// merge adds the state of a peer. The greater count of each slot
// is kept, and all elements. Only planted bugs break this rule.
func (n *crdtNode) merge(m crdtState) {
	for i, v := range m.slots {
		old := n.slots[i]
		switch {
		case n.bug == bugNonmonotonic:
			n.slots[i] = v
		case n.bug == bugDoubleMerge && i != n.env.ID() && v > old:
			n.slots[i] = old + v
		default:
			n.slots[i] = max(old, v)
		}
	}
	if n.bug == bugNonmonotonic {
		n.own = n.slots[n.env.ID()]
	}
	switch {
	case n.bug != bugDropOnMerge:
		n.set.merge(m.set)
	case m.set.size() > n.set.size():
		n.set = m.set.clone()
	}
}
