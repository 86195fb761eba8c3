package riak_test

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets/riak"
	"github.com/capstan-dev/capstan/targets/targettest"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/register"
	"github.com/capstan-dev/capstan/workloads/set"
)

var resolves = []string{"siblings", "lww", "crdt", "strong"}

// levels returns the default levels, with changes of the form "name=value".
// Riak may refuse the result.
func levels(t *testing.T, changes ...string) map[string]string {
	t.Helper()
	return targettest.Request(t, riak.Target{}, "cluster", changes...).Levels
}

// registers has the methods that all connections have.
type registers interface {
	register.Store
	io.Closer
	Closed() bool
}

func open(t *testing.T, s *server) registers {
	t.Helper()
	c, err := riak.Dial(targettest.Within(t, time.Minute), s.addr, levels(t, "resolve="+s.resolve), s.damaged)
	targettest.Must(t, err)
	t.Cleanup(func() { c.Close() })
	return c.(registers)
}

func TestVerbs(t *testing.T) {
	for _, resolve := range resolves {
		t.Run(resolve, func(t *testing.T) {
			s := serve(t, resolve)
			c, ctx := open(t, s), targettest.Within(t, time.Minute)
			if v, ok, err := c.Read(ctx, 1); ok || err != nil {
				t.Errorf("read of what is absent: %d, %t, %v", v, ok, err)
			}
			targettest.Must(t, c.Write(ctx, 1, 4))
			targettest.Must(t, c.Write(ctx, 1, 3))
			if v, ok, err := c.Read(ctx, 1); v != 3 || !ok || err != nil {
				t.Errorf("read %d, %t, %v; want 3", v, ok, err)
			}
			if st, ok := c.(set.Store); ok {
				testSet(ctx, t, st)
			}
			if n, ok := c.(counter.Store); ok {
				testCounter(ctx, t, n)
			}
			if s.dialled != 1 {
				t.Errorf("%d connections were made, want one", s.dialled)
			}
		})
	}
}

func testSet(ctx context.Context, t *testing.T, c set.Store) {
	if all, err := c.ReadAll(ctx); len(all) != 0 || err != nil {
		t.Errorf("the set is %v, %v at first", all, err)
	}
	targettest.Must(t, c.Add(ctx, 7))
	targettest.Must(t, c.Add(ctx, 5))
	if all, err := c.ReadAll(ctx); !slices.Equal(all, []int{5, 7}) || err != nil {
		t.Errorf("the set is %v, %v", all, err)
	}
}

func testCounter(ctx context.Context, t *testing.T, c counter.Store) {
	if n, err := c.Get(ctx); n != 0 || err != nil {
		t.Errorf("the counter is %d, %v at first", n, err)
	}
	targettest.Must(t, c.AddTo(ctx, 2))
	targettest.Must(t, c.AddTo(ctx, 3))
	if n, err := c.Get(ctx); n != 5 || err != nil {
		t.Errorf("the counter is %d, %v", n, err)
	}
}

// TestOffer checks which workloads a connection supports. There must be no set
// if the last write wins, and no counter if clients merge siblings. There, the
// clients themselves would lose updates, and that would not be Riak's fault.
func TestOffer(t *testing.T) {
	top := riak.Target{}.Topologies()[0]
	for resolve, want := range map[string]string{"siblings": "register set", "lww": "register", "crdt": "register set counter", "strong": "register set counter"} {
		conn := top.ConnAt(levels(t, "resolve="+resolve))
		got := "register"
		if _, ok := conn.(set.Store); ok {
			got += " set"
		}
		if _, ok := conn.(counter.Store); ok {
			got += " counter"
		}
		if got != want {
			t.Errorf("%s offers %s, want %s", resolve, got, want)
		}
	}
}

// TestQuorums checks that requests contain the number of replicas that must
// answer.
func TestQuorums(t *testing.T) {
	s := serve(t, "lww")
	l := levels(t, "resolve=lww", "r=1", "pr=2", "w=one", "pw=quorum", "dw=all")
	conn, err := riak.Dial(targettest.Within(t, time.Minute), s.addr, l, false)
	targettest.Must(t, err)
	defer conn.Close()
	c := conn.(registers)
	targettest.Must(t, c.Write(targettest.Within(t, time.Minute), 1, 1))
	_, _, err = c.Read(targettest.Within(t, time.Minute), 1)
	targettest.Must(t, err)
	if got := s.quorums[0].Encode() + " " + s.quorums[1].Encode(); got != "dw=all&pw=quorum&w=one pr=2&r=1" {
		t.Errorf("asked with %s", got)
	}
}

