//go:build !linux

package vfs

import "io/fs"

func stampOf(fs.FileInfo) uint64 { return 0 }

func isTrimmed(fs.FileInfo) bool { return false }
