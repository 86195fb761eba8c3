package main

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/capstan-dev/capstan/internal/output"
)

// withWriteCode adds the exit code to an error of writing a file.
func withWriteCode(err error) error {
	if errors.Is(err, output.ErrForeign) {
		return withCode(exitData, err)
	}
	return withCode(exitEnvironment, err)
}

// checkOutputs returns an error if the overview of these run directories, or its web site, would
// replace a file of somebody else.
func (v overviewFlags) checkOutputs(runs []string) error {
	if err := output.CheckOverview(v.dir); err != nil {
		return withCode(fileCode(err), err)
	}
	if v.site == "" {
		return nil
	}
	if err := output.CheckOverview(v.site); err != nil {
		return withCode(fileCode(err), err)
	}
	names := map[string]int{}
	for _, run := range runs {
		name := filepath.Base(run)
		names[name]++
		if names[name] > 1 {
			name += fmt.Sprintf("-%d", names[name])
		}
		if err := output.CheckSite(run, filepath.Join(v.site, name)); err != nil {
			return withCode(fileCode(err), err)
		}
	}
	return nil
}
