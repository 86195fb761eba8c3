package remote

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"github.com/capstan-dev/capstan/harness/internal/load"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/agent"
)

func TestOnlyTheFirstPodGetsCallsMade(t *testing.T) {
	at, err := new(podAgent).listen(t.Context(), netip.MustParseAddrPort("127.0.0.1:0"), "right")
	if err != nil {
		t.Fatal(err)
	}
	for _, token := range []string{"wrong", "right"} {
		pods, err := dialOthers(t.Context(), []netip.AddrPort{at}, token)
		if err == nil {
			err = pods[0].Call(t.Context(), agent.VerbRenew, agent.None{}, nil)
		}
		if (err == nil) != (token == "right") {
			t.Errorf("with the %s token: %v", token, err)
		}
	}
}

func TestErrorsOfOtherPodsProveTheSame(t *testing.T) {
	for _, err := range append(proofs(), context.DeadlineExceeded, errors.Join(errors.New("busy"), history.ErrUnmet)) {
		var here, there history.Event
		here.Explain(err)
		there.Explain(toRemote(err))
		if here.Err != there.Err || here.Refusal != there.Refusal || load.Outcome(err) != load.Outcome(toRemote(err)) {
			t.Errorf("%v became %v with %+v", err, load.Outcome(toRemote(err)), there)
		}
	}
}

func TestOperationsWaitForASlowHarness(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	a := &podAgent{}
	if !a.awaitRoom(ended) {
		t.Error("an empty pod waits")
	}
	if err := a.Append(history.Event{Value: make([]byte, maxUnfetched)}); err != nil || a.awaitRoom(ended) {
		t.Errorf("a full pod goes on: %v", err)
	}
}
