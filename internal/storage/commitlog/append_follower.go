package commitlog

import (
	"errors"
	"fmt"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/producerstate"
)

// ErrOffsetOutOfOrder refuses a follower's append below the log's end or with
// falling offsets.
var ErrOffsetOutOfOrder = errors.New("commitlog: offsets out of order")

// Followed is what a follower took over.
type Followed struct {
	Base, Last   kafka.Offset // of the batches appended; -1 if none was
	Batches      int
	Bytes        int
	MaxTimestamp kafka.TimestampMs
}

// AppendFollower appends batches as the leader has them. A partial batch at the
// end is ignored, and so are all batches from the first one on whose leader epoch
// is above epoch, this replica's own: they come from a leader that it does not
// know yet. ErrOffsetOutOfOrder refuses batches below the log's end, the errors of
// package record those that are damaged; then nothing is appended.
func (l *Log) AppendFollower(epoch kafka.LeaderEpoch, now kafka.TimestampMs, raw []byte) (Followed, error) {
	return l.appendFollower(epoch, now, raw, nil)
}

// AppendFetched is AppendFollower for a response of a partition's leader, whose high watermark
// is leaderHigh. It also refuses, with ErrDamaged, base offsets and leader epochs that cannot be
// right, and may leave the last of several batches to be fetched again.
func (l *Log) AppendFetched(epoch kafka.LeaderEpoch, now kafka.TimestampMs, raw []byte, leaderHigh kafka.Offset) (Followed, error) {
	return l.appendFollower(epoch, now, raw, &leaderHigh)
}

func (l *Log) appendFollower(epoch kafka.LeaderEpoch, now kafka.TimestampMs, raw []byte, leaderHigh *kafka.Offset) (Followed, error) {
	done := Followed{Base: kafka.NoOffset, Last: kafka.NoOffset, MaxTimestamp: kafka.NoTimestamp}
	if len(raw) == 0 {
		return done, l.usable() // on a full disk too, so that the follower adopts the log start
	}
	if err := l.change(); err != nil {
		return done, err
	}
	r := l.env.getRun()
	defer l.env.putRun(r)
	if err := l.checkFollowed(r, epoch, raw); err != nil || len(r.headers) == 0 {
		return done, err
	}
	if leaderHigh != nil {
		if err := l.screen(r, epoch, *leaderHigh); err != nil {
			return done, err
		}
	}
	if err := l.dropEmptyEpochs(); err != nil {
		return done, err
	}
	if err := l.spillIndexes(); err != nil {
		return done, err
	}
	defer l.publish()
	for headers := r.headers; len(headers) > 0; {
		n, bytes, err := l.followRun(r, headers, raw, now)
		if err == nil {
			err = l.followStates(headers[:n], raw, &done)
		}
		if err != nil {
			return done, err
		}
		headers, raw = headers[n:], raw[bytes:]
	}
	return done, nil
}

// checkFollowed splits what a leader sent into r.headers and checks all batches
// before anything is written.
func (l *Log) checkFollowed(r *run, epoch kafka.LeaderEpoch, raw []byte) error {
	next := l.end
	for len(raw) > 0 {
		h, err := record.ParseHeader(raw)
		if errors.Is(err, record.ErrShort) || err == nil && h.Size > len(raw) {
			break
		}
		if err != nil {
			return err
		}
		if h.LeaderEpoch > epoch {
			break
		}
		if h.BaseOffset < next || h.LastOffset() < h.BaseOffset {
			return fmt.Errorf("%w: batch [%d, %d], expected %d or more", ErrOffsetOutOfOrder, h.BaseOffset, h.LastOffset(), next)
		}
		if err := record.Verify(raw[:h.Size]); err != nil {
			return fmt.Errorf("batch at offset %d: %w", h.BaseOffset, err)
		}
		if _, err := producerstate.MarkerOf(&h, raw[:h.Size]); err != nil {
			return err
		}
		next = h.NextOffset()
		r.headers = append(r.headers, h)
		raw = raw[h.Size:]
	}
	return nil
}

