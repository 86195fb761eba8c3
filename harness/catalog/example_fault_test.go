package catalog_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
)

// restore is a kind of fault that capstan does not have.
func restore() nemesis.Kind {
	return nemesis.NewKind(nemesis.Kind{
		Name:    "restore",
		Doc:     "set the clock of nodes back, as after the restore of a snapshot",
		Params:  []nemesis.Param{{Name: "age", What: "DURATION", Default: "1h"}},
		Needs:   nemesis.Clocks,
		Effects: nemesis.ShiftsClock,
	}, func(_ context.Context, c nemesis.Choice) (nemesis.Action, error) {
		clocks := map[string]cluster.Skew{}
		for _, node := range c.Nodes {
			clocks[node] = cluster.Skew{Offset: -c.Duration("age")}
		}
		return nemesis.Action{Desired: nemesis.DesiredState{Clocks: clocks}}, nil
	})
}

// A new kind of fault runs on each target that has what it needs, and ends the
// promises that depend on its effects.
func Example_ownFault() {
	all := catalog.All()
	all.Faults = append(all.Faults, restore())

	p := plan.Default()
	p.Target, p.TimeLimit = "sim/quorum", 6*time.Second
	p.Faults = []plan.Fault{{Name: "restore(n2, age=20s)", Once: true, At: time.Second, For: 3 * time.Second}}
	experiment, err := all.Resolve(p)
	if err != nil {
		log.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "capstan")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	run, err := experiment.Run(context.Background(), harness.Options{Dir: dir, VerdictOnly: true})
	if err != nil {
		log.Fatal(err)
	}
	for _, w := range history.Windows(run.History) {
		fmt.Println(w.Fault, "on", w.Nodes, "was", w.Force())
	}
	fmt.Println(run.Info.ClaimWithdrawn)
	// Output:
	// restore(n2, age=20s) on [n2] was in force
	// The documentation promises "regular", but not under the fault restore.
}
