package links

// Can is the former name of Supports.
//
// Deprecated: Use Supports.
func (f Facts) Can(r Rule, out bool) error { return f.Supports(r, out) }

// Seen is the former name of Arrivals.
//
// Deprecated: Use Arrivals.
func (s *Prober) Seen(nonce string) []Arrival { return s.Arrivals(nonce) }
