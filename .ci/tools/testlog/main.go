// Testlog makes the output of `go test -json` readable.
//
//	go test -json ./... | testlog show    prints a line for each package, and the output of what failed
//	testlog summary FILE...               prints the slowest tests, and the tests that failed
//	testlog skipped FILE...               prints the tests that were skipped in all files, and why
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
	if len(args) == 0 || args[0] != "summary" && args[0] != "skipped" {
		return errors.New("want the command show, summary or skipped")
	}
	tests, err := readFiles(args[1:])
	if err != nil {
		return err
	}
	if args[0] == "skipped" {
		printSkipped(os.Stdout, tests)
		return nil
	}
	printSummary(os.Stdout, tests)
	return nil
}
