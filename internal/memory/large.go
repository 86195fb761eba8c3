package memory

import "unsafe"

// Large is like make([]T, length, capacity), for a slice that may have many megabytes and
// will be filled. It asks the system for huge pages, which need far fewer page faults.
func Large[T any](length, capacity int) []T {
	const least = 4 << 20
	s := make([]T, length, capacity)
	if size := uintptr(capacity) * unsafe.Sizeof(*new(T)); size >= least {
		adviseHugePages(unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(s))), size))
	}
	return s
}

// Reserve makes room for all entries of a slice that has about the given share of them.
func Reserve[T any](some []T, share float64) []T {
	return append(Large[T](0, int(float64(len(some))/share*1.1)), some...)
}
