package own

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets/mysql"
	"github.com/capstan-dev/capstan/targets/postgres"
	"github.com/capstan-dev/capstan/targets/redis"
)

// requester sends requests over one connection, in one protocol.
type requester interface {
	connection
	do(ctx context.Context, q *request, args arguments) (reply, error)
}

// connectStatements logs in to a node that accepts SQL statements or Redis commands.
func connectStatements(ctx context.Context, conn net.Conn, u *url.URL) (requester, error) {
	switch u.Scheme {
	case "redis", "rediss":
		c, err := redis.OpenCommands(ctx, conn, u)
		return redisConn{c}, err
	case "mysql":
		s, err := mysql.OpenStatements(ctx, conn, u)
		return sqlConn{s}, err
	}
	s, err := postgres.OpenStatements(ctx, conn, u)
	return sqlConn{s}, err
}

// inStatements returns true if the requests are statements of SQL or commands of Redis.
func (s *system) inStatements() bool {
	return !slices.Contains([]string{"", "grpc", "mongodb"}, s.scheme)
}

// singleStatements lists the workloads whose operations are single statements or commands.
func singleStatements() []string { return []string{"register", "set", "counter", "bank", "ids"} }

// readURL reads the URL by which clients connect to a node.
func (r *reader) readURL(f yamlnode.Field) string {
	text := r.localOptions(r.fillSecrets(f, r.Text(f), url.PathEscape))
	r.checkVariables(f, text, []string{"address"})
	u, _, err := splitURL(variables{"address": "node:1"}.replace(text))
	if err != nil || u.Host != "node:1" || isHTTP(u.Scheme) {
		r.Errorf(f, "want a URL like postgres://user:password@${address}/database, mysql://..., redis://${address}, mongodb://${address}/database or grpc://${address}")
	} else if err := checkParts(u); err != nil {
		r.Errorf(f, "%v", err)
	}
	return text
}

func isHTTP(scheme string) bool { return scheme == "http" || scheme == "https" }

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
	words := slices.Clone(q.command)
	for i := range words {
		words[i] = args.fill(words[i], plainText)
	}
	values, done, err := c.Do(ctx, words)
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
