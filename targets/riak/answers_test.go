package riak_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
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

// recorded is a recorded call, with its requests to Riak and the answers.
type recorded struct {
	name, level, call, want string
	exchanges               []exchange
}

type exchange struct {
	request string // METHOD URL BODY
	answer  []string
}

// readAnswers reads testdata/answers.txt. That file describes how it was made.
func readAnswers(t *testing.T) []recorded {
	t.Helper()
	b, err := os.ReadFile("testdata/answers.txt")
	targettest.Must(t, err)
	var all []recorded
	for i, line := range strings.Split(string(b), "\n") {
		kind, text, _ := strings.Cut(line, " ")
		if kind == "==" {
			all = append(all, recorded{name: text})
		}
		if kind == "" || kind == "==" || kind == "#" {
			continue
		}
		r := &all[len(all)-1]
		switch last := len(r.exchanges) - 1; kind {
		case "level":
			r.level = text
		case "call":
			r.call = text
		case "want":
			r.want = text
		case ">":
			r.exchanges = append(r.exchanges, exchange{request: text})
		case "<":
			r.exchanges[last].answer = append(r.exchanges[last].answer, text)
		default:
			t.Fatalf("line %d of the answers begins with %q", i+1, kind)
		}
	}
	return all
}

// bytes returns the answer as it is sent over the network.
func (e exchange) bytes() string {
	text := strings.Join(e.answer, "\n")
	head, body, _ := strings.Cut(text, "\n\n")
	head = strings.TrimSpace(head)
	if strings.Contains(head, "multipart/") {
		body = strings.ReplaceAll(body, "\n", "\r\n")
	}
	if !strings.HasPrefix(head, "204") {
		head += "\nContent-Length: " + strconv.Itoa(len(body))
	}
	return "HTTP/1.1 " + strings.ReplaceAll(head, "\n", "\r\n") + "\r\n\r\n" + body
}

// asked returns an error if a request differs from the recorded one.
func (e exchange) asked(req *http.Request) error {
	body, err := io.ReadAll(req.Body)
	if err != nil {
		return err
	}
	want := append(strings.Fields(e.request), "")
	u, err := url.Parse(want[1])
	if err != nil || req.Method != want[0] || req.URL.Path != u.Path || req.URL.Query().Encode() != u.Query().Encode() || string(body) != want[2] {
		return fmt.Errorf("asked %s %s %s, want %s", req.Method, req.URL, body, e.request)
	}
	return nil
}

// replay serves one connection with the recorded answers. It returns an error
// if the requests differ from the recorded ones. A write must contain the
// causal context of the read before it.
func replay(l net.Listener, exchanges []exchange) error {
	conn, err := l.Accept()
	if err != nil {
		return err
	}
	defer conn.Close()
	in, read := bufio.NewReader(conn), ""
	for i := -1; ; i++ {
		req, err := http.ReadRequest(in)
		switch {
		case err != nil && i == len(exchanges):
			return nil // the client has closed the connection
		case err != nil:
			return fmt.Errorf("after %d of %d requests: %w", i, len(exchanges), err)
		case i == -1: // the client first checks whether the server answers
			_, _ = fmt.Fprint(conn, "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 2\r\n\r\nOK")
			continue
		case i == len(exchanges):
			return fmt.Errorf("asked for more: %s %s", req.Method, req.URL)
		}
		if err := exchanges[i].asked(req); err != nil {
			return err
		}
		if known := req.Header.Get("X-Riak-Vclock"); req.Method == http.MethodPut && known != read {
			return fmt.Errorf("wrote with the context %q after %q was read", known, read)
		}
		answer := exchanges[i].bytes()
		if resp, err := http.ReadResponse(bufio.NewReader(strings.NewReader(answer)), req); err == nil {
			read = resp.Header.Get("X-Riak-Vclock")
		}
		if _, err := fmt.Fprint(conn, answer); err != nil {
			return err
		}
	}
}

// call makes a call and returns its result as text.
func call(ctx context.Context, conn any, text string) string {
	name, rest, _ := strings.Cut(text, " ")
	var n [3]int
	for i, f := range strings.Fields(rest) {
		n[i], _ = strconv.Atoi(f)
	}
	got := "done"
	var err error
	switch name {
	case "read":
		var v int
		var ok bool
		v, ok, err = conn.(register.Store).Read(ctx, n[0])
		got = strconv.Itoa(v)
		if !ok {
			got = "absent"
		}
	case "write":
		err = conn.(register.Store).Write(ctx, n[0], n[1])
	case "cas":
		var s register.Swap
		s, err = conn.(register.Store).CAS(ctx, n[0], n[1], n[2])
		if !s.Done {
			got = "unmet"
		}
	case "add":
		err = conn.(set.Store).Add(ctx, n[0])
	case "elements":
		var all []int
		all, err = conn.(set.Store).ReadAll(ctx)
		got = fmt.Sprint(all)
	case "increment":
		err = conn.(counter.Store).AddTo(ctx, n[0])
	case "count":
		var v int
		v, err = conn.(counter.Store).Get(ctx)
		got = strconv.Itoa(v)
	default:
		return "no such call: " + name
	}
	switch {
	case err == nil:
		return got
	case errors.Is(err, history.ErrNotApplied):
		return "refused"
	}
	return "unknown"
}

// TestRecordedAnswers makes each call against the recorded answers of a real
// node. The connection must stay usable, because Riak keeps it open after any
// answer.
func TestRecordedAnswers(t *testing.T) {
	for _, r := range readAnswers(t) {
		t.Run(r.name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			targettest.Must(t, err)
			defer l.Close()
			wrong := make(chan error, 1)
			go func() { wrong <- replay(l, r.exchanges) }()
			ctx := targettest.Within(t, 20*time.Second)
			conn, err := riak.Dial(ctx, l.Addr().String(), levels(t, strings.Fields(r.level)...), false)
			targettest.Must(t, err)
			if got := call(ctx, conn, r.call); got != r.want {
				t.Errorf("%s: %s, want %s", r.call, got, r.want)
			}
			if conn.(interface{ Closed() bool }).Closed() {
				t.Error("the connection is closed")
			}
			conn.Close()
			if err := <-wrong; err != nil {
				t.Error(err)
			}
		})
	}
}

// TestImpossibleQuorums checks quorums that Riak would refuse in each request.
func TestImpossibleQuorums(t *testing.T) {
	for changes, want := range map[string]string{
		"n_val=1 r=2":                "level r=2 needs more replicas than n_val=1",
		"n_val=2 dw=3":               "level dw=3 needs more replicas than n_val=2",
		"n_val=3 pr=3":               "",
		"n_val=3 w=1 dw=3":           "",
		"n_val=1 r=all":              "",
		"resolve=strong n_val=1 r=2": "",
	} {
		err := riak.CheckQuorums(levels(t, strings.Fields(changes)...))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", changes, err, want)
		}
	}
}
