package plan_test

import (
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/plan"
)

func TestCells(t *testing.T) {
	p, err := plan.Parse("p.yaml", []byte("level: {a: x}\nvary:\n  level.b: [1, y]\n  fault: [none, 'isolate(n1, how=drop) 5s @1s']\n  time-limit: [10s]\n  nodes: [3]\n"), plan.Default())
	if err != nil {
		t.Fatal(err)
	}
	p.FillFaultTimes()
	again, err := plan.Parse("p.yaml", p.YAML(), plan.Plan{})
	if err != nil || !reflect.DeepEqual(again.Vary, p.Vary) {
		t.Fatalf("%v\n%s", err, p.YAML())
	}
	cells, err := p.Cells()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, c := range cells {
		names = append(names, c.Name)
		if c.Plan.TimeLimit != 10*time.Second || c.Plan.Nodes != 3 || c.Plan.Level["a"] != "x" || len(c.Plan.Vary) != 0 {
			t.Errorf("%s: %+v", c.Name, c.Plan)
		}
	}
	want := "level.b=1 fault=none time-limit=10s nodes=3|level.b=1 fault=isolate(n1, how=drop) 5s @1s time-limit=10s nodes=3|" +
		"level.b=y fault=none time-limit=10s nodes=3|level.b=y fault=isolate(n1, how=drop) 5s @1s time-limit=10s nodes=3"
	if got := strings.Join(names, "|"); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
	if f := cells[1].Plan.Faults; len(f) != 1 || f[0].Name != "isolate(n1, how=drop)" || len(cells[2].Plan.Faults) != 0 {
		t.Errorf("faults %+v, %+v", f, cells[2].Plan.Faults)
	}
	if cells[0].Plan.Level["b"] != "1" || cells[3].Plan.Level["b"] != "y" || p.Level["b"] != "" {
		t.Errorf("levels %v, %v, %v", cells[0].Plan.Level, cells[3].Plan.Level, p.Level)
	}
}

