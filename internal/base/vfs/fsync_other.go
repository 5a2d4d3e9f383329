//go:build !darwin

package vfs

import "golang.org/x/sys/unix"

func fsync(fd int) error { return unix.Fsync(fd) }
