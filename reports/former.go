package reports

import "fmt"

// QualifyAnswers returns what a reader must know about the share of calls that a
// side answered during faults. All parameters are shares from 0 to 1.
//
// Deprecated: Use DescribeSide.
func QualifyAnswers(answered, usual, silent float64) string {
	text := ""
	if usual < 0.99 && answered < usual+0.05 {
		text = fmt.Sprintf(" (before: %s)", Percent(usual))
	}
	if answered > 0 && silent > 1.01-answered {
		text += fmt.Sprintf(", but nothing for %s of the time", Percent(silent))
	}
	return text
}
