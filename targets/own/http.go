package own

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/singleconn"
)

type httpConn struct {
	*singleconn.HTTP
	s    *system
	host string
	// dial opens another connection to the same node.
	dial func(context.Context) (net.Conn, error)
	// If `single` is true, each request needs a new connection. The field `used`
	// is true if this connection has carried a request.
	single *atomic.Bool
	used   bool
	usual  *usualAnswers
}

func openHTTP(ctx context.Context, l link) (requester, error) {
	conn, err := encrypt(ctx, l.conn, l.url)
	if err != nil {
		return nil, err
	}
	return &httpConn{HTTP: singleconn.NewHTTP(conn), s: l.s, host: l.url.Host, single: &l.single, usual: &l.usual, dial: l.encrypted}, nil
}

// do implements requester. If the server has closed the connection after an
// answer, do opens a new connection before it sends the request.
func (c *httpConn) do(ctx context.Context, q *request, args arguments) (reply, error) {
	if c.Ended() || c.used && c.single.Load() {
		conn, err := c.dial(ctx)
		if err != nil {
			return reply{}, targets.NotApplied(err)
		}
		_ = c.Close()
		c.HTTP = singleconn.NewHTTP(conn)
	}
	c.used = true
	req, err := q.fillPlaceholders(ctx, c.host, c.s.headers, args)
	if err != nil {
		return reply{}, targets.NotApplied(err)
	}
	resp, err := c.Do(req)
	if err != nil {
		return reply{}, err
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return reply{}, err
	}
	if to := resp.Header.Get("Location"); to != "" && (resp.StatusCode == http.StatusTemporaryRedirect || resp.StatusCode == http.StatusPermanentRedirect) {
		return reply{}, targets.NotApplied(&redirect{to})
	}
	got, err := c.s.outcome(q, resp.StatusCode, body, nil)
	if err != nil || got.unmet || !q.operation {
		return got, err
	}
	if q.conditional && c.usual.refuses(q, body) {
		return reply{unmet: true}, nil
	}
	clear := got.value != nil && !page.Match(body) || !q.answers && (resp.StatusCode == http.StatusNoContent || resp.StatusCode == http.StatusResetContent)
	if clear || c.usual.known(q, resp, body) {
		return got, nil
	}
	return reply{}, fmt.Errorf("the system did not answer like this before the run: %w", statusError(resp.StatusCode, body))
}

// redirect is the answer of a node that has not executed a request, and names
// another place for it. capstan does not follow: the results of each process
// must come from its own node, or nobody could tell which node has answered.
type redirect struct{ to string }

func (r *redirect) Error() string { return "the node redirects requests to " + r.to }

// outcome turns an HTTP answer into a reply or an error. Only the conditions in
// the user's file prove that a request had no effect. Of the statuses 2xx, some
// do not prove that the request was executed: 202 says that this may happen
// later, and 207 that a part of it may have failed. If the protocol has an error
// of its own, the parameter `failed` is this error.
func (s *system) outcome(q *request, status int, body []byte, failed error) (reply, error) {
	why := func() error {
		if failed != nil {
			return failed
		}
		return statusError(status, body)
	}
	done := status == http.StatusOK || status == http.StatusCreated || status == http.StatusNonAuthoritativeInfo
	named := len(s.answers.ok) > 0 && q.operation && !q.answers
	done = done || named && slices.ContainsFunc(s.answers.ok, func(c condition) bool { return c.status == status })
	switch {
	case oneHolds(s.answers.proving(s.answers.unmet, q, status, body), status, body):
		return reply{unmet: true}, nil
	case oneHolds(s.answers.proving(s.answers.fail, q, status, body), status, body):
		return reply{}, targets.NotApplied(why())
	case status/100 == 2 && named && !oneHolds(s.answers.ok, status, body):
		return reply{}, fmt.Errorf("the answer meets no condition of the field ok: %w", why())
	case status == http.StatusNoContent, status == http.StatusResetContent:
		return reply{}, nil
	case status/100 == 2 && oneHolds(s.answers.errors, status, body):
		return reply{}, fmt.Errorf("the answer is an error: %w", why())
	case done, status/100 == 2 && !q.operation:
		v, err := q.value(body)
		return reply{value: v}, err
	case status == http.StatusNotFound && q.answers && q.keyed:
		return reply{}, nil
	case status == http.StatusAccepted:
		return reply{}, accepted{why()}
	}
	return reply{}, why()
}

// accepted is an answer with status 202.
type accepted struct{ error }

func (a accepted) Error() string {
	return a.error.Error() + " (this status says that the operation may happen later, or never)"
}

