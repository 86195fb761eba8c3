package workloads_test

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads/gen"
)

func TestOperationsWithoutTheirKey(t *testing.T) {
	for _, w := range all() {
		if w.Name() != "lock" && w.Name() != "register" {
			continue
		}
		for _, f := range w.Operations() {
			if _, err := bound(t, w).Invoke(t.Context(), gen.Op{F: f, Value: json.RawMessage("7")}); !errors.Is(err, history.ErrNotApplied) {
				t.Errorf("%s: %s: %v", w.Name(), f, err)
			}
		}
	}
}
