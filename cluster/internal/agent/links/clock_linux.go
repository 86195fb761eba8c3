package links

import (
	"net"

	"golang.org/x/sys/unix"
)

// Clock returns CLOCK_MONOTONIC in nanoseconds. All processes of a host share
// this clock, even in containers.
func Clock() int64 {
	var ts unix.Timespec
	// The call cannot fail, because every kernel has this clock.
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &ts)
	return ts.Nano()
}

// enlargeBuffer gives a socket a buffer for a large batch of canaries. With a
// smaller buffer, some canaries would be lost at the receiver, as if the link
// had lost them.
func enlargeBuffer(c *net.UDPConn) {
	const size = 8 << 20
	raw, err := c.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		if unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, size) != nil {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, size)
		}
	})
}