// TestConflicts checks that two concurrent writes after the same read both
// survive.
func TestConflicts(t *testing.T) {
	s := serve(t, "siblings")
	c, ctx := open(t, s).(set.Store), targettest.Within(t, time.Minute)
	targettest.Must(t, c.Add(ctx, 1))
	targettest.Must(t, c.Add(ctx, 2))
	o := s.objects["capstan/sets/0"]
	o.values = append(o.values, "1,3") // written with a context that only covers 1
	if all, err := c.ReadAll(ctx); !slices.Equal(all, []int{1, 2, 3}) || err != nil {
		t.Errorf("%v, %v", all, err)
	}
	targettest.Must(t, c.Add(ctx, 4))
	if n := len(o.values); n != 1 {
		t.Errorf("a write with the context of all siblings leaves %d", n)
	}
}

func TestGreatestSibling(t *testing.T) {
	s := serve(t, "siblings")
	s.objects["capstan/registers/1"] = &stored{values: []string{"9", "10"}, version: 2}
	if v, ok, err := open(t, s).Read(targettest.Within(t, time.Minute), 1); v != 10 || !ok || err != nil {
		t.Errorf("read %d, %t, %v; want 10", v, ok, err)
	}
}

func TestCAS(t *testing.T) {
	for _, resolve := range resolves {
		s := serve(t, resolve)
		c, ctx := open(t, s), targettest.Within(t, time.Minute)
		targettest.Must(t, c.Write(ctx, 1, 4))
		swap, err := c.CAS(ctx, 1, 4, 5)
		if resolve != "strong" {
			if !errors.Is(err, history.ErrNotOffered) {
				t.Errorf("%s: %v", resolve, err)
			}
			continue
		}
		if !swap.Done || err != nil {
			t.Errorf("%+v, %v", swap, err)
		}
		if swap, err := c.CAS(ctx, 1, 4, 6); swap.Done || !swap.Known || swap.Value != 5 || err != nil {
			t.Errorf("another value: %+v, %v", swap, err)
		}
		if swap, err := c.CAS(ctx, 2, 4, 6); swap.Done || !swap.Absent || err != nil {
			t.Errorf("no value: %+v, %v", swap, err)
		}
	}
}

// TestBetween checks that a write is repeated if consensus refuses it because
// its context is outdated. If that happens every time, the client must give up
// at its deadline.
func TestBetween(t *testing.T) {
	for what, call := range map[string]func(context.Context, registers) error{
		"write":           func(ctx context.Context, c registers) error { return c.Write(ctx, 1, 5) },
		"compare-and-set": func(ctx context.Context, c registers) error { _, err := c.CAS(ctx, 1, 9, 5); return err },
	} {
		for _, forever := range []bool{false, true} {
			s := serve(t, "strong")
			s.objects["capstan/registers/1"] = &stored{values: []string{"9"}, version: 1}
			s.afterGet = func() {
				s.objects["capstan/registers/1"].version++
				if forever {
					s.afterGet = s.anew
				}
			}
			s.anew = s.afterGet
			c, want := open(t, s), 5
			err := call(targettest.Within(t, time.Minute), c)
			if forever {
				want = 9
			}
			// At the deadline a request may still be running. Then the outcome is
			// unknown.
			if (err != nil) != forever {
				t.Errorf("%s, always refused: %t: %v", what, forever, err)
			}
			s.afterGet = nil
			if v, _, err := open(t, s).Read(targettest.Within(t, time.Minute), 1); v != want || err != nil {
				t.Errorf("after a %s, always refused: %t: %d, %v", what, forever, v, err)
			}
		}
	}
}

// TestDamage checks writes after a disk was damaged. If consensus finds its own
// record of a key broken, it gives the same answer as for an outdated context,
// but it may have written. So the client must not try again.
func TestDamage(t *testing.T) {
	s := serve(t, "strong")
	s.damaged = true
	s.objects["capstan/registers/1"] = &stored{values: []string{"9"}, version: 1}
	s.afterGet = func() { s.objects["capstan/registers/1"].version++ }
	if err := open(t, s).Write(targettest.Within(t, time.Minute), 1, 5); err == nil || errors.Is(err, history.ErrNotApplied) {
		t.Errorf("a refusal with a damaged disk: %v, want an unknown outcome", err)
	}
	if got := strings.Join(s.asked, " "); strings.Count(got, "PUT") != 1 {
		t.Errorf("asked %s", got)
	}
}

