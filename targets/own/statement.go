package own

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets/internal/cqlclient"
	"github.com/capstan-dev/capstan/targets/internal/myclient"
	"github.com/capstan-dev/capstan/targets/internal/pgclient"
	"github.com/capstan-dev/capstan/targets/redis"
)

func openRedis(ctx context.Context, l link) (requester, error) {
	c, err := redis.OpenCommands(ctx, l.conn, l.url)
	return redisConn{c}, err
}

func openMySQL(ctx context.Context, l link) (requester, error) {
	s, err := myclient.OpenStatements(ctx, l.conn, l.url)
	return sqlConn{s}, err
}

func openPostgres(ctx context.Context, l link) (requester, error) {
	s, err := pgclient.OpenStatements(ctx, l.conn, l.url)
	return sqlConn{s}, err
}

// openCQL speaks version 4 of the protocol, which all servers know. The driver
// needs two connections, so it dials itself.
func openCQL(ctx context.Context, l link) (requester, error) {
	addr := l.conn.RemoteAddr().String()
	if err := l.conn.Close(); err != nil {
		return nil, err
	}
	s, err := cqlclient.Connect(ctx, cqlclient.Node{Addr: addr, Dial: l.encrypted, User: l.url.User, Protocol: 4, SchemaWait: 10 * time.Second})
	return sqlConn{cqlclient.Statements{Session: s}}, err
}

func (r *reader) readStatement(_ yamlnode.Field, text string, q *request) bool {
	q.body = text
	return true
}

func (r *reader) readRedisCommand(f yamlnode.Field, text string, q *request) bool {
	var err error
	q.command, err = splitCommand(text)
	if err != nil {
		r.Errorf(f, "%v", err)
	} else if arrow.MatchString(text) && slices.Contains(q.command, "->") {
		r.Errorf(f, "the answer of Redis has no fields; only ready, leader and setup take an arrow, like \"ROLE -> =master\" for the first value")
	}
	return true
}

// singleStatements lists the workloads whose operations are single statements or commands.
func singleStatements() []string { return []string{"register", "set", "counter", "bank", "ids"} }

type sqlConn struct {
	statements interface {
		connection
		Do(ctx context.Context, statement string) (column []string, changed int, err error)
	}
}

func (c sqlConn) Close() error { return c.statements.Close() }
func (c sqlConn) Closed() bool { return c.statements.Closed() }

func (c sqlConn) do(ctx context.Context, q *request, args arguments) (reply, error) {
	column, changed, err := c.statements.Do(ctx, args.fill(q.body, func(v any) string {
		if s, ok := v.(string); ok {
			return "'" + strings.ReplaceAll(s, "'", "''") + "'"
		}
		return plainText(v)
	}))
	switch {
	case err != nil:
		return reply{}, err
	case q.answers && column == nil:
		return reply{}, errors.New("the statement has no result; want one like SELECT")
	case q.answers:
		return q.encodeAnswer(column), nil
	case q.changes && changed == 0: // the number proves little, because a trigger or a WITH may have changed other rows
		return reply{}, errors.New("the statement changed no row")
	case !q.conditional || changed > 0:
		return reply{}, nil
	case changed < 0 && (column == nil || slices.Contains(column, "")): // a procedure without a result
		return reply{silent: true}, nil
	case changed < 0:
		return reply{unmet: len(column) == 0 || slices.Contains([]string{"0", "f", "false"}, column[0])}, nil
	}
	return reply{unmet: true}, nil
}

// encodeAnswer returns the values of an answer as JSON. If the operation
// returns a list, the JSON is a list of all values. For any other operation,
// the JSON is the first value.
func (q *request) encodeAnswer(values []string) reply {
	if q.list {
		all, _ := json.Marshal(append([]string{}, values...))
		return reply{value: all}
	}
	if len(values) == 0 {
		return reply{}
	}
	v, _ := json.Marshal(values[0])
	return reply{value: v}
}

type redisConn struct{ *redis.Commands }

func (c redisConn) do(ctx context.Context, q *request, args arguments) (reply, error) {
	values, done, err := c.Do(ctx, args.fillWords(q.command))
	switch {
	case err != nil:
		return reply{}, err
	case q.answers:
		return q.encodeAnswer(values), nil
	}
	return reply{unmet: !done && q.conditional}, nil
}

// splitCommand splits a command at its spaces, but keeps words in quotes together.
func splitCommand(text string) (words []string, err error) {
	var word strings.Builder
	quote, open := rune(0), false
	for _, c := range text {
		switch {
		case c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote, open = c, true
		case quote == 0 && strings.ContainsRune(" \t\n", c):
			if open {
				words = append(words, word.String())
			}
			word.Reset()
			open = false
		default:
			word.WriteRune(c)
			open = true
		}
	}
	if quote != 0 {
		return nil, fmt.Errorf("the quote %c is not closed", quote)
	}
	if open {
		words = append(words, word.String())
	}
	return words, nil
}
