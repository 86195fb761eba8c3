package riak_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/capstan-dev/capstan/targets/riak"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// partitions is the number of partitions of every ring in these tests.
const partitions = 32

// fakeRing answers administration commands for all nodes in the same way as
// Riak 3.2. At first each node has its own ring.
type fakeRing struct {
	mu    sync.Mutex
	nodes []string // the nodes of the common ring, in the order in which they joined
	seats map[string]*seat
	shown []string          // the joining nodes in the plan that was shown last
	types map[string]string // the bucket types with their properties, or "active"

	commits int
	lost    int // the number of commits that leave out the last node
	pace    int // the number of partitions that move between two requests
}

// seat is a node's state in the common ring.
type seat struct {
	status    string
	has, will int
}

func newFakeRing(first string) *fakeRing {
	return &fakeRing{nodes: []string{first}, seats: map[string]*seat{first: {"valid", partitions, partitions}}, types: map[string]string{}, pace: 1}
}

// joining returns the nodes that have asked to join, but are not members yet.
func (r *fakeRing) joining() []string {
	return slices.DeleteFunc(slices.Clone(r.nodes), func(n string) bool { return r.seats[n].status != "joining" })
}

// pass moves some partitions to their new nodes, unless a node is waiting to
// join.
func (r *fakeRing) pass() {
	for range r.pace {
		for _, n := range r.nodes[1:] {
			if s, first := r.seats[n], r.seats[r.nodes[0]]; len(r.joining()) == 0 && s.has < s.will {
				s.has, first.has = s.has+1, first.has-1
				break
			}
		}
	}
}

// whole returns true if all nodes have their partitions.
func (r *fakeRing) whole(n int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.seats {
		if s.status != "valid" || s.has != s.will || s.has < partitions/n {
			return false
		}
	}
	return len(r.seats) == n
}

// active returns true if a bucket type can be used.
func (r *fakeRing) active(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.types[name] == "active"
}

// stats returns the part of a node's statistics that describes the ring.
func (r *fakeRing) stats(node string) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pass()
	members, owners := []string{node}, []string{fmt.Sprintf("{'%s',%d}", node, partitions)}
	if r.seats[node] != nil {
		members, owners = r.nodes, nil
		for _, n := range r.nodes {
			if has := r.seats[n].has; has > 0 {
				owners = append(owners, fmt.Sprintf("{'%s',%d}", n, has))
			}
		}
	}
	b, _ := json.Marshal(map[string]any{
		"riak_kv_version": "3.2.3", "ring_members": members, "ring_ownership": "[" + strings.Join(owners, ",") + "]", "ring_num_partitions": partitions,
	})
	return b
}

// serve returns a handler that answers as one of the nodes.
func (r *fakeRing) serve(node string) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Path != "/stats" {
			io.WriteString(w, "OK")
			return
		}
		w.Write(r.stats(node))
	}
}

// admin returns the output of `riak admin` on a node. The real command always
// has the exit code 0.
func (r *fakeRing) admin(node string, args ...string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pass()
	switch strings.Join(args[:min(2, len(args))], " ") {
	case "cluster join":
		return r.join(node, args[2])
	case "cluster plan":
		r.shown = r.joining()
		if len(r.shown) == 0 {
			return "There are no staged changes\nok"
		}
		return "NOTE: Applying these changes will result in 1 cluster transition\n" + r.table() + "ok"
	case "cluster commit":
		return r.commit()
	case "member-status":
		return r.table() + "ok"
	case "ringready":
		return fmt.Sprintf("TRUE All nodes agree on the ring ['%s']\nok", strings.Join(r.nodes, "','"))
	case "bucket-type create":
		return r.create(args[2], args[3])
	case "bucket-type activate":
		if r.types[args[2]] == "" {
			return args[2] + " is not an existing bucket type\n{error,undefined}"
		}
		r.types[args[2]] = "active"
		return args[2] + " has been activated\nok"
	}
	return "Usage: riak-admin"
}

func (r *fakeRing) join(node, to string) string {
	switch {
	case r.seats[to] == nil:
		return "Node " + to + " is not reachable!\nerror"
	case r.seats[node] != nil:
		return "Failed: This node is already a member of a cluster\nerror"
	}
	r.nodes, r.seats[node] = append(r.nodes, node), &seat{status: "joining"}
	return fmt.Sprintf("Success: staged join request for '%s' to '%s'\nok", node, to)
}

func (r *fakeRing) commit() string {
	if len(r.shown) == 0 {
		return "You must verify the plan with 'riak-admin cluster plan' before committing\nok"
	}
	r.commits++
	if r.commits <= r.lost {
		r.shown = r.shown[:len(r.shown)-1]
	}
	for _, n := range r.shown {
		r.seats[n].status = "valid"
	}
	r.shown = nil
	for i, n := range r.nodes {
		r.seats[n].will = partitions / len(r.nodes)
		if i < partitions%len(r.nodes) {
			r.seats[n].will++
		}
	}
	return "Cluster changes committed\nok"
}

