package pipeout

import "golang.org/x/sys/unix"

// hasUnread reports whether a pipe has bytes, and fails if nobody will read them. Linux keeps them when the reader
// leaves, so one that has taken everything and left at once is recognized.
func hasUnread(fd int) (bool, error) {
	left := checkReader(fd)
	count, err := unix.IoctlGetUint32(fd, unix.TIOCINQ)
	if err != nil || count == 0 {
		return false, err
	}
	return true, left
}
