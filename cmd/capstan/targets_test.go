package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// atOnce is how many clusters run at the same time. Their memory limits add up
// to less than 20 GiB.
const atOnce = 3

// enoughOK is how many operations must succeed. A valid verdict needs more, but
// a slow system may not reach that number. For example, six servers on Java
// that need consensus may answer only a few calls per second if other clusters
// share two cores with them. The verdict is then unknown.
const enoughOK = 20

// TestEachTopologyUnderPartition runs every topology that is available here for
// 15 seconds, with a partition, up to its report. The faults must be proven,
// and operations must succeed. No promise may be refuted, and nothing may be
// left behind. This takes minutes, and needs CAPSTAN_REQUIRE=docker. The large
// clusters of Cassandra also need `night`, because they starve all other tests.
func TestEachTopologyUnderPartition(t *testing.T) {
	eng := targettest.Engine(t)
	slots := make(chan struct{}, atOnce)
	var cassandra sync.Mutex // two clusters of Cassandra would need all processors for minutes
	eachTopology(catalog.Targets(), func(target targets.Target, top targets.Topology) {
		if target.Name() == "sim" || top.External {
			return
		}
		t.Run(target.Name()+"/"+top.Name, func(t *testing.T) {
			t.Parallel()
			if target.Name() == "cassandra" {
				if top.Nodes > 3 {
					testneeds.Asked(t, testneeds.Night)
				}
				cassandra.Lock()
				defer cassandra.Unlock()
			}
			slots <- struct{}{}
			defer func() { <-slots }()
			underPartition(t, eng, target, top)
		})
	})
}

func underPartition(t *testing.T, eng *docker.Engine, target targets.Target, top targets.Topology) {
	id := "it-" + target.Name() + "-" + top.Name
	dir := filepath.Join(t.TempDir(), id)
	var out, errs bytes.Buffer
	code := execute([]string{"run", target.Name() + "/" + top.Name, "--time-limit", "15s", "-o", dir}, &out, &errs)
	leftNothing(t, eng, id)
	if code == exitEnvironment && strings.Contains(errs.String(), docker.ErrNoImage.Error()) && !buildable(target) {
		t.Skipf("there is only an official image, and no registry to get it from")
	}
	run, err := reports.Load(dir)
	if err != nil {
		t.Fatalf("exit code %d, %v\n%s", code, err, errs.String())
	}
	t.Logf("%s: %s; %d operations ok, ready after %.1f s, claim %q", run.Results.Verdict, run.Results.Reason,
		run.Results.Operations.OK, run.Info.Boot.Seconds(), run.Info.Claim)
	if code != verdictCode(run.Results.Verdict) {
		t.Errorf("exit code %d for %v\n%s", code, run.Results.Verdict, errs.String())
	}
	if run.Results.Operations.OK < enoughOK {
		t.Errorf("%d operations are ok", run.Results.Operations.OK)
	}
	for _, c := range run.Results.Checks {
		if c.Name == "faults" && c.Verdict != checker.Valid {
			t.Errorf("faults: %s", c.Reason)
		}
	}
	if reports.RefutesClaim(run) {
		t.Errorf("the claim %q is refuted:\n%s", run.Info.Claim, out.String())
	}
	if _, err := os.Stat(filepath.Join(dir, "report.html")); err != nil {
		t.Error(err)
	}
}

// buildable returns true if all images of a target can be built here.
func buildable(target targets.Target) bool {
	i, ok := target.(targets.Images)
	if !ok {
		return false
	}
	for _, img := range i.Images() {
		if img.Files == nil {
			return false
		}
	}
	return true
}