// usualAnswers knows how a system answered before the run that a key
// is absent, and that it has written a value. The status alone does not prove
// this. A proxy also answers 404 if it has no node for a request, and a web
// server if it is shutting down. Some systems answer 200 and only explain in the
// body why they did nothing.
type usualAnswers struct {
	mu sync.Mutex
	// seen contains the answers before the run, for each request that was tried.
	seen map[*request]map[string]bool
	// refused contains what the answer said to a request whose condition did not hold.
	refused map[*request]string
	// last is what the last answer to a request with a condition said.
	last string
	// After the requests before the run, complete is true.
	complete bool
}

var (
	// changing matches numbers, identifiers and times in an answer.
	changing = regexp.MustCompile(`[\w:.-]*\d[\w:.-]*`)
	page     = regexp.MustCompile(`^(?i)\s*<(!doctype )?html`)
	// telling matches the names of the fields that say whether a request was successful.
	telling = regexp.MustCompile(`(?i)^(code|err_?(no|code)|ret|status|state|result|msg|message|reason|detail)$`)
	// success matches the values of such fields that are no excuse.
	success = regexp.MustCompile(`(?i)^"?(0|20[01]|ok|success|successful|done|created|updated|stored)"?$`)
)

// gist returns the part of an answer that says whether a request was successful: the
// truth values and the telling fields of an object, or else the whole text. The result
// is empty if an object has other fields only.
func gist(body []byte) string {
	var object map[string]json.RawMessage
	if json.Unmarshal(body, &object) != nil || len(object) == 0 {
		return "text " + changing.ReplaceAllString(string(bytes.TrimSpace(body)), "")
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(object)) {
		v := string(object[name])
		if v == "true" || v == "false" || telling.MatchString(name) && !success.MatchString(v) {
			if strings.HasPrefix(v, `"`) {
				v = changing.ReplaceAllString(v, "")
			}
			parts = append(parts, name+"="+v)
		}
	}
	return strings.Join(parts, " ")
}

// known returns true if the system has answered a request in this way before.
func (u *usualAnswers) known(q *request, resp *http.Response, body []byte) bool {
	answer := gist(body)
	if q.answers || resp.StatusCode == http.StatusNotFound {
		kind, _, _ := strings.Cut(resp.Header.Get("Content-Type"), ";")
		answer += resp.Status + kind + changing.ReplaceAllString(string(body), "")
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.complete && u.seen[q] == nil {
		return !page.Match(body)
	}
	if !u.complete {
		u.try(q)
		u.seen[q][answer] = true
	}
	return u.seen[q][answer] || answer == ""
}

// refuses returns true if the system answered like this before the run when the
// condition of the request did not hold.
func (u *usualAnswers) refuses(q *request, body []byte) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	said := conditionGist(body)
	if !u.complete {
		u.last = said
	}
	refused, known := u.refused[q]
	return known && said == refused
}

// conditionGist is like gist, but also tells the texts 0 and 1 apart.
func conditionGist(body []byte) string {
	if text := string(bytes.TrimSpace(body)); len(text) == 1 {
		return text
	}
	return gist(body)
}

func (u *usualAnswers) try(q *request) {
	if u.seen == nil {
		u.seen = map[*request]map[string]bool{}
	}
	if u.seen[q] == nil {
		u.seen[q] = map[string]bool{}
	}
}

// tried records that a request has read an absent key.
func (u *usualAnswers) tried(q *request) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.try(q)
}

// learnRefusal records that the condition of the last request did not hold.
func (u *usualAnswers) learnRefusal(q *request) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.refused == nil {
		u.refused = map[*request]string{}
	}
	u.refused[q] = u.last
}

// finish ends the time in which new answers are accepted.
func (u *usualAnswers) finish() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.complete = true
}

// errBusy matches answers which say that the system cannot answer now.
var errBusy = errors.New("busy")

type busyError struct{ error }

func (busyError) Is(e error) bool { return e == errBusy }

func statusError(status int, body []byte) error {
	text := strings.TrimSpace(fmt.Sprintf("%d %s", status, http.StatusText(status)))
	if more := shorten(body); more != "" && more != htmlPage {
		text += ": " + more
	}
	if status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests {
		return busyError{errors.New(text)}
	}
	return errors.New(text)
}

// maxShown is the length of the longest answer that an error quotes completely.
const maxShown = 200

const htmlPage = "(an HTML page)"

// shorten returns an answer for use in an error, on one line. A page in HTML is
// for browsers, so shorten does not quote it.
func shorten(body []byte) string {
	text := strings.Join(strings.Fields(string(body)), " ")
	if strings.HasPrefix(text, "<") {
		return htmlPage
	}
	if len(text) > maxShown {
		text = strings.ToValidUTF8(text[:maxShown], "") + "..."
	}
	return text
}
