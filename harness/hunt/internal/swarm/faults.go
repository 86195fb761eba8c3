package swarm

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/nemesis"
)

// threat is a family of kinds of faults. It follows from their effects, so a new kind is drawn at once.
type threat string

const (
	serverDeaths  threat = "deaths of servers"
	powerFailures threat = "power failures"
	networkFaults threat = "faults of the network"
	stalls        threat = "stalls"
	clockFaults   threat = "wrong clocks"
	memberChanges threat = "changes of members"
	diskFaults    threat = "faults of disks"
	maintenance   threat = "maintenance"
	otherFaults   threat = "other faults"
)

func threatOf(k nemesis.Kind) threat {
	for _, family := range []struct {
		threat
		effects nemesis.Effects
	}{
		{diskFaults, nemesis.DamagesData | nemesis.FailsDisk | nemesis.RefusesWrites | nemesis.SlowsDisk},
		{powerFailures, nemesis.LosesUnsynced},
		{memberChanges, nemesis.ChangesMembers | nemesis.ChangesPrimary},
		{stalls, nemesis.StallsServer},
		{serverDeaths, nemesis.EndsServer | nemesis.StopsServer},
		{clockFaults, nemesis.ShiftsClock},
		{networkFaults, nemesis.CutsClients | nemesis.CutsPeers | nemesis.DisturbsTraffic},
		{maintenance, nemesis.Maintains},
	} {
		if k.Effects&family.effects != 0 {
			return family.threat
		}
	}
	return otherFaults
}

func kindsWith(kinds []nemesis.Kind, threats ...threat) []nemesis.Kind {
	return slices.DeleteFunc(slices.Clone(kinds), func(k nemesis.Kind) bool { return !slices.Contains(threats, threatOf(k)) })
}

// kindWeights has the kinds that have found most in the field. All others have the weight 1.
func kindWeights() map[string]float64 {
	return map[string]float64{"partition": 14, "isolate": 3, "pause": 5, "kill": 8, "crash": 8, "clients": 2, "transfer": 2, breakpoint: 2}
}

// breakpoint is the kind that stops one thread.
const breakpoint = "breakpoint"

func (d *drawing) kinds() []nemesis.Kind { return d.kindsOf(d.visit.topology, d.visit.cluster.Nodes) }

// offers returns true if the run can have a kind.
func (d *drawing) offers(name string) bool {
	_, found := faultkinds.Find(d.kinds(), name)
	return found && d.trust(ofFault, name) > 0
}

// chooseKind prefers kinds that leave a promise.
func (d *drawing) chooseKind(scope string, threats ...threat) (nemesis.Kind, bool) {
	kinds := kindsWith(d.kinds(), threats...)
	options := weighted(faultkinds.Names(kinds, func(nemesis.Kind) bool { return true }), kindWeights(), 1)
	for i, o := range options {
		if d.promiseAt(d.levels, []string{o.value}).Model == "" {
			options[i].weight *= 0.3
		}
		switch t, isAlone := threatOf(kinds[i]), d.visit.topology.isAlone(d.visit.cluster.Nodes); {
		case t == diskFaults: // the other aims have none of them
			options[i].weight *= 8
		case t == powerFailures && isAlone, o.value == "kill" && !isAlone: // other nodes make up for what one has not synced
			options[i].weight *= 3
		}
	}
	return faultkinds.Find(kinds, d.choose(scope, ofFault, options))
}

// scope tells the decks of single nodes from those of clusters.
func (d *drawing) scope() string {
	return fmt.Sprint(d.visit.aim.name, " ", d.visit.topology.isAlone(d.visit.cluster.Nodes))
}

