package own

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/plan/yamlnode"
)

// request is an HTTP request in the form that the user's file has: METHOD /PATH
// [BODY] [-> FIELD]. The placeholders in the request, such as {key}, are
// replaced by the arguments of an operation.
type request struct {
	method, path, body string
	selector
	answers bool
	// keyed is true if the operation reads or writes one key, and
	// the key may be missing.
	keyed bool
	// command lists the words of a command, or the headers for NATS. SQL statements
	// are in the field `body`.
	command []string
	// writes is true if the request is known to change data, and `waits`
	// if it only waits for the node to catch up.
	writes, waits bool
	// name tells the user which request has failed. If `ofProgram` is true, the client
	// program performs the request, which then has this name.
	name      string
	ofProgram bool
	// operation is false for requests that only prepare the system.
	operation bool
	// If the field `changes` is true, an SQL statement that changes no row is
	// an error. The fields `list` and `conditional` have the same meaning as in
	// the type `verb`.
	changes, list, conditional bool
	// want is what the answer must be like, for requests that are no operations.
	want *condition
	// before has the earlier steps of the operation, and needs the placeholders
	// that must have a value.
	before []step
	needs  []string
	// placeholders has the names of all that the request uses.
	placeholders []string
}

var (
	requestForm = regexp.MustCompile(`^(?s)([A-Z]+)\s+(/\S*)(?:\s+(.*))?$`)
	// arrow matches the end of a request that says what to do with the answer. A wrong
	// field after it would otherwise look like a part of the body.
	arrow = regexp.MustCompile(`(?s)^(.*?)\s*->\s*(\S*)$`)
	// In SQL, an arrow is also an operator. But no equal sign follows that one.
	wantedValue = regexp.MustCompile(`(?s)^(.*?)\s+->\s*(!?=\S+)$`)
)

// question reads a request that is no operation. Its answer can have a condition.
func (r *reader) question(f yamlnode.Field, name string, v verb) *request {
	if f.Node.Value == "client" {
		if !r.hasClient {
			r.Errorf(f, "the word client hands this work to the client program, but the field client is missing here")
		}
		return &request{name: name, ofProgram: true}
	}
	form := arrow
	if r.s.protocol().statements {
		form = wantedValue
	}
	m := form.FindStringSubmatch(strings.TrimSpace(f.Node.Value))
	if m == nil || v.answers != "" && !strings.ContainsAny(m[2], "!=") {
		return r.request(f, v, []string{nodeName})
	}
	want, ok := parseCondition(m[2])
	if !ok {
		r.Errorf(f, "want a condition after the arrow, like \"-> state=leader\", got %q", m[2])
	}
	q := &request{answers: true, want: &want}
	r.readRequest(f, m[1], q, []string{nodeName})
	return q
}

// request reads a request that can use the placeholders in `known`.
func (r *reader) request(f yamlnode.Field, v verb, known []string) *request {
	text := r.Text(f)
	if text == "" {
		return nil
	}
	q := &request{
		answers: v.answers != "", keyed: slices.Contains(v.args, "key"),
		operation: len(v.args) > 0 || v.answers != "",
		list:      v.list, conditional: v.conditional, changes: len(v.args) > 0 && !v.conditional,
	}
	if m := arrow.FindStringSubmatch(strings.TrimSpace(text)); m != nil && !r.s.protocol().statements {
		var ok bool
		q.selector, ok = parseSelector(m[2])
		if !ok {
			r.Errorf(f, "want the field of the answer after the arrow, like \"-> data.value\", \"-> 0.value\" for the first item of a list, or \"-> rows[].id\" for all items, got %q", "-> "+m[2])
		} else if len(q.field) > 0 && !q.answers {
			r.Errorf(f, "this operation returns nothing, so \"-> %s\" has no meaning", m[2])
		}
		text = m[1]
	}
	if !r.readRequest(f, text, q, known) {
		return nil
	}
	return q
}

// readRequest reads what a request sends.
func (r *reader) readRequest(f yamlnode.Field, text string, q *request, known []string) bool {
	if !r.s.protocol().read(r, f, text, q) {
		return false
	}
	q.needs = r.checkPlaceholders(f, text, known)
	for _, p := range placeholder.FindAllStringSubmatch(text, -1) {
		q.placeholders = append(q.placeholders, p[2])
	}
	return true
}

// placeholders adds those that every request can use.
func (r *reader) placeholders(known []string) []string {
	known = append(slices.Clone(known), runNumber)
	if r.s.config != nil && r.s.config.inSetup != "" {
		known = append(known, settingsName)
	}
	for _, l := range r.s.levels {
		known = append(known, l.Name)
	}
	return known
}

