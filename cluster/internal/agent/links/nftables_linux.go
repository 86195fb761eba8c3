package links

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// These constants from linux/netfilter/nf_tables.h occur in the rules that
// iptables creates.
const (
	nftSubsystem              = unix.NFNL_SUBSYS_NFTABLES
	nftNetworkHeader          = 1
	nftRegisterVerdict        = 0
	nftRegister1              = 1
	nftJump, nftReturn uint32 = 1<<32 - 3, 1<<32 - 5
)

// nftables changes the same rules in the kernel as iptables-nft. But nftables
// changes both IP versions and all tables in one transaction, and needs no
// extra process.
type nftables struct {
	families []family
	tables   []string
	// s stays open, because closing it can take long: if rules were deleted
	// before, as in a heal, the kernel first waits for a grace period of RCU.
	s *socket
}

// commit replaces the rules of the chains IN and OUT.
func (n *nftables) commit(ls []line) (err error) {
	if n.s == nil {
		n.s, err = openSocket(unix.NETLINK_NETFILTER)
		if err != nil {
			return err
		}
	}
	batch, acks := n.batch(ls)
	err = n.s.send(batch)
	if err == nil {
		err = n.s.readAnswers(acks, nil)
	}
	if err != nil { // more answers may follow, which must not be taken for the answers to the next request
		n.s.close()
		n.s = nil
		return fmt.Errorf("change rules: %w", err)
	}
	return nil
}

// batch returns the messages of the transaction, and how many of them the
// kernel will acknowledge.
func (n *nftables) batch(ls []line) (b []byte, acks int) {
	var m message
	at := m.begin(0, unix.NFNL_MSG_BATCH_BEGIN, 0, unix.AF_UNSPEC, nftSubsystem)
	m.setLength(at)
	for _, f := range n.families {
		for _, table := range n.tables {
			for _, chain := range []string{chainIn, chainOut} {
				at := m.begin(nftSubsystem, unix.NFT_MSG_DELRULE, unix.NLM_F_ACK, f.number(), 0)
				m.stringAttribute(unix.NFTA_RULE_TABLE, table)
				m.stringAttribute(unix.NFTA_RULE_CHAIN, chain)
				m.setLength(at)
				acks++
			}
		}
		for _, l := range ls {
			if l.addr.IsValid() && !f.matches(l.addr) {
				continue
			}
			at := m.begin(nftSubsystem, unix.NFT_MSG_NEWRULE, unix.NLM_F_ACK|unix.NLM_F_CREATE|unix.NLM_F_APPEND, f.number(), 0)
			m.ruleAttributes(l)
			m.setLength(at)
			acks++
		}
	}
	at = m.begin(0, unix.NFNL_MSG_BATCH_END, 0, unix.AF_UNSPEC, nftSubsystem)
	m.setLength(at)
	return m.b, acks
}

func (f family) number() uint8 {
	if f.v6 {
		return unix.NFPROTO_IPV6
	}
	return unix.NFPROTO_IPV4
}

// ruleAttributes adds a rule with the same expressions that iptables would use.
func (m *message) ruleAttributes(l line) {
	m.stringAttribute(unix.NFTA_RULE_TABLE, l.table)
	m.stringAttribute(unix.NFTA_RULE_CHAIN, l.chain)
	m.nestedAttribute(unix.NFTA_RULE_EXPRESSIONS, func() {
		if l.addr.IsValid() {
			m.compare(l)
		}
		m.expression("counter", func() {
			m.addAttribute(unix.NFTA_COUNTER_BYTES, make([]byte, 8))
			m.addAttribute(unix.NFTA_COUNTER_PACKETS, make([]byte, 8))
		})
		m.expression("immediate", func() {
			m.uint32Attribute(unix.NFTA_IMMEDIATE_DREG, nftRegisterVerdict)
			m.nestedAttribute(unix.NFTA_IMMEDIATE_DATA, func() {
				m.nestedAttribute(unix.NFTA_DATA_VERDICT, func() { m.verdict(l.target) })
			})
		})
	})
}

// compare adds the condition that a packet comes from or goes to an address.
func (m *message) compare(l line) {
	value := l.addr.AsSlice()
	offset := 12 // the position of the source address in IPv4
	if l.addr.Is6() {
		offset = 8
	}
	if l.chain == chainOut {
		offset += len(value)
	}
	m.expression("payload", func() {
		m.uint32Attribute(unix.NFTA_PAYLOAD_DREG, nftRegister1)
		m.uint32Attribute(unix.NFTA_PAYLOAD_BASE, nftNetworkHeader)
		m.uint32Attribute(unix.NFTA_PAYLOAD_OFFSET, uint32(offset))
		m.uint32Attribute(unix.NFTA_PAYLOAD_LEN, uint32(len(value)))
	})
	m.expression("cmp", func() {
		m.uint32Attribute(unix.NFTA_CMP_SREG, nftRegister1)
		m.uint32Attribute(unix.NFTA_CMP_OP, unix.NFT_CMP_EQ)
		m.nestedAttribute(unix.NFTA_CMP_DATA, func() { m.addAttribute(unix.NFTA_DATA_VALUE, value) })
	})
}

func (m *message) verdict(target string) {
	switch target {
	case "DROP":
		m.uint32Attribute(unix.NFTA_VERDICT_CODE, 0)
	case "RETURN":
		m.uint32Attribute(unix.NFTA_VERDICT_CODE, nftReturn)
	default:
		m.uint32Attribute(unix.NFTA_VERDICT_CODE, nftJump)
		m.stringAttribute(unix.NFTA_VERDICT_CHAIN, target)
	}
}

func (m *message) expression(name string, data func()) {
	m.nestedAttribute(unix.NFTA_LIST_ELEM, func() {
		m.stringAttribute(unix.NFTA_EXPR_NAME, name)
		m.nestedAttribute(unix.NFTA_EXPR_DATA, data)
	})
}
