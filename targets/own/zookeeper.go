package own

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets/internal/zkclient"
)

type zooKeeperConn struct {
	*zkclient.Conn
	s *system
}

func openZooKeeper(ctx context.Context, l link) (requester, error) {
	conn, err := encrypt(ctx, l.conn, l.url)
	if err != nil {
		return nil, err
	}
	c, err := zkclient.Open(ctx, conn, l.encrypted)
	return zooKeeperConn{c, l.s}, err
}

func (c zooKeeperConn) do(ctx context.Context, q *request, args arguments) (reply, error) {
	fields, err := c.Do(ctx, args.fillWords(q.command))
	switch {
	case errors.Is(err, zkclient.ErrUnmet):
		return reply{unmet: true}, nil
	case errors.Is(err, zkclient.ErrAbsent):
		return c.s.outcome(q, http.StatusNotFound, nil, err)
	case err != nil:
		return reply{}, err
	}
	body, _ := json.Marshal(fields)
	return c.s.outcome(q, http.StatusOK, body, nil)
}

func (r *reader) readZooKeeperCommand(f yamlnode.Field, text string, q *request) bool {
	var err error
	q.command, err = splitCommand(text)
	if err == nil {
		q.writes, err = zkclient.Check(q.command)
	}
	if err != nil {
		r.Errorf(f, "%v", err)
		return false
	}
	q.body, q.waits = text, q.command[0] == "sync"
	return true
}
