package ranks

// Of is the former name of Lookup.
//
// Deprecated: Use Lookup.
func (s *Slots) Of(v int32) int32 { return s.Lookup(v) }