// table returns the table of members. It contains planned shares only if some
// partitions still have to move.
func (r *fakeRing) table() string {
	percent := func(n int) string { return fmt.Sprintf("%5.1f%%", float64(n)*100/partitions) }
	moving := slices.ContainsFunc(r.nodes, func(n string) bool { return r.seats[n].has != r.seats[n].will && len(r.joining()) == 0 })
	text := "================================= Membership ==================================\nStatus     Ring    Pending    Node\n"
	for _, n := range r.nodes {
		s, planned := r.seats[n], "  -- "
		if moving {
			planned = percent(s.will)
		}
		text += fmt.Sprintf("%-8s  %s    %s    %s\n", s.status, percent(s.has), planned, n)
	}
	return text + fmt.Sprintf("Valid:%d / Leaving:0 / Exiting:0 / Joining:%d / Down:0\n\n", len(r.nodes)-len(r.joining()), len(r.joining()))
}

func (r *fakeRing) create(name, text string) string {
	var asked struct{ Props map[string]any }
	if json.Unmarshal([]byte(text), &asked) != nil {
		return "Cannot create bucket type " + name + ": invalid json\nerror"
	}
	wrong := func(why string) string { return "Error creating bucket type " + name + ":\n" + why + "\nerror" }
	switch props := asked.Props; {
	case r.types[name] == "active":
		return wrong("already_active")
	case props["last_write_wins"] == true && props["dvv_enabled"] != false:
		return wrong("If last_write_wins is true, dvv_enabled must be false")
	}
	r.types[name] = text
	return name + " created\n\nWARNING: After activating " + name + ", nodes in this cluster\ncan no longer be downgraded to a version of Riak prior to 2.0\nok"
}

// said returns the output of a command, or an error if the command has failed.
// It decides that in the same way as the script.
func said(text string) (string, error) {
	if slices.Contains(strings.Split(text, "\n"), "ok") {
		return text, nil
	}
	return "", errors.New(text)
}

// TestRing checks that the ring counts as ready only when each node has its
// share. That must be so even if some commits leave out a node.
func TestRing(t *testing.T) {
	for _, n := range []int{3, 4, 5} {
		for lost := range 3 {
			t.Run(fmt.Sprintf("%d nodes, %d commits lose one", n, lost), func(t *testing.T) {
				var nodes []string
				for i := range n {
					nodes = append(nodes, fmt.Sprintf("riak@10.0.0.%d", 11+i))
				}
				r := newFakeRing(nodes[0])
				r.lost = lost
				addr := map[string]string{}
				for _, node := range nodes {
					s := httptest.NewServer(r.serve(node))
					defer s.Close()
					addr[node] = s.Listener.Addr().String()
				}
				form := riak.Former(nodes, func(node string) string { return addr[node] }, func(_ context.Context, node string, args ...string) (string, error) {
					return said(r.admin(node, args...))
				})
				var last error
				for range 50 {
					last = form(t.Context())
					if last == nil {
						break
					}
				}
				if last != nil || !r.whole(n) || r.commits != lost+1 {
					t.Errorf("%v after %d commits, want a whole ring after %d:\n%s", last, r.commits, lost+1, r.admin(nodes[0], "member-status"))
				}
				if members, owners, err := riak.Look(t.Context(), addr[nodes[0]]); len(members) != n || owners != n || err != nil {
					t.Errorf("the first node knows %v, of which %d have partitions, %v", members, owners, err)
				}
			})
		}
	}
}

// TestBucketTypes checks that Riak accepts the bucket types of each level. That
// must also work a second time, and if quotes are lost.
func TestBucketTypes(t *testing.T) {
	for resolve, want := range map[string]string{
		"siblings": "capstan", "lww": "capstan", "strong": "capstan", "crdt": "capstan-counter capstan-map capstan-set",
	} {
		for _, unquoted := range []bool{false, true} {
			r := newFakeRing("riak@10.0.0.11")
			admin := func(args ...string) error {
				if unquoted {
					for i, a := range args {
						args[i] = strings.NewReplacer(`\"`, `"`, `"`, "").Replace(a)
					}
				}
				_, err := said(r.admin("riak@10.0.0.11", args...))
				return err
			}
			for range 2 {
				targettest.Must(t, riak.MakeTypes(levels(t, "resolve="+resolve), admin))
			}
			var active []string
			for name, state := range r.types {
				if state == "active" {
					active = append(active, name)
				}
			}
			slices.Sort(active)
			if got := strings.Join(active, " "); got != want {
				t.Errorf("%s: types %s, want %s", resolve, got, want)
			}
		}
	}
}