// checkPlaceholders returns those of `own` that a text needs.
func (r *reader) checkPlaceholders(f yamlnode.Field, text string, own []string) (needs []string) {
	known := r.placeholders(own)
	for _, p := range placeholder.FindAllStringSubmatch(text, -1) {
		switch {
		case !slices.Contains(known, p[2]):
			r.Errorf(f, "unknown placeholder %s%s; there are: {%s}", p[0], suggest.Hint(p[2], known), strings.Join(known, "}, {"))
		case !slices.Contains([]string{"", "base64", "raw"}, p[3]):
			r.Errorf(f, "unknown form in %s; want {%s|base64}, or {%[2]s|raw} for a text without quotes", p[0], p[2])
		case p[1] == "" && slices.Contains(own, p[2]):
			needs = append(needs, p[2])
		}
	}
	return needs
}

// readHTTPRequest reads the parts of a request for HTTP or gRPC.
func (r *reader) readHTTPRequest(f yamlnode.Field, text string, q *request) bool {
	text = strings.TrimSpace(text)
	if r.s.scheme == "grpc" {
		text = "POST /" + text
	}
	m := requestForm.FindStringSubmatch(text)
	if m == nil && r.s.scheme == "grpc" {
		r.Errorf(f, `want SERVICE/METHOD [MESSAGE] [-> FIELD], like kv.KV/Get {"key": {key}} -> value`)
		return false
	}
	if m == nil {
		r.Errorf(f, "want METHOD /PATH [BODY] [-> FIELD], like GET /kv/{key} -> value, got %q", text)
		return false
	}
	q.method, q.path, q.body = m[1], m[2], m[3]
	q.writes = slices.Contains([]string{http.MethodPut, http.MethodPatch, http.MethodDelete}, q.method)
	return true
}

// fillPlaceholders replaces the placeholders by arguments and returns the request. In the path,
// texts are written without quotes. In the body, all values are written as JSON.
func (q *request) fillPlaceholders(ctx context.Context, host string, headers map[string]string, args arguments) (*http.Request, error) {
	path := args.fillPath(q.path)
	body := q.message(args)
	req, err := http.NewRequestWithContext(ctx, q.method, "http://"+host+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if json.Valid([]byte(body)) {
		req.Header.Set("Content-Type", "application/json")
	}
	for k, v := range headers {
		req.Header.Set(k, v)
		if strings.EqualFold(k, "Host") {
			req.Host = v
		}
	}
	return req, nil
}

// message returns the body with JSON in place of its placeholders.
func (q *request) message(args arguments) string { return args.fill(q.body, jsonText) }

// reply is the answer to an operation.
type reply struct {
	// value is nil if the answer has no value.
	value json.RawMessage
	// unmet is true if the operation had no effect, because its
	// condition did not hold.
	unmet bool
	// silent is true if the answer does not say whether the
	// condition held.
	silent bool
}

// operations is a caller. It performs the operations of workloads
// with the requests of the user's file.
type operations struct {
	requester
	s          *system
	everywhere arguments
}

// call implements caller.
func (o operations) call(ctx context.Context, workload, verb string, args arguments) (reply, error) {
	q := o.s.requests[workload][verb]
	if q == nil {
		return reply{}, errNotOffered
	}
	all := maps.Clone(o.everywhere)
	maps.Copy(all, args)
	got, err := o.perform(ctx, q, all)
	if err != nil && (verb == "read" || verb == "load") && ctx.Err() == nil && !o.Closed() {
		err = failedRead{err}
	}
	return got, err
}

// failedRead is the answer of a node that could not read. The read certainly had
// no effect, like any other read.
type failedRead struct{ error }

func (failedRead) Is(target error) bool { return target == history.ErrNotApplied }
func (f failedRead) Unwrap() error      { return f.error }

// value returns the value in a body. If the value is null, the result is nil.
func (q *request) value(body []byte) (json.RawMessage, error) {
	if !q.answers {
		return nil, nil
	}
	return q.pick(body)
}

// readNumber reads a whole number, which may be written as a text. ok is false
// if there is no value.
func readNumber(v json.RawMessage) (n int, ok bool, err error) {
	if v == nil {
		return 0, false, nil
	}
	text := string(v)
	if n, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(text, `"`), `"`)); err == nil {
		return n, true, nil
	}
	if s := ""; json.Unmarshal(v, &s) == nil {
		text = s
	}
	n, err = strconv.Atoi(text)
	if err != nil {
		err := fmt.Errorf("the answer %s is not a whole number", shorten(v))
		var object map[string]json.RawMessage
		if json.Unmarshal(v, &object) == nil && len(object) > 0 {
			err = fmt.Errorf("%w; write after the request which field has the number, like \"-> %s\"", err, slices.Sorted(maps.Keys(object))[0])
		}
		return 0, false, err
	}
	return n, true, nil
}
