package riak

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/register"
	"github.com/capstan-dev/capstan/workloads/set"
)

// Conn is the connection of one process to one node. A Conn never reconnects.
// When Closed returns true, the caller must open a new Conn. Conn supports
// registers, which are available at all levels.
type Conn struct {
	*wire
	levels map[string]string
	// See the type system.
	damaged *atomic.Bool
}

// Sets is a connection for consistency levels that keep all additions
// to a set, even if two clients add elements at the same time.
type Sets struct{ *Conn }

// Counters is a connection for consistency levels that count all
// increments, even if two clients increment a counter at the same time.
// Siblings are not enough to count all increments, because a client that merges
// two siblings cannot know which increments both siblings contain.
type Counters struct{ *Sets }

var (
	_ register.Store = (*Conn)(nil)
	_ set.Store      = (*Sets)(nil)
	_ counter.Store  = (*Counters)(nil)
)

// typedConn returns the connection with only the operations that the levels
// support.
func (c *Conn) typedConn() io.Closer {
	switch c.levels[levelResolve] {
	case resolveLWW:
		return c
	case resolveSiblings:
		return &Sets{c}
	}
	return &Counters{&Sets{c}}
}

// Open implements targets.System.
func (s *system) Open(ctx context.Context, node string, _ int) (io.Closer, error) {
	c, err := s.openConn(ctx, node)
	if err != nil {
		return nil, targets.NotApplied(err)
	}
	return c.typedConn(), nil
}

func (s *system) openConn(ctx context.Context, node string) (*Conn, error) {
	addr, err := s.Addr(node, port)
	if err != nil {
		return nil, err
	}
	w, err := connect(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	return &Conn{w, s.Spec.Levels, &s.damaged}, nil
}

// These are the names of the buckets. If a bucket has a single value, the key
// of this value is the constant `only`.
const (
	registers = "registers"
	sets      = "sets"
	counters  = "counters"
	only      = "0"
)

func (c *Conn) resolves(by string) bool { return c.levels[levelResolve] == by }

// inMap is the content of a map with one register. Riak has the data type
// `register` only inside of maps.
type inMap struct {
	V string `json:"v_register"`
}

// Read implements register.Store.
func (c *Conn) Read(ctx context.Context, key int) (v int, ok bool, err error) {
	if !c.resolves(resolveCRDT) {
		o, err := c.fetch(ctx, registers, strconv.Itoa(key))
		if err != nil {
			return 0, false, err
		}
		return o.mergeNumbers()
	}
	var m inMap
	ok, err = c.fetchData(ctx, typeMaps, registers, strconv.Itoa(key), &m)
	if err != nil || !ok {
		return 0, false, err
	}
	v, err = number(m.V)
	return v, err == nil, err
}

// Write implements register.Store. Before the write, this method reads the
// causal context. Without the context, each write would add a sibling, and a
// bucket with consensus would refuse the write. If the consistency level lets
// the last write win, the context is not needed.
func (c *Conn) Write(ctx context.Context, key, v int) error {
	k, text := strconv.Itoa(key), strconv.Itoa(v)
	switch c.levels[levelResolve] {
	case resolveCRDT:
		return c.update(ctx, typeMaps, registers, k, map[string]inMap{"update": {text}})
	case resolveLWW:
		return c.store(ctx, registers, k, text, "")
	}
	return c.modifyObject(ctx, registers, k, func(object) (string, error) { return text, nil })
}

// CAS implements register.Store. CAS is only available with consensus, which
// refuses writes with an outdated context.
func (c *Conn) CAS(ctx context.Context, key, old, new int) (register.Swap, error) {
	if !c.resolves(resolveStrong) {
		return register.Swap{}, history.ErrNotOffered
	}
	k := strconv.Itoa(key)
	var swap register.Swap
	err := retryRefused(ctx, func() error {
		o, err := c.fetch(ctx, registers, k)
		if err != nil {
			return targets.NotApplied(err)
		}
		v, ok, err := o.mergeNumbers()
		if err != nil || !ok || v != old {
			swap = register.Found(v, ok)
			return err
		}
		err = c.store(ctx, registers, k, strconv.Itoa(new), o.context)
		swap = register.Swap{Done: err == nil}
		return err
	})
	return swap, err
}

// Add implements set.Store. Without data types, a set is one object with all
// elements, which is read and written back.
func (c *Sets) Add(ctx context.Context, element int) error {
	text := strconv.Itoa(element)
	if c.resolves(resolveCRDT) {
		return c.update(ctx, typeSets, sets, only, map[string]string{"add": text})
	}
	return c.modifyObject(ctx, sets, only, func(o object) (string, error) {
		all, err := o.mergeLists()
		return formatList(append(all, element)), err
	})
}

// ReadAll implements set.Store.
func (c *Sets) ReadAll(ctx context.Context) ([]int, error) {
	if !c.resolves(resolveCRDT) {
		o, err := c.fetch(ctx, sets, only)
		if err != nil {
			return nil, err
		}
		return o.mergeLists()
	}
	var elements []string
	if _, err := c.fetchData(ctx, typeSets, sets, only, &elements); err != nil {
		return nil, err
	}
	return object{values: elements}.mergeLists()
}

// AddTo implements counter.Store.
func (c *Counters) AddTo(ctx context.Context, delta int) error {
	if c.resolves(resolveCRDT) {
		return c.update(ctx, typeCounters, counters, only, map[string]int{"increment": delta})
	}
	return c.modifyObject(ctx, counters, only, func(o object) (string, error) {
		v, _, err := o.mergeNumbers()
		return strconv.Itoa(v + delta), err
	})
}

// Get implements counter.Store.
func (c *Counters) Get(ctx context.Context) (v int, err error) {
	if c.resolves(resolveCRDT) {
		_, err := c.fetchData(ctx, typeCounters, counters, only, &v)
		return v, err
	}
	o, err := c.fetch(ctx, counters, only)
	if err != nil {
		return 0, err
	}
	v, _, err = o.mergeNumbers()
	return v, err
}

// mergeNumbers merges siblings that are numbers. The result is the greatest
// number, so that all clients get the same result. ok is false if there are no
// numbers.
func (o object) mergeNumbers() (v int, ok bool, err error) {
	all, err := o.mergeLists()
	if err != nil || len(all) == 0 {
		return 0, false, err
	}
	return slices.Max(all), true, nil
}

// mergeLists merges siblings that are lists of numbers.
func (o object) mergeLists() ([]int, error) {
	all := []int{}
	for _, value := range o.values {
		for text := range strings.SplitSeq(value, ",") {
			n, err := number(text)
			if err != nil {
				return nil, err
			}
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

func formatList(list []int) string {
	texts := make([]string, len(list))
	for i, n := range list {
		texts[i] = strconv.Itoa(n)
	}
	return strings.Join(texts, ",")
}

func number(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0, targets.NotApplied(fmt.Errorf("read number: %w", err))
	}
	return n, nil
}
