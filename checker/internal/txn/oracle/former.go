package oracle

// Adya is the former name of AllowedByAdya.
//
// Deprecated: Use AllowedByAdya.
func (h *History) Adya(most int) map[string]bool { return h.AllowedByAdya(most) }
