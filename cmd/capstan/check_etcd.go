package main

import (
	"slices"

	"github.com/spf13/pflag"

	"github.com/capstan-dev/capstan/internal/etcdreport"
)

// checkEtcdFlags returns an error if a path is a report folder of etcd's
// robustness tests, and a flag is set that has no meaning for it.
func checkEtcdFlags(flags *pflag.FlagSet, paths []string) (err error) {
	at := slices.IndexFunc(paths, etcdreport.Is)
	flags.VisitAll(func(f *pflag.Flag) {
		meant := slices.Contains([]string{"json", "timeout", "memory"}, f.Name) ||
			f.Name == "consistency" && f.Value.String() == "linearizable"
		if at >= 0 && f.Changed && !meant {
			err = usage("--%s does not go with %s, a report of etcd's robustness tests; --timeout, --memory and --json do", f.Name, paths[at])
		}
	})
	return err
}
