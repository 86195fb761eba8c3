package targets

import (
	"crypto/rand"
	"strings"
	"time"
)

// PlaceName returns a new unique name for Spec.Place. All systems accept this name
// for a schema, a database or a table, and as a part of a key.
func PlaceName() string {
	return "capstan_" + time.Now().UTC().Format("20060102_150405") + "_" + strings.ToLower(rand.Text()[:4])
}
