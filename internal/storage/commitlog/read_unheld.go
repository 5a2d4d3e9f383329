package commitlog

import (
	"errors"

	"barnabas/internal/base/vfs"
)

// lend returns the file to put in a slice, and takes over the hold on f. Once the cache has lent
// as many descriptors as it may, that is a file without a descriptor of its own. So a response
// for any number of partitions, read by a client of any speed, stays within the budget.
func (v *view) lend(f *vfs.Shared) *vfs.Shared {
	if f.TryLend() {
		return f
	}
	f.Release()
	return vfs.NewShared(&unheldFile{env: v.env, dir: v.dir, segment: v.segment})
}

// unheldFile reads a segment's log file through the cache and holds it only during each read.
// If the segment leaves the log first, reads fail with vfs.ErrRevoked.
type unheldFile struct {
	vfs.File // nil: a slice is only read

	env     *Env
	dir     string
	segment *segment
}

func (u *unheldFile) ReadAt(p []byte, off int64) (int, error) {
	f, err := u.segment.hold(u.env, u.dir, logSuffix, vfs.ReadWrite)
	if errors.Is(err, ErrStale) {
		return 0, vfs.ErrRevoked
	}
	if err != nil {
		return 0, err
	}
	defer f.Release()
	return f.ReadAt(p, off)
}

func (u *unheldFile) Fd() (int, bool) { return -1, false }
func (u *unheldFile) Close() error    { return nil }
