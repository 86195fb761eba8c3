package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// officialImages returns the images of all targets that have an official one.
func officialImages(t *testing.T) []neededImage {
	all, err := neededImages(nil, "")
	targettest.Must(t, err)
	return slices.DeleteFunc(all, func(n neededImage) bool { return n.Ref == "" })
}

func TestWeBuildTheReleaseThatUsersPull(t *testing.T) {
	programs := t.TempDir() // without micromamba, images do not say what they would take from conda-forge
	targettest.Must(t, os.WriteFile(filepath.Join(programs, "micromamba"), nil, 0o755))
	t.Setenv("PATH", programs)
	facts := readImageFacts(t)
	for _, image := range officialImages(t) {
		i := slices.IndexFunc(facts, func(f imageFacts) bool { return f.Image == image.Ref })
		if i < 0 {
			t.Errorf("%s: want a file about %s in testdata/official", image.by, image.Ref)
			continue
		}
		_, tag, _ := strings.Cut(image.Ref, ":")
		release := cmp.Or(facts[i].Release, tag)
		isSame := strings.HasPrefix(strings.TrimPrefix(image.Version, "v")+".", release+".")
		if !facts[i].NoPackage && isSame != (facts[i].OtherRelease == "") {
			t.Errorf("%s pulls %s, and builds %q; want the same release, or else a reason in other-release", image.by, release, image.Version)
		}
	}
}

// runApart makes a run in a process of its own, so that tests with different variables can run side by side.
func runApart(t *testing.T, program string, env []string, args ...string) (_ reports.Run, told string) {
	t.Helper()
	dir := filepath.Join(t.ArtifactDir(), "it-"+strings.ToLower(filepath.Base(t.Name())))
	cmd := exec.Command(program, slices.Concat([]string{"run", "-o", dir}, args)...)
	cmd.Env = append(os.Environ(), env...)
	out, _ := cmd.CombinedOutput() // the results say more than the exit code
	run, err := reports.Load(dir)
	if err != nil {
		t.Fatalf("capstan run %q: %v, want results\n%s", args, err, out)
	}
	return run, string(out)
}

// wantInForce fails unless a run has proven a fault of each kind.
func wantInForce(t *testing.T, run reports.Run, told string, kinds ...string) {
	t.Helper()
	for _, kind := range kinds {
		if !slices.ContainsFunc(history.Windows(run.History), func(w history.Window) bool {
			return w.Kind() == kind && w.Force() == history.InForce
		}) {
			t.Fatalf("want %s in force:\n%s", kind, told)
		}
	}
}

// TestStandIns runs each target on a stand-in of its official image.
func TestStandIns(t *testing.T) {
	testneeds.Asked(t, testneeds.Night)
	engine, program, images := targettest.Engine(t), binary(t), officialImages(t)
	for _, f := range readImageFacts(t) {
		official := images[slices.IndexFunc(images, func(n neededImage) bool { return n.Ref == f.Image })]
		if f.NoPackage {
			continue
		}
		for _, words := range f.Runs {
			args := strings.Fields(words)
			t.Run(strings.ReplaceAll(args[0], "/", "-"), func(t *testing.T) {
				if f.name != "cassandra" { // it needs all processors
					t.Parallel()
				}
				standIn, err := engine.EnsureImage(t.Context(), f.standIn(official.Image))
				targettest.Must(t, err)
				f.compareWith(t, standIn.Ref)
				if args[0] == "postgres/patroni" { // --image would have to bring Patroni
					tryFiveFaults(t, program, []string{official.Variable + "=" + standIn.Ref}, args)
				} else {
					tryFiveFaults(t, program, nil, append(args, "--image", standIn.Ref))
				}
			})
		}
	}
}