func TestAxisMistakes(t *testing.T) {
	for text, want := range map[string]string{
		"vary: [a]\n":           "p.yaml:1:7: vary: want a mapping",
		"vary: {seed: 3}\n":     "p.yaml:1:14: vary.seed: want a list of values",
		"vary: {seed: [[1]]}\n": "vary.seed: want a value, got a list",
		"vary: {sed: [1]}\n":    `p.yaml:1:14: vary.sed: a matrix cannot vary "sed" (did you mean "seed"?)`,
		"vary: {seed: [x]}\n":   "p.yaml:1:15: vary.seed:",
		"vary: {level: [x]}\n":  "level.NAME",
	} {
		p, err := plan.Parse("p.yaml", []byte(text), plan.Default())
		if err == nil {
			_, err = p.Cells()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	for _, text := range []string{"", "seed", "=1", "seed=", "seed=1,,2"} {
		if a, err := plan.ParseAxis(text); err == nil {
			t.Errorf("%q: %+v", text, a)
		}
	}
}

func TestTooManyCells(t *testing.T) {
	values := func(n int) (all []string) {
		for i := range n {
			all = append(all, strconv.Itoa(i+1))
		}
		return all
	}
	p := plan.Default()
	p.Vary = []plan.Axis{{Field: "seed", Values: values(300)}, {Field: "nodes", Values: values(301)}, {Field: "rate", Values: values(300)}}
	_, err := p.Cells()
	if err == nil || !strings.Contains(err.Error(), "27090000 runs") || !strings.Contains(err.Error(), "vary nodes") {
		t.Errorf("27 million runs: %v", err)
	}
	p.Vary = p.Vary[:1]
	if cells, err := p.Cells(); err != nil || len(cells) != 300 {
		t.Errorf("%d runs, %v", len(cells), err)
	}
}

func TestIncludeExcludeRepeat(t *testing.T) {
	read := func(text string) ([]plan.Cell, error) {
		p, err := plan.Parse("p.yaml", []byte(text), plan.Default())
		if err != nil {
			t.Fatal(err)
		}
		p.FillFaultTimes()
		again, err := plan.Parse("p.yaml", p.YAML(), plan.Plan{})
		if err != nil || string(again.YAML()) != string(p.YAML()) {
			t.Errorf("%v\n%s", err, p.YAML())
		}
		return p.Cells()
	}
	for text, want := range map[string]string{
		"vary: {nodes: [3, 5], fault: [none, kill]}\nexclude: [{nodes: 3, fault: kill}]\ninclude: [{nodes: 7, expect: violation}]\n": "nodes=3 fault=none|nodes=5 fault=none|nodes=5 fault=kill|nodes=7 expect=violation",
		"vary: {nodes: [3, 5]}\nexclude: [{nodes: 5}]\nrepeat: 2\n":                                                                  "nodes=3 #1|nodes=3 #2",
		"include: [{nodes: 1}, {level.a: b}]\n":                                                                                      "nodes=1|level.a=b",
		"repeat: 3\n":                                                                                                                "#1|#2|#3",
	} {
		cells, err := read(text)
		var names []string
		seeds := map[uint64]bool{}
		for _, c := range cells {
			names = append(names, c.Name)
			seeds[c.Plan.Seed] = true
		}
		if got := strings.Join(names, "|"); got != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", text, got, err, want)
		}
		if strings.Contains(text, "repeat") && len(seeds) != len(cells) {
			t.Errorf("%s: seeds %v", text, seeds)
		}
	}
	for text, want := range map[string]string{
		"vary: {nodes: [3]}\nexclude: [{nodes: 3}]\n":      "no run is left",
		"vary: {nodes: [3]}\nexclude: [{noodes: 3}]\n":     `p.yaml:2:20: exclude[0].noodes: the plan does not vary noodes (did you mean "nodes"?)`,
		"vary: {nodes: [3]}\nexclude: [{nodes: 4}]\n":      `p.yaml:2:19: exclude[0].nodes: "4" is not a value`,
		"include: [{nodes: none}]\n":                       "p.yaml:1:19: include[0].nodes: want a whole number",
		"vary: {nodes: [1, 2]}\nrepeat: 9999\n":            "p.yaml:2:9: repeat: 19998 runs are too many",
		"vary: {nodes: [x, 2], rate: [y]}\nrepeat: 2\n":    "vary.rate: want operations",
		"vary: {nodes: [x, 2], rate: [1, 2]}\nrepeat: 2\n": "p.yaml:1:16: vary.nodes: want a whole number",
	} {
		p, err := plan.Parse("p.yaml", []byte(text), plan.Default())
		if err != nil {
			t.Fatal(err)
		}
		_, err = p.Cells()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Count(err.Error(), want) != 1 {
			t.Errorf("%s: got %v, want %s once", text, err, want)
		}
	}
}

// TestPlacesOfVariedValues checks mistakes that only the catalog finds. Their
// errors must name the place of the value in the file.
func TestPlacesOfVariedValues(t *testing.T) {
	p, err := plan.Parse("p.yaml", []byte("level: {a: x}\nfaults: [kill]\nvary:\n  level.a: [y, z]\n  fault: [none, pause]\n"), plan.Default())
	if err != nil {
		t.Fatal(err)
	}
	cells, err := p.Cells()
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"p.yaml:4:13: vary.level.a: ", "p.yaml:4:13: vary.level.a: ", "p.yaml:4:16: vary.level.a: ", "p.yaml:4:16: vary.level.a: "} {
		if err := cells[i].Plan.LocateError("level.a", strconv.ErrRange); !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v", cells[i].Name, err)
		}
	}
	if err := cells[1].Plan.LocateError("faults[0]", strconv.ErrRange); !strings.HasPrefix(err.Error(), "p.yaml:5:17: vary.fault: ") {
		t.Errorf("got %v", err)
	}
	if err := p.LocateError("faults[0]", strconv.ErrRange); !strings.HasPrefix(err.Error(), "p.yaml:2:10: faults[0]: ") {
		t.Errorf("the plan's own places changed: %v", err)
	}
}
