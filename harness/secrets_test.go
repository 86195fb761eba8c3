package harness

import (
	"testing"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/plan"
)

type recorder struct{ events []history.Event }

func (r *recorder) Append(e history.Event) error { r.events = append(r.events, e); return nil }
func (r *recorder) Flush() error                 { return nil }

func TestHistoryHasNoPassword(t *testing.T) {
	r := &recorder{}
	m := maskJournal(r, plan.NewEndpoint("postgres://ali:open%20sesame@db"))
	if err := m.Append(history.Event{Err: `dial "postgres://ali:open%20sesame@db": "open sesame" is wrong`}); err != nil {
		t.Fatal(err)
	}
	if got := r.events[0].Err; got != `dial "postgres://ali:${CAPSTAN_SECRET}@db": "${CAPSTAN_SECRET}" is wrong` {
		t.Error(got)
	}
}
