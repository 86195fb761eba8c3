package targets

import (
	"errors"
	"fmt"
	"strings"

	"github.com/capstan-dev/capstan/history"
)

// NotApplied marks an error as proof that the call had no effect.
func NotApplied(err error) error {
	if errors.Is(err, history.ErrNotApplied) {
		return err
	}
	return fmt.Errorf("%w: %w", err, history.ErrNotApplied)
}

// LacksError says that the release of the servers cannot do something that the plan asks for. A
// hunt goes on without it.
type LacksError struct {
	// Field is the field of the plan: "target", "workload", or "level." and a name.
	Field string
	// Values has the values, or the parts of a value, that are not possible.
	Values []string
	// Why can follow "because".
	Why string
}

func (e *LacksError) Error() string {
	return fmt.Sprintf("%s cannot be %s, because %s", strings.Replace(e.Field, ".", " ", 1), strings.Join(e.Values, " or "), e.Why)
}

// ErrClosed is the error of a call on a closed connection. The call was not
// sent.
var ErrClosed = NotApplied(errors.New("the connection is closed"))
