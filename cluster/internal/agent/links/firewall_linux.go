package links

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// firewall manages rules of iptables. kind is the variant that works on this
// kernel, "nft" or "legacy".
type firewall struct {
	kind     string
	families []family
	// queueing says why packets cannot be passed to user space. queueing is nil
	// if packets can be passed to user space.
	queueing error

	nft             nftables
	inForce, loaded []line
	// Only the legacy variant uses these two fields. text contains the rules in
	// force, by table. waiting lists the programs that have read the next rules
	// and wait for the commit.
	text    map[string]string
	waiting []*restoreProgram
	// made contains the chains that were created for certain rules.
	made map[string]bool
}

// newFirewall creates the chains for capstan's rules, with the first variant of
// iptables that works on this kernel. IPv4 must work. If IPv6 does not work,
// `why` is the reason.
func newFirewall() (w *firewall, why, err error) {
	var errs []error
	for _, kind := range []string{"nft", "legacy"} {
		w := &firewall{kind: kind, text: map[string]string{}, made: map[string]bool{}}
		results := make([]error, 2)
		_ = runForAll([]int{0, 1}, func(i int) error {
			results[i] = w.prepare(families()[i])
			return nil
		})
		if results[0] != nil {
			errs = append(errs, results[0])
			continue
		}
		w.families = families()
		if results[1] != nil {
			w.families = w.families[:1]
		}
		w.queueing = runForAll(w.families, w.prepareQueues)
		w.nft = nftables{families: w.families, tables: w.tables()}
		return w, results[1], nil
	}
	return nil, nil, errors.Join(errs...)
}

// prepare creates the chains of the filter table for one IP version, and the
// jumps to them. These chains do not affect the loopback interface, because a
// node's traffic with itself uses no link.
func (w *firewall) prepare(f family) error {
	if err := w.restore(f, f.chains()); err != nil {
		return err
	}
	return w.insertJumps(f, "filter")
}

func (w *firewall) prepareQueues(f family) error {
	if err := w.restore(f, f.queues()); err != nil {
		return err
	}
	return w.insertJumps(f, "mangle")
}

func (w *firewall) insertJumps(f family, table string) error {
	for _, jump := range [][]string{{"INPUT", "!", "-i", "lo", "-j", chainIn}, {"OUTPUT", "!", "-o", "lo", "-j", chainOut}} {
		tool := []string{f.base + "-" + w.kind, "-w", "5", "-t", table}
		if _, err := runCommand(slices.Concat(tool, []string{"-C"}, jump)...); err == nil {
			continue
		}
		at := []string{"-I", jump[0], "1"}
		if _, err := runCommand(slices.Concat(tool, at, jump[1:])...); err != nil {
			return err
		}
	}
	return nil
}

// restore runs iptables-restore with the given rules.
func (w *firewall) restore(f family, text string) error {
	p, err := startRestore(f, w.kind)
	if err != nil {
		return err
	}
	return p.commit(text)
}

// loadRules prepares the rules.
func (w *firewall) loadRules(r Rules, m mechanisms) error {
	w.abort()
	for _, rule := range r.In {
		if m.chooseMechanism(rule, false) == byLoss {
			err := w.prepareLoss(rule.Shape.Loss)
			if err != nil {
				return err
			}
		}
	}
	if len(r.Detours) > 0 {
		if err := w.makeChain(func(f family) (string, string) { return f.detourChain(r.Detours) }); err != nil {
			return err
		}
	}
	w.loaded = lines(r, m)
	if w.kind == "nft" {
		return nil
	}
	for _, f := range w.families {
		for _, table := range w.tables() {
			if err := w.loadTable(f, table); err != nil {
				w.abort()
				return err
			}
		}
	}
	return nil
}

func (w *firewall) prepareLoss(loss float64) error {
	return w.makeChain(func(family) (string, string) { return lossChain(loss) })
}

// makeChain creates a chain that rules can refer to, unless it exists already.
func (w *firewall) makeChain(describe func(family) (chain, text string)) error {
	chain, _ := describe(family{})
	if w.made[chain] {
		return nil
	}
	err := runForAll(w.families, func(f family) error {
		_, text := describe(f)
		return w.restore(f, text)
	})
	w.made[chain] = err == nil
	return err
}

func (w *firewall) tables() []string {
	if w.queueing != nil {
		return []string{"filter"}
	}
	return []string{"filter", "mangle"}
}

// loadTable starts a program that has read the new rules and waits for the
// commit. loadTable does nothing if the rules have not changed.
func (w *firewall) loadTable(f family, table string) error {
	text, name := f.table(table, w.loaded), f.base+" "+table
	if w.text[name] == text {
		return nil
	}
	p, err := startRestore(f, w.kind)
	if err != nil {
		return err
	}
	w.waiting = append(w.waiting, p)
	p.done = func() { w.text[name] = text }
	return p.writeRules(text)
}

// commit activates the loaded rules.
func (w *firewall) commit() (err error) {
	ls := w.loaded
	w.loaded = nil
	if w.kind == "nft" {
		if slices.Equal(ls, w.inForce) {
			return nil
		}
		err = w.nft.commit(ls)
	} else {
		err = runForAll(w.waiting, func(p *restoreProgram) error { return p.commit("COMMIT\n") })
		for _, p := range w.waiting {
			p.done()
		}
		w.waiting = nil
	}
	w.inForce = ls
	if err != nil { // the rules in force are unknown
		w.inForce, w.text = []line{{}}, map[string]string{}
	}
	return err
}

func (w *firewall) abort() {
	for _, p := range w.waiting {
		p.abort()
	}
	w.loaded, w.waiting = nil, nil
}

var counted = regexp.MustCompile(`^\[(\d+):\d+\] -A (CAPSTAN-(?:IN|OUT))(?: -[sd] (\S+?)(?:/\d+)?)? -j (\S+)`)

// counter identifies the packet counter of one rule.
type counter struct {
	chain string
	peer  netip.Addr
}

// countPackets calls the function add with the number of packets of each of our
// rules.
func (w *firewall) countPackets(add func(k counter, packets uint64)) error {
	for _, f := range w.families {
		out, err := runCommand(f.base+"-"+w.kind+"-save", "-c")
		if err != nil {
			return err
		}
		for text := range strings.Lines(out) {
			m := counted.FindStringSubmatch(text)
			if m == nil || m[4] == "RETURN" || strings.HasPrefix(m[4], chainDetours) {
				continue
			}
			n, err1 := strconv.ParseUint(m[1], 10, 64)
			var a netip.Addr // the zero value stands for every address
			var err2 error
			if m[3] != "" {
				a, err2 = netip.ParseAddr(m[3])
			}
			if err := errors.Join(err1, err2); err != nil {
				return fmt.Errorf("read packet counter %q: %w", text, err)
			}
			add(counter{m[2], a}, n)
		}
	}
	return nil
}

// runForAll runs f for all elements in parallel.
func runForAll[T any](all []T, f func(T) error) error {
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, one := range all {
		wg.Go(func() { errs[i] = f(one) })
	}
	wg.Wait()
	return errors.Join(errs...)
}
