package explain

import (
	"fmt"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/checker/phase"
)

// maxPictures is the maximum number of pictures for one result. maxNodes is the
// maximum number of transactions in a picture.
const maxPictures, maxNodes = 16, 24

// Pictures returns a picture for each anomaly that is a cycle.
func (t *Explainer) Pictures(anomalies []infer.Anomaly) []isolation.Picture {
	out := []isolation.Picture{}
	for i, a := range anomalies {
		if a.Cycle == nil || len(a.Cycle.Steps) > maxNodes || len(out) == maxPictures {
			continue
		}
		p := isolation.Picture{Anomaly: i}
		for _, s := range doubtfulLast(a.Cycle) {
			p.Nodes = append(p.Nodes, t.pictureNode(s.From))
			p.Edges = append(p.Edges, t.pictureEdge(s))
		}
		out = append(out, p)
	}
	return out
}

func (t *Explainer) pictureNode(i int32) isolation.PictureNode {
	x := &t.log.Txns[i]
	return isolation.PictureNode{Name: t.txnName(i), Process: int(x.Process), Node: t.nodeOf(x), Side: t.sideOf(x), Outcome: x.Outcome.String(), Time: t.timeRange(x), Mops: t.describeMops(i)}
}

func (t *Explainer) pictureEdge(s infer.Step) isolation.PictureEdge {
	e := isolation.PictureEdge{Class: s.Class.String()}
	switch {
	case s.Class == graph.Realtime:
		e.Class = "rt"
		if a, b := &t.log.Txns[s.From], &t.log.Txns[s.To]; !t.timeless && b.Start >= a.End {
			e.Label = phase.FormatSpan(b.Start - a.End)
		}
	case s.Key == infer.None:
	case s.Class == graph.WR:
		e.Label = fmt.Sprintf("%s: %s", t.log.Keys[s.Key], t.formatValue(s.Value))
	case t.addsToSet(s.ToMop):
		e.Label = fmt.Sprintf("%s: without %s", t.log.Keys[s.Key], t.formatValue(s.Next))
	default:
		e.Label = fmt.Sprintf("%s: %s → %s", t.log.Keys[s.Key], t.formatValue(s.Value), t.nextVersion(s))
	}
	return e
}

// nextVersion returns the version that replaced s.Value, as text.
func (t *Explainer) nextVersion(s infer.Step) string {
	if t.hasFun(s.ToMop, txnlog.Delete) {
		return "deleted"
	}
	return t.formatValue(s.Next)
}
