package vfs

import (
	"cmp"
	"errors"

	"golang.org/x/sys/unix"

	"barnabas/internal/base/posix"
)

func pwritev(fd int, bufs [][]byte, off int64) (int, error) { return unix.Pwritev(fd, bufs, off) }

func fdatasync(fd int) error { return posix.Fdatasync(fd) }

// blockSize returns the unit of the block counts, in bytes. Bsize is only the preferred size
// of a transfer, which virtiofs and other FUSE file systems report as much larger.
func blockSize(s *unix.Statfs_t) uint64 { return uint64(cmp.Or(s.Frsize, s.Bsize)) }

func preallocate(fd int, off, n int64) error {
	err := unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, off, n)
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOSYS) {
		return ErrUnsupported
	}
	return err
}

// setDirect turns direct I/O on or off for a descriptor that has no other status flag.
func setDirect(fd int, on bool) error {
	flags := 0
	if on {
		flags = unix.O_DIRECT
	}
	_, err := unix.FcntlInt(uintptr(fd), unix.F_SETFL, flags)
	return err
}
