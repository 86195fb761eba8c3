package recorded

import (
	"regexp"
	"strconv"

	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/reports"
)

// The expression numbered matches the name that the checks give to a client,
// like "process 3".
var numbered = regexp.MustCompile(`\bprocess ([0-9]+)\b`)

// nameClients replaces the numbers of clients in the results by their names in
// the file. The checks know the clients only by their numbers.
func (o Options) nameClients(res *reports.Results, err error, names map[int]string) {
	res.Clients = names
	if len(names) == 0 {
		return
	}
	told := map[string]bool{}
	rename := func(text string) string {
		return numbered.ReplaceAllStringFunc(text, func(process string) string {
			n, _ := strconv.Atoi(numbered.FindStringSubmatch(process)[1])
			if names[n] == "" {
				return process
			}
			if err != nil && !told[process] { // the text of the error contains the number
				told[process] = true
				o.note("%s: %s is the client %q", res.File, process, names[n])
			}
			return humanize.Client(names[n], "")
		})
	}
	res.Reason = rename(res.Reason)
	for i := range res.Checks {
		c := &res.Checks[i]
		c.Reason = rename(c.Reason)
		for k := range c.Anomalies {
			c.Anomalies[k].Text = rename(c.Anomalies[k].Text)
		}
		for k := range c.Notes {
			c.Notes[k] = rename(c.Notes[k])
		}
	}
	if res.Models != nil {
		for i := range res.Models.Refuted {
			res.Models.Refuted[i].Text = rename(res.Models.Refuted[i].Text)
		}
	}
}