func TestAnswersToWrites(t *testing.T) {
	for _, tt := range []struct {
		status   int
		body     string
		definite bool
	}{
		{400, "w query parameter must be an integer", true},
		{400, "Specified w/dw/pw values invalid for bucket n value of 3", true},
		{403, "bucket is not writable", true},
		{404, "Unknown bucket type: capstan", true},
		{412, "", true},
		{413, "too large", true},
		{415, "no content type", true},
		{500, "Error:\n{insufficient_vnodes,1,need,2}", true},
		{503, "{insufficient_vnodes,0,need,1}", true},
		{500, "Error:\nall_nodes_down\n", true},
		{500, "Error:\nunavailable\n", true},

		{503, "PW-value unsatisfied: 1/2\n", false},
		{503, "DW-value unsatisfied: 1/2\n", false},
		{503, "Too Many write failures to satisfy W/DW\n", false},
		{503, "request timed out", false},
		{503, "Unable to connect to Riak", false},
		{503, "Service unavailable", false},
		{500, "Error:\n{error,timeout}", false},
		{408, "", false},
		{409, "", false},
		{302, "", false},
	} {
		err := riak.Wrote(tt.status, tt.body)
		if err == nil || errors.Is(err, history.ErrNotApplied) != tt.definite {
			t.Errorf("%d %q becomes %v, want it definite: %t", tt.status, tt.body, err, tt.definite)
		}
	}
	for _, ok := range []int{200, 201, 204} {
		if err := riak.Wrote(ok, ""); err != nil {
			t.Errorf("%d becomes %v", ok, err)
		}
	}
}

// TestReadsThatAreAnswered checks that a read which is answered with an error
// certainly had no effect.
func TestReadsThatAreAnswered(t *testing.T) {
	for _, resolve := range resolves {
		s := serve(t, resolve)
		c := open(t, s)
		for _, f := range []failure{
			{status: 503, body: "PR-value unsatisfied: 1/2\n"}, {status: 503, body: "request timed out"}, {status: 500, body: "Error:"},
			{status: 404, body: "Unknown bucket type: capstan"},
		} {
			s.failNext(f)
			if _, _, err := c.Read(targettest.Within(t, time.Minute), 1); !errors.Is(err, history.ErrNotApplied) {
				t.Errorf("%s: %d %s becomes %v", resolve, f.status, f.body, err)
			}
		}
	}
}

// TestLostAnswer checks a call whose answer is lost. The client must make it
// only once, report an unknown outcome, and close the connection.
func TestLostAnswer(t *testing.T) {
	for _, resolve := range []string{"lww", "crdt"} { // the levels at which each call is a single request
		for _, how := range []string{"cut", "silent"} {
			t.Run(resolve+" "+how, func(t *testing.T) {
				s := serve(t, resolve)
				c := open(t, s)
				targettest.Must(t, c.Write(targettest.Within(t, time.Minute), 1, 1))
				f := failure{execute: true}
				if how == "silent" {
					f.wait = make(chan struct{})
					defer close(f.wait)
				}
				s.failNext(f)
				began := time.Now()
				err := c.Write(targettest.Within(t, 200*time.Millisecond), 1, 2)
				if err == nil || errors.Is(err, history.ErrNotApplied) || time.Since(began) > time.Minute {
					t.Errorf("after %v: %v", time.Since(began), err)
				}
				if !c.Closed() {
					t.Error("the connection is still open")
				}
				if err := c.Write(targettest.Within(t, time.Minute), 1, 3); !errors.Is(err, history.ErrNotApplied) {
					t.Errorf("on a closed connection: %v", err)
				}
				if v, _, err := open(t, s).Read(targettest.Within(t, time.Minute), 1); v != 2 || err != nil {
					t.Errorf("read %d, %v", v, err)
				}
				if n := len(s.asked); n != 3 || s.dialled != 2 {
					t.Errorf("%d requests on %d connections: %s", n, s.dialled, strings.Join(s.asked, "; "))
				}
			})
		}
	}
}

// TestOpen checks that Dial fails if the server does not answer.
func TestOpen(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	targettest.Must(t, err)
	defer l.Close()
	if _, err := riak.Dial(targettest.Within(t, 100*time.Millisecond), l.Addr().String(), levels(t, "resolve=lww"), false); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("dial: %v", err)
	}
}
