package vfs

import (
	"errors"

	"golang.org/x/sys/unix"
)

// fsync makes a file durable. On macOS the system call of that name leaves the data in the
// drive's cache. As in package os, it is the fallback only where the file system has no
// F_FULLFSYNC, such as on an SMB mount. After any other error the data may be lost.
func fsync(fd int) error {
	_, err := unix.FcntlInt(uintptr(fd), unix.F_FULLFSYNC, 0)
	if errors.Is(err, unix.ENOTSUP) {
		return unix.Fsync(fd)
	}
	return err
}
