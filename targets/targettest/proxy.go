package targettest

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// lossMode is the way in which a proxy loses answers.
type lossMode string

const (
	// In the mode `discard`, the proxy forwards requests and discards the
	// answers.
	discard lossMode = "without an answer"
	// In the mode `disconnect`, the proxy forwards the request, and then closes
	// the connection to the client.
	disconnect lossMode = "with a broken connection"
)

// proxies stand between a system's clients and its nodes.
type proxies struct {
	t  T
	mu sync.Mutex
	by map[string]*proxy // the address of the node is the key
	// loss, if set, also applies to new connections.
	loss *loss

	heard   sync.Mutex
	actions []clientAction
}

// clientAction is a new connection or a message of a client.
type clientAction struct {
	at   time.Time
	by   *session
	text string
}

func (ps *proxies) recordAnswer(by *session, text string) {
	ps.heard.Lock()
	defer ps.heard.Unlock()
	ps.actions = append(ps.actions, clientAction{time.Now(), by, text})
}

// actionsAfter describes what clients did after a moment. The sessions in
// `before` are left out.
func (ps *proxies) actionsAfter(moment time.Time, before map[*session]bool) (said []string) {
	ps.heard.Lock()
	defer ps.heard.Unlock()
	for _, w := range ps.actions {
		if w.at.After(moment) && !before[w.by] {
			said = append(said, fmt.Sprintf("%v later %s", w.at.Sub(moment), w.text))
		}
	}
	return said
}

// usedSince returns the connections on which clients have sent something after a
// moment.
func (ps *proxies) usedSince(moment time.Time) map[*session]bool {
	ps.heard.Lock()
	defer ps.heard.Unlock()
	used := map[*session]bool{}
	for _, a := range ps.actions {
		if a.at.After(moment) {
			used[a.by] = true
		}
	}
	return used
}

// openedAfter returns the connections that clients have opened after a moment.
func (ps *proxies) openedAfter(moment time.Time) (n int) {
	for s := range ps.usedSince(moment) {
		if s.opened.After(moment) {
			n++
		}
	}
	return n
}

func newProxies(t T) *proxies {
	p := &proxies{t: t, by: map[string]*proxy{}}
	t.Cleanup(p.close)
	return p
}

// route implements targets.Spec.Route.
func (ps *proxies) route(_, addr string) (string, error) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if p := ps.by[addr]; p != nil {
		return p.address(), nil
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("listen for %s: %w", addr, err)
	}
	p := &proxy{all: ps, l: l, behind: addr}
	ps.by[addr] = p
	go p.serve()
	return p.address(), nil
}

// sessions returns the open connections through all proxies.
func (ps *proxies) sessions() map[*session]bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	all := map[*session]bool{}
	for _, p := range ps.by {
		p.mu.Lock()
		for _, s := range p.open {
			if !s.hasEnded() {
				all[s] = true
			}
		}
		p.mu.Unlock()
	}
	return all
}

func (ps *proxies) close() {
	for s := range ps.sessions() {
		s.closeBoth()
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.by {
		if err := p.l.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			ps.t.Errorf("close proxy: %v", err)
		}
	}
}

type proxy struct {
	all    *proxies
	l      net.Listener
	behind string
	mu     sync.Mutex
	open   []*session
}

func (p *proxy) address() string { return p.l.Addr().String() }

func (p *proxy) serve() {
	for {
		client, err := p.l.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", p.behind)
		if err != nil {
			// Reset the connection, as if the node were down.
			_ = client.(*net.TCPConn).SetLinger(0)
			client.Close()
			continue
		}
		s := &session{all: p.all, client: client, server: server, opened: time.Now(), loss: p.all.lossOfNew(), ended: make(chan struct{})}
		p.all.recordAnswer(s, "it connects")
		p.mu.Lock()
		p.open = append(p.open, s)
		p.mu.Unlock()
		go s.requests()
		go s.answers()
	}
}

