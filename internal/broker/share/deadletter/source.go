package deadletter

import (
	"context"
	"errors"
	"fmt"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/protocol/sharestate"
	"barnabas/internal/remotelog"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/producerstate"
)

// remoteRecheck is how often a read that waits for remote storage is repeated without being woken.
const remoteRecheck = 500 * time.Millisecond

// Log is a partition that this broker leads. replica.Reader documents the methods.
type Log interface {
	Bounds(kafka.IsolationLevel) (start, end kafka.Offset, code kafka.ErrorCode)
	Read(remotelog.Read) (commitlog.Slice, []producerstate.AbortedTxn, error)
	Close()
}

// errNoCopy is wrapped by the errors that no later attempt can avoid (invariant 3).
var errNoCopy = errors.New("the record cannot be copied")

// source reads original records. For ascending offsets it reads and decompresses each batch once,
// and holds one batch as it is stored and one decompressed record.
type source struct {
	open func(sharestate.Key, func()) (Log, kafka.ErrorCode)
	key  sharestate.Key

	log   Log // nil until the first record
	woken chan struct{}

	// The iterator is in a batch that has all records from asked to last.
	iterator    record.Iterator
	asked, last kafka.Offset
	current     *record.Record // nil before the first record of the batch
	loaded      bool
}

func (s *source) close() {
	s.iterator.Close()
	if s.log != nil {
		s.log.Close()
	}
}

// record returns the record at an offset. It is valid until the next call.
func (s *source) record(ctx context.Context, offset kafka.Offset) (*record.Record, error) {
	if !s.loaded || offset < s.asked || offset > s.last {
		if err := s.load(ctx, offset); err != nil {
			return nil, err
		}
	}
	s.asked = offset
	for s.current == nil || s.current.Offset < offset {
		s.current = nil
		if !s.iterator.Next() {
			break
		}
		s.current = s.iterator.Record()
	}
	if err := s.iterator.Err(); err != nil {
		return nil, fmt.Errorf("%w: %w", errNoCopy, err)
	}
	if s.current == nil || s.current.Offset != offset {
		return nil, fmt.Errorf("%w: compaction has removed it", errNoCopy)
	}
	return s.current, nil
}

// load starts the iterator on the first batch that ends at or after offset.
func (s *source) load(ctx context.Context, offset kafka.Offset) error {
	s.loaded = false
	s.current = nil
	slice, err := s.read(ctx, offset)
	if errors.Is(err, kafka.ErrCorruptMessage) {
		return fmt.Errorf("%w: %w", errNoCopy, err)
	}
	if err != nil {
		return err
	}
	defer slice.Release()
	if slice.Length == 0 {
		return fmt.Errorf("%w: it is no longer in the log", errNoCopy)
	}
	entry := make([]byte, slice.Length)
	if n, err := slice.File.ReadAt(entry, slice.Position); n < len(entry) {
		return err
	}
	header, err := record.ParseHeader(entry)
	if err == nil {
		entry = entry[:min(header.Size, len(entry))]
		err = record.Verify(entry)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errNoCopy, err)
	}
	if header.Attributes.IsControl() {
		return fmt.Errorf("%w: the offset has no record of a producer", errNoCopy)
	}
	s.iterator.MaxRecordSize = maxLetterBytes
	s.iterator.Reset(entry)
	s.last = header.LastOffset()
	s.loaded = true
	return nil
}

// read returns the first batch that ends at or after offset. It waits for remote storage.
func (s *source) read(ctx context.Context, offset kafka.Offset) (commitlog.Slice, error) {
	if err := s.openLog(); err != nil {
		return commitlog.Slice{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for {
		_, end, code := s.log.Bounds(kafka.ReadUncommitted)
		if code != kafka.ErrNone {
			return commitlog.Slice{}, code
		}
		if offset >= end {
			// The high watermark of a new leader may be below what the last leader delivered.
			return commitlog.Slice{}, kafka.ErrOffsetNotAvailable
		}
		slice, _, err := s.log.Read(remotelog.Read{From: offset, UpTo: end, MaxBytes: 1, UsualBytes: maxBatchBytes, WholeFirst: true})
		if !errors.Is(err, remotelog.ErrPending) {
			return slice, err
		}
		select {
		case <-s.woken:
		case <-time.After(remoteRecheck):
		case <-ctx.Done():
			return commitlog.Slice{}, err
		}
	}
}

func (s *source) openLog() error {
	if s.log != nil {
		return nil
	}
	woken := make(chan struct{}, 1)
	log, code := s.open(s.key, func() {
		select {
		case woken <- struct{}{}:
		default:
		}
	})
	if code != kafka.ErrNone {
		return code
	}
	s.log = log
	s.woken = woken
	return nil
}
