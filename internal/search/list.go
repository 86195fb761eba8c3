package search

// list is a doubly linked list of numbers below n, in ascending order. At
// first, it contains all of these numbers. If several numbers are removed, they
// must be restored in the opposite order (Knuth, "Dancing Links", 2000).
type list struct {
	next, prev []int32 // entry n is the head and the tail
}

func newList(n int) list {
	both := make([]int32, 2*(n+1))
	l := list{both[:n+1], both[n+1:]}
	for i := range n + 1 {
		l.next[i], l.prev[i] = int32(i+1), int32(i-1)
	}
	l.next[n], l.prev[0] = 0, int32(n)
	return l
}

// first returns the first number of the list, or n if the list is empty.
func (l *list) first() int32 { return l.next[len(l.next)-1] }

func (l *list) remove(i int32) {
	n, p := l.next[i], l.prev[i]
	l.next[p], l.prev[n] = n, p
}

func (l *list) restore(i int32) {
	l.next[l.prev[i]], l.prev[l.next[i]] = i, i
}
