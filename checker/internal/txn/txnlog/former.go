package txnlog

// Of is the former name of MopsOf.
//
// Deprecated: Use MopsOf.
func (l *Log) Of(t int32) []Mop { return l.MopsOf(t) }

// Text is the former name of FormatValue.
//
// Deprecated: Use FormatValue.
func (l *Log) Text(v Value) string { return l.FormatValue(v) }
