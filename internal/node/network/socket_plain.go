//go:build !linux || race || !(amd64 || arm64)

package network

import "golang.org/x/sys/unix"

func readSocket(fd int, b []byte) (int, error) { return unix.Read(fd, b) }

func writeSocket(fd int, b []byte, flags int) (int, error) {
	return unix.SendmsgN(fd, b, nil, nil, flags)
}

func peekSocket(fd int) error {
	var b [1]byte
	_, _, err := unix.Recvfrom(fd, b[:], unix.MSG_PEEK)
	return err
}
