package own

import (
	"maps"
	"slices"
)

// verb describes an operation of a workload: the placeholders for its request,
// and the form of its answer.
type verb struct {
	// args are the placeholders that a request can use.
	args []string
	// answers describes what the operation returns. The text is
	// empty if the operation returns nothing.
	answers string
	// list is true if the operation returns a list.
	list bool
	// conditional is true if the operation has a condition, which may not hold.
	conditional bool
	// optional is true if the workload also works without this
	// operation.
	optional bool
}

// verbsOf returns the operations that a file can describe, by the names of the workload and of the
// operation.
func verbsOf() map[string]map[string]verb {
	return map[string]map[string]verb{
		"register": {
			"read":  {args: []string{"key"}, answers: "the value, a whole number"},
			"write": {args: []string{"key", "value"}},
			"cas":   {args: []string{"key", "old", "new"}, conditional: true, optional: true},
		},
		"set": {
			"add":  {args: []string{"element"}},
			"read": {answers: "the list of all elements", list: true},
		},
		"counter": {
			"add":  {args: []string{"delta"}},
			"read": {answers: "the value, a whole number"},
		},
		"lock": {
			"acquire": {args: []string{"key", "owner", "lease"}, conditional: true},
			"release": {args: []string{"key", "owner"}},
			"load":    {args: []string{"key"}, answers: "the list that the lock protects"},
			"save":    {args: []string{"key", "list"}},
		},
		"bank": {
			"open":     {args: []string{"accounts", "balance"}},
			"transfer": {args: []string{"from", "to", "amount"}, conditional: true},
			"read":     {answers: "the list of all balances", list: true},
		},
		"log":   nil, // only client programs have these two
		"queue": nil,
		"ids": {
			"next": {answers: "the new identifier"},
		},
		"append": {
			"txn": {args: []string{"ops"}, answers: "the operations with the lists that were read"},
		},
		"wr": {
			"txn": {args: []string{"ops"}, answers: "the operations with the values that were read"},
		},
	}
}

func workloadNames() []string { return slices.Sorted(maps.Keys(verbsOf())) }
