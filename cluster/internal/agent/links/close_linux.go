package links

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"
)

// Close removes everything that agents have created in this network namespace,
// including what a killed agent has left.
func (p *part) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.guest {
		return nil
	}
	names, err := devices()
	netem{devices: names}.removeLeftovers()
	for _, kind := range []string{"nft", "legacy"} {
		for _, f := range families() {
			err = errors.Join(err, removeChains(f, kind))
		}
	}
	if err != nil {
		return fmt.Errorf("take our rules away: %w", err)
	}
	return nil
}

func removeChains(f family, kind string) error {
	saved, err := runCommand(f.base + "-" + kind + "-save")
	if err != nil {
		return nil // if a variant of iptables does not work here, it has no rules of capstan
	}
	undo, empty := removalCommands(saved)
	if undo == "" {
		return nil
	}
	if err := (&firewall{kind: kind}).restore(f, undo); err != nil || kind != "nft" {
		return err
	}
	for _, table := range empty {
		err = errors.Join(err, dropTable(f, table))
	}
	return err
}

// removalCommands returns the commands that remove capstan's chains. saved is
// the output of iptables-save. empty lists the tables that are empty
// afterwards. These tables did not exist before capstan created its chains.
func removalCommands(saved string) (undo string, empty []string) {
	var table string
	var ours, jumps []string
	others := false
	for line := range strings.Lines(saved) {
		line = strings.TrimSpace(line)
		rule, isRule := strings.CutPrefix(line, "-A ")
		switch {
		case strings.HasPrefix(line, "*"):
			table, ours, jumps, others = line[1:], nil, nil, false
		case strings.HasPrefix(line, ":CAPSTAN-"):
			ours = append(ours, strings.Fields(line[1:])[0])
		case strings.HasPrefix(line, ":"):
			others = others || !strings.Contains(line, " ACCEPT ")
		case isRule && strings.HasPrefix(rule, "CAPSTAN-"):
		case isRule && strings.Contains(rule, "-j CAPSTAN-"):
			jumps = append(jumps, rule)
		case isRule:
			others = true
		case line == "COMMIT" && len(ours) > 0:
			undo += "*" + table + "\n"
			for _, all := range []struct {
				command string
				of      []string
			}{{"-D", jumps}, {"-F", ours}, {"-X", ours}} {
				for _, one := range all.of {
					undo += all.command + " " + one + "\n"
				}
			}
			undo += "COMMIT\n"
			if !others {
				empty = append(empty, table)
			}
		}
	}
	return undo, empty
}

// dropTable removes a table of nftables with its chains.
func dropTable(f family, table string) error {
	s, err := openSocket(unix.NETLINK_NETFILTER)
	if err != nil {
		return err
	}
	defer s.close()
	var m message
	m.setLength(m.begin(0, unix.NFNL_MSG_BATCH_BEGIN, 0, unix.AF_UNSPEC, nftSubsystem))
	at := m.begin(nftSubsystem, unix.NFT_MSG_DELTABLE, unix.NLM_F_ACK, f.number(), 0)
	m.stringAttribute(unix.NFTA_TABLE_NAME, table)
	m.setLength(at)
	m.setLength(m.begin(0, unix.NFNL_MSG_BATCH_END, 0, unix.AF_UNSPEC, nftSubsystem))
	err = s.send(m.b)
	if err == nil {
		err = s.readAnswers(1, nil)
	}
	if err != nil {
		return fmt.Errorf("remove empty table %s: %w", table, err)
	}
	return nil
}
