package mysql

import (
	"os"
	"strings"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/releases"
)

// serverOf returns the server that has a release, or "" if the number does not tell.
func serverOf(version string) string {
	switch major, _, _ := strings.Cut(strings.TrimPrefix(version, "v"), "."); {
	case major == "8" || major == "9":
		return mySQL
	case len(major) == 2 && major[0] == '1':
		return mariaDB
	}
	return ""
}

// checkRelease returns an error if capstan cannot run the topology with the release of a request.
func checkRelease(spec targets.Spec) error {
	const why = "its programs or settings have other names"
	name := dialectName(spec)
	topology := &targets.LacksError{Field: "target", Values: []string{"mysql/" + spec.Topology}}
	ownTags := spec.Image != "" || os.Getenv(dialectOf(name).image.Variable) != ""
	if other := serverOf(spec.Version); other != "" && other != name && !ownTags {
		topology.Why = spec.Version + " is a release of " + other + ", not of " + name
		if spec.Topology == galera {
			return topology
		}
		return &targets.LacksError{Field: "level." + levelServer, Values: []string{name}, Why: topology.Why}
	}
	if name == mariaDB {
		return releases.Check(spec, name, "10.5", why)
	}
	if err := releases.Check(spec, name, "8.0", why); err != nil || spec.Topology == single {
		return err
	}
	if err := releases.Check(spec, name, "8.0.26", why); err != nil {
		topology.Why = err.Error() + ", or mysql/single"
		return topology
	}
	return nil
}
