// Package agent is a deprecated name of an internal package.
//
// Deprecated: It only keeps old programs working.
package agent

import (
	"context"
	"io"

	"github.com/capstan-dev/capstan/internal/agent"
)

type (
	Config   = agent.Config
	Lease    = agent.Lease
	None     = agent.None
	Part     = agent.Part
	Request  = agent.Request
	Response = agent.Response
	Verb     = agent.Verb
)

const (
	VerbKeep  = agent.VerbKeep
	VerbLease = agent.VerbLease
	VerbRenew = agent.VerbRenew
)

func Do[A, R any](f func(context.Context, A) (R, error)) agent.Verb { return agent.Handle(f) }
func Serve(in io.Reader, out io.Writer, c agent.Config) error       { return agent.Serve(in, out, c) }
