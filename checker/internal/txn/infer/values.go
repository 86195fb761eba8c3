package infer

import (
	"math"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// ValueIndex maps the values of each key to numbers. It has a table for the values
// of a key if they are close together, which is usual, and a map for all others.
type ValueIndex struct {
	keys  []keyValues
	table []int32 // 1 + the number
	// Writes is the number of micro-operations that write.
	Writes int
}

// keyValues says that the entries for the values from low on begin at table[at].
type keyValues struct {
	low      txnlog.Value
	at, size int32
	rest     map[txnlog.Value]int32
}

// NewValueIndex returns an empty index, with tables for the values that a log writes.
func NewValueIndex(l *txnlog.Log) *ValueIndex {
	type span struct {
		low, high txnlog.Value
		count     int32
	}
	x := &ValueIndex{keys: make([]keyValues, len(l.Keys))}
	spans := slices.Repeat([]span{{low: math.MaxInt32, high: math.MinInt32}}, len(l.Keys))
	for _, m := range l.Mops {
		if m.Fun.Writes() {
			s := &spans[m.Key]
			s.low, s.high, s.count = min(s.low, m.Value), max(s.high, m.Value), s.count+1
		}
	}
	room := int64(0)
	for key, s := range spans {
		const sparse = 8 // maximum number of entries for each one that is used
		if size := int64(s.high) - int64(s.low) + 1; s.count > 0 && size <= min(sparse*(int64(s.count)+8), math.MaxInt32-room) {
			x.keys[key], room = keyValues{low: s.low, at: int32(room), size: int32(size)}, room+size
		}
		x.Writes += int(s.count)
	}
	x.table = make([]int32, room)
	return x
}

// Get returns the number of a value, or None.
func (x *ValueIndex) Get(key int32, v txnlog.Value) int32 {
	k := &x.keys[key]
	if i := uint32(v - k.low); i < uint32(k.size) {
		return x.table[k.at+int32(i)] - 1
	}
	return k.rest[v] - 1
}

// Set gives a value a number.
func (x *ValueIndex) Set(key int32, v txnlog.Value, n int32) {
	k := &x.keys[key]
	if i := uint32(v - k.low); i < uint32(k.size) {
		x.table[k.at+int32(i)] = n + 1
		return
	}
	if k.rest == nil {
		k.rest = map[txnlog.Value]int32{}
	}
	k.rest[v] = n + 1
}

// Updates finds lost updates: several transactions read the same version of a key,
// and then wrote the key.
type Updates struct {
	first []int32 // by version: 1 + its first read by such a transaction
	// Lost lists the versions with several such reads, and Reads has these reads.
	Lost  []int32
	Reads map[int32][]int32
}

// NewUpdates returns Updates for the given number of versions.
func NewUpdates(versions int) *Updates {
	return &Updates{first: make([]int32, versions), Reads: map[int32][]int32{}}
}

// Add records the micro-operation by which a transaction read a version before it wrote.
func (u *Updates) Add(version, read int32) {
	switch {
	case u.first[version] == 0:
		u.first[version] = read + 1
	case u.Reads[version] == nil:
		u.Lost, u.Reads[version] = append(u.Lost, version), []int32{u.first[version] - 1, read}
	default:
		u.Reads[version] = append(u.Reads[version], read)
	}
}
