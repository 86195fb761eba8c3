package ranks

// Heap holds items, and gives out the one with the least key first.
type Heap []entry

type entry struct {
	key  int64
	item int32
}

// Push adds an item.
func (h *Heap) Push(item int32, key int64) {
	*h = append(*h, entry{key, item})
	s := *h
	for k := len(s) - 1; k > 0 && s[k].key < s[(k-1)/2].key; k = (k - 1) / 2 {
		s[k], s[(k-1)/2] = s[(k-1)/2], s[k]
	}
}

// Pop removes the first item. The heap must not be empty.
func (h *Heap) Pop() int32 {
	s, last := *h, len(*h)-1
	top := s[0].item
	s[0], *h = s[last], s[:last]
	for k, child := 0, 1; child < last; k, child = child, 2*child+1 {
		if child+1 < last && s[child+1].key < s[child].key {
			child++
		}
		if s[k].key <= s[child].key {
			break
		}
		s[k], s[child] = s[child], s[k]
	}
	return top
}
