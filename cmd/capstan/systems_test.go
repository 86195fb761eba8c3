package main

import (
	"bytes"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// systemRun is a run of a built-in system whose verdict is known.
type systemRun struct {
	target, workload, fault string
	flags                   []string
	want                    checker.Verdict
}

// systemRuns has the built-in databases. TestEachTopologyUnderPartition also runs the brokers and the library, which takes much longer.
func systemRuns() []systemRun {
	return []systemRun{
		{"cassandra/rf3", "set", "isolate(n3)", []string{"--level", "read=QUORUM", "--level", "write=QUORUM"}, checker.Valid},
		{"mysql/semisync", "bank", "isolate(n3)", []string{"--level", "isolation=serializable"}, checker.Valid},
		{"postgres/sync", "append", "isolate(n3)", []string{"--level", "isolation=serializable"}, checker.Valid},
		{"redis/sentinel", "register", "isolate(n3)", []string{"--level", "read=replica"}, checker.Invalid},
		{"etcd/cluster", "register", "isolate(primary)", nil, checker.Valid},
		{"dynamodb/local", "register", "clients", nil, checker.Valid},
		{"spanner/emulator", "register", "clients", nil, checker.Valid},
		{"riak/cluster", "set", "isolate(n3)", []string{"--nodes", "3"}, checker.Valid},
	}
}

// TestSystemsHaveImages pulls or builds the images of TestSystemsRun and no others, one after the other.
// Images share layers, which builds at the same time would each make anew.
func TestSystemsHaveImages(t *testing.T) {
	eng := targettest.Engine(t)
	_, err := eng.EnsureImage(t.Context(), docker.HolderImage())
	targettest.Must(t, err)
	for _, r := range systemRuns() {
		t.Run(r.target, func(t *testing.T) { r.needImage(t, eng) })
	}
}

// TestSystemsRun runs each database once, with a fault.
func TestSystemsRun(t *testing.T) {
	eng := targettest.Engine(t)
	for _, r := range systemRuns() {
		t.Run(r.target, func(t *testing.T) {
			image := r.needImage(t, eng)
			if r.target == "etcd/cluster" {
				r.flags = append(r.flags, "--image", image)
			}
			if r.target != "cassandra/rf3" { // its three Java machines need all processors
				t.Parallel()
			}
			run, told := r.run(t, eng, "--time-limit", "15s")
			if run.Results.Verdict == checker.Unknown { // a busy machine completes too few operations
				t.Logf("trying with more patience, because %s", run.Results.Reason)
				run, told = r.run(t, eng, "--time-limit", "90s", "--op-timeout", "4s")
			}
			if run.Results.Verdict != r.want || reports.RefutesClaim(run) {
				t.Errorf("the verdict is %v, want %v and no broken promise:\n%s", run.Results.Verdict, r.want, told)
			}
			proven := func(c checker.Result) bool { return c.Name == "faults" && c.Verdict == checker.Valid }
			if !slices.ContainsFunc(run.Results.Checks, proven) {
				t.Errorf("the fault is not proven:\n%s", told)
			}
		})
	}
}

// debianEtcd takes seconds to build. The target's own image compiles the server, for minutes.
const debianEtcd = `FROM debian:bookworm-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends etcd-server \
 && ln -s /usr/bin/etcd /usr/local/bin/etcd \
 && rm -rf /var/lib/apt/lists/*
`

// needImage returns the image of the servers, and fails if there is none. Only Riak may be
// missing, because there is no package to build its image from.
func (r systemRun) needImage(t *testing.T, eng *docker.Engine) string {
	name, _ := plan.SplitTarget(r.target)
	target, err := harness.Named("target", name, catalog.Targets())
	targettest.Must(t, err)
	image := target.(targets.Images).Images()[0]
	if name == "etcd" {
		image = docker.Image{Name: "capstan-test-etcd", Files: fstest.MapFS{"Dockerfile": {Data: []byte(debianEtcd)}}}
	}
	got, err := eng.EnsureImage(t.Context(), image)
	if err != nil && name == "riak" {
		t.Skipf("needs the image of Riak: %v", err)
	}
	targettest.Must(t, err)
	return got.Ref
}

// run returns the run and the output of the command.
func (r systemRun) run(t *testing.T, eng *docker.Engine, limits ...string) (reports.Run, string) {
	name, _ := plan.SplitTarget(r.target)
	id := "it-short-" + name
	dir := filepath.Join(t.TempDir(), id)
	args := []string{"run", r.target, "--workload", r.workload, "--fault", r.fault + " 5s @3s", "-o", dir}
	var out, errs bytes.Buffer
	code := execute(slices.Concat(args, r.flags, limits), &out, &errs)
	leftNothing(t, eng, id)
	run, err := reports.Load(dir)
	if err != nil || code != verdictCode(run.Results.Verdict) {
		t.Fatalf("exit code %d, want that of the verdict: %v\n%s%s", code, err, &out, &errs)
	}
	t.Logf("%s; %d operations ok, ready after %.1f s", run.Results.Reason, run.Results.Operations.OK, run.Info.Boot.Seconds())
	return run, out.String()
}
