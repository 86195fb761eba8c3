package longfork

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// NewChecker returns the checker named "long-fork". Each transaction either
// writes one key, or reads a group of keys. Each key is written only once. If
// two reads of the same group each lack a write that the other read saw, the
// two reads disagree about which write came first. Two such reads are a
// "long-fork". Parallel snapshot isolation allows a long fork, but snapshot
// isolation does not. The check takes O(n log n) plus the size of the reads.
func NewChecker() checker.Checker { return fork{} }

type fork struct{}

// Name returns "long-fork".
func (fork) Name() string { return "long-fork" }

type figures struct {
	Writes int            `json:"writes"`
	Reads  int            `json:"reads"`
	Groups int            `json:"groups"`
	Found  map[string]int `json:"found"`
}

// groupRead is an ok read of a whole group. For each key, in ascending order,
// the field `seen` says whether the read saw the write to this key.
type groupRead struct {
	history.Pair
	keys []int32
	seen []bool
	some int // number of keys whose write was seen
}

type check struct {
	d       figures
	found   checker.Finds
	names   *jsonvalue.Names
	written map[int32]*history.Event
	values  map[int32]int32 // by key: the value that reads saw
	groups  map[string][]groupRead
	order   []string // order of the groups
}

// illegal explains why the history is not suitable for this check.
type illegal string

// Check judges the history.
func (fork) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	pairs, err := history.Pairs(h)
	if err != nil {
		return checker.Result{}, err
	}
	c := check{names: jsonvalue.NewNames(), written: map[int32]*history.Event{}, values: map[int32]int32{}, groups: map[string][]groupRead{}}
	for i, p := range pairs {
		if i%4096 == 0 && ctx.Err() != nil {
			return checker.Result{}, ctx.Err()
		}
		wrong, err := c.addTransaction(p)
		if err != nil {
			return checker.Result{}, err
		}
		if wrong != "" {
			return checker.Result{Verdict: checker.Unknown, Reason: string(wrong)}, nil
		}
	}
	for _, g := range c.order {
		c.checkGroup(c.groups[g])
	}
	c.d.Groups, c.d.Found = len(c.groups), c.found.Counts
	res, err := c.found.Result(fmt.Sprintf("no violation found in %s and %s of %s", humanize.Count(c.d.Writes, "write"), humanize.Count(c.d.Reads, "read"), humanize.Count(c.d.Groups, "group")), c.d)
	if res.Verdict == checker.Valid && (c.d.Reads == 0 || c.d.Writes == 0) {
		res.Verdict, res.Reason = checker.Unknown, "nothing was written, or no read succeeded"
	}
	return res, err
}

func (c *check) addTransaction(p history.Pair) (illegal, error) {
	e := p.Invoke
	if e == nil || p.Outcome() == history.OK {
		e = p.Complete
	}
	if err := p.CheckSteps(); err != nil {
		return "", err
	}
	var steps [][]json.RawMessage
	bad := fmt.Errorf("event %d has the value %.80s, want a list of [f key value] with f r or w", e.Index, e.Value)
	if json.Unmarshal(e.Value, &steps) != nil {
		return "", bad
	}
	r := groupRead{Pair: p}
	writes := 0
	type cell struct {
		key  int32
		seen bool
	}
	var cells []cell
	for _, s := range steps {
		if len(s) != 3 {
			return "", bad
		}
		key := c.names.NumberOf(s[1])
		switch f := strings.Trim(string(s[0]), `":`); f {
		case "w", "write":
			writes++
			if before := c.written[key]; before != nil {
				return illegal(fmt.Sprintf("key %s is written at event %d and again at event %d; long-fork needs one write a key", s[1], before.Index, e.Index)), nil
			}
			c.written[key] = e
		case "r", "read":
			cells = append(cells, cell{key, !jsonvalue.IsNull(s[2])})
			if wrong := c.noteRead(p, key, s); wrong != "" {
				return wrong, nil
			}
		default:
			return "", bad
		}
	}
	switch {
	case writes == 1 && len(steps) == 1:
		c.d.Writes++
	case writes > 0:
		return illegal(fmt.Sprintf("event %d is a transaction of %d steps with a write; long-fork needs single writes, and reads apart", e.Index, len(steps))), nil
	case p.Outcome() == history.OK && len(cells) > 0:
		c.d.Reads++
		slices.SortFunc(cells, func(a, b cell) int { return cmp.Compare(a.key, b.key) })
		for _, x := range cells {
			r.keys, r.seen = append(r.keys, x.key), append(r.seen, x.seen)
			if x.seen {
				r.some++
			}
		}
		c.group(r)
	}
	return "", nil
}

// noteRead records the value that a read saw. Each key can have only one value.
func (c *check) noteRead(p history.Pair, key int32, step []json.RawMessage) illegal {
	if p.Outcome() != history.OK || jsonvalue.IsNull(step[2]) {
		return ""
	}
	v := c.names.NumberOf(step[2])
	if before, ok := c.values[key]; ok && before != v {
		return illegal(fmt.Sprintf("key %s was read as %s and as %s; long-fork needs one write a key", step[1], c.names.Text(before), step[2]))
	}
	c.values[key] = v
	return ""
}

func (c *check) group(r groupRead) {
	g := fmt.Sprint(r.keys)
	if _, ok := c.groups[g]; !ok {
		c.order = append(c.order, g)
	}
	c.groups[g] = append(c.groups[g], r)
}

// checkGroup finds reads that disagree about the order of the writes to a
// group. If two reads agree, one of them saw all writes that the other one saw.
func (c *check) checkGroup(reads []groupRead) {
	slices.SortStableFunc(reads, func(a, b groupRead) int { return cmp.Compare(a.some, b.some) })
	for i := 1; i < len(reads); i++ {
		a, b := &reads[i-1], &reads[i]
		only := func(x, y *groupRead) int {
			return slices.IndexFunc(x.keys, func(k int32) bool {
				at, _ := slices.BinarySearch(x.keys, k)
				return x.seen[at] && !y.seen[at]
			})
		}
		left, right := only(a, b), only(b, a)
		if left < 0 || right < 0 {
			continue
		}
		c.found.Add("long-fork", func() string {
			x, y := c.names.Text(a.keys[left]), c.names.Text(a.keys[right])
			return fmt.Sprintf("the read of %s that returned at %s saw the write of %s and not that of %s, so %s was written first; the read of %s that returned at %s saw it the other way round",
				checker.DescribeProcess(a.Complete), checker.FormatTime(a.Complete.Time), x, y, x, checker.DescribeProcess(b.Complete), checker.FormatTime(b.Complete.Time))
		}, a.Invoke, a.Complete, b.Invoke, b.Complete, c.written[a.keys[left]], c.written[a.keys[right]])
	}
}
