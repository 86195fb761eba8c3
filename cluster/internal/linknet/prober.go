package linknet

import (
	"context"
	"fmt"
	"hash/crc32"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

// prober sends and receives the canaries of a node or of the clients.
type prober interface {
	send(context.Context, links.CanaryBatch) error
	arrivals(ctx context.Context, nonce string) ([]links.Arrival, error)
	forget(ctx context.Context, nonce string) error
	addresses() []netip.Addr
}

func (m *Member) send(ctx context.Context, f links.CanaryBatch) error {
	return m.Agent.Call(ctx, links.VerbSend, f, nil)
}

func (m *Member) arrivals(ctx context.Context, nonce string) (all []links.Arrival, err error) {
	err = m.Agent.Call(ctx, links.VerbSeen, nonce, &all)
	return all, err
}

func (m *Member) forget(ctx context.Context, nonce string) error {
	return m.Agent.Call(ctx, links.VerbForget, nonce, nil)
}

func (m *Member) addresses() []netip.Addr { return []netip.Addr{m.IP} }

// localProber is a prober in this process.
type localProber struct {
	*links.Prober
	port  int
	addrs []netip.Addr
}

func (s localProber) send(ctx context.Context, f links.CanaryBatch) error {
	s.Send(f, s.port, ctx.Done())
	return ctx.Err()
}

func (s localProber) arrivals(_ context.Context, nonce string) ([]links.Arrival, error) {
	return s.Arrivals(nonce), nil
}

func (s localProber) forget(_ context.Context, nonce string) error {
	s.Forget(nonce)
	return nil
}

func (s localProber) addresses() []netip.Addr { return s.addrs }

func (w *Network) clientProbers() []prober {
	if all := w.clients.Load(); all != nil {
		return *all
	}
	return nil
}

// clientsName returns the name in the canaries from a prober of the clients.
func clientsName(pod int) string {
	if pod == 0 {
		return cluster.Clients
	}
	return fmt.Sprintf("%s#%d", cluster.Clients, pod)
}

// splitName returns the end of a link that a prober stands for.
func splitName(prober string) (end string, pod int) {
	end, number, _ := strings.Cut(prober, "#")
	pod, _ = strconv.Atoi(number)
	return end, pod
}

// forEachProber runs f for all nodes and for the clients, in parallel.
func (w *Network) forEachProber(f func(name string, s prober) error) error {
	all := []func() error{func() error { return w.forEachMember(func(m *Member) error { return f(m.Name, m) }) }}
	for pod, s := range w.clientProbers() {
		all = append(all, func() error { return f(clientsName(pod), s) })
	}
	return task.All(all...)
}

// senderName returns the name of a node in the form that fits into a canary.
func senderName(node string) string {
	if len(node) <= links.MaxName {
		return node
	}
	return fmt.Sprintf("%s-%08x", node[:links.MaxName-9], crc32.ChecksumIEEE([]byte(node)))
}

// ListenForClients lets this process send and receive the canaries of the
// clients, at the addresses in Gateways. If the engine runs in a virtual machine,
// this machine does not have these addresses. After an error, the network works,
// but refuses faults on the links of the clients.
func (w *Network) ListenForClients(ctx context.Context) (err error) {
	defer func() { w.whyNoClients = err }()
	var at []netip.AddrPort
	for _, a := range w.Gateways {
		at = append(at, netip.AddrPortFrom(a, CanaryPort))
	}
	s, err := links.NewProber(cluster.Clients, at...)
	if err != nil {
		return fmt.Errorf("the network of the nodes is not on this machine, or the engine runs without root: %w", err)
	}
	w.clients.Store(&[]prober{localProber{s, CanaryPort, s.Addrs()}})
	if missing, err := w.awaitCanaries(ctx, clientsTime); err != nil {
		s.Close()
		w.clients.Store(nil)
		return fmt.Errorf("no canaries over %v: %w", missing, err)
	}
	return nil
}

// StandInForClients lets an agent on the nodes' network send and receive the canaries of the clients, after ListenForClients
// has failed. Nobody knows from which address the real clients come, so everybody who is no node counts as a client.
func (w *Network) StandInForClients(ctx context.Context, a *agent.Pipe, ip netip.Addr) error {
	if err := a.Call(ctx, links.VerbHello, links.Hello{Name: cluster.Clients, Port: CanaryPort, CanariesOnly: true}, nil); err != nil {
		return err
	}
	w.clients.Store(&[]prober{&Member{Name: cluster.Clients, IP: ip, Agent: a}})
	if missing, err := w.awaitCanaries(ctx, settleTime); err != nil {
		w.clients.Store(nil)
		return fmt.Errorf("no canaries over %v: %w", missing, err)
	}
	w.OpenToOthers, w.whyNoClients = true, nil
	return nil
}

// AddClients lets an agent send and receive the canaries of the clients in a pod,
// which connect from the given address. The pods are numbered from 0, and must first be
// added in this order. The agents may be on several machines, see CompareClocks.
func (w *Network) AddClients(ctx context.Context, pod int, a *agent.Pipe, ip netip.Addr) error {
	if err := a.Call(ctx, links.VerbHello, links.Hello{Name: clientsName(pod), Port: CanaryPort, CanariesOnly: true}, nil); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	all, gateways := slices.Clone(w.clientProbers()), slices.Clone(w.Gateways)
	if pod == len(all) {
		all, gateways = append(all, nil), append(gateways, ip)
	}
	all[pod], gateways[pod] = &Member{Name: cluster.Clients, IP: ip, Agent: a}, ip
	w.Gateways = gateways
	w.clients.Store(&all)
	if pod == 0 {
		w.clocks.reset()
	}
	return nil
}

// sharedPorts is how many clusters can have their clients at the same address.
const sharedPorts = 64

// AddLocalClients is like AddClients for clients in this process, which has the
// given address. Call it before AddMember, because it may choose another port for
// the canaries.
func (w *Network) AddLocalClients(ip netip.Addr) (err error) {
	for w.port = CanaryPort; w.port < CanaryPort+sharedPorts; w.port++ {
		var s *links.Prober
		s, err = links.NewProber(cluster.Clients, netip.AddrPortFrom(ip, uint16(w.port)))
		if err == nil {
			w.Gateways = []netip.Addr{ip}
			w.clients.Store(&[]prober{localProber{s, w.port, w.Gateways}})
			w.clocks.reset()
			break
		}
	}
	return err
}

// Close closes the sockets that this process uses for canaries.
func (w *Network) Close() {
	for _, s := range w.clientProbers() {
		if local, ok := s.(localProber); ok {
			local.Close()
		}
	}
}
