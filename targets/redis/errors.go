package redis

import (
	"errors"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets"
)

// classifyError marks the errors that prove that a command had no effect. All
// other errors leave the outcome unknown. These are lost connections,
// time-outs, and errors of the server without a specific code.
func classifyError(err error) error {
	if err == nil || errors.Is(err, history.ErrNotApplied) || !isRefusal(err) {
		return err
	}
	return targets.NotApplied(err)
}

// isRefusal returns true for error codes that the server only returns before it
// executes a command. See processCommand in the source code of Redis, and the
// type script.
func isRefusal(err error) bool {
	var answer redis.Error
	if !errors.As(err, &answer) {
		return false
	}
	code, _, _ := strings.Cut(string(answer), " ")
	switch code {
	case "READONLY", // the node is a replica
		"NOREPLICAS",                                           // too few replicas for min-replicas-to-write
		"MOVED", "ASK", "TRYAGAIN", "CROSSSLOT", "CLUSTERDOWN", // the slot belongs to another node, or to none
		"LOADING", "MASTERDOWN", "BUSY", "MISCONF", "OOM", // the server cannot execute commands at the moment
		"EXECABORT", // the server refused one of the transaction's commands
		"NOSCRIPT",  // somebody has removed the stored scripts
		"WRONGTYPE", "NOAUTH", "WRONGPASS", "NOPERM", "NOPROTO":
		return true
	}
	return false
}
