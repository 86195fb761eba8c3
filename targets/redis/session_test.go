package redis

import (
	"errors"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets/internal/singleconn"
)

// scripted returns a session whose server gives these answers, and tells the names of the commands.
func scripted(t *testing.T, answers ...string) (*session, <-chan string) {
	client, server := net.Pipe()
	t.Cleanup(func() { client.Close() })
	names := make(chan string, len(answers))
	go func() {
		defer server.Close()
		requests := redis.NewConn(server, 0, 0)
		for _, answer := range answers {
			words, err := redis.Strings(requests.Receive())
			if err != nil {
				return
			}
			names <- words[0]
			_, _ = io.WriteString(server, answer)
		}
	}()
	wire := singleconn.NewWire(client)
	return &session{conn: redis.NewConn(wire, 0, 0), wire: wire, digests: map[string]string{}}, names
}

func TestScriptIsSentAgainAfterTheServerForgotIt(t *testing.T) {
	s, names := scripted(t, ":1\r\n", ":1\r\n", "-NOSCRIPT No matching script\r\n", ":1\r\n")
	var sent []string
	for i := range 4 {
		_, err := s.execute(t.Context(), swap.withKeys("k")(1, 2))
		if refused := errors.Is(err, history.ErrNotApplied); refused != (i == 2) {
			t.Errorf("call %d: got %v, want a refusal only for NOSCRIPT", i, err)
		}
		sent = append(sent, <-names)
	}
	if want := []string{"EVAL", "EVALSHA", "EVALSHA", "EVAL"}; !slices.Equal(sent, want) {
		t.Errorf("sent %v, want %v", sent, want)
	}
}

func TestOnlyAPrimaryWithoutReplicasIsLone(t *testing.T) {
	for role, want := range map[string]bool{
		"*3\r\n+master\r\n:0\r\n*0\r\n":                          true,
		"*3\r\n+master\r\n:0\r\n*1\r\n*3\r\n+n2\r\n+1\r\n+0\r\n": false,
		"*5\r\n+slave\r\n+n1\r\n:1\r\n+connected\r\n:0\r\n":      false,
		"-NOPERM this user has no permissions to run 'role'\r\n": false,
	} {
		s, _ := scripted(t, role)
		if got, err := s.isLonePrimary(t.Context()); got != want || err != nil {
			t.Errorf("role %q: got %v, %v, want %v", role, got, err, want)
		}
	}
}
