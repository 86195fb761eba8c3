package dynamodb

import (
	"context"
	"errors"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"

	"github.com/capstan-dev/capstan/targets"
)

// accounts is the name of the partition that contains all bank accounts of the
// run.
const accounts = "account"

// OpenAccounts implements bank.Store.
func (c *Conn) OpenAccounts(ctx context.Context, n, balance int) error {
	req := &dynamodb.TransactWriteItemsInput{}
	for i := range n {
		it := partitionKey(accounts, i)
		it[value] = number(balance)
		req.TransactItems = append(req.TransactItems, types.TransactWriteItem{Put: &types.Put{
			TableName: &c.table, Item: it, ConditionExpression: aws.String("attribute_not_exists(v)"),
		}})
	}
	_, err := c.c.TransactWriteItems(ctx, req)
	if unmetAt(err, 0) {
		return nil // the accounts exist already
	}
	return classifyError(err)
}

// Transfer implements bank.Store. A condition checks the balance.
func (c *Conn) Transfer(ctx context.Context, from, to, amount int) (bool, error) {
	moved := item{":a": number(amount)}
	_, err := c.c.TransactWriteItems(ctx, &dynamodb.TransactWriteItemsInput{TransactItems: []types.TransactWriteItem{
		{Update: &types.Update{TableName: &c.table, Key: partitionKey(accounts, from), ExpressionAttributeValues: moved,
			UpdateExpression: aws.String("SET v = v - :a"), ConditionExpression: aws.String("v >= :a")}},
		{Update: &types.Update{TableName: &c.table, Key: partitionKey(accounts, to), ExpressionAttributeValues: moved,
			UpdateExpression: aws.String("SET v = v + :a"), ConditionExpression: aws.String("attribute_exists(v)")}},
	}})
	if unmetAt(err, 0) {
		return false, nil
	}
	return err == nil, classifyError(err)
}

// Balances implements bank.Store.
func (c *Conn) Balances(ctx context.Context) ([]int, error) {
	found, err := c.readPartition(ctx, accounts)
	if err != nil {
		return nil, err
	}
	if c.levels[levelRead] != eventual && len(found) > 0 {
		// The query returns only the number of accounts. A transaction then
		// reads all balances at the same time.
		cells := make([]cell, len(found))
		for i := range found {
			cells[i].key = partitionKey(accounts, i)
		}
		found, err = c.readTogether(ctx, cells)
		if err != nil {
			return nil, err
		}
	}
	balances := make([]int, len(found))
	for i, it := range found {
		v, there, err := readNumber(it, value)
		if err != nil || !there {
			return nil, targets.NotApplied(errors.Join(errors.New("read balance"), err))
		}
		balances[i] = v
	}
	return balances, nil
}