// followRun appends as many batches as fit into one segment, with one write. As
// with Apache, one roll check is made for the whole set; only a set that is
// larger than a segment, or fills an index, is split.
func (l *Log) followRun(r *run, headers []record.Header, raw []byte, now kafka.TimestampMs) (n, bytes int, err error) {
	c := l.config.Load()
	whole := batchFacts{base: headers[0].BaseOffset, maxTimestamp: kafka.NoTimestamp}
	for i := range headers {
		h := &headers[i]
		if n > 0 && whole.size+h.Size > min(c.SegmentBytes, maxSegmentBytes) {
			break
		}
		whole.last = h.LastOffset()
		whole.size += h.Size
		whole.maxTimestamp = max(whole.maxTimestamp, h.MaxTimestamp)
		n++
	}
	if l.act.mustRoll(c, l.active().base, whole, now) || c.endsGap(&headers[0]) {
		// A gap that compaction left before the batch goes inside the new segment, where
		// recovery does not take it for a loss (Options.Adjoining).
		base := l.end
		if whole.last-l.active().base > maxRelativeOffset {
			base = whole.base
		}
		if err := l.rollAt(base, now); err != nil {
			return 0, 0, err
		}
	}
	before := l.act
	base := l.active().base
	for i := range headers[:n] {
		h := &headers[i]
		if i > 0 && (l.act.indexFull(c) || l.act.timeFull(c) || h.LastOffset()-base > maxRelativeOffset) {
			n = i
			break
		}
		if err := l.followEpoch(h); err != nil {
			l.act = before
			return 0, 0, err
		}
		l.act.grow(c, base, factsOfHeader(h))
		bytes += h.Size
	}
	r.iov = append(r.iov[:0], raw[:bytes])
	err = l.reserveAborted(l.countAborts(headers[:n], raw))
	if err == nil {
		err = l.write(r.iov, &before)
	}
	if err != nil {
		l.act = before
		return 0, 0, err
	}
	l.end = headers[n-1].NextOffset()
	return n, bytes, nil
}

// countAborts returns at most how many open transactions the checked batches abort.
func (l *Log) countAborts(headers []record.Header, raw []byte) (n int) {
	begun := false // an earlier one of the batches may have begun a transaction
	for i := range headers {
		h := &headers[i]
		marker, _ := producerstate.MarkerOf(h, raw[:h.Size]) // checkFollowed has parsed it
		if marker == nil {
			begun = begun || h.Attributes.IsTransactional()
		} else if !marker.Commit && (begun || l.producers.HasOpenTxn(h.ProducerID)) {
			n++
		}
		raw = raw[h.Size:]
	}
	return n
}

// followEpoch notes the epoch of a batch. An old format knows none: then what is
// known of epochs no longer tells the whole story and is dropped, as with Apache.
// A new epoch writes no file, for the reason given at AssignEpoch.
func (l *Log) followEpoch(h *record.Header) error {
	switch {
	case h.Magic >= record.MagicV2 && h.LeaderEpoch > l.epochs.latest():
		next, _ := l.epochs.assign(h.LeaderEpoch, h.BaseOffset)
		l.deferEpochs(next)
	case h.Magic >= record.MagicV2 && h.LeaderEpoch >= 0:
		return l.assignEpoch(h.LeaderEpoch, h.BaseOffset)
	case h.Magic < record.MagicV2 && len(l.epochs) > 0:
		return l.setEpochs(nil)
	}
	return nil
}

func (l *Log) followStates(headers []record.Header, raw []byte, done *Followed) error {
	if done.Base < 0 {
		done.Base = headers[0].BaseOffset
	}
	for i := range headers {
		h := &headers[i]
		marker, err := producerstate.MarkerOf(h, raw[:h.Size])
		if err != nil {
			return err
		}
		if err := l.follow(h, marker); err != nil {
			return err
		}
		if h.Attributes.IsTransactional() {
			l.producers.EndVerification(h.ProducerID)
		}
		raw = raw[h.Size:]
		done.Last = h.LastOffset()
		done.Batches++
		done.Bytes += h.Size
		done.MaxTimestamp = max(done.MaxTimestamp, h.MaxTimestamp)
	}
	return nil
}
