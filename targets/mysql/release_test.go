package mysql

import (
	"errors"
	"testing"

	"github.com/capstan-dev/capstan/targets"
)

func TestAReleaseIsRefusedOnlyForWhatItLacks(t *testing.T) {
	for _, c := range []struct{ topology, server, version, lacks string }{
		{async, serverOf("8.0.33"), "8.0.33", ""},
		{async, serverOf("11.8"), "11.8", ""},
		{single, mySQL, "8.0.19", ""},
		{async, mySQL, "8.0.19", "target"},
		{async, mariaDB, "8.0.33", "level.server"},
		{galera, "", "8.0.33", "target"},
	} {
		err := checkRelease(targets.Spec{Topology: c.topology, Version: c.version, Levels: map[string]string{levelServer: c.server}})
		var lacks *targets.LacksError
		if c.lacks == "" && err != nil || c.lacks != "" && (!errors.As(err, &lacks) || lacks.Field != c.lacks) {
			t.Errorf("%+v: got %v, want that it lacks %q", c, err, c.lacks)
		}
	}
}
