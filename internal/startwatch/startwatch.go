// Package startwatch tells a system that cannot start from one that starts slowly. A container
// that lives proves nothing: a supervisor outlives its server, and a replica retries for ever.
package startwatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

const (
	lookEvery = 3 * time.Second
	// A start without progress ends after failingFor if it shows errors, and after idleFor if not.
	failingFor, idleFor = 21 * time.Second, 90 * time.Second

	logLines, lastLines = 15, 5
	workingCPUs         = 0.05
	advice              = "if it only needs more time, give a --boot-timeout other than the default; capstan then waits for all of it"
)

type enabledKey struct{}

// Enable turns the watch on. It is meant for a first start with the default time limit.
func Enable(ctx context.Context) context.Context { return context.WithValue(ctx, enabledKey{}, true) }

func isEnabled(ctx context.Context) bool { return ctx.Value(enabledKey{}) != nil }

// Limit sets a timeout for a step that has no log to watch.
func Limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if !isEnabled(ctx) {
		return ctx, func() {}
	}
	return context.WithTimeoutCause(ctx, idleFor, fmt.Errorf("%v are over; %s", idleFor, advice))
}

// Failure wraps an error of a readiness check. The watch treats it like an error in a log.
type Failure struct{ Err error }

func (f Failure) Error() string { return f.Err.Error() }
func (f Failure) Unwrap() error { return f.Err }

// Watch follows one wait for a system. Progress is a new kind of line in a log, a new reason
// for not being ready, or a node that computes in silence.
type Watch struct {
	Cluster *cluster.Cluster
	// Tail returns the last lines of a node's log, formatted to be appended to an error.
	Tail func(ctx context.Context, node string, lines int) (string, error)
	Log  *slog.Logger
	// HasOthers is true if the system may have more containers than its nodes.
	// A node may log errors while it waits for them, so it gets more time.
	HasOthers bool

	looked time.Time
	// idle counts looks and not seconds, so that a machine that stalls gets more time.
	idle  time.Duration
	kinds map[string]bool
	tails map[string]string
	wrote map[string]bool // the nodes that have logged since the last progress
}

var (
	varying   = regexp.MustCompile(`[0-9a-fA-F]*\d[0-9a-fA-F]*`)
	complaint = regexp.MustCompile(`(?i)\b(error|fatal|panic|refused|denied|failed|cannot|can't|unable|invalid|exited|not found)\b|Exception\b`)
)

// Check takes the reason why the system is not ready. It returns an error if waiting is of no use.
func (w *Watch) Check(ctx context.Context, cause error) error {
	if w.kinds == nil {
		w.kinds, w.tails, w.wrote, w.looked = map[string]bool{}, map[string]string{}, map[string]bool{}, time.Now()
	}
	if !isEnabled(ctx) || time.Since(w.looked) < lookEvery {
		return nil
	}
	w.looked, w.idle = time.Now(), w.idle+lookEvery
	if w.hasNews(ctx, cause) {
		w.restart()
	}
	node, isFailing := w.suspect(cause)
	isFailing = isFailing || errors.As(cause, &Failure{})
	log := ""
	if w.tails[node] != "" {
		log = "\nthe container of " + node + " runs" + w.tails[node]
	}
	patience := idleFor
	if isFailing && !w.HasOthers && w.Cluster.Limits != nil { // without Limits, nobody sees who computes
		patience = failingFor
	}
	if w.idle < patience {
		if w.idle == failingFor && w.Log != nil && !w.isComputing(ctx) {
			w.Log.Warn(fmt.Sprintf("the start makes no progress: %v%s", cause, log))
		}
		return nil
	}
	if w.isComputing(ctx) {
		w.restart()
		return nil
	}
	return &cluster.Error{Doing: fmt.Sprintf("nothing new has happened for %v", w.idle), Err: fmt.Errorf("%w%s", cause, log), Advice: advice}
}

func (w *Watch) restart() {
	w.idle = 0
	clear(w.wrote)
}

func (w *Watch) hasNews(ctx context.Context, cause error) bool {
	known := len(w.kinds)
	w.kinds[varying.ReplaceAllString(cause.Error(), "0")] = true
	for _, node := range w.Cluster.Nodes {
		tail, _ := w.Tail(ctx, node, logLines) // a log that cannot be read shows no progress
		w.wrote[node], w.tails[node] = w.wrote[node] || tail != w.tails[node], tail
		for line := range strings.SplitSeq(tail, "\n") {
			w.kinds[node+varying.ReplaceAllString(line, "0")] = true
		}
	}
	return len(w.kinds) > known
}

// suspect picks the node whose log to show: the first whose log ends with errors.
// The unready node comes first, and is also the default.
func (w *Watch) suspect(cause error) (node string, complains bool) {
	unready, _, _ := strings.Cut(cause.Error(), ":")
	for _, node := range append([]string{unready}, w.Cluster.Nodes...) {
		if w.complains(node) {
			return node, true
		}
	}
	return unready, false
}

func (w *Watch) complains(node string) bool {
	lines := strings.Split(w.tails[node], "\n")
	return complaint.MatchString(strings.Join(lines[max(0, len(lines)-lastLines):], "\n"))
}

// isComputing returns true if a node uses the CPU. A node that repeats errors
// does not count: it may be crashing in a loop.
func (w *Watch) isComputing(ctx context.Context) bool {
	for _, node := range w.Cluster.Nodes {
		if w.Cluster.Limits == nil || w.wrote[node] && w.complains(node) {
			continue
		}
		if u, err := w.Cluster.Limits.Usage(ctx, node); err == nil && u.CPU > workingCPUs {
			return true
		}
	}
	return false
}
