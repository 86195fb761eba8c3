package recorded

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/reports"
)

// severalModels is the error for operations that fit more than one model.
type severalModels struct {
	why    string
	models []string
}

func (s *severalModels) Error() string {
	return fmt.Sprintf("several models go with these operations%s; say which it is with --model: %s", s.why, strings.Join(s.models, ", "))
}

// checkEach judges a file with each model that fits. If they agree, it returns the result of
// the first one. Otherwise it adds their verdicts to the question.
func (o Options) checkEach(ctx context.Context, f *history.File, several *severalModels, question error) (reports.Results, error) {
	trial := o
	trial.Note, trial.Certificates, trial.kept, trial.VerdictOnly = nil, nil, nil, true
	trial.Timeout = max(o.Timeout/time.Duration(len(several.models)), 1)
	verdicts := map[checker.Verdict]bool{}
	var answers []string
	for _, model := range several.models {
		trial.Model = model
		res, err := Check(ctx, f, trial)
		verdicts[res.Verdict] = true
		if err != nil && len(res.Checks) == 0 {
			answers = append(answers, "as "+model+", it is refused, or needs another option")
		} else {
			answers = append(answers, fmt.Sprintf("as %s, it is %s", model, res.Verdict))
		}
	}
	if len(verdicts) > 1 || verdicts[checker.Unknown] {
		return unjudgedResult(f.Name, nil, fmt.Errorf("%w (%s)", question, strings.Join(answers, "; ")))
	}
	o.Model = several.models[0]
	o.note("%s: judged as %s; the verdict is the same as %s", f.Name, o.Model, strings.Join(several.models[1:], " and as "))
	return Check(ctx, f, o)
}
