package cqlclient

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/capstan-dev/capstan/targets"
)

// Statements executes statements that a user has written.
type Statements struct{ *Session }

var (
	levelCommand = regexp.MustCompile(`(?is)^\s*(SERIAL\s+)?CONSISTENCY\s+'?(\w+)'?\s*;(.*)$`)
	conditional  = regexp.MustCompile(`(?i)\bIF\b`)
)

// Do executes a statement. As in cqlsh, "CONSISTENCY ONE;" and "SERIAL
// CONSISTENCY LOCAL_SERIAL;" before it choose its levels. `column` is the first column
// without nulls, with all items of lists and sets, or nil if the statement returns no
// rows. `changed` is 1 or 0 for a lightweight transaction, and otherwise -1.
func (s Statements) Do(ctx context.Context, statement string) (column []string, changed int, err error) {
	if s.Closed() {
		return nil, 0, targets.ErrClosed
	}
	q, err := s.withLevels(statement)
	if err != nil {
		return nil, 0, targets.NotApplied(err)
	}
	defer s.CloseAfter(ctx)()
	it := q.IterContext(ctx)
	columns := it.Columns()
	column, err = firstColumn(it)
	switch {
	case err != nil && conditional.MatchString(statement):
		return nil, 0, ClassifyCAS(err)
	case err != nil:
		return nil, 0, Classify(err)
	case len(column) == 0 || columns[0].Name != "[applied]":
		return column, -1, nil
	case column[0] == "true":
		return column, 1, nil
	}
	return column, 0, nil
}

func (s Statements) withLevels(statement string) (*gocql.Query, error) {
	plain, serial := gocql.Quorum, gocql.Serial
	for m := levelCommand.FindStringSubmatch(statement); m != nil; m = levelCommand.FindStringSubmatch(statement) {
		level, err := gocql.ParseConsistencyWrapper(strings.ToUpper(m[2]))
		statement = m[3]
		switch {
		case err != nil:
			return nil, fmt.Errorf("read the consistency level: %w", err)
		case m[1] == "":
			plain = level
		case level != gocql.Serial && level != gocql.LocalSerial:
			return nil, fmt.Errorf("the serial consistency is %s, want SERIAL or LOCAL_SERIAL", m[2])
		default:
			serial = level
		}
	}
	return s.Query(strings.TrimSpace(statement)).Consistency(plain).SerialConsistency(serial), nil
}

func firstColumn(it *gocql.Iter) (column []string, err error) {
	row, err := it.RowData()
	if err != nil || len(row.Values) == 0 {
		return nil, cmp.Or(it.Close(), err)
	}
	value := reflect.New(reflect.TypeOf(row.Values[0])) // a pointer to a pointer can tell null from 0
	row.Values[0] = value.Interface()
	for column = []string{}; it.Scan(row.Values...); {
		switch v := value.Elem().Elem(); {
		case !v.IsValid():
		case v.Kind() == reflect.Slice && v.Type() != reflect.TypeFor[[]byte]():
			for i := range v.Len() {
				column = append(column, fmt.Sprint(v.Index(i)))
			}
		default:
			column = append(column, fmt.Sprint(v))
		}
	}
	return column, it.Close()
}

// Close closes the session without waiting for running requests.
func (s Statements) Close() error {
	s.Session.Close()
	return nil
}
