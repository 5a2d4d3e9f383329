//go:build !linux && !windows

package pipeout

import "golang.org/x/sys/unix"

// hasUnread reports whether a pipe has bytes, and fails if its reader has left. macOS gives their number as the size
// of either end. It discards them when the reader leaves, so the size counts only if the reader is there afterwards.
func hasUnread(fd int) (bool, error) {
	var stat unix.Stat_t
	if err := unix.Fstat(fd, &stat); err != nil {
		return false, err
	}
	return stat.Size > 0, checkReader(fd)
}
