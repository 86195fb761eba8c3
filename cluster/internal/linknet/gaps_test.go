package linknet

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/internal/agent"
)

// fakeAgent agrees to every request. It dies when it gets the verb `diesAt`.
type fakeAgent struct {
	*agent.Pipe
	diesAt atomic.Value
}

func addFakeAgent(t *testing.T, w *Network, node string) *fakeAgent {
	ip := netip.AddrFrom4([4]byte{10, 0, 0, node[1]})
	here, there := net.Pipe()
	t.Cleanup(func() { here.Close() })
	a := &fakeAgent{}
	a.Pipe = agent.NewPipe(node, here, func(stdout, _ io.Writer) error {
		for in, out := json.NewDecoder(there), json.NewEncoder(stdout); ; {
			var r agent.Request
			if err := in.Decode(&r); err != nil || r.Verb == a.diesAt.Load() {
				return err
			}
			answer := []byte("{}")
			if r.Verb == links.VerbHello {
				answer, _ = json.Marshal(links.Facts{Addrs: []netip.Addr{ip}})
			}
			if err := out.Encode(agent.Response{ID: r.ID, OK: answer}); err != nil {
				return err
			}
		}
	}, w.log)
	if _, err := w.AddMember(t.Context(), &Member{Name: node, IP: ip, Agent: a.Pipe}); err != nil {
		t.Fatal(err)
	}
	return a
}

func TestAgentThatIsFoundDeadByTheHeal(t *testing.T) {
	cut := cluster.LinkState{Cut: map[cluster.Link]cluster.Cut{{From: "n1", To: "n2"}: cluster.Drop}}
	for _, verb := range []string{links.VerbLoad, links.VerbCommit} {
		for _, then := range []string{"away", "restarted"} {
			for node, lapsed := range map[string]bool{"n2": true, "n3": false} {
				t.Run(verb+"/"+then+"/"+node, func(t *testing.T) {
					w, agents := New(slog.New(slog.DiscardHandler)), map[string]*fakeAgent{}
					for _, n := range []string{"n1", "n2", "n3"} {
						agents[n] = addFakeAgent(t, w, n)
					}
					w.Foreign = true
					w.RestartAgent = func(_ context.Context, n string, _ error) (*agent.Pipe, error) {
						if then == "restarted" {
							return addFakeAgent(t, w, n).Pipe, nil
						}
						w.MarkAway(n, agents[n].Pipe, time.Now())
						return nil, nil
					}
					if err := w.Apply(t.Context(), cut); err != nil {
						t.Fatal(err)
					}
					agents[node].diesAt.Store(verb)
					err := w.Apply(t.Context(), cluster.LinkState{})
					if told := errors.Is(err, cluster.ErrLapsed) && strings.Contains(err.Error(), node+": "); told != lapsed || !lapsed && err != nil {
						t.Errorf("the heal returned %v, want a lapse: %t", err, lapsed)
					}
					if err := w.Apply(t.Context(), cluster.LinkState{}); err != nil {
						t.Errorf("the next call returned %v", err)
					}
				})
			}
		}
	}
}