// chooseVictims returns a word for nodes.
func (d *drawing) chooseVictims(k nemesis.Kind) string {
	t := d.visit.topology
	if t.isAlone(d.visit.cluster.Nodes) && len(t.Names) <= 1 {
		return "all"
	}
	options := []option{{"one", 3}, {"minority", 0.5}}
	for _, role := range t.Roles {
		options = append(options, option{role, 10})
	}
	if t.namesPrimary() {
		options = append(options, option{"primary", 4}, option{"non-primary", 0.5})
	}
	switch threatOf(k) {
	case memberChanges:
		return ""
	case serverDeaths, powerFailures:
		options = append(options, option{"all", 4}, option{"majority", 1})
	case maintenance:
		options = append(options, option{"all", 3})
	case networkFaults, stalls, clockFaults:
		options = append(options, option{"all", 0.3}, option{"majority", 0.3})
	}
	return d.chooseHidden(string(threatOf(k)), "victims", options)
}

// text returns a fault of a kind on some nodes. Some of its arguments are drawn, the others keep their defaults.
func (d *drawing) text(k nemesis.Kind, victims string) string {
	var args []string
	for _, p := range k.Params {
		value := ""
		switch {
		case p.What == "NODES":
			if p.Default != "all" {
				value = victims
			}
		case p.What == "TASK":
			value = d.choose("", ofTask, evenly(d.visit.topology.Maintenance))
		case p.Name == "shape":
			value = d.chooseShape(p)
		case p.Name == "way" && k.Name == "partition": // only one shape has it
		case p.Name == "reset" && d.chance(0.6) && d.dare(p.Name): // after a cut, TCP waits for long
			args = append(args, p.Name)
		case d.chance(0.3):
			value = d.vary(p)
			if len(p.Words) > 0 && !d.dare(p.Name+"="+value) {
				value = ""
			}
		}
		if value != "" {
			args = append(args, p.Name+"="+value)
		}
	}
	if len(args) == 0 {
		return k.Name
	}
	return k.Name + "(" + strings.Join(args, ", ") + ")"
}

// ofArgument is the dimension of the arguments of faults that an engine may refuse.
const ofArgument = "argument"

// dare records that the run uses an argument. If the engine has refused it before, dare returns false instead.
func (d *drawing) dare(argument string) bool {
	if d.trust(ofArgument, argument) == 0 {
		return false
	}
	d.picks = append(d.picks, pick{dimension: ofArgument, value: argument, hidden: true})
	return true
}

func (d *drawing) chooseShape(p nemesis.Param) string {
	t := d.visit.topology
	shapes := slices.DeleteFunc(slices.Clone(p.Words), func(w string) bool {
		f, err := nemesis.Parse(d.catalog.Faults, "partition:"+w)
		return err != nil || d.visit.cluster.Nodes > 0 && nemesis.MinNodes(f) > d.visit.cluster.Nodes ||
			strings.ContainsAny(w, "|>") || strings.HasPrefix(w, "primar") && !t.namesPrimary() || w == "roles" && len(t.Names) == 0
	})
	return d.chooseHidden("", p.Name, weighted(shapes, map[string]float64{"primary": 8, "halves": 3, "one": 2}, 1))
}

// vary returns another value than the default of a parameter, or an empty text.
func (d *drawing) vary(p nemesis.Param) string {
	factor := []float64{0.2, 0.5, 2, 4}[d.rng.IntN(4)]
	number, notNumber := strconv.ParseFloat(p.Default, 64)
	length, notLength := time.ParseDuration(p.Default)
	switch {
	case len(p.Words) > 0:
		return p.Words[d.rng.IntN(len(p.Words))]
	case p.What == "PROBABILITY" && notNumber == nil:
		return strconv.FormatFloat(min(0.5, cmp.Or(number, 0.01)*factor), 'g', 2, 64)
	case p.What == "DURATION" && notLength == nil:
		return time.Duration(float64(length) * factor).String()
	}
	return ""
}

func (d *drawing) failoverAt(levels map[string]string) time.Duration {
	spec := d.visit.topology.first.Spec("", nil)
	spec.Levels, spec.Settings = levels, nil
	if t := d.visit.topology; t.Settings != nil {
		chosen, _, _ := t.Settings(spec).Choose(settings.Request{Given: t.first.Plan.Resolved.Given}, nil, levels) // Resolve reports its errors
		spec.Settings = chosen.Values()
	}
	return d.visit.topology.RecoveryOf(spec).Failover
}
