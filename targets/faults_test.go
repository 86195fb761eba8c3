package targets_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/targets"
)

func TestListsOfFaultsStayAsReleased(t *testing.T) {
	for want, got := range map[string][]string{
		"partition isolate":       targets.NetworkFaults(),
		"clock jump strobe drift": targets.ClockFaults(),
		"kill crash storm rekill memory disk-full disk-readonly disk-error": targets.DeadlyFaults(),
		"clients delay loss duplicate reorder corrupt rate kill stop pause suspend crash storm rolling rekill clock jump strobe drift " +
			"disk-full disk-readonly disk-slow disk-error disk-damage cpu memory": targets.ContainerFaults(),
	} {
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

// TestNamesStandForNeedsAndEffects uses a topology as other programs write it. It
// could have named storm and did not, but it could not know the new kinds.
func TestNamesStandForNeedsAndEffects(t *testing.T) {
	claim := targets.Claim{Model: "linearizable", Except: []string{"kill"}}
	top := targets.Topology{Faults: []string{"kill", "disk-damage"}, Claims: func(targets.Spec) targets.Claims {
		return targets.Claims{Operations: claim, Workloads: map[string]targets.Claim{"set": claim}}
	}}
	top = top.WithKinds([]nemesis.Kind{
		nemesis.Storm(),
		{Name: "reboot", Needs: nemesis.Processes, Effects: nemesis.EndsServer | nemesis.StallsServer},
		{Name: "nap", Needs: nemesis.Processes, Effects: nemesis.StallsServer},
		{Name: "rot", Needs: nemesis.Files, Effects: nemesis.DamagesData},
		{Name: "leap", Needs: nemesis.Processes | nemesis.Clocks, Effects: nemesis.EndsServer},
	})
	if want := []string{"kill", "disk-damage", "reboot", "nap", "rot"}; !slices.Equal(top.Faults, want) {
		t.Errorf("the topology offers %v, want %v", top.Faults, want)
	}
	claims := top.ClaimsOf(targets.Spec{})
	for _, c := range []targets.Claim{claims.Operations, claims.Workloads["set"]} {
		if want := []string{"kill", "reboot", "rot"}; !slices.Equal(c.Except, want) {
			t.Errorf("the claim ends under %v, want %v", c.Except, want)
		}
	}
}