// session is one connection through a proxy. Everything that the server sends
// before the next message of the client counts as one answer.
type session struct {
	all            *proxies
	client, server net.Conn
	opened         time.Time
	once           sync.Once
	ended          chan struct{}

	mu       sync.Mutex
	turn     bool  // true if the client has sent something since the last answer
	loss     *loss // nil if all answers must arrive
	swallows bool
}

// loss describes which answers of a call the proxies lose. All connections of
// the call share it, because some clients open a connection for each request.
type loss struct {
	mode lossMode
	mu   sync.Mutex
	left int       // number of answers that may still pass
	at   time.Time // when the first answer was lost
	// If `all` is true, the loss continues on connections that are opened later.
	all bool
}

// takesNext returns true if the next answer must be lost.
func (l *loss) takesNext() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.left--
	if l.left < 0 && l.at.IsZero() {
		l.at = time.Now()
	}
	return l.left < 0
}

// firstAt returns the time when the first answer was lost, or the zero time.
func (l *loss) firstAt() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at
}

// loseAnswers lets the first `after` answers pass, and then loses all further
// answers. This applies to all connections except those in `before`. It does
// not apply to connections that are opened after the first loss, so that a
// client which repeats its request succeeds.
func (ps *proxies) loseAnswers(before map[*session]bool, w lossMode, after int) *loss {
	l := &loss{mode: w, left: after}
	ps.apply(before, l)
	return l
}

// loseAllAnswers discards all answers, on all connections except those in
// `before`.
func (ps *proxies) loseAllAnswers(before map[*session]bool) {
	ps.apply(before, &loss{mode: discard, all: true})
}

func (ps *proxies) apply(before map[*session]bool, l *loss) {
	ps.mu.Lock()
	ps.loss = l
	ps.mu.Unlock()
	for s := range ps.sessions() {
		if !before[s] {
			s.mu.Lock()
			s.loss = l
			s.mu.Unlock()
		}
	}
}

// letAnswersPass ends the loss of answers for new connections.
func (ps *proxies) letAnswersPass() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.loss = nil
}

func (ps *proxies) lossOfNew() *loss {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.loss != nil && !ps.loss.all && !ps.loss.firstAt().IsZero() {
		return nil
	}
	return ps.loss
}

func (s *session) requests() {
	defer s.closeBoth()
	buf := make([]byte, 64<<10)
	for {
		n, err := s.client.Read(buf)
		if n > 0 {
			s.all.recordAnswer(s, fmt.Sprintf("it sends %q", buf[:min(n, 80)]))
			s.mu.Lock()
			s.turn = true
			s.mu.Unlock()
			if _, err := s.server.Write(buf[:n]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

func (s *session) answers() {
	defer func() {
		if !s.discards() { // the end of a connection is lost like an answer
			s.closeBoth()
		}
	}()
	buf := make([]byte, 64<<10)
	for {
		n, err := s.server.Read(buf)
		if n > 0 {
			switch s.nextAction() {
			case disconnect:
				_ = s.client.(*net.TCPConn).SetLinger(0)
				return
			case discard:
			default:
				if _, err := s.client.Write(buf[:n]); err != nil {
					return
				}
			}
		}
		if err != nil {
			return
		}
	}
}

// nextAction returns how to lose the next piece of an answer, or "" if the
// proxy must forward it.
func (s *session) nextAction() lossMode {
	s.mu.Lock()
	defer s.mu.Unlock()
	fresh := s.turn
	s.turn = false
	if s.loss == nil {
		return ""
	}
	if fresh && !s.swallows {
		s.swallows = s.loss.takesNext()
	}
	if s.swallows {
		return s.loss.mode
	}
	return ""
}

// discards returns true if the client must not notice anything that
// the server does.
func (s *session) discards() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.swallows && s.loss.mode == discard
}

func (s *session) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

func (s *session) closeBoth() {
	s.once.Do(func() {
		close(s.ended)
		s.client.Close()
		s.server.Close()
	})
}
