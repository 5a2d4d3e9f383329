// Package slowdisk gives processes the syncs of a slower disk, such as a cloud volume, and counts them.
//
// A seccomp filter stops each fsync and fdatasync of the processes and reports it to this one, which
// lets the call continue after the delay. Any number of calls can wait at once. Other system calls
// run as usual, so a JVM and a Go program are treated alike. It needs Linux 5.19, but not root.
package slowdisk

import (
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// idlePoll is how often an idle Disk looks whether it has been closed.
const idlePoll = 100 * time.Millisecond

// Disk delays the syncs of what Run runs.
type Disk struct {
	delay    time.Duration
	listener int
	work     chan func() // for the thread that has the filter
	syncs    atomic.Int64
	closed   atomic.Bool
	served   chan error
}

// New returns a disk on which each sync takes delay longer.
func New(delay time.Duration) (*Disk, error) {
	d := &Disk{delay: delay, work: make(chan func()), served: make(chan error, 1)}
	go func() {
		runtime.LockOSThread() // A filter cannot be removed, so the thread ends with this goroutine.
		for f := range d.work {
			f()
		}
	}()
	if err := d.Run(d.installFilter); err != nil {
		close(d.work)
		return nil, fmt.Errorf("cannot delay syncs with seccomp: %w", err)
	}
	go func() { d.served <- d.serve() }()
	return d, nil
}

// Run calls f on the thread whose syncs are delayed. Processes that f starts inherit the delay.
func (d *Disk) Run(f func() error) error {
	result := make(chan error)
	d.work <- func() { result <- f() }
	return <-result
}

// Syncs returns the number of syncs that have begun.
func (d *Disk) Syncs() int64 { return d.syncs.Load() }

// Close ends the disk. Later syncs of its processes fail, so stop them first.
func (d *Disk) Close() error {
	close(d.work)
	d.closed.Store(true)
	return errors.Join(<-d.served, unix.Close(d.listener))
}

func (d *Disk) installFilter() error {
	const jumpIfEqual = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: jumpIfEqual, K: unix.SYS_FSYNC, Jt: 2},
		{Code: jumpIfEqual, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	// A signal does not restart a call that waits, and the filter does not turn on mitigations that slow the process.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV | unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errno
	}
	d.listener = int(listener)
	return nil
}

// notification is the kernel's struct seccomp_notif.
type notification struct {
	id uint64
	_  [72]byte
}

// response is the kernel's struct seccomp_notif_resp.
type response struct {
	id    uint64
	_     [12]byte
	flags uint32
}

// stoppedCall is a sync that waits for its delay.
type stoppedCall struct {
	id  uint64
	due time.Time
}

// serve receives calls and continues them. It sleeps in the kernel, because a timer of the runtime
// can be a millisecond late.
func (d *Disk) serve() error {
	var waiting []stoppedCall
	for !d.closed.Load() {
		wait := idlePoll
		if len(waiting) > 0 {
			wait = time.Until(waiting[0].due)
		}
		if wait <= 0 {
			r := response{id: waiting[0].id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
			waiting = waiting[1:]
			if _, err := d.ioctl(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&r)); err != nil {
				return err
			}
			continue
		}
		id, arrived, err := d.receive(wait)
		if err != nil {
			return err
		}
		if arrived {
			d.syncs.Add(1)
			waiting = append(waiting, stoppedCall{id: id, due: time.Now().Add(d.delay)})
		}
	}
	return nil
}

// receive waits for the next call.
func (d *Disk) receive(wait time.Duration) (id uint64, arrived bool, err error) {
	polled := []unix.PollFd{{Fd: int32(d.listener), Events: unix.POLLIN}}
	timeout := unix.NsecToTimespec(wait.Nanoseconds())
	if _, err := unix.Ppoll(polled, &timeout, nil); err != nil && !errors.Is(err, unix.EINTR) {
		return 0, false, err
	}
	if polled[0].Revents&unix.POLLIN == 0 {
		return 0, false, nil
	}
	var n notification
	arrived, err = d.ioctl(unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&n))
	return n.id, arrived, err
}

// ioctl returns false if the call is gone, as when its process was killed.
func (d *Disk) ioctl(request uintptr, argument unsafe.Pointer) (bool, error) {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(d.listener), request, uintptr(argument))
		if errno == 0 || errno == unix.ENOENT {
			return errno == 0, nil
		}
		if errno != unix.EINTR {
			return false, errno
		}
	}
}
