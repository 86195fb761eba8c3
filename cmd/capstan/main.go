// Command capstan finds out what a distributed system really does when its
// network breaks.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/internal/clientpod"
	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/plan"
)

// These are the exit codes. 2 is never used, because a panic of Go exits with
// it.
const (
	exitValid       = 0
	exitInvalid     = 1
	exitUnknown     = 3
	exitMissed      = 4
	exitUsage       = 64
	exitData        = 65
	exitEnvironment = 69
	exitBug         = 70
	exitInterrupted = 130
)

// exitError carries an exit code. If err is nil, nothing more is printed,
// because the verdict was already printed.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit %d", e.code)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

func usage(format string, args ...any) error {
	return &exitError{exitUsage, fmt.Errorf(format, args...)}
}

func withCode(code int, err error) error {
	if err == nil {
		return nil
	}
	return &exitError{code, err}
}

// fileCode returns the exit code for a file that cannot be read or written. A
// full, read-only or broken disk is no mistake in the file.
func fileCode(err error) int {
	for _, disk := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EIO} {
		if errors.Is(err, disk) {
			return exitEnvironment
		}
	}
	return exitData
}

// codeOf returns the exit code of an error. An error without a code is about
// the command line.
func codeOf(err error) int {
	var e *exitError
	switch {
	case err == nil:
		return exitValid
	case errors.As(err, &e):
		return e.code
	}
	return exitUsage
}

func main() {
	if help := helper(os.Args); help != nil {
		if err := help(); err != nil {
			fmt.Fprintf(os.Stderr, "error: %v\n", err)
			os.Exit(exitEnvironment)
		}
		return
	}
	// The library that reads Compose files prints warnings about them, which
	// Docker Compose prints as well.
	logrus.SetLevel(logrus.ErrorLevel)
	fitUnderRlimit()
	os.Exit(execute(hideSecrets(os.Args[1:]), os.Stdout, os.Stderr))
}

// helper returns what this process must do if capstan itself has started it as a
// helper. Otherwise, the result is nil.
func helper(args []string) func() error {
	switch {
	case len(args) == 3 && args[1] == "agent" && args[2] == clientpod.Agent:
		return func() error { return catalog.All().ServeClients(os.Stdin, os.Stdout, os.Stderr) }
	case len(args) == 3 && args[1] == "agent": // in a container
		return func() error { return docker.ServeAgent(args[2], os.Stdin, os.Stdout, os.Stderr) }
	case len(args) == 2 && args[1] == guardCommand:
		return func() error { return removeLeftData(os.Stdin) }
	}
	return nil
}

// app contains the data that all commands share: the outputs, and the contexts
// that end at a signal.
type app struct {
	out io.Writer
	err *screen
	// data is stdout for what is no text of capstan: an archive, or the output of a shell.
	data io.Writer
	args []string
	// inTerminal means that a person reads `out`, and no script.
	inTerminal bool
	// waitsForPipes means that no time limit applies while another program writes a history.
	waitsForPipes bool
	// hide makes sure that the secrets of an endpoint never appear
	// in `out` and `err`.
	hide func(plan.Endpoint)
	// mask removes the secrets of endpoints from a text for any
	// other output.
	mask func(string) string
	// The context `stop` ends at the first signal. Then commands begin nothing
	// new. The context `ctx` ends at the second signal.
	stop, ctx context.Context
	// holding is true while there is something to heal or to remove. While
	// holding is false, a signal ends the process at once.
	holding atomic.Bool
	// endWithoutReader ends the command because nobody reads its
	// output any more, as in `capstan run | head`. It counts as the first signal.
	endWithoutReader func()
}

func execute(args []string, out, errOut io.Writer) (code int) {
	result, told := &maskingWriter{w: out}, &maskingWriter{w: errOut}
	shown := newScreen(told, errOut, args...)
	text := newTextWriter(result, args)
	defer shown.text.flush()
	defer text.flush()
	data := stdoutWriter{result, shown, nil}
	inTerminal := writesToTerminal(out)
	out, errOut = stdoutWriter{text, shown, widthOf(out)}, shown
	a := &app{out: out, data: data, err: shown, args: args, inTerminal: inTerminal, hide: func(e plan.Endpoint) {
		result.hide(e)
		told.hide(e)
	}, mask: told.maskSecrets}
	var release func()
	a.stop, a.ctx, release = a.watchSignals()
	defer release()
	result.noReader, told.noReader = a.endWithoutReader, a.endWithoutReader
	root := a.root()
	root.SetArgs(args)
	root.SetOut(out)
	root.SetErr(errOut)
	err := root.ExecuteContext(a.ctx)
	if err == nil {
		if result.err != nil {
			fmt.Fprintf(errOut, "error: write the result: %v\n", result.err)
			return exitEnvironment
		}
		return exitValid
	}
	var e *exitError
	if !errors.As(err, &e) {
		e = &exitError{exitUsage, err}
	}
	if e.err != nil {
		fmt.Fprintf(errOut, "error: %v\n", e.err)
	}
	if result.err != nil && e.code != exitInvalid {
		if e.err == nil {
			fmt.Fprintf(errOut, "error: write the result: %v\n", result.err)
		}
		return exitEnvironment
	}
	return e.code
}

// maskingWriter removes secrets from everything that is written to it.
// maskingWriter also remembers the first error of a write, so that a command
// fails if its result was not written.
type maskingWriter struct {
	w     io.Writer
	mu    sync.Mutex // several runs of a matrix may write at the same time
	masks []func(string) string
	err   error
	// noReader is called if nobody reads the output any more.
	noReader func()
}

