package mongowire

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/url"
	"slices"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads/txn"
)

// script is a server that accepts all statements. It gives each commit the next answer, and hangs up for an empty one.
type script struct {
	answers []string
	commits chan bson.Raw
}

func (s *script) connect(ctx context.Context, _ int) (*Conn, error) {
	ours, theirs := net.Pipe()
	go s.serve(theirs)
	return Open(ctx, ours, &url.URL{})
}

func (s *script) serve(conn net.Conn) {
	defer conn.Close()
	header := make([]byte, headerSize)
	for {
		if _, err := io.ReadFull(conn, header); err != nil {
			return
		}
		command := make(bson.Raw, binary.LittleEndian.Uint32(header)-headerSize)
		_, _ = io.ReadFull(conn, command)
		text := `{"ok": 1, "recoveryToken": {"recoveryShardId": "a"}}`
		if command.Index(0).Key() == "commitTransaction" {
			text = s.answers[len(s.commits)]
			s.commits <- command
		}
		answer, err := parse(text)
		if err != nil {
			return
		}
		body, _ := bson.Marshal(answer)
		binary.LittleEndian.PutUint32(header, uint32(headerSize+len(body)))
		_, _ = conn.Write(slices.Concat(header, body))
	}
}

func TestOutcomeOfCommit(t *testing.T) {
	const (
		ok, lost  = `{"ok": 1}`, ""
		aborted   = `{"ok": 0, "code": 251, "errorLabels": ["TransientTransactionError"]}`
		unsure    = `{"ok": 0, "code": 251, "writeConcernError": {"code": 91}}`
		secondary = `{"ok": 0, "code": 10107}`
		tooOld    = `{"ok": 0, "code": 225}`
	)
	for _, test := range []struct {
		level   string
		answers []string
		want    history.Kind
	}{
		{once, []string{ok}, history.OK},
		{once, []string{lost}, history.Info},
		{once, []string{aborted}, history.Fail},
		{once, []string{unsure}, history.Info},
		{repeat, []string{ok}, history.OK},
		{repeat, []string{lost, secondary, unsure, ok}, history.OK},
		{repeat, []string{lost, aborted}, history.Fail},
		{repeat, []string{lost, tooOld}, history.Info},
		{loseAnswers, []string{ok, aborted}, history.Fail},
	} {
		server := &script{test.answers, make(chan bson.Raw, len(test.answers))}
		conn, _ := server.connect(t.Context(), 0)
		s := NewSession(conn, Options{Collection: "c", Levels: map[string]string{levelCommit: test.level}, Connect: server.connect})
		s.number = 1
		_, err := s.AppendTxn(t.Context(), []txn.Mop{{F: "append", Key: 1, Value: 2}})
		_ = conn.Close()
		got := history.Info
		if err == nil {
			got = history.OK
		} else if errors.Is(err, history.ErrNotApplied) {
			got = history.Fail
		}
		if got != test.want || len(server.commits) != len(test.answers) {
			t.Errorf("commit=%s with the answers %q: %v after %d commits (%v), want %v after all",
				test.level, test.answers, got, len(server.commits), err, test.want)
		}
		for range len(server.commits) {
			if c := <-server.commits; c.Lookup("txnNumber").Int64() != 2 || c.Lookup("recoveryToken").IsZero() {
				t.Errorf("commit=%s sent %v, want the number 2 and the token of the statement", test.level, c)
			}
		}
	}
}

func TestRepeatedCommitWithoutConnectionIsUnknown(t *testing.T) {
	server := &script{[]string{""}, make(chan bson.Raw, 1)}
	conn, _ := server.connect(t.Context(), 0)
	ctx, cancel := context.WithCancel(t.Context())
	refuse := func(context.Context, int) (*Conn, error) {
		cancel()
		return nil, history.ErrNotApplied
	}
	s := NewSession(conn, Options{Collection: "c", Levels: map[string]string{levelCommit: repeat}, Connect: refuse})
	if _, err := s.WriteTxn(ctx, []txn.Mop{{F: "w", Key: 1, Value: 2}}); err == nil || errors.Is(err, history.ErrNotApplied) {
		t.Errorf("got %v, want an unknown outcome", err)
	}
}
