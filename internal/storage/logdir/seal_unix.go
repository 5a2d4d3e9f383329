//go:build linux || darwin

package logdir

import "golang.org/x/sys/unix"

// setAttribute sets an extended attribute or, if that fails, leaves the file without it.
func setAttribute(fd int, name string, value []byte) {
	if unix.Fsetxattr(fd, name, value, 0) != nil {
		_ = unix.Fremovexattr(fd, name) // usually there is none
	}
}

// getAttribute returns an extended attribute of at most limit bytes, or nil.
func getAttribute(fd int, name string, limit int) []byte {
	value := make([]byte, limit)
	n, err := unix.Fgetxattr(fd, name, value)
	if err != nil {
		return nil
	}
	return value[:n]
}
