package own

import (
	"bytes"
	"slices"

	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets"
)

// reusable is containers in which another run can have keys of its own.
type reusable struct {
	*containers
	// file is the system before the variants for levels.
	file *system
}

var _ targets.Tunable = reusable{}

// separatesRuns returns true if a run cannot meet the data of another. Counters and accounts
// have no keys that capstan could shift, and it does not know what a client program keeps.
func (s *system) separatesRuns() bool {
	for _, workload := range []string{"counter", "bank"} {
		for _, q := range s.requests[workload] {
			if !q.uses(runNumber) {
				return false
			}
		}
	}
	return len(s.client) == 0
}

// uses returns true if a request or one of its steps has a placeholder.
func (q *request) uses(name string) bool {
	return slices.Contains(q.placeholders, name) ||
		slices.ContainsFunc(q.before, func(s step) bool { return s.read != nil && s.read.uses(name) })
}

// Fresh implements targets.Reusable.
func (r reusable) Fresh() targets.System { return r.FreshAt(r.Spec.Levels) }

// FreshAt implements targets.Tunable. Of the setup, only the requests with {run} are sent again.
func (r reusable) FreshAt(levels map[string]string) targets.System {
	r.Spec.Levels, r.Spec.Workload = levels, "" // the next workload is unknown, so all are tried
	s := *r.s
	if variant, err := r.file.at(levels); err == nil { // each variant was checked when the file was read
		s = *variant
	}
	s.setupEach, s.setup = nil, slices.DeleteFunc(slices.Clone(s.setup), func(q *request) bool { return !q.uses(runNumber) })
	next := &containers{Deployment: r.Deployment, s: &s, ofRoles: r.ofRoles}
	next.clients = next.clientsOf(&s, r.nodes)
	next.base = r.base + perRun
	next.equipCluster()
	return reusable{next, r.file}
}

// markLevelsOfClients finds the levels that neither the servers nor their setup depend on.
func (s *system) markLevelsOfClients() {
	for i, l := range s.levels {
		ofServers := bytes.Contains(s.text, []byte("${"+l.Name+"}")) || s.config != nil && s.config.levels[l.Name] != ""
		for _, g := range s.groups(0) {
			for _, q := range slices.Concat(g.setupEach, g.setup) {
				ofServers = ofServers || q.uses(l.Name)
			}
		}
		for _, v := range s.variants {
			ofServers = ofServers || v.level == l.Name && v.changesServers()
		}
		s.levels[i].OfClients = !ofServers
	}
}

func (v variant) changesServers() bool {
	changes, _ := yamlnode.Entries(v.fields.Node)
	ofClients := append(workloadNames(), "ok", "fail", "unmet", "error")
	return slices.ContainsFunc(changes, func(e yamlnode.Entry) bool { return !slices.Contains(ofClients, e.Key.Value) })
}
