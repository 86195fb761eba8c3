package redis

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads/lock"
)

// Redlock is the client of one process for the Redlock algorithm. Unlike all
// other clients, Redlock has connections to several nodes: to the lock servers,
// and to the store with the data that the locks protect.
//
// The connection to the store behaves like a Conn. If the connection to a lock
// server breaks, Redlock opens a new connection at the next request for a lock,
// because the algorithm continues without servers that are down. No request is
// sent to a server twice.
type Redlock struct {
	store   *session
	servers []*lockServer
	fenced  bool
	held    map[int]int64 // the tokens of this process' locks
}

var _ lock.Store = (*Redlock)(nil)

// lockServer is a lock server with its connection, if there is one.
type lockServer struct {
	dial func(context.Context) (*session, error)
	s    *session
}

func (s *system) newRedlock(store *session) *Redlock {
	r := &Redlock{store: store, fenced: lock.Fenced(s.Spec.Levels), held: map[int]int64{}}
	for _, n := range s.Cluster().Nodes {
		if n != storeNode {
			r.servers = append(r.servers, &lockServer{dial: func(ctx context.Context) (*session, error) { return s.connect(ctx, n) }})
		}
	}
	return r
}

// Close closes all connections.
func (r *Redlock) Close() error {
	errs := []error{r.store.close()}
	for _, l := range r.servers {
		if l.s != nil {
			errs = append(errs, l.s.close())
		}
	}
	return errors.Join(errs...)
}

// Closed returns true if the connection to the store is broken.
func (r *Redlock) Closed() bool { return r.store.isClosed() }

const (
	// lockTimeout is the time limit for requests to the lock servers.
	// lockTimeout is much shorter than a lease, so that a dead server does not
	// use up the lease.
	lockTimeout = 200 * time.Millisecond
	// The validity of a lock is shortened by 1 % of the lease for clock drift,
	// and by 2 ms for the precision of the expiry.
	driftShare, driftMin = 100, 2 * time.Millisecond
)

// sendToAll sends a command to all lock servers in parallel. `answered` is the
// number of answers, and `wanted` is the number of answers that the function
// `want` accepts.
func (r *Redlock) sendToAll(ctx context.Context, c command, want func(any) bool) (answered, wanted int) {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, l := range r.servers {
		wg.Go(func() {
			answer, err := l.execute(ctx, c)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				answered++
				if want(answer) {
					wanted++
				}
			}
		})
	}
	wg.Wait()
	return answered, wanted
}

func (l *lockServer) execute(ctx context.Context, c command) (any, error) {
	if l.s == nil || l.s.isClosed() {
		var err error
		l.s, err = l.dial(ctx)
		if err != nil {
			return nil, err
		}
	}
	return l.s.execute(ctx, c)
}

func (r *Redlock) quorum() int { return len(r.servers)/2 + 1 }

func anything(any) bool { return true }

// Acquire implements lock.Store. The lock is acquired if a majority of servers
// grants it before the lease expires. The servers cannot provide tokens that
// increase from one majority to the next, so the tokens come from the store.
func (r *Redlock) Acquire(ctx context.Context, k int, owner string, lease time.Duration) (int64, bool, error) {
	if r.Closed() {
		return 0, false, targets.ErrClosed
	}
	delete(r.held, k)
	began := time.Now()
	_, got := r.sendToAll(ctx, acquiring(k, owner, lease), func(answer any) bool { return answer == "OK" })
	valid := lease - time.Since(began) - lease/driftShare - driftMin
	if got < r.quorum() || valid <= 0 {
		r.sendToAll(ctx, release.withKeys(lockKey(k))(owner), anything)
		return 0, false, nil
	}
	if !r.fenced {
		return 0, true, nil
	}
	token, err := redis.Int64(r.store.execute(ctx, command{"INCR", tag + "tokens"}))
	if err != nil {
		return 0, false, fmt.Errorf("get a token: %w", err)
	}
	r.held[k] = token
	return token, true, nil
}

// Release implements lock.Store. If a server does not get the request, its lock
// ends with the lease.
func (r *Redlock) Release(ctx context.Context, k int, owner string) error {
	delete(r.held, k)
	answered, _ := r.sendToAll(ctx, release.withKeys(lockKey(k))(owner), anything)
	if answered < r.quorum() {
		return fmt.Errorf("release: %d of %d servers answered", answered, len(r.servers))
	}
	return nil
}

// Load implements lock.Store.
func (r *Redlock) Load(ctx context.Context, k int) ([]int, error) {
	token := r.held[k]
	if token == 0 {
		return parseList(r.store.execute(ctx, command{"GET", guardedKey(k)}))
	}
	answer, err := r.store.execute(ctx, presented(k, token))
	if err == nil && answer == nil {
		delete(r.held, k)
		return nil, errFenced
	}
	return parseList(answer, err)
}

// Save implements lock.Store.
func (r *Redlock) Save(ctx context.Context, k int, list []int, token int64) (bool, error) {
	answer, err := r.store.execute(ctx, saving(k, list, token))
	if err == nil && answer == nil {
		delete(r.held, k)
	}
	return err == nil && answer != nil, err
}
