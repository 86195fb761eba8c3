package jsonvalue

import "encoding/json"

// Of is the former name of NumberOf.
//
// Deprecated: Use NumberOf.
func (n *Names) Of(v json.RawMessage) int32 { return n.NumberOf(v) }
