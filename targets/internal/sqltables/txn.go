package sqltables

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/workloads/txn"
)

// AppendTxn implements txn.Appender.
func (c *Client) AppendTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	if len(c.parts) > 0 && c.levels[LevelAppend] != "rows" {
		return c.runForms(ctx, lists, mops)
	}
	return c.runTransaction(ctx, mops, func(m *txn.Mop, writes bool) (err error) {
		if m.F == "append" {
			return c.appendTo(ctx, m.Key, m.Value)
		}
		m.List, err = c.readList(ctx, m.Key, writes)
		return err
	})
}

// WriteTxn implements txn.Registers.
func (c *Client) WriteTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	if len(c.parts) > 0 {
		return c.runForms(ctx, registers, mops)
	}
	return c.runTransaction(ctx, mops, func(m *txn.Mop, writes bool) (err error) {
		if m.F == "w" {
			return c.upsert(ctx, c.dialect.Register, m.Key, strconv.Itoa(m.Value))
		}
		m.Value, m.Known, err = c.readNumber(ctx, "registers", m.Key, writes)
		return err
	})
}

// runTransaction calls `do` for each micro-operation, in one transaction.
func (c *Client) runTransaction(ctx context.Context, mops []txn.Mop, do func(m *txn.Mop, writes bool) error) ([]txn.Mop, error) {
	writes := false
	for _, m := range mops {
		writes = writes || m.F != "r"
	}
	err := c.transact(ctx, func() (bool, error) {
		for i := range mops {
			if err := do(&mops[i], writes); err != nil {
				return false, fmt.Errorf("%s of %d: %w", mops[i].F, mops[i].Key, err)
			}
		}
		return true, nil
	})
	if err != nil {
		return nil, err
	}
	return mops, nil
}

// readList reads a list. The list is stored either as text in one row, or with
// one row for each element.
func (c *Client) readList(ctx context.Context, key int, writes bool) ([]int, error) {
	if c.levels[LevelAppend] == "rows" {
		return c.queryNumbers(ctx, c.addLock("SELECT v FROM list_rows"+c.keyCondition()+" ORDER BY i", writes), key)
	}
	text, err := c.listText(ctx, key, writes)
	if err != nil {
		return nil, err
	}
	return parseList(text)
}

func parseList(text string) ([]int, error) {
	list := []int{}
	for f := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' }) {
		e, err := strconv.Atoi(f)
		if err != nil {
			return nil, fmt.Errorf("read element: %w", err)
		}
		list = append(list, e)
	}
	return list, nil
}

// listText reads a list that is stored as text in one row. The list is empty if
// the row does not exist.
func (c *Client) listText(ctx context.Context, key int, writes bool) (string, error) {
	rows, err := c.queryAs(ctx, Read{}, c.addLock("SELECT v FROM lists"+c.keyCondition(), writes), key)
	if err != nil || len(rows) == 0 {
		return "", err
	}
	return rows[0][0], nil
}

// readNumber reads the number in a row. The result `known` is false if the row
// does not exist.
func (c *Client) readNumber(ctx context.Context, table string, key int, writes bool) (v int, known bool, err error) {
	vs, err := c.queryNumbers(ctx, c.addLock("SELECT v FROM "+table+c.keyCondition(), writes), key)
	return append(vs, 0)[0], len(vs) > 0, err
}

func (c *Client) appendTo(ctx context.Context, key, value int) error {
	text := strconv.Itoa(value)
	switch c.levels[LevelAppend] {
	case "rows":
		// If two transactions choose the same number, the primary key makes one
		// of them fail.
		return c.change(ctx, c.dialect.NextRow+c.keyCondition(), key, value)
	case "rmw":
		before, err := c.listText(ctx, key, true)
		if err != nil {
			return err
		}
		return c.upsert(ctx, c.dialect.List, key, strings.TrimPrefix(before+","+text, ","))
	}
	return c.upsert(ctx, c.dialect.Concat, key, text)
}

// upsert changes the row of a key, or inserts the row if it does not exist.
// This takes one statement if the rows are found by their primary key, and up
// to two statements in all other cases.
func (c *Client) upsert(ctx context.Context, u Upsert, key int, value string) error {
	if index := c.levels[LevelIndex]; index == "secondary" || index == "none" {
		found, err := c.changeAs(ctx, "", u.Update+c.keyCondition(), key, value)
		if err != nil || found > 0 {
			return err
		}
	}
	return c.change(ctx, u.Insert, key, value)
}
