package gen

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/capstan-dev/capstan/history"
)

func contains(sorted []int, x int) bool {
	_, ok := slices.BinarySearch(sorted, x)
	return ok
}

// ConcurrentKeys returns a source in which each group of workers uses its own
// key. A group has at least `size` workers. The function perKey returns the
// source for one key. When this source ends, the group continues with the next
// new key. Keys are counted from 0. The operations get values of the form [key,
// value]. ConcurrentKeys ends after `limit` keys, or never if `limit` is 0.
func ConcurrentKeys(size, limit int, perKey func(key int) Source) Source {
	return &concurrentKeys{size: max(size, 1), limit: limit, perKey: perKey,
		owner: map[int]*keySource{}}
}

type concurrentKeys struct {
	size, limit int
	perKey      func(int) Source
	next        int
	groups      []*keySource
	owner       map[int]*keySource
	turns       turns
}

type keySource struct {
	key int
	Source
}

func (c *concurrentKeys) Next(v View) (Step, Status) {
	if c.groups == nil {
		c.groups = make([]*keySource, max(1, len(v.All)/c.size))
	}
	n := len(c.groups)
	return firstReady(c.turns.nextOrder(n), func(g int) (Step, Status) {
		return c.nextInGroup(g, v.restrictTo(v.All[g*len(v.All)/n:(g+1)*len(v.All)/n]))
	})
}

// nextInGroup returns the next operation for the group's key. If there is none,
// nextInGroup continues with a new key. If there is no operation for the new
// key either, the group ends. Otherwise, the run would never end if the
// function perKey returned only empty sources.
func (c *concurrentKeys) nextInGroup(g int, v View) (Step, Status) {
	for range 2 {
		if c.groups[g] == nil {
			if c.limit > 0 && c.next >= c.limit {
				return Step{}, Done
			}
			c.groups[g] = &keySource{key: c.next, Source: c.perKey(c.next)}
			c.next++
		}
		k := c.groups[g]
		step, st := k.Next(v)
		switch st {
		case Ready:
			c.owner[step.Worker] = k
			step.Value = Keyed(k.key, step.Value)
			return step, st
		case Wait:
			return step, st
		}
		c.groups[g] = nil
	}
	return Step{}, Done
}

func (c *concurrentKeys) Observe(w int, e history.Event) {
	k, ok := c.owner[w]
	if !ok {
		return
	}
	if _, v, err := SplitKeyed(e.Value); err == nil {
		e.Value = v
	}
	k.Observe(w, e)
}

// Keyed returns the value [key, value]. An empty value becomes null.
func Keyed(key int, value json.RawMessage) json.RawMessage {
	b := make([]byte, 0, len(value)+16)
	b = append(b, '[')
	b = strconv.AppendInt(b, int64(key), 10)
	b = append(b, ',')
	if len(value) == 0 {
		b = append(b, "null"...)
	} else {
		b = append(b, value...)
	}
	return append(b, ']')
}

// SplitKeyed splits a value [key, value].
func SplitKeyed(b json.RawMessage) (key int, value json.RawMessage, err error) {
	k, v, ok := history.SplitPair(b)
	if !ok {
		return 0, nil, fmt.Errorf("split keyed value: want [key, value], got %s", b)
	}
	if key, err := strconv.Atoi(string(k)); err == nil {
		return key, v, nil
	}
	var other int
	if err := json.Unmarshal(k, &other); err != nil {
		return 0, nil, fmt.Errorf("split keyed value: key is no integer: %w", err)
	}
	return other, v, nil
}
