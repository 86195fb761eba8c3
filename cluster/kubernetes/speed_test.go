package kubernetes_test

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/cluster/internal/linknet"
	"github.com/capstan-dev/capstan/cluster/kubernetes"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

// BenchmarkCut cuts a cluster into halves and heals it, in Docker and in the cluster
// of .ci/kubernetes. That cluster needs the image of `capstan images agent`.
func BenchmarkCut(b *testing.B) {
	testneeds.Asked(b, testneeds.Kubernetes)
	env, err := exec.Command("../../.ci/kubernetes", "env").Output()
	must(b, err)
	b.Setenv("KUBECONFIG", string(regexp.MustCompile(`KUBECONFIG=(\S+)`).FindSubmatch(env)[1]))
	b.Run("docker/3", func(b *testing.B) {
		engine, err := docker.Connect(b.Context(), nil)
		must(b, err)
		defer engine.Close()
		c, err := engine.Start(b.Context(), docker.Spec{RunID: "cut", Nodes: docker.BareNodes(3)})
		if c != nil {
			defer c.Close(b.Context())
		}
		must(b, err)
		cutAndHeal(b, c.Cluster(), c.Net.Timings)
	})
	for _, size := range []int{3, 30} {
		b.Run(fmt.Sprint("kubernetes/", size), func(b *testing.B) {
			k, err := kubernetes.Connect(b.Context(), cluster.Kubernetes{}, nil)
			must(b, err)
			nodes, began := docker.BareNodes(size), time.Now()
			for i := range nodes {
				nodes[i].Server = &docker.Server{Image: k.AgentImage, Entrypoint: []string{"sleep", "infinity"}, Memory: 64 << 20}
			}
			c, err := k.Start(b.Context(), "cut", nodes)
			must(b, err)
			defer c.Close(b.Context())
			ready := time.Since(began)
			cutAndHeal(b, c.Cluster(), c.Timings)
			b.ReportMetric(ready.Seconds(), "s-ready")
		})
	}
}

func cutAndHeal(b *testing.B, c *cluster.Cluster, timings func() []linknet.Timing) {
	halves := cluster.LinkState{Cut: map[cluster.Link]cluster.Cut{}}
	for _, l := range cluster.Links(c.Nodes) {
		if left := c.Nodes[:len(c.Nodes)/2]; slices.Contains(left, l.From) != slices.Contains(left, l.To) {
			halves.Cut[l] = cluster.Drop
		}
	}
	for b.Loop() {
		for _, want := range []cluster.LinkState{halves, {}} {
			must(b, c.Net.Apply(b.Context(), want))
			reach, err := c.Net.Probe(b.Context())
			must(b, err)
			for l, open := range reach {
				if open != (want.Cut[l] == cluster.Open) {
					b.Fatalf("%v is open: %t", l, open)
				}
			}
		}
	}
	var took, skew []time.Duration
	for _, t := range timings() {
		if t.Cut > 0 {
			took, skew = append(took, t.Committed), append(skew, t.Skew)
		}
	}
	for unit, all := range map[string][]time.Duration{"ms-cut": took, "ms-skew": skew} {
		slices.Sort(all)
		b.ReportMetric(1000*all[len(all)/2].Seconds(), unit)
	}
}

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
