package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/harness/recorded"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/output"
)

const onlyLinearizable = "only a check of linearizability has a certificate; use --model txn for transactions, and --model grow-set for sets"

// withCertificates runs a check. If file is not empty, the check writes its
// certificates to this file.
func (a *app) withCertificates(file string, histories []string, o recorded.Options, check func(recorded.Options) error) error {
	if file == "" {
		return check(o)
	}
	if len(histories) != 1 {
		return usage("--certificate goes with one history, not %d", len(histories))
	}
	f, err := output.Create(file, output.Certificate)
	if errors.Is(err, output.ErrForeign) && sameFile(file, histories[0]) {
		return withCode(exitData, fmt.Errorf("--certificate %s would overwrite a history; choose another file", file))
	}
	if err != nil {
		return withCode(exitData, fmt.Errorf("create certificate: %w", err))
	}
	defer f.Close()
	w := bufio.NewWriter(f)
	o.Certificates = w
	err = check(o)
	werr := w.Flush()
	judged := slices.Contains([]int{exitValid, exitInvalid, exitUnknown, exitMissed}, codeOf(err))
	if werr == nil && judged { // otherwise, an earlier certificate stays
		werr = f.Commit()
	}
	if werr != nil {
		return withCode(exitData, fmt.Errorf("write certificate: %w", werr))
	}
	return err
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func (a *app) verifyCommand() *cobra.Command {
	var o recorded.Options
	cmd := &cobra.Command{
		Use:   "verify HISTORY CERTIFICATE",
		Short: "Verify the linearizations written by 'capstan check --certificate'",
		Long: `Replays the linearization of each key, and verifies three things:

  - The linearization contains every acknowledged operation once, except reads that
    "--nil wildcard" ignores.
  - The order of the linearization agrees with real time.
  - In this order, the object gives the recorded answers.

The verification reads each linearization once, and uses none of the code that found it.
Use the same --model and options as for "capstan check".`,
		Example: `  capstan check --model cas-register --certificate proof.jsonl history.edn
  capstan verify --model cas-register history.edn proof.jsonl`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := (textFlags{memory: "4GiB"}).parse(&o); err != nil {
				return usage("%w", err)
			}
			return a.verify(a.stop, args[0], args[1], o)
		},
	}
	cmd.Flags().StringVar(&o.Model, "model", "", "`MODEL` that the certificate is for")
	meaningFlags(cmd.Flags(), &o)
	o.Timeout = 1 // this value is not used, but a check must have a time limit
	return cmd
}

func (a *app) verify(ctx context.Context, path, certificate string, o recorded.Options) error {
	if dir, ok := runDirOf(path); ok {
		path = dir + "/history.jsonl"
	}
	in, err := history.OpenFile(path)
	if err != nil {
		return withCode(exitData, err)
	}
	defer in.Close()
	m, options, h, err := o.Prepare(in)
	if err != nil {
		return withCode(exitData, err)
	}
	if !slices.Contains(linear.Models(), m.Name) {
		return withCode(exitData, fmt.Errorf("verify %s as %s: %s", path, m.Name, onlyLinearizable))
	}
	f, err := os.Open(certificate)
	if err != nil {
		return withCode(exitData, err)
	}
	defer f.Close()
	most := history.MaxLine + 2*in.Size() // a certificate has a number, and perhaps an answer, for each call
	text := &io.LimitedReader{R: f, N: most + 1}
	keys, ops, err := linear.Follow(ctx, m.Name, options, h, bufio.NewReader(text))
	if text.N == 0 {
		return withCode(exitData, fmt.Errorf("%s is too large: want at most %d MiB for this history", certificate, most>>20))
	}
	if err != nil {
		return &exitError{code: exitInvalid, err: fmt.Errorf("%s: %w", certificate, err)}
	}
	fmt.Fprintf(a.out, "%s\tverified\t%s on %s\n", certificate, humanize.Count(ops, "operation"), humanize.Count(keys, "key"))
	return nil
}
