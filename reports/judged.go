package reports

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/plan"
)

// Judged contains the hashes (SHA-256) of the files on which the verdict
// depends. The keys are the names of the files in the run directory. sha256sum
// prints the same hashes.
type Judged map[string]string

// ReadHistory reads the history of a run directory. ReadHistory also returns
// the hashes of the history and of the other files on which the verdict
// depends. The hashes are calculated while the history is parsed.
func ReadHistory(d plan.Dir) (*history.History, Judged, error) {
	type summed struct {
		Judged
		error
	}
	sums := make(chan summed, 1)
	go func() {
		j, err := judged(d)
		sums <- summed{j, err}
	}()
	h, err := history.ReadFile(d.History())
	s := <-sums
	return h, s.Judged, errors.Join(err, s.error)
}

// HashFiles records the hashes of the files on which the verdict depends.
func (r *Run) HashFiles() (err error) {
	r.Results.Judged, err = judged(r.Dir)
	return err
}

func judged(d plan.Dir) (Judged, error) {
	j := Judged{}
	for _, path := range []string{d.History(), d.Plan(), d.Info()} {
		sum, err := sumOf(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue // code that needs this file reports that the file is missing
		}
		if err != nil {
			return nil, err
		}
		j[filepath.Base(path)] = sum
	}
	return j, nil
}

func sumOf(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", fmt.Errorf("sum up %s: %w", path, err)
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

// checkUnchanged returns an error if a file has changed since it was judged.
func (j Judged) checkUnchanged(now Judged) error {
	if len(j) == 0 {
		return errors.New("does not say which history it judges")
	}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		if j[name] != now[name] {
			return fmt.Errorf("judges another %s than there is now", name)
		}
	}
	return nil
}

// ErrEndsEarly matches the errors of CheckEnd.
var ErrEndsEarly = errors.New("the history ends early")

// CheckEnd returns an error if the end of a run's history is missing. This is
// so if the stored results count more answers of the same run than the history
// has, or if the last event is long before the end of the load.
func CheckEnd(r Run, now Judged) error {
	if before, err := readResults(r.Dir); err == nil {
		if err := before.lostEnd(r.History, now); err != nil {
			return err
		}
	}
	last := time.Duration(0)
	if n := len(r.History.Events); n > 0 {
		last = r.History.Events[n-1].Time
	}
	if last < r.Info.Load/5*4 {
		return fmt.Errorf("%w: its last event is at %v, but the clients worked for %v", ErrEndsEarly, last.Round(time.Millisecond), r.Info.Load.Round(time.Millisecond))
	}
	return nil
}

// lostEnd returns an error if the history has fewer answers than when the run
// was judged. A run that was repeated in the same folder has another run.json.
func (r Results) lostEnd(h *history.History, now Judged) error {
	info := filepath.Base(plan.Dir("").Info())
	if r.Judged[info] == "" || r.Judged[info] != now[info] {
		return nil
	}
	var left Results
	left.count(h)
	answers, before := left.Operations.OK+left.Operations.Fail, r.Operations.OK+r.Operations.Fail
	if answers >= before {
		return nil
	}
	return fmt.Errorf("%w: it has %s, but the stored results judge %s", ErrEndsEarly, humanize.Count(answers, "answer"), humanize.Number(before))
}
