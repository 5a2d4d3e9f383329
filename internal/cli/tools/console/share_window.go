package console

import (
	"sync/atomic"
	"time"
)

// fastReading is the time within which a reader must take a poll's records to be given more at once.
const fastReading = time.Second

// shareWindow is the number of records that a share consumer acquires for the reader of a pipe. That reader may
// leave after any record, which uses up a delivery of all the others, or be so slow that their locks expire. So the
// window starts at one record, and grows only while the reader keeps up. It is safe for concurrent use.
type shareWindow struct{ extra atomic.Int64 }

func (w *shareWindow) size() int { return 1 + int(w.extra.Load()) }

// adjust is for each poll, with the number of its records and the time that the reader has needed for them.
func (w *shareWindow) adjust(taken int, elapsed time.Duration) {
	size := w.size()
	if elapsed > fastReading {
		size = max(int(time.Duration(taken)*fastReading/elapsed), 1)
	} else {
		size = max(size, min(2*taken, defaultMaxPollRecords))
	}
	w.extra.Store(int64(size - 1))
}
