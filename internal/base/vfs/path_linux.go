package vfs

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"barnabas/internal/base/sorting"
)

// These calls run several times for each of many logs. Packages os and unix would allocate a copy
// of the path for each, and a file with a finalizer for each directory.

// pathBuffer holds a path with its terminating NUL on the stack.
type pathBuffer [256]byte

// set reports whether the path fits and has no NUL of its own.
func (b *pathBuffer) set(path string) bool {
	if len(path) >= len(b) || strings.IndexByte(path, 0) >= 0 {
		return false
	}
	b[copy(b[:], path)] = 0
	return true
}

// openPath is unix.Open with the permissions 0666.
func openPath(path string, flags int) (fd int, err error) {
	var b pathBuffer
	if !b.set(path) {
		return unix.Open(path, flags, 0o666)
	}
	cwd := unix.AT_FDCWD
	r, _, errno := unix.Syscall6(unix.SYS_OPENAT, uintptr(cwd), uintptr(unsafe.Pointer(&b)), uintptr(flags|unix.O_LARGEFILE), 0o666, 0, 0)
	if errno != 0 {
		return -1, errno
	}
	return int(r), nil
}

// makeNewDir creates a directory whose parent exists, and reports whether it did.
func makeNewDir(path string) bool {
	var b pathBuffer
	if !b.set(path) {
		return false
	}
	cwd := unix.AT_FDCWD
	_, _, errno := unix.Syscall(unix.SYS_MKDIRAT, uintptr(cwd), uintptr(unsafe.Pointer(&b)), 0o777)
	return errno == 0
}

// renameToFreeName renames a file if newPath does not exist, and reports whether it did.
func renameToFreeName(oldPath, newPath string) bool {
	var from, to pathBuffer
	if !from.set(oldPath) || !to.set(newPath) {
		return false
	}
	cwd := unix.AT_FDCWD
	_, _, errno := unix.Syscall6(unix.SYS_RENAMEAT2, uintptr(cwd), uintptr(unsafe.Pointer(&from)), uintptr(cwd), uintptr(unsafe.Pointer(&to)), unix.RENAME_NOREPLACE, 0)
	return errno == 0
}

// syncAndClose syncs and closes the descriptor of a directory.
func syncAndClose(fd int, path string) error {
	f := osFile{path: path}
	f.fd.Store(int64(fd))
	return errors.Join(f.Sync(), f.Close())
}

// Positions in a struct linux_dirent64.
const (
	direntLength = 16
	direntType   = 18
	direntName   = 19
)

var direntBuffers = sync.Pool{New: func() any { return new([8192]byte) }}

// listDir returns the entries of a directory in order of names. Dir is false for a link.
func listDir(path string) (entries []Entry, err error) {
	fd, err := openRetrying(path, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return nil, err
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written
	buf := direntBuffers.Get().(*[8192]byte)
	defer direntBuffers.Put(buf)
	for {
		n, err := unix.Getdents(fd, buf[:])
		switch {
		case err == unix.EINTR:
			continue
		case err != nil:
			return nil, pathError("readdirent", path, err)
		case n == 0:
			sorting.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
			return entries, nil
		}
		for rest := buf[:n]; len(rest) > 0; {
			length := binary.NativeEndian.Uint16(rest[direntLength:])
			name, _, _ := bytes.Cut(rest[direntName:length], []byte{0})
			kind := rest[direntType]
			rest = rest[length:]
			switch {
			case string(name) == "." || string(name) == "..":
			case kind == unix.DT_UNKNOWN:
				return listDirPortably(path) // this file system needs a stat for each entry
			default:
				entries = append(entries, Entry{Name: string(name), Dir: kind == unix.DT_DIR, Link: kind == unix.DT_LNK})
			}
		}
	}
}
