package linknet

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
)

// maxBystanders is the maximum number of bystanders that are probed.
const maxBystanders = 8

// probeBystanders adds the links from the nodes to bystanders to `reach`. It
// leaves out a bystander that has never answered, because nothing follows from
// its silence. It also leaves out nodes that are cut off from their clients,
// because bystanders are clients of such a node.
func (w *Network) probeBystanders(ctx context.Context, want cluster.LinkState, reach cluster.Reach) error {
	names, to, err := w.bystandersToAsk(ctx)
	if err != nil || len(to) == 0 {
		return err
	}
	var mu sync.Mutex
	answered := map[string][]netip.Addr{}
	err = w.forEachMember(func(m *Member) error {
		if w.OpenToOthers && (isDisturbed(want, cluster.Link{From: cluster.Clients, To: m.Name}) || isDisturbed(want, cluster.Link{From: m.Name, To: cluster.Clients})) {
			return nil
		}
		var by []netip.Addr
		err := m.Agent.Call(ctx, links.VerbPing, to, &by)
		mu.Lock()
		defer mu.Unlock()
		answered[m.Name] = by
		return err
	})
	if err != nil {
		return fmt.Errorf("probe other containers: %w", err)
	}
	heard := slices.Concat(slices.Collect(maps.Values(answered))...)
	if len(heard) < len(to)*len(answered) { // perhaps a bystander has ended in the meantime
		names, err = w.FindBystanders(ctx)
		if err != nil {
			return err
		}
	}
	for _, a := range to {
		if before, known := w.answers.Load(a); slices.Contains(heard, a) || !known && isHealed(want) {
			w.answers.Store(a, slices.Contains(heard, a))
		} else if before != true {
			continue
		}
		if names[a] == "" || !slices.Contains(heard, a) && isHealed(want) {
			continue
		}
		for node, by := range answered {
			reach[cluster.Link{From: node, To: names[a]}] = slices.Contains(by, a)
		}
	}
	return nil
}

// bystandersToAsk returns the names of all bystanders by their addresses, and the
// addresses to which echo requests are sent.
func (w *Network) bystandersToAsk(ctx context.Context) (names map[netip.Addr]string, to []netip.Addr, err error) {
	if w.FindBystanders == nil {
		return nil, nil, nil
	}
	names, err = w.FindBystanders(ctx)
	for _, a := range slices.SortedFunc(maps.Keys(names), netip.Addr.Compare) {
		if answers, known := w.answers.Load(a); (!known || answers == true) && len(to) < maxBystanders {
			to = append(to, a)
		}
	}
	return names, to, err
}

func isDisturbed(s cluster.LinkState, l cluster.Link) bool {
	return s.Cut[l] != cluster.Open || s.Shape[l] != (cluster.Shape{})
}