func (s *maskingWriter) hide(e plan.Endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.Secret() {
		s.masks = append(s.masks, e.Mask)
	}
}

// maskSecrets removes the secrets from a text.
func (s *maskingWriter) maskSecrets(text string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, mask := range s.masks {
		text = mask(text)
	}
	return text
}

func (s *maskingWriter) Write(p []byte) (int, error) {
	text := s.maskSecrets(string(p))
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := io.WriteString(s.w, text)
	if s.err == nil {
		s.err = err
	}
	if errors.Is(err, syscall.EPIPE) {
		s.noReader()
	}
	return len(p), err
}

// watchSignals returns two contexts. The first interrupt ends stop, and the
// second ends ctx. A third interrupt kills the process by the default action.
// If there is nothing to heal, the first interrupt already ends the process.
// The end of the terminal counts as an interrupt.
func (a *app) watchSignals() (stop, ctx context.Context, release func()) {
	ctx, cancel := context.WithCancel(context.Background())
	stop, cancelStop := context.WithCancel(ctx)
	ch := make(chan os.Signal, 2)
	signal.Notify(ch, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores this signal
		signal.Notify(ch, syscall.SIGHUP)
	}
	// If capstan did not ask for this signal, a write to a closed pipe would kill
	// the process. Instead, maskingWriter handles the error of the write.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	a.endWithoutReader = func() {
		if !a.holding.Load() {
			os.Exit(128 + int(syscall.SIGPIPE))
		}
		cancelStop()
	}
	quit := make(chan struct{})
	go func() {
		for i := range 2 {
			select {
			case <-quit:
				return
			case <-ch:
			}
			switch {
			case !a.holding.Load():
				fmt.Fprintln(a.err, "interrupted")
				os.Exit(exitInterrupted)
			case i == 0:
				fmt.Fprintln(a.err, "Interrupted. Healing the cluster, then checking the history so far. Press Ctrl-C again to skip the checks.")
				cancelStop()
			default:
				fmt.Fprintln(a.err, "Interrupted again. Healing and removing the cluster. Press Ctrl-C once more to leave it; 'capstan clean' removes it later.")
				cancel()
				signal.Stop(ch)
			}
		}
	}()
	return stop, ctx, func() { signal.Stop(ch); close(quit); cancelStop(); cancel() }
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "capstan",
		Short: "Find out what a distributed system really does when the network breaks",
		Long: `capstan starts a database cluster, sends operations from concurrent clients, cuts
and heals the network, and records every operation. The report shows which
consistency the system kept, with a witness for each violation, how many requests
each side of the cut answered, and the latency.

Exit codes:
  0    no violation found, or the result that the plan expects
  1    a violation, or another result than the plan expects
  3    unknown: capstan could not decide, or a required figure was not measured
  4    a requirement of the plan was missed
  64   wrong usage
  65   a bad plan or history
  69   no engine, image or cluster, or a full disk
  70   a bug
  130  interrupted
After several runs, the exit code is that of the worst run.`,
		Example: `  capstan run                          the embedded sim, no Docker needed
  capstan run postgres/async --level read=replica
  capstan check history.edn --model cas-register
  capstan list`,
		Version:       version(),
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cmd.Help()
			}
			var names []string
			for _, c := range cmd.Commands() {
				names = append(names, c.Name())
			}
			return usage("unknown command %q%s; see `capstan help all`", args[0], suggest.Hint(args[0], names))
		},
	}
	for _, g := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Test a system:", []*cobra.Command{a.runCommand(), a.matrixCommand(), a.huntCommand(), a.shrinkCommand(), a.bisectCommand(), a.planCommand(), a.validateCommand(), a.schemaCommand(), a.reportCommand(), a.compareCommand(), a.serveCommand(), a.listCommand(), a.initCommand(), a.targetCommand()}},
		{"Judge recorded histories:", []*cobra.Command{a.checkCommand(), a.verifyCommand(), a.exportCommand(), a.simulateCommand()}},
		{"Break a cluster by hand:", []*cobra.Command{a.upCommand(), a.attachCommand(), a.faultCommand(), a.shellCommand(), a.downCommand()}},
		{"Look after this machine:", []*cobra.Command{a.doctorCommand(), a.imagesCommand(), a.cleanCommand(), a.versionCommand()}},
	} {
		root.AddGroup(&cobra.Group{ID: g.title, Title: g.title})
		for _, c := range g.commands {
			c.GroupID = g.title
			root.AddCommand(c)
		}
	}
	shortenHelp(root)
	root.SetFlagErrorFunc(flagError)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error { return checkEmptyFlags(cmd.Flags()) }
	return root
}

// checkEmptyFlags returns an error if a flag has an empty value. The value is
// often a shell variable that is not set. The default would then do something
// else than the user wants: `clean --run "$RUN"` would remove all runs.
func checkEmptyFlags(flags *pflag.FlagSet) error {
	var errs []error
	flags.Visit(func(f *pflag.Flag) {
		if value := f.Value.String(); value == "" || value == "[]" && f.Value.Type() != "string" {
			errs = append(errs, fmt.Errorf("--%s: the value is empty; without this flag, the default applies", f.Name))
		}
	})
	if len(errs) == 0 {
		return nil
	}
	return usage("%w", errors.Join(errs...))
}

// flagError adds the most similar flag to the error about an unknown flag.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return usage("%w", err)
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	hint := ""
	if n := suggest.Nearest(strings.TrimLeft(unknown.GetSpecifiedName(), "-"), names); n != "" {
		hint = fmt.Sprintf(" (did you mean --%s?)", n)
	}
	return usage("%w%s; see `%s --help`", err, hint, cmd.CommandPath())
}
