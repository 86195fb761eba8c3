package infer

// Txns is the former name of Transactions.
//
// Deprecated: Use Transactions.
func (c *Cycle) Txns() []int32 { return c.Transactions() }
