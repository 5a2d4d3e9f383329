package proc

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"
)

const (
	hugePage = 2 << 20
	// reserveLead is how far the released memory is ahead of the page cache's growth.
	reserveLead = 256 << 20
)

// Reserve is memory that has been touched, and is released just ahead of the growth of the page cache.
//
// Some virtual machines return free memory to their host within seconds. Writing to the page cache then
// costs several times as much, in faults of the host that no server causes. A machine of its own has no such cost.
type Reserve struct {
	stop chan struct{}
	done chan error
}

// NewReserve touches so many bytes and begins to release them.
func NewReserve(bytes int) (*Reserve, error) {
	memory, err := unix.Mmap(-1, 0, bytes+reserveLead, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		return nil, err
	}
	_ = unix.Madvise(memory, unix.MADV_HUGEPAGE) // small pages only take longer to release
	for at := 0; at < len(memory); at += unix.Getpagesize() {
		memory[at] = 1
	}
	before, err := pageCache()
	if err != nil {
		return nil, errors.Join(err, unix.Munmap(memory))
	}
	r := &Reserve{stop: make(chan struct{}), done: make(chan error, 1)}
	go func() { r.done <- errors.Join(r.release(memory, before), unix.Munmap(memory)) }()
	return r, nil
}

func (r *Reserve) release(memory []byte, before int) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for released := 0; ; {
		now, err := pageCache()
		if err != nil {
			return err
		}
		if due := min((now-before+reserveLead)/hugePage*hugePage, len(memory)); due > released {
			if err := unix.Madvise(memory[released:due], unix.MADV_DONTNEED); err != nil {
				return err
			}
			released = due
		}
		select {
		case <-r.stop:
			return nil
		case <-tick.C:
		}
	}
}

// Close releases the rest.
func (r *Reserve) Close() error {
	close(r.stop)
	return <-r.done
}

func pageCache() (int, error) {
	fields, err := status("/proc/meminfo", "Cached")
	if err != nil {
		return 0, err
	}
	return int(fields[0] << 10), nil
}
