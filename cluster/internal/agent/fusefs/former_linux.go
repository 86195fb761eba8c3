package fusefs

// Set is the former name of SetFaults.
//
// Deprecated: Use SetFaults.
func (f *FS) Set(want Faults) { f.SetFaults(want) }
