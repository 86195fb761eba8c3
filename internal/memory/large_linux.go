package memory

import "syscall"

func adviseHugePages(b []byte) {
	_ = syscall.Madvise(b, syscall.MADV_HUGEPAGE) // without them, the memory is only slower
}
