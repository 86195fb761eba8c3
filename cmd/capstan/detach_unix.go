//go:build unix

package main

import (
	"os"
	"os/signal"
	"syscall"
)

// ownSession lets a child process continue when this terminal ends. The child
// also does not get the signals of the terminal.
func ownSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// resized returns a channel that gets a signal whenever the size
// of the terminal changes.
func resized() <-chan os.Signal {
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGWINCH)
	return c
}
