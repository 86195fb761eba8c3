// Command kv is a replicated key-value store over HTTP. The program is an
// example of a system that users want to test. By default, a node answers
// before the other nodes know about a write. So clients can read old values.
// With -quorum, every operation asks a majority of the nodes, as in the
// algorithm of Attiya, Bar-Noy and Dolev. Then the store is linearizable.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"strings"
	"sync"
	"time"
)

// version is a value and its place in the order of all writes to its key.
type version struct {
	Time  int
	Node  string
	Value int
}

func (v version) after(w version) bool {
	return v.Time > w.Time || v.Time == w.Time && v.Node > w.Node
}

type store struct {
	name   string
	peers  []string
	quorum bool
	client http.Client

	mu     sync.Mutex
	values map[string]version
	clock  int // the latest time that this node has given to a write
}

func main() {
	s := &store{values: map[string]version{}, client: http.Client{Timeout: time.Second}}
	peers := flag.String("peers", "", "addresses of the other nodes, separated by commas")
	listen := flag.String("listen", ":8080", "address of this node")
	flag.StringVar(&s.name, "name", "n1", "name of this node")
	flag.BoolVar(&s.quorum, "quorum", false, "ask a majority of the nodes before every answer")
	flag.Parse()
	if *peers != "" {
		s.peers = strings.Split(*peers, ",")
	}
	http.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	http.HandleFunc("GET /kv/{key}", s.get)
	http.HandleFunc("PUT /kv/{key}", s.put)
	http.HandleFunc("GET /replica/{key}", func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(s.load(r.PathValue("key")))
	})
	http.HandleFunc("PUT /replica/{key}", func(w http.ResponseWriter, r *http.Request) {
		var v version
		if err := json.NewDecoder(r.Body).Decode(&v); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		s.save(r.PathValue("key"), v)
	})
	log.Fatal(http.ListenAndServe(*listen, nil))
}

func (s *store) get(w http.ResponseWriter, r *http.Request) {
	key := r.PathValue("key")
	v, err := s.newest(key)
	if err == nil {
		err = s.replicate(key, v) // so that no later read finds an older value
	}
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusGatewayTimeout)
	case v.Time == 0:
		http.NotFound(w, r)
	default:
		fmt.Fprintf(w, `{"value": %d}`, v.Value)
	}
}

func (s *store) put(w http.ResponseWriter, r *http.Request) {
	var body struct{ Value int }
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	key := r.PathValue("key")
	last, err := s.newest(key)
	if err != nil { // nothing was written yet
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	if err := s.replicate(key, version{s.timeAfter(last), s.name, body.Value}); err != nil {
		http.Error(w, err.Error(), http.StatusGatewayTimeout)
	}
}

func (s *store) load(key string) version {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.values[key]
}

func (s *store) save(key string, v version) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v.after(s.values[key]) {
		s.values[key] = v
	}
}

// timeAfter returns a time for a new version. A node never gives the same time to two
// writes.
func (s *store) timeAfter(v version) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock = max(s.clock, v.Time) + 1
	return s.clock
}

// newest returns the latest version of a key. With a quorum, the
// method asks a majority of the nodes. Without a quorum, the method returns the
// version on this node.
func (s *store) newest(key string) (version, error) {
	best := s.load(key)
	if !s.quorum {
		return best, nil
	}
	found := make(chan version, len(s.peers))
	err := s.askPeers(func(peer string) error {
		resp, err := s.client.Get("http://" + peer + "/replica/" + key)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		var v version
		err = json.NewDecoder(resp.Body).Decode(&v)
		found <- v
		return err
	})
	for len(found) > 0 {
		if v := <-found; v.after(best) {
			best = v
		}
	}
	return best, err
}

// replicate sends a version to all nodes. With a quorum, replicate waits until
// a majority has the version.
func (s *store) replicate(key string, v version) error {
	s.save(key, v)
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	send := func(peer string) error {
		req, err := http.NewRequest(http.MethodPut, "http://"+peer+"/replica/"+key, bytes.NewReader(text))
		if err != nil {
			return err
		}
		resp, err := s.client.Do(req)
		if err != nil {
			return err
		}
		return resp.Body.Close()
	}
	if !s.quorum {
		go func() { _ = s.askPeers(send) }()
		return nil
	}
	return s.askPeers(send)
}

// askPeers calls the function `ask` for all other nodes at the same time.
// askPeers waits until a majority, including this node, has answered.
func (s *store) askPeers(ask func(peer string) error) error {
	answers := make(chan error, len(s.peers))
	for _, p := range s.peers {
		go func() { answers <- ask(p) }()
	}
	missing := (len(s.peers) + 1) / 2
	for range s.peers {
		if missing == 0 {
			return nil
		}
		if err := <-answers; err == nil {
			missing--
		}
	}
	if missing > 0 {
		return errors.New("no majority of the nodes answers")
	}
	return nil
}
