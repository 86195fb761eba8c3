package overview

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/capstan-dev/capstan/internal/output"
)

// WriteSite writes the overview to another folder, with a copy of each report
// and its plan. You can put this folder on a web site. WriteSite returns the
// path of the first page.
func (o *Overview) WriteSite(dir string) (string, error) {
	if err := output.CheckOverview(dir); err != nil {
		return "", fmt.Errorf("write web site: %w", err)
	}
	site := *o
	site.Dir, site.Cells = dir, nil
	names := map[string]int{}
	for _, c := range o.Cells {
		copied := *c
		copied.Runs = nil
		for _, r := range c.Runs {
			if r.Dir != "" && r.Outcome != NoRun {
				name := path.Base(r.Dir)
				names[name]++
				if names[name] > 1 {
					name += fmt.Sprintf("-%d", names[name])
				}
				from := filepath.Join(o.Dir, filepath.FromSlash(r.Dir))
				if err := output.CopyToSite(from, filepath.Join(dir, name)); err != nil {
					return "", fmt.Errorf("write web site: %w", err)
				}
				r.Dir, r.Rerun = name, strings.ReplaceAll(r.Rerun, from, name)
			}
			copied.Runs = append(copied.Runs, r)
		}
		site.Cells = append(site.Cells, &copied)
	}
	files, err := site.Write()
	if err != nil {
		return "", err
	}
	return files[0], nil
}
