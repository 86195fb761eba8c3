package nemesis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
)

// RecordedFault returns the text of a fault from an earlier run. The text names
// the nodes and links that the fault hit in that run. The text does not repeat
// other random values, such as the offset of a clock, but the function of a breakpoint.
func RecordedFault(kinds []Kind, w history.Window) string {
	if _, err := Parse(kinds, w.Drawn); w.Drawn != "" && err == nil {
		return w.Drawn
	}
	p := &parser{kinds: kinds, text: w.Fault}
	k, args, err := p.kindAndArguments()
	if err != nil || p.at < len(p.text) || k.makeList != nil {
		return w.Fault
	}
	_, texts, err := p.parseValues(k, args)
	if err != nil {
		return w.Fault
	}
	switch {
	case k.hits != "":
		if len(w.Nodes) > 0 {
			texts[k.hits] = strings.Join(w.Nodes, " ")
		}
	case k.hasParam("shape") && len(w.Cut) > 0:
		links := make([]cluster.Link, len(w.Cut))
		for i, l := range w.Cut {
			links[i] = cluster.Link{From: l[0], To: l[1]}
		}
		texts["shape"] = linksText(links)
		if groups, separated := groupsText(slices.Sorted(maps.Keys(w.Sides)), links); separated {
			texts["shape"] = groups
		}
		delete(texts, "way")
	case len(w.Nodes) > 0 && k.hasParam("of"):
		texts["of"] = strings.Join(w.Nodes, " ")
	}
	text := k.canonical(texts)
	if _, err := Parse(kinds, text); err != nil {
		return w.Fault
	}
	return text
}

// stepTexts collects the steps of a fault for FaultDetail.Drawn.
type stepTexts struct {
	text    string
	hasDraw bool
}

func (s *stepTexts) add(after time.Duration, a Action) {
	if s.text != "" {
		s.text += " + "
	}
	if after > 0 {
		s.text += after.String() + " "
	}
	drawn := ""
	if a.drawn != nil {
		drawn = a.drawn()
	}
	s.text += cmp.Or(drawn, a.Fault)
	s.hasDraw = s.hasDraw || drawn != ""
}

func (s *stepTexts) drawn() string {
	if !s.hasDraw {
		return ""
	}
	return s.text
}

// links returns the links that the fault's argument lists.
func (p partition) links(c *cluster.Cluster) ([]cluster.Link, error) {
	links, err := parseLinks(p.shape)
	for _, l := range links {
		for _, n := range []string{l.From, l.To} {
			if err == nil && !slices.Contains(c.Nodes, n) {
				err = fmt.Errorf("there is no node %q; there are: %s", n, strings.Join(c.Nodes, ", "))
			}
		}
	}
	return links, err
}

// parseLinks parses directed links such as n1>n2, and pairs of links such as
// n1<>n2.
func parseLinks(text string) ([]cluster.Link, error) {
	var links []cluster.Link
	for _, word := range strings.Fields(text) {
		from, to, ok := strings.Cut(word, ">")
		from, both := strings.CutSuffix(from, "<")
		if !ok || from == "" || to == "" || from == to || strings.ContainsAny(from+to, "<>(),=|+@:\"") {
			return nil, fmt.Errorf("%q is no link; want n1>n2, or n1<>n2 for both directions", word)
		}
		links = append(links, cluster.Link{From: from, To: to})
		if both {
			links = append(links, cluster.Link{From: to, To: from})
		}
	}
	return links, nil
}

// linksText returns the shortest text that parseLinks turns into these links.
func linksText(links []cluster.Link) string {
	var words []string
	for _, l := range links {
		back := slices.Contains(links, cluster.Link{From: l.To, To: l.From})
		switch {
		case !back:
			words = append(words, l.From+">"+l.To)
		case l.From < l.To:
			words = append(words, l.From+"<>"+l.To)
		}
	}
	slices.Sort(words)
	return strings.Join(slices.Compact(words), " ")
}
