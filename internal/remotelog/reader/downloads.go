package reader

import (
	"context"
	"errors"
	"slices"
	"time"

	"barnabas/internal/remotelog"
)

const (
	// maxLine is the number of downloads that may wait for admission.
	maxLine = 1 << 16
	// A download is canceled after baseTimeout, and a second more for each slowestRate bytes.
	baseTimeout = 30 * time.Second
	slowestRate = 256 << 10
)

var (
	errBusy    = errors.New("too many remote reads are waiting")
	errTimeout = errors.New("the download took too long")
)

// download is the work to get a block or an index. It waits in a line until it is admitted, and then
// in a queue until it has a thread.
type download struct {
	// block is nil for an index, which takes no memory of the budget.
	block *block
	// run does the I/O without the lock. The function that it returns takes in the result, under the lock.
	run func(ctx context.Context) (finishLocked func())
	// abandonLocked is called instead of run.
	abandonLocked func()

	waiters []remotelog.Waiter
	wanted  time.Time // until when somebody waits
	ahead   bool      // it is in the queue of read-ahead, or was started from there
}

// fifo is a line or a queue.
type fifo []*download

func (q *fifo) pop() *download {
	d := (*q)[0]
	(*q)[0] = nil
	*q = (*q)[1:]
	return d
}

// downloads are all that have not finished.
type downloads struct {
	// Indexes have their own line, because a reader may need one to use a block that holds memory.
	indexLine, blockLine fifo
	// demanded are started before those that only read ahead.
	demanded, ahead       fifo
	running, runningAhead int
}

func (d *downloads) pending() int { return len(d.demanded) + len(d.ahead) }
func (d *downloads) inLine() int  { return len(d.indexLine) + len(d.blockLine) }

// awaitLocked has w woken when d ends, and returns ErrPending.
func (r *Reader) awaitLocked(d *download, w remotelog.Waiter) error {
	if w.Until.After(d.wanted) {
		d.wanted = w.Until
	}
	d.waiters = slices.DeleteFunc(d.waiters, func(old remotelog.Waiter) bool {
		return old.Waker == w.Waker || old.Until.Before(r.now)
	})
	d.waiters = append(d.waiters, w)
	if i := slices.Index(r.downloads.ahead, d); i >= 0 {
		r.downloads.ahead = slices.Delete(r.downloads.ahead, i, i+1)
		r.downloads.demanded = append(r.downloads.demanded, d)
		d.ahead = false
	}
	return remotelog.ErrPending
}

// admitLocked moves downloads from the lines to the queue, in the order of their arrival.
func (r *Reader) admitLocked() {
	for _, line := range [...]*fifo{&r.downloads.indexLine, &r.downloads.blockLine} {
		for len(*line) > 0 {
			d := (*line)[0]
			if r.now.Sub(d.wanted) > lease {
				r.abandonLocked(line.pop())
				continue
			}
			// A download that gets a thread at once is not pending.
			if r.downloads.pending() >= r.limits.MaxPending+max(0, r.limits.Threads-r.downloads.running) {
				return
			}
			if d.block != nil && !r.reserveLocked(d.block) {
				return
			}
			r.downloads.demanded = append(r.downloads.demanded, line.pop())
		}
	}
}

// startLocked gives the free threads to queued downloads. Read-ahead leaves one thread to others.
func (r *Reader) startLocked() {
	all := &r.downloads
	for all.running < r.limits.Threads {
		var d *download
		switch {
		case len(all.demanded) > 0:
			d = all.demanded.pop()
		case len(all.ahead) > 0 && all.runningAhead < max(1, r.limits.Threads-1):
			d = all.ahead.pop()
			all.runningAhead++
		default:
			return
		}
		all.running++
		run := func() { r.run(d) }
		if r.spawn == nil {
			r.goroutines.Go(run)
		} else {
			r.after = append(r.after, func() { r.spawn(run) })
		}
	}
}

func (r *Reader) run(d *download) {
	timeout := baseTimeout
	if d.block != nil {
		timeout += time.Duration(d.block.length/slowestRate) * time.Second
	}
	ctx, cancel := context.WithCancelCause(r.ctx)
	stop := r.clock.AfterFunc(timeout, func() { cancel(errTimeout) })
	began := r.clock.Now()
	finishLocked := d.run(ctx)
	stop()
	cancel(nil)

	r.lock()
	defer r.unlock()
	r.downloads.running--
	if d.ahead {
		r.downloads.runningAhead--
	}
	r.counters.downloads++
	r.counters.downloadTime += r.now.Sub(began)
	finishLocked()
	r.wakeLocked(d)
}

func (r *Reader) wakeLocked(d *download) {
	for _, w := range d.waiters {
		r.after = append(r.after, w.Waker.Wake)
	}
	d.waiters = nil
}

func (r *Reader) abandonLocked(d *download) {
	d.abandonLocked()
	r.wakeLocked(d)
}

// abandonAllLocked abandons every download that has not started.
func (r *Reader) abandonAllLocked() {
	all := &r.downloads
	for _, q := range [...]*fifo{&all.indexLine, &all.blockLine, &all.demanded, &all.ahead} {
		for len(*q) > 0 {
			r.abandonLocked(q.pop())
		}
	}
}
