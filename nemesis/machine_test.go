package nemesis_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/nemesis"
)

func TestMachineTakesAllItsNodes(t *testing.T) {
	const big = "ip-10-0-1-7.ec2.internal"
	c := &cluster.Cluster{Nodes: []string{"n1", "n2", "n3", "n4"}, Machines: func() map[string]string {
		return map[string]string{"n1": big, "n2": "m2", "n3": big, "n4": "m3"}
	}}
	for text, want := range map[string][]string{
		"machine(" + big + ")": {"n1", "n3"},
		"machine(n3)":          {"n1", "n3"},
		"machine(m2 n4)":       {"n2", "n4"},
	} {
		f, err := nemesis.Parse(nemesis.ForNumbered([]nemesis.Kind{nemesis.Machine()}, 4), text)
		if err != nil {
			t.Fatal(err)
		}
		a, err := f.Resolve(t.Context(), c, rand.New(rand.NewPCG(1, 1)), nil)
		if err != nil || !slices.Equal(a.Nodes, want) {
			t.Errorf("%s hits %v, %v; want %v", text, a.Nodes, err, want)
		}
		for _, l := range cluster.Links(c.Nodes) {
			if _, cut := a.Desired.Links.Cut[l]; cut != (slices.Contains(want, l.From) != slices.Contains(want, l.To)) {
				t.Errorf("%s: %v is cut: %t", text, l, cut)
			}
		}
	}
}
