package own

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/capstan-dev/capstan/internal/clientpod"
	"github.com/capstan-dev/capstan/targets"
)

var _ clientpod.Stateful = (*clients)(nil)

// handedState is what a pod of the clients needs besides the file: the secrets, and
// what the requests before the run have shown.
type handedState struct {
	URL, Scheme string
	Headers     map[string]string
	Files       map[string][]byte // by the options of the URL that name them
	Base, Count int
	Single      bool
	Seen        map[string]map[string]bool // by the names of requests
	Refused     map[string]string
}

const fileOptions = `([?&](?:cafile|certfile|keyfile|sslrootcert|sslcert|sslkey)=)`

var (
	namedFile = regexp.MustCompile(fileOptions + `([^&]+)`)
	// These match the field url in the text of a file, and the paths in it.
	urlText  = regexp.MustCompile(`\$\{address\}\S*`)
	pathText = regexp.MustCompile(fileOptions + `(?:\$\{[^}]*\}|[^&'",}])*`)
)

// HandOver implements clientpod.Stateful.
func (c *clients) HandOver() (file, state []byte, err error) {
	if c.programs != nil || c.s.connect != nil {
		return nil, nil, errors.New("the client of " + filepath.Base(c.s.path) + " is a program on this machine")
	}
	h := handedState{
		URL: c.s.url, Scheme: c.s.scheme, Headers: c.s.headers, Base: c.base, Count: c.count, Single: c.single.Load(),
		Files: map[string][]byte{}, Seen: map[string]map[string]bool{}, Refused: map[string]string{},
	}
	for _, option := range namedFile.FindAllStringSubmatch(h.URL, -1) {
		path, err := url.QueryUnescape(option[2])
		if err == nil {
			h.Files[option[1]], err = os.ReadFile(path)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("read a file that the url names: %w", err)
		}
	}
	c.usual.mu.Lock()
	defer c.usual.mu.Unlock()
	for name, q := range c.s.namedRequests() {
		if seen, tried := c.usual.seen[q]; tried {
			h.Seen[name] = seen
		}
		if refusal, known := c.usual.refused[q]; known {
			h.Refused[name] = refusal
		}
	}
	var b bytes.Buffer
	err = gob.NewEncoder(&b).Encode(h) // JSON would change answers that are not UTF-8
	// The pod lacks these files while it reads the text.
	file = urlText.ReplaceAllFunc(c.s.text, func(url []byte) []byte { return pathText.ReplaceAll(url, []byte("$1")) })
	return file, b.Bytes(), err
}

// namedRequests returns the requests of all operations and of their steps.
func (s *system) namedRequests() map[string]*request {
	all := map[string]*request{}
	for workload, verbs := range s.requests {
		for verb, q := range verbs {
			all[workload+" "+verb] = q
			for i, step := range q.before {
				if step.read != nil {
					all[workload+" "+verb+" "+strconv.Itoa(i)] = step.read
				}
			}
		}
	}
	return all
}

// takeOver returns the system of a pod of the clients.
func takeOver(s system, spec targets.Spec) (targets.System, error) {
	var h handedState
	err := gob.NewDecoder(bytes.NewReader(spec.Handover.State)).Decode(&h)
	s.headers, s.scheme, s.localNodes = h.Headers, h.Scheme, spec.Handover.Serving
	s.url = namedFile.ReplaceAllStringFunc(h.URL, func(text string) string {
		option := namedFile.FindStringSubmatch(text)[1]
		path := filepath.Join(spec.Handover.Folder, option[1:len(option)-1])
		err = errors.Join(err, os.WriteFile(path, h.Files[option], 0o600))
		return option + url.QueryEscape(path)
	})
	if err != nil {
		return nil, fmt.Errorf("take the clients over: %w", err)
	}
	c := newClients(&s, spec, func(node string) (string, error) { return spec.Handover.Addr(node, s.port) }, nil)
	c.keySpace, c.probed, c.nodes = keySpace{h.Base, h.Count}, true, s.localNodes
	c.single.Store(h.Single)
	c.usual.complete, c.usual.refused = true, map[*request]string{}
	for name, q := range s.namedRequests() {
		if seen, tried := h.Seen[name]; tried {
			c.usual.try(q)
			for answer := range seen {
				c.usual.seen[q][answer] = true
			}
		}
		if refusal, known := h.Refused[name]; known {
			c.usual.refused[q] = refusal
		}
	}
	return &inProcess{c}, nil
}
