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
