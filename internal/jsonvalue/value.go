// Package jsonvalue compares JSON values. Equal values get the same number and
// the same text, however they were written.
package jsonvalue

import (
	"encoding/json"
	"math"
	"math/bits"
	"slices"
	"strconv"

	"github.com/capstan-dev/capstan/history"
)

// Names assigns numbers to JSON values. Equal values get the same number. null
// has the number 0.
type Names struct {
	// values has, by number, the value itself if it is a short integer, which is most
	// common. For other values, it has firstText + the position in texts.
	values []int64
	slots  []int32 // a hash table with the numbers of the short integers; 0 is free
	texts  []string
	byText map[string]int32
}

const firstText = math.MinInt64

// NewNames returns a Names that contains only null.
func NewNames() *Names { return NamesFor(0) }

// NamesFor is like NewNames, and reserves memory for a number of values.
func NamesFor(values int) *Names { return new(Names).Reset(values) }

// Reset is like NamesFor, and uses the memory of n again.
func (n *Names) Reset(values int) *Names {
	n.values, n.texts = append(slices.Grow(n.values[:0], values+4), firstText), append(n.texts[:0], "null")
	n.slots, n.byText = append(n.slots[:0], make([]int32, 2<<bits.Len(uint(values+4)))...), nil
	return n
}

// NumberOf returns the number of a value. A new value gets a new number.
func (n *Names) NumberOf(v json.RawMessage) int32 {
	i, short := shortInt(v)
	if !short {
		if c, err := history.Canonical(v); err == nil {
			v = c
		}
		i, short = shortInt(v)
		if !short {
			return n.numberOfText(v)
		}
	}
	slot := n.slotOf(i)
	if *slot != 0 {
		return *slot
	}
	*slot, n.values = int32(len(n.values)), append(n.values, i)
	if 2*(len(n.values)-len(n.texts)) > len(n.slots) {
		n.slots = make([]int32, 2*len(n.slots))
		for id, value := range n.values {
			if !isText(value) {
				*n.slotOf(value) = int32(id)
			}
		}
	}
	return int32(len(n.values) - 1)
}

func isText(value int64) bool { return value < firstText/2 }

// slotOf returns the slot that has the number of an integer, or else the one that is free for it.
func (n *Names) slotOf(i int64) *int32 {
	hash := uint64(i) * 0x9e3779b97f4a7c15
	at, _ := bits.Mul64((hash^hash>>32)*0x9e3779b97f4a7c15, uint64(len(n.slots)))
	for n.slots[at] != 0 && n.values[n.slots[at]] != i {
		at = (at + 1) & uint64(len(n.slots)-1)
	}
	return &n.slots[at]
}

func (n *Names) numberOfText(v json.RawMessage) int32 {
	id, known := n.byText[string(v)]
	if known || IsNull(v) {
		return id
	}
	if n.byText == nil {
		n.byText = map[string]int32{}
	}
	id, text := int32(len(n.values)), string(v)
	n.values, n.texts = append(n.values, firstText+int64(len(n.texts))), append(n.texts, text)
	n.byText[text] = id
	return id
}

// Text returns the value that has the given number, as JSON.
func (n *Names) Text(id int32) string {
	if id < 0 || int(id) >= len(n.values) {
		return "?"
	}
	if v := n.values[id]; isText(v) {
		return n.texts[v-firstText]
	}
	return strconv.FormatInt(n.values[id], 10)
}

// Len returns how many values have a number.
func (n *Names) Len() int { return len(n.values) }

// shortInt parses an integer that is already in canonical form and fits into 64
// bits.
func shortInt(v json.RawMessage) (int64, bool) {
	digits := v
	if len(digits) > 0 && digits[0] == '-' {
		digits = digits[1:]
	}
	if len(digits) == 0 || len(digits) > 18 || digits[0] == '0' && len(v) > 1 {
		return 0, false
	}
	n := int64(0)
	for _, c := range digits {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = 10*n + int64(c-'0')
	}
	if len(digits) < len(v) {
		n = -n
	}
	return n, true
}

// Canonical returns the same text for equal JSON values, like
// history.Canonical.
func Canonical(v json.RawMessage) string {
	c, err := history.Canonical(v)
	if err != nil {
		return string(v)
	}
	return string(c)
}

// IsNull returns true for null and for an empty value.
func IsNull(v json.RawMessage) bool { return len(v) == 0 || string(v) == "null" }

// Elements calls f with each element of the list v. `ok` is false
// if v is not a list.
func Elements(v json.RawMessage, f func(json.RawMessage)) (ok bool) {
	if len(v) < 2 || v[0] != '[' || v[len(v)-1] != ']' {
		return false
	}
	if numbers := v[1 : len(v)-1]; !slices.ContainsFunc(numbers, func(c byte) bool { return c != ',' && c != '-' && (c < '0' || c > '9') }) {
		for len(numbers) > 0 {
			end := slices.Index(numbers, ',')
			if end < 0 {
				end = len(numbers)
			}
			f(numbers[:end])
			numbers = numbers[min(end+1, len(numbers)):]
		}
		return true
	}
	var all []json.RawMessage
	if json.Unmarshal(v, &all) != nil {
		return false
	}
	for _, e := range all {
		f(e)
	}
	return true
}
