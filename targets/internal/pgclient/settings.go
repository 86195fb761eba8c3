package pgclient

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/sqltables"
)

// role is what a session knows about its node since the session began.
type role struct {
	standby bool
	// pid is the server process of the session. If it changes, a connection
	// pooler has mixed the sessions of several clients.
	pid string
}

// askRole is the beginning of a query whose answer says which server process
// has answered, and whether its node is a standby.
const askRole = "SELECT pg_is_in_recovery(), pg_backend_pid()"

var errPromoted = errors.New("the node has become the primary since the session began")

func parseRole(row []string) role { return role{standby: row[0] == "t", pid: row[1]} }

// sessionSettings returns everything that the meaning of an answer depends on.
// Server, database and user may have other defaults. A standby does not support
// serializable transactions, so its sessions use repeatable read, as
// PostgreSQL's documentation recommends. These sessions are read-only. So they
// cannot write at the weaker isolation if their node becomes the primary.
func sessionSettings(levels map[string]string, standby bool) map[string]string {
	all := map[string]string{
		"default_transaction_isolation":  "read committed",
		"default_transaction_deferrable": "off",
		"transaction_timeout":            "0", // see connect for the other time limits
		"idle_session_timeout":           "0",
	}
	if l := levels[LevelIsolation]; l != "" {
		all["default_transaction_isolation"] = strings.ReplaceAll(l, "-", " ")
	}
	if l := levels[LevelCommit]; l != "" && l != targets.Unchanged {
		all["synchronous_commit"] = l
	}
	if levels[sqltables.LevelForms] != "" {
		all["jit"] = "off" // the cost of a method that is switched off would make the server compile each statement
	}
	if standby {
		all["default_transaction_read_only"] = "on"
		if all["default_transaction_isolation"] == serializable {
			all["default_transaction_isolation"] = "repeatable read"
		}
	}
	return all
}

const serializable = "serializable"

// prepare gives a new session its settings, and checks that the server has
// accepted them. Older servers do not have all of them.
func (s *Session) prepare(ctx context.Context, levels map[string]string) (role, error) {
	row, err := s.Row(ctx, askRole)
	if err != nil {
		return role{}, fmt.Errorf("ask for the node's role: %w", err)
	}
	r := parseRole(row)
	want := sessionSettings(levels, r.standby)
	var names, values []string
	for name, value := range want {
		names, values = append(names, name), append(values, value)
	}
	rows, err := s.query(ctx, `SELECT name, set_config(name, value, false)
		FROM unnest(string_to_array($1, ','), string_to_array($2, ',')) AS wanted (name, value)
		WHERE current_setting(name, true) IS NOT NULL`, strings.Join(names, ","), strings.Join(values, ","))
	if isUnsupported(err) {
		rows, err = s.setEach(ctx, want)
	}
	if err != nil {
		return r, fmt.Errorf("set the session's levels: %w", err)
	}
	for _, row := range rows {
		if name, now := row[0], row[1]; now != want[name] && now != serializable {
			return r, fmt.Errorf("set the session's levels: %s is %s, want %s", name, now, want[name])
		}
	}
	return r, nil
}

// setEach applies the settings one by one. CockroachDB needs this, because
// one unknown setting fails the whole query there.
func (s *Session) setEach(ctx context.Context, want map[string]string) (rows [][]string, err error) {
	for name, value := range want {
		row, err := s.Row(ctx, "SELECT set_config($1, $2, false)", name, value)
		isLevel := name == "default_transaction_isolation" || name == "synchronous_commit"
		switch {
		case err == nil:
			rows = append(rows, []string{name, row[0]})
		case isLevel || !isUnsupported(err):
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return rows, nil
}

func isUnsupported(err error) bool {
	const featureNotSupported, undefinedObject = "0A000", "42704"
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (refusal.Code == featureNotSupported || refusal.Code == undefinedObject)
}

// checkRole ends the session if its node has another role than at its
// beginning, or if a pooler has mixed several sessions. In both cases, the
// session may have the wrong settings.
func (c *Conn) checkRole(row []string) error {
	now := parseRole(row)
	switch {
	case now.pid != c.role.pid:
		return errors.Join(targets.NotApplied(ErrPooler), c.Close())
	case now.standby != c.role.standby:
		return errors.Join(targets.NotApplied(errPromoted), c.Close())
	case now.standby && c.levels[LevelRead] == ReadPrimary:
		return targets.NotApplied(fmt.Errorf("%s is a standby; level read=primary", c.node))
	}
	return nil
}

// refused classifies the error of a write. A session that began on a standby
// refuses writes for ever, so it ends as soon as the server reports the end of
// this role. Servers before PostgreSQL 14 do not report it.
func (c *Conn) refused(err error) error {
	if err != nil && c.role.standby && c.s.ParameterStatus("in_hot_standby") != "on" {
		err = errors.Join(err, c.Close())
	}
	return Classify(err)
}

// ErrPooler says that a session is not the only client of its server process.
var ErrPooler = errors.New("a connection pooler answers, which may mix the sessions of several clients; connect to PostgreSQL itself")
