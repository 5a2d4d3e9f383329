package remotelog

import (
	"errors"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/producerstate"
)

// Errors of reads, besides those of lookups. Any other error is a failure of the store that may
// pass. None means that an offset is out of range.
var (
	// ErrPending says that a download is under way, and that its end wakes the Waiter.
	ErrPending = errors.New("the download has not finished")
	// ErrUnreadable is wrapped by the error for an object that was repeatedly found damaged or missing.
	ErrUnreadable = errors.New("an object of a remote segment is damaged or missing")
	ErrClosed     = errors.New("the reader of remote segments is closed")
)

// Reads serves the offsets of a history that are below its local start. No method blocks: each
// uses what has been downloaded, starts the downloads that are missing, and is called again later.
type Reads interface {
	// Read returns records from an offset in [h.LogStart, h.LocalStart).
	Read(h History, q Read, w Waiter) (Records, error)
	// SearchTime looks for the first record whose timestamp is at least the given one.
	SearchTime(timestamp kafka.TimestampMs) Search
	// SearchMax looks for the first record with the largest timestamp, if that is at least floor.
	SearchMax(floor kafka.TimestampMs) Search
	// Unreadable returns the segments of h that recent reads have found damaged or missing, in the
	// order of their offsets.
	Unreadable(h History) []Damage
}

// Damage is the last failed read of a segment with a damaged or missing object.
type Damage struct {
	// Start and Last are the segment's offsets.
	Start, Last kafka.Offset
	Err         error
	At          time.Time
}

// Waiter is a request that waits for downloads.
type Waiter struct {
	// Waker is woken once for each download that it waits for, under no lock, and possibly after
	// the request has ended. It must be comparable, and must not block.
	Waker interface{ Wake() }
	// Until is when the request stops waiting. The download continues.
	Until time.Time
}

// Read says what to read.
type Read struct {
	From kafka.Offset
	// UpTo is exclusive: the high watermark or the last stable offset.
	UpTo kafka.Offset
	// MaxBytes limits the result. UsualBytes is what the client takes if its response has space.
	MaxBytes, UsualBytes int
	// WholeFirst returns the first batch even if it is larger than MaxBytes.
	WholeFirst bool
	// Committed asks for the aborted transactions.
	Committed bool
}

// Records are whole, verified batches of one segment.
type Records struct {
	// File has Length bytes from position 0, and is a vfs.Loan. The caller releases it once. It is
	// nil if Length is 0.
	File   *vfs.Shared
	Length int64
	// Next is the offset after the records. Without records it is above Read.From if compaction has
	// left none up to there, and the local log continues if it has reached the local start.
	Next kafka.Offset
	// FirstSize is the size of a first batch that did not fit, or else 0.
	FirstSize int
	// Aborted are the aborted transactions that overlap the records. Unless AbortsFrom is NoOffset,
	// the caller adds those whose markers are in the local log at or after that offset.
	Aborted    []producerstate.AbortedTxn
	AbortsFrom kafka.Offset
}

// Search is a search by timestamp. One goroutine uses it at a time, and it needs no release.
type Search interface {
	// Step continues the search. Without an error the result holds for all remote offsets of h from
	// its log start on, and found is false if none of them matches.
	Step(h History, w Waiter) (at Match, found bool, err error)
}

// Match is the record that a search has found.
type Match struct {
	Timestamp   kafka.TimestampMs
	Offset      kafka.Offset
	LeaderEpoch kafka.LeaderEpoch
}
