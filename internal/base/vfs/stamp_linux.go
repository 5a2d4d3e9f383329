package vfs

import (
	"io/fs"
	"syscall"
)

// stampOf derives Info.Stamp from the inode number and the change time, which no program can set.
// A file system that keeps whole seconds would hide a second write within one.
func stampOf(info fs.FileInfo) uint64 {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok || st.Ctim.Nsec == 0 {
		return 0
	}
	const spread = 0x9e3779b97f4a7c15 // odd, so that neighboring inodes get distant stamps
	return st.Ino*spread + uint64(st.Ctim.Nano())
}

// isTrimmed derives Info.Trimmed from the number of allocated sectors. Larger blocks, and blocks for the
// file's own metadata, only make it false.
func isTrimmed(info fs.FileInfo) bool {
	const sectorBytes, blockBytes = 512, 4096
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && st.Blocks*sectorBytes < st.Size+blockBytes
}