// tryFiveFaults damages the disk last, since a server may rightly give up after that.
func tryFiveFaults(t *testing.T, program string, env, args []string) {
	cut, node := "isolate", "n3"
	if args[0] == "dynamodb/local" {
		cut, node = "clients", "n1"
	}
	faults := fmt.Sprintf("suspend(%s) 2s @2s, %s(%[1]s) 2s @6s, crash(%[1]s) 1s @10s, kill(%[1]s) 1s @20s, disk-damage(%[1]s, flips=1) 1s @35s",
		node, cut)
	run, told := runApart(t, program, env,
		append(args, "--fault", faults, "--time-limit", "38s", "--rate", "40", "--op-timeout", "3s", "--disk", "fuse")...)
	wantInForce(t, run, told, "suspend", cut, "crash", "kill", "disk-damage")
	for _, w := range history.Windows(run.History) {
		if w.Kind() == "disk-damage" {
			break
		}
		if !w.Healed || w.Kind() == history.Unplanned {
			t.Fatalf("%s: want only planned faults, and all healed:\n%s", w.Fault, told)
		}
	}
	if run.Results.Operations.OK < 100 || reports.RefutesClaim(run) {
		t.Errorf("want 100 operations, and no broken promise:\n%s", told)
	}
	log, _ := os.ReadFile(filepath.Join(string(run.Dir), "nodes", "n1", "server.log"))
	if debug := strings.Count(string(log), "DEBUG"); debug > 50 {
		t.Errorf("%d lines of the log are at DEBUG, want hardly any", debug)
	}
	t.Logf("%s: %s", run.Results.Verdict, run.Results.Reason)
}

func TestPatroniChangesNoTimeoutInSilence(t *testing.T) {
	targettest.Engine(t)
	var out strings.Builder
	execute([]string{"run", "postgres/patroni", "--set", "ttl=5", "--time-limit", "1s", "--fault", "none", "-o", t.TempDir()}, &out, &out)
	if want := "the server did not take 5: n1 runs with 20"; !strings.Contains(out.String(), want) {
		t.Errorf("want %q:\n%s", want, &out)
	}
}

// TestOfficialImages needs a registry. It compares the facts with the real images, and runs each target for ten seconds.
func TestOfficialImages(t *testing.T) {
	if os.Getenv("CAPSTAN_IMAGES") != "official" {
		t.Skip("needs a registry and CAPSTAN_IMAGES=official; run .ci/night official")
	}
	engine, program := targettest.Engine(t), binary(t)
	var runs []string
	for _, f := range readImageFacts(t) {
		runs = append(runs, f.Runs...)
		t.Run(f.name+"-facts", func(t *testing.T) {
			_, err := engine.EnsureImage(t.Context(), cluster.Image{Ref: f.Image})
			targettest.Must(t, err)
			f.compareWith(t, f.Image)
		})
	}
	for _, words := range runs {
		args := strings.Fields(words)
		t.Run(strings.ReplaceAll(args[0], "/", "-"), func(t *testing.T) {
			run, told := runApart(t, program, nil, append(args, "--fault", "none", "--time-limit", "10s")...)
			if run.Results.Operations.OK < 100 {
				t.Errorf("want 100 operations:\n%s", told)
			}
		})
	}
}

func (f imageFacts) compareWith(t *testing.T, image string) {
	var got struct {
		User, WorkingDir string
		Env, Entrypoint  []string
		Volumes          map[string]struct{}
	}
	targettest.Must(t, json.Unmarshal([]byte(commandOutput(t, "", "docker", "image", "inspect", "-f", "{{json .Config}}", image)), &got))
	const form = "user %q, folder %q, entrypoint %q, volumes %q"
	has := fmt.Sprintf(form, got.User, filepath.Join("/", got.WorkingDir), got.Entrypoint, slices.Sorted(maps.Keys(got.Volumes)))
	if want := fmt.Sprintf(form, f.User, cmp.Or(f.Workdir, "/"), f.Entrypoint, f.Volumes); has != want {
		t.Errorf("%s has %s, want %s", image, has, want)
	}
	for name, value := range f.Env {
		if !slices.Contains(got.Env, name+"="+value) {
			t.Errorf("%s has %q, want %s=%s", image, got.Env, name, value)
		}
	}
	script := fmt.Sprintf("id %s; ls -Ld %s", f.Account, strings.Join(slices.Sorted(maps.Keys(f.Files)), " "))
	out, err := exec.Command("docker", "run", "--rm", "--network=none", "--entrypoint=sh", image, "-ec", script).CombinedOutput()
	if f.NoShell != (err != nil) {
		t.Errorf("%s: %s: %v, want an error only if it has no shell\n%s", image, script, err, out)
	}
}
