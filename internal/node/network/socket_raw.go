//go:build linux && !race && (amd64 || arm64)

package network

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// The sockets never block, so these calls bypass the scheduler. It would otherwise hand the
// processor to another thread during a call of 20 µs, which is an ordinary send.

func readSocket(fd int, b []byte) (int, error) { return socketCall(unix.SYS_RECVFROM, fd, b, 0) }

func peekSocket(fd int) error {
	var b [1]byte
	_, err := socketCall(unix.SYS_RECVFROM, fd, b[:], unix.MSG_PEEK)
	return err
}

func writeSocket(fd int, b []byte, flags int) (int, error) {
	return socketCall(unix.SYS_SENDTO, fd, b, flags)
}

// maxRawBytes keeps a call short, since the garbage collector cannot interrupt it.
const maxRawBytes = 272 << 10 // the largest buffer of a drain, with its slack

func socketCall(trap uintptr, fd int, b []byte, flags int) (int, error) {
	var n uintptr
	var errno unix.Errno
	if len(b) <= maxRawBytes {
		n, _, errno = unix.RawSyscall6(trap, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), uintptr(flags), 0, 0)
	} else {
		n, _, errno = unix.Syscall6(trap, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), uintptr(flags), 0, 0)
	}
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
