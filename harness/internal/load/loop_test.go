package load

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

type discard struct{}

func (discard) Append(history.Event) error { return nil }
func (discard) Flush() error               { return nil }

type clientFunc func()

func (f clientFunc) Invoke(context.Context, gen.Op) (json.RawMessage, error) {
	f()
	return nil, nil
}

func startLoop(client clientFunc) *Loop {
	l := &Loop{
		Runtime: RealTime(), Nodes: []string{"n1"}, Concurrency: 10, OpTimeout: time.Second, Journal: discard{},
		Open: func(context.Context, string, int) (io.Closer, error) { return io.NopCloser(nil), nil },
		Bind: func(io.Closer) (workloads.Client, error) { return client, nil },
	}
	l.Start()
	return l
}

func TestPanicOfASourceReachesTheCallerOfDrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		src := gen.Func(func() gen.Op {
			asked++
			if asked == 100 {
				panic("broken source")
			}
			return gen.Op{F: "read"}
		})
		defer func() {
			p := recover()
			time.Sleep(time.Minute)
			if !strings.Contains(fmt.Sprint(p), "broken source") || asked != 100 {
				t.Errorf("got panic %v and %d operations, want the source's panic and no operation after it", p, asked)
			}
		}()
		_ = startLoop(func() { time.Sleep(time.Millisecond) }).Drive(t.Context(), t.Context(), src)
	})
}

// TestBusyWorkersAndOneThatHangs checks that Drive still abandons a call that a task has
// taken by itself, and that the late return of this call starts nothing.
func TestBusyWorkersAndOneThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const calls = 1000
		var sent atomic.Int64
		client := clientFunc(func() {
			if sent.Add(1) == calls/2 {
				time.Sleep(time.Hour)
			}
			time.Sleep(100 * time.Millisecond)
		})
		l := startLoop(client)
		defer l.Close()
		if err := l.Drive(t.Context(), t.Context(), gen.Limit(calls, gen.Repeat(gen.Op{F: "read"}))); err != nil || l.Now() > 11*time.Second {
			t.Errorf("got %v after %v, want the end within 11s", err, l.Now())
		}
		time.Sleep(2 * time.Hour)
		if n := l.timeline; n.Invoked.Load() != calls || n.OKs.Load() != calls-1 || n.Infos.Load() != 1 {
			t.Errorf("got %d calls, %d ok, %d unknown, want %d with one unknown", n.Invoked.Load(), n.OKs.Load(), n.Infos.Load(), calls)
		}
	})
}

func TestOutrunJudgeNeverResumes(t *testing.T) {
	line := &Timeline{JudgeUpTo: 100}
	line.Invoked.Store(200)
	if line.outranJudge(time.Second) {
		t.Error("200 calls in the first second ended the judging, want a second of allowance")
	}
	line.Invoked.Store(201)
	if !line.outranJudge(time.Second) || !line.outranJudge(time.Hour) {
		t.Error("the judge still gets events, want none from the first that it has missed")
	}
}
