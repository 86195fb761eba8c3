// Package rollback has the rule for what an error of a server proves about a
// statement that a user has written. The error proves that nothing happened only
// if the server undoes the whole statement with it. A procedure may have
// committed before it failed, and a script may have written.
package rollback

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// comment matches a comment before a statement. MySQL executes comments that
	// begin with an exclamation mark.
	comment = regexp.MustCompile(`^(?s)\s*(?:--[^\n]*(?:\n|$)|/\*[^!M].*?\*/|\()`)
	verb    = regexp.MustCompile(`^\s*(\S?\w*)`)
)

// SQL returns true if an error undoes a whole SQL text. This is the case if all
// of its statements only read or change rows: these statements cannot commit,
// and a server executes them in one transaction.
func SQL(text string) bool {
	for statement := range strings.SplitSeq(text, ";") {
		for comment.MatchString(statement) {
			statement = comment.ReplaceAllString(statement, "")
		}
		if !slices.Contains([]string{
			"", "SELECT", "INSERT", "UPDATE", "DELETE", "MERGE", "REPLACE", "UPSERT", "WITH", "VALUES", "TABLE",
		}, strings.ToUpper(verb.FindStringSubmatch(statement)[1])) {
			return false
		}
	}
	return true
}

// Redis returns true if this error of a command cannot come after a write of the
// same command. Only scripts, functions and commands of modules write in several
// steps. Their own errors look like those of the server. But a read-only replica
// refuses the first write already.
func Redis(command, answer string) bool {
	command = strings.ToUpper(command)
	if !strings.HasPrefix(command, "EVAL") && !strings.HasPrefix(command, "FCALL") && !strings.Contains(command, ".") {
		return true
	}
	code, _, _ := strings.Cut(answer, " ")
	switch code {
	case "READONLY":
		return strings.HasPrefix(answer, "READONLY You can't write against a read only replica")
	case "MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "MASTERDOWN", "BUSY", "NOAUTH", "NOREPLICAS", "MISCONF":
		return !strings.Contains(answer, " script: ")
	}
	return false
}
