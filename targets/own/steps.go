package own

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets"
)

// step comes before the last request of an operation. It reads and keeps values,
// or it compares two.
type step struct {
	read    *request
	keeps   map[string]selector
	compare []string // two placeholders
}

var (
	comparison = regexp.MustCompile(`^\s*(\{[a-z_-]+\})\s*=\s*(\{[a-z_-]+\})\s*$`)
	keptValues = regexp.MustCompile(`(?s)^(.*\S)\s*->((?:\s*[a-z_-]+=\S+)+)\s*$`)
)

// operation reads the request of an operation, or the list of its steps.
func (r *reader) operation(f yamlnode.Field, v verb) *request {
	items := r.Items(f)
	switch {
	case f.IsMapping():
		return nil // Items has reported it
	case len(items) == 0:
		r.Errorf(f, "want a request, or a list of requests")
		return nil
	case len(items) > 1 && r.s.protocol().statements:
		r.Errorf(f, "an operation in SQL, in CQL or for Redis is one statement; write several into a procedure or a script")
		return nil
	}
	var steps []step
	known, mistakes := slices.Clone(v.args), len(r.Errs)
	for _, item := range items[:len(items)-1] {
		s := r.readStep(item, v, known)
		steps, known = append(steps, s), slices.AppendSeq(known, maps.Keys(s.keeps))
	}
	last := items[len(items)-1]
	q := r.request(last, v, known)
	if q == nil || len(r.Errs) > mistakes {
		return q
	}
	q.before = steps
	used := map[string]bool{"lease": true, "owner": true}
	for _, item := range items {
		for _, p := range placeholder.FindAllStringSubmatch(item.Node.Value, -1) {
			used[p[2]] = true
		}
	}
	for _, a := range v.args {
		if !used[a] {
			r.Errorf(last, "the request does not use {%s}, so it would do the same for every %s", a, a)
		}
	}
	return q
}

func (r *reader) readStep(f yamlnode.Field, v verb, known []string) (s step) {
	text := r.Text(f)
	if m := comparison.FindStringSubmatch(text); m != nil {
		r.checkPlaceholders(f, text, known)
		if !v.conditional {
			r.Errorf(f, "this operation has no condition, so a comparison has no meaning")
		}
		return step{compare: m[1:]}
	}
	m := keptValues.FindStringSubmatch(text)
	s.read, s.keeps = &request{answers: true, operation: true, keyed: slices.Contains(v.args, "key")}, map[string]selector{}
	if m == nil && r.s.scheme == "zookeeper" && (!r.readRequest(f, text, s.read, known) || s.read.waits) {
		return s
	}
	if m == nil {
		r.Errorf(f, "want a request that reads and keeps values, like \"GET /kv/{key} -> rev=_rev\", or a comparison like \"{now} = {old}\"; only the last request may change data")
		return s
	}
	r.readRequest(f, m[1], s.read, known)
	if s.read.writes {
		r.Errorf(f, "only the last request of an operation may change data, so this one cannot be a %s", strings.Fields(text)[0])
	}
	for _, kept := range strings.Fields(m[2]) {
		name, field, _ := strings.Cut(kept, "=")
		var ok bool
		s.keeps[name], ok = parseSelector(field)
		if !ok {
			r.Errorf(f, "want a field of the answer like rev=data.rev, got %q", kept)
		}
		if slices.Contains(r.placeholders(known), name) {
			r.Errorf(f, "the placeholder {%s} exists already; keep the value under another name", name)
		}
	}
	return s
}

// perform sends the requests of an operation, and adds the values that they keep to args.
func (o operations) perform(ctx context.Context, q *request, args arguments) (reply, error) {
	compared := false
	for _, s := range q.before {
		compared = compared || s.read == nil
		if s.read == nil {
			if a, b := args.valueOf(s.compare[0]), args.valueOf(s.compare[1]); a == nil || b == nil || plainText(a) != plainText(b) {
				return reply{unmet: true}, nil
			}
			continue
		}
		if err := o.keep(ctx, s, args); err != nil && (ctx.Err() != nil || o.Closed()) {
			return reply{}, err // no answer is no refusal
		} else if err != nil {
			return reply{}, targets.NotApplied(err)
		}
	}
	if err := q.checkKept(args); err != nil {
		return reply{}, targets.NotApplied(err)
	}
	got, err := o.do(ctx, q, args)
	if got.unmet && compared { // the revision has changed, which proves nothing about the value
		return reply{}, targets.NotApplied(errors.New("the key has changed since it was read"))
	}
	return got, err
}

func (o operations) keep(ctx context.Context, s step, args arguments) error {
	if err := s.read.checkKept(args); err != nil {
		return err
	}
	got, err := o.do(ctx, s.read, args)
	if err := mustHold(got, err); err != nil || got.value == nil {
		return err
	}
	for name, field := range s.keeps {
		v, err := field.pick(got.value)
		if err != nil {
			return fmt.Errorf("keep {%s}: %w", name, err)
		}
		if v != nil {
			args[name] = v
		}
	}
	return nil
}

// checkKept returns an error if a request needs a value that no answer had.
func (q *request) checkKept(args arguments) error {
	for _, name := range q.needs {
		if _, there := args[name]; !there {
			return fmt.Errorf("no answer had a value for {%s}; write {?%[1]s} if it may be missing", name)
		}
	}
	return nil
}
