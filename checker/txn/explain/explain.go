// Package explain is a deprecated name of an internal package.
//
// Deprecated: It only keeps old programs working.
package explain

import (
	"context"

	"github.com/capstan-dev/capstan/checker/internal/txn/explain"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/checker/phase"
)

type (
	Teller  = explain.Explainer
	Picture = isolation.Picture
	Node    = isolation.PictureNode
	Edge    = isolation.PictureEdge
)

func New(l *txnlog.Log, timeline *phase.Timeline) *explain.Explainer { return explain.New(l, timeline) }
func Shrink(ctx context.Context, l *txnlog.Log, a infer.Anomaly, shows func(*txnlog.Log) bool) ([]int32, bool) {
	return explain.Shrink(ctx, l, a, shows)
}
func Subset(l *txnlog.Log, txns []int32) *txnlog.Log { return txnlog.Subset(l, txns) }
func Txns(a infer.Anomaly) []int32                   { return explain.Transactions(a) }
