package reports

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/plan"
)

// secondOpinion returns the note of a check that says on how many keys porcupine agreed, or "".
func secondOpinion(c checker.Result) string {
	at := slices.IndexFunc(c.Notes, func(note string) bool { return strings.HasPrefix(note, "porcupine came to the same verdict") })
	if at < 0 {
		return ""
	}
	return c.Notes[at]
}

// porcupinePage returns the place of porcupine's picture for the n-th witness of
// linearizability, counted from 0, inside of a run directory.
func porcupinePage(n int) string { return fmt.Sprintf("porcupine/%d.html", n+1) }

// writePorcupinePages replaces the pictures of an earlier report. Results that were read
// from results.json have no pictures, and keep those that were written with that file.
func writePorcupinePages(r Run) error {
	var found []checker.Anomaly
	for _, c := range r.Results.Checks {
		if c.Name == consistency.Linearizable {
			found = c.Anomalies
		}
	}
	if len(found) > 0 && !slices.ContainsFunc(found, func(a checker.Anomaly) bool { return a.Picture != nil }) {
		return nil
	}
	if err := output.RemovePictures(string(r.Dir)); err != nil {
		return err
	}
	for n, a := range found {
		if a.Picture == nil {
			continue
		}
		path := filepath.Join(string(r.Dir), porcupinePage(n))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := output.Write(path, output.Picture, a.Picture); err != nil {
			return err
		}
	}
	return nil
}

// linkPorcupinePages keeps the links of those witnesses whose picture is in the directory.
func linkPorcupinePages(dir plan.Dir, all []witness) {
	for i := range all {
		if _, err := os.Stat(filepath.Join(string(dir), all[i].Porcupine)); err != nil {
			all[i].Porcupine = ""
		}
	}
}
