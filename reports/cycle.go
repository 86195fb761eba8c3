package reports

import (
	"encoding/json"
	"fmt"
	"math"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/internal/humanize"
)

const (
	cycleWidth = 980.0
	nodeWidth  = 210.0
	nodeHeight = 46.0
)

// cycle is the drawing of a cycle of transactions. Each transaction is a box.
// The boxes are on an ellipse, in the order of the cycle, with an arrow from
// each box to the next.
type cycle struct {
	Height float64
	Title  string
	Nodes  []cycleNode
	Edges  []cycleEdge
}

type cycleNode struct {
	X, Y                    float64 // centre of the box
	Left, Top               float64
	Name, Who, When, Detail string
	Outcome                 string
}

type cycleEdge struct {
	Path, Head           string // path of the line and of its arrowhead
	X, Y                 float64
	Class, Label, Detail string
}

// pictures returns the drawings of a result's cycles. The keys
// are the positions of the anomalies.
func pictures(r checker.Result) map[int]*cycle {
	var data struct {
		Pictures []isolation.Picture `json:"pictures"`
	}
	if len(r.Data) == 0 || json.Unmarshal(r.Data, &data) != nil {
		return nil
	}
	out := map[int]*cycle{}
	for _, p := range data.Pictures {
		if len(p.Nodes) > 1 && len(p.Nodes) == len(p.Edges) {
			out[p.Anomaly] = drawCycle(p)
		}
	}
	return out
}

func drawCycle(p isolation.Picture) *cycle {
	n := len(p.Nodes)
	rx := (cycleWidth-nodeWidth)/2 - 60
	ry := 30 + 38*float64(n)
	margin := 24.0
	if n == 2 { // side by side, with one arrow above and one below
		ry, margin = 0, 90
	}
	c := &cycle{Height: roundCoordinate(2*ry + nodeHeight + margin), Title: "Cycle of transactions, each before the next:"}
	for i, x := range p.Nodes {
		angle := math.Pi + 2*math.Pi*float64(i)/float64(n)
		c.Nodes = append(c.Nodes, makeNode(x, roundCoordinate(cycleWidth/2+rx*math.Cos(angle)), roundCoordinate(c.Height/2+ry*math.Sin(angle))))
	}
	for i, e := range p.Edges {
		from, to := c.Nodes[i], c.Nodes[(i+1)%n]
		bend := 0.0
		if n == 2 {
			bend = -70 // keeps the two arrows apart
		}
		c.Edges = append(c.Edges, makeEdge(e, from, to, bend))
		c.Title += fmt.Sprintf(" %s to %s by %s.", from.Name, to.Name, showControls(e.Class+" "+e.Label))
	}
	return c
}

func makeNode(x isolation.PictureNode, at, y float64) cycleNode {
	n := cycleNode{X: at, Y: y, Left: roundCoordinate(at - nodeWidth/2), Top: roundCoordinate(y - nodeHeight/2), Name: showControls(x.Name), Who: showControls(humanize.Process(int(x.Process), x.Node)), When: showControls(x.Time), Outcome: showControls(x.Outcome)}
	if x.Side != "" {
		n.Who += ", " + showControls(x.Side)
	}
	n.Detail = n.Name + ", " + n.Who + ", " + n.Outcome
	for _, m := range x.Mops {
		n.Detail += "\n" + showControls(m)
	}
	return n
}

// makeEdge returns an arrow between the borders of two boxes. The parameter
// `bend` is how far the middle of the arrow is moved to the side.
func makeEdge(e isolation.PictureEdge, from, to cycleNode, bend float64) cycleEdge {
	dx, dy := to.X-from.X, to.Y-from.Y
	length := math.Hypot(dx, dy)
	mx, my := (from.X+to.X)/2-dy/length*bend, (from.Y+to.Y)/2+dx/length*bend
	ax, ay := boxBorder(from, mx, my)
	bx, by := boxBorder(to, mx, my)
	out := cycleEdge{Class: showControls(e.Class), Label: showControls(e.Label), X: roundCoordinate((ax + 2*mx + bx) / 4), Y: roundCoordinate((ay+2*my+by)/4 - 5)}
	out.Path = fmt.Sprintf("M%.1f %.1f Q%.1f %.1f %.1f %.1f", ax, ay, mx, my, bx, by)
	out.Head = arrowhead(mx, my, bx, by)
	out.Detail = fmt.Sprintf("%s before %s: %s %s", from.Name, to.Name, out.Class, out.Label)
	return out
}

// boxBorder returns the point where the line from the centre of a box to the
// point (x, y) crosses the border of the box.
func boxBorder(n cycleNode, x, y float64) (float64, float64) {
	dx, dy := x-n.X, y-n.Y
	scale := math.Min(nodeWidth/2/math.Max(math.Abs(dx), 1e-9), nodeHeight/2/math.Max(math.Abs(dy), 1e-9))
	return n.X + dx*scale, n.Y + dy*scale
}

// arrowhead returns an arrowhead whose point is at (x, y). The arrowhead points
// away from (fromX, fromY).
func arrowhead(fromX, fromY, x, y float64) string {
	const length, half = 10, 4.5
	d := math.Max(math.Hypot(x-fromX, y-fromY), 1e-9)
	ux, uy := (x-fromX)/d, (y-fromY)/d
	return fmt.Sprintf("%.1f,%.1f %.1f,%.1f %.1f,%.1f", x, y,
		x-length*ux+half*uy, y-length*uy-half*ux, x-length*ux-half*uy, y-length*uy+half*ux)
}
