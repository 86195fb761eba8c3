package explain

import "github.com/capstan-dev/capstan/checker/internal/txn/infer"

// Text is the former name of Explain.
//
// Deprecated: Use Explain.
func (t *Explainer) Text(a infer.Anomaly) string { return t.Explain(a) }
