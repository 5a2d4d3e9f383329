package pipeout

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

func control(p pipe, use func(fd int) error) error {
	conn, err := p.SyscallConn()
	if err != nil {
		return err
	}
	var failure error
	err = conn.Control(func(fd uintptr) {
		failure = unix.EINTR
		for errors.Is(failure, unix.EINTR) {
			failure = use(int(fd))
		}
	})
	return errors.Join(err, failure)
}

// announce lasts until this end of the pipe is closed.
func announce(p pipe, r role) error {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: int64(r), Len: 1}
	if r == storingReader {
		lock.Type = unix.F_RDLCK
	}
	return control(p, func(fd int) error { return unix.FcntlFlock(uintptr(fd), unix.F_OFD_SETLK, &lock) })
}

func isAnnounced(p pipe, r role) bool {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: int64(r), Len: 1}
	err := control(p, func(fd int) error { return unix.FcntlFlock(uintptr(fd), unix.F_OFD_GETLK, &lock) })
	return err == nil && lock.Type != unix.F_UNLCK
}

func countUnread(p pipe) (int, error) {
	var count uint32
	err := control(p, func(fd int) (err error) {
		count, err = unix.IoctlGetUint32(fd, unix.TIOCINQ)
		return err
	})
	return int(count), err
}

// awaitBytes blocks until a pipe has bytes, and returns their number. That is 0 at the end of the input.
func awaitBytes(p pipe) (int, error) {
	err := control(p, func(fd int) error {
		_, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1)
		return err
	})
	if err != nil {
		return 0, err
	}
	return countUnread(p)
}

// peek fills dst with bytes that the pipe has, and leaves them there.
func peek(p pipe, dst []byte) error {
	copied, scratch, err := os.Pipe()
	if err != nil {
		return err
	}
	err = control(p, func(fd int) error {
		_, err := unix.Tee(fd, int(scratch.Fd()), len(dst), 0)
		return err
	})
	err = errors.Join(err, scratch.Close())
	if err == nil {
		_, err = io.ReadFull(copied, dst)
	}
	return errors.Join(err, copied.Close())
}
