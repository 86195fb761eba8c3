// Testlog makes the output of `go test -json` readable.
//
//	go test -json ./... | testlog show    prints a line for each package, and the output of what failed
//	testlog summary FILE...               prints the slowest tests, and the tests that failed
//	testlog skipped TEXT FILE...          prints the tests that were skipped in all files, and why;
//	                                      it prefers a reason that does not contain TEXT
//
// The command show fails if no test has passed, so that a misspelled name of a test is noticed.
package main

import (
	"errors"
	"fmt"
	"os"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "testlog:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) == 1 && args[0] == "show" {
		return show(os.Stdin, os.Stdout)
	}
	if len(args) > 1 && args[0] == "skipped" {
		tests, err := readFiles(args[2:])
		printSkipped(os.Stdout, tests, args[1])
		return err
	}
	if len(args) > 0 && args[0] == "summary" {
		tests, err := readFiles(args[1:])
		printSummary(os.Stdout, tests)
		return err
	}
	return errors.New("want the command show, summary or skipped")
}
