package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// attachedFault is a line that `capstan attach --json` prints about a fault.
type attachedFault struct {
	Fault string   `json:"fault"`
	Nodes []string `json:"nodes"`
	Links []struct {
		From  string `json:"from"`
		To    string `json:"to"`
		State string `json:"state"`
	} `json:"links"`
	Began     time.Time `json:"began"`
	InForce   time.Time `json:"in_force"`
	HealBegan time.Time `json:"heal_began"`
	Healed    time.Time `json:"healed"`
	Proven    bool      `json:"proven"`
	Proof     string    `json:"proof"`
	Problem   string    `json:"problem"`
}

const healField = "heal_began"

// isAttached reports whether a record is the line of a fault.
func isAttached(members []member) bool {
	fault, heal := false, false
	for i := range members {
		name := members[i].name
		fault, heal = fault || name == "fault", heal || name == healField
	}
	return fault && heal
}

func parseAttached(members []member) (*attachedFault, error) {
	var v []byte
	for _, m := range members {
		v = append(append(appendString(append(v, ','), m.name), ':'), m.value...)
	}
	v[0] = '{'
	v = append(v, '}')
	f := &attachedFault{}
	if err := json.Unmarshal(v, f); err != nil {
		if wrong := new(json.UnmarshalTypeError); errors.As(err, &wrong) {
			err = fmt.Errorf("%s is of the wrong type: %s", wrong.Field, wrong.Value)
		}
		return nil, fmt.Errorf("want a line as `capstan attach --json` prints it; %w", err)
	}
	if f.Fault == "" || f.Began.IsZero() {
		return nil, errors.New("want the name of the fault, and the time at which it began")
	}
	return f, nil
}

// addFault adds the events of a fault that `capstan attach` injected.
func (s *historyBuilder) addFault(line int32, f *attachedFault) error {
	s.faults++
	d := FaultDetail{ID: s.faults, Fault: f.Fault, Nodes: f.Nodes, State: Prepared}
	for _, l := range f.Links {
		d.Links = append(d.Links, LinkProof{From: l.From, To: l.To, Want: l.State})
		if l.State == "drop" {
			d.Cut = append(d.Cut, [2]string{l.From, l.To})
		}
	}
	name, force, forced := d.Kind(), InForce, f.InForce
	if !f.Proven {
		force = Invalid
		if forced.IsZero() {
			forced = f.HealBegan
		}
	}
	for _, step := range []struct {
		f      string
		kind   Kind
		at     time.Time
		state  FaultState
		proven bool
	}{
		{"start-" + name, Invoke, f.Began, Prepared, false},
		{"start-" + name, Info, forced, force, f.Proven},
		{"stop-" + name, Invoke, f.HealBegan, force, f.Proven},
		{"stop-" + name, Info, f.Healed, Healed, f.Problem == ""},
	} {
		if step.at.IsZero() {
			continue
		}
		d.State, d.Proven, d.Proof = step.state, step.proven, ""
		if step.state == force {
			d.Proof = f.Proof
		}
		value, err := json.Marshal(d)
		if err != nil {
			return fmt.Errorf("encode fault: %w", err)
		}
		r := record{has: fieldF | fieldProcess | fieldTime | fieldType, clock: attached}
		r.Event = Event{Time: time.Duration(step.at.UnixNano()), Process: Nemesis, Kind: step.kind, F: step.f, Value: value, Line: line}
		if step.kind == Info {
			r.Err = f.Problem
		}
		if err := s.add(&r); err != nil {
			return err
		}
	}
	return nil
}
