package posix

import (
	"syscall"
	_ "unsafe" // for go:linkname
)

// Fdatasync is the system call. It tells Go's scheduler that the call will block, so that the
// caller's processor (a P) runs other goroutines meanwhile.
//
// After an ordinary call, the scheduler takes the processor back only when its monitor has seen the same
// call twice. The monitor looks less often while it finds nothing, and in the end every 10 ms. Syncs of 2 ms,
// as on a cloud volume, then all end between two looks. A node syncs only GOMAXPROCS files at a time, serves
// no request meanwhile, and stays in that state for as long as the load lasts.
func Fdatasync(fd int) error {
	if errno := blockingCall(syscall.SYS_FDATASYNC, uintptr(fd)); errno != 0 {
		return errno
	}
	return nil
}

// blockingCall has the form of syscall.Syscall. Between its first and its last call the stack must not
// grow, and the goroutine has no processor.
//
//go:nosplit
//go:norace
func blockingCall(number, argument uintptr) syscall.Errno {
	entersyscallblock()
	_, _, errno := syscall.RawSyscall6(number, argument, 0, 0, 0, 0, 0)
	exitsyscall()
	return errno
}

// The runtime keeps these two functions and their signatures for other packages (go.dev/issue/67401).

//go:linkname entersyscallblock runtime.entersyscallblock
func entersyscallblock()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()
