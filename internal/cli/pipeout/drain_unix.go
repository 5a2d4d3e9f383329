//go:build !windows

package pipeout

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// No event says that a pipe has become empty, so it is examined after pauses that grow between these.
const minPause, maxPause = 10 * time.Microsecond, 10 * time.Millisecond

// pipe is the part of os.File that drain needs.
type pipe interface {
	Stat() (fs.FileInfo, error)
	SyscallConn() (syscall.RawConn, error)
}

// drain blocks until the reader has emptied the pipe. It returns syscall.EPIPE if it has left instead.
func drain(ctx context.Context, p pipe) error {
	conn, err := p.SyscallConn()
	if err != nil {
		return err
	}
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		var unread bool
		var failure error
		if err := conn.Control(func(fd uintptr) { unread, failure = hasUnread(int(fd)) }); err != nil {
			return err
		}
		if failure != nil || !unread {
			return failure
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		// time.Sleep takes a millisecond in an idle process, which would limit the rate of a fast reader.
		timeout := unix.NsecToTimeval(pause.Nanoseconds())
		_, _ = unix.Select(0, nil, nil, nil, &timeout) // a signal only shortens the pause
	}
}

// probe is checkReader for a file.
func probe(p pipe) error {
	conn, err := p.SyscallConn()
	if err != nil {
		return err
	}
	var failure error
	err = conn.Control(func(fd uintptr) { failure = checkReader(int(fd)) })
	return cmp.Or(err, failure)
}

// checkReader returns syscall.EPIPE if a pipe has no reader.
func checkReader(fd int) error {
	for {
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}
		_, err := unix.Poll(fds, 0)
		switch {
		case errors.Is(err, unix.EINTR):
		case err == nil && fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0:
			return syscall.EPIPE
		default:
			return err
		}
	}
}
