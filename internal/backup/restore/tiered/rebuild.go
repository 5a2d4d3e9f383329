package tiered

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/logstate"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// indexInterval is the number of bytes of a log for each entry of a rebuilt offset index.
const indexInterval = 128 << 10

// contentID identifies the content of a segment's copy, which differs from the source's if its indexes are
// rebuilt.
func (s *Segment) contentID() string {
	if s.rebuilt == nil {
		return s.name.ID.String()
	}
	return fmt.Sprintf("%s %x", s.name.ID, sha256.Sum256(slices.Concat(s.rebuilt.ProducerSnapshot, s.rebuilt.LeaderEpochs, s.rebuilt.Txn)))
}

// refuseRebuild makes a segment with bad indexes unusable.
func (s *Segment) refuseRebuild(reason error) error {
	s.defect = fmt.Errorf("%w, and it cannot be rebuilt from the log: %w", s.badIndexes, reason)
	return errDefect
}

// rebuildIndexes replaces the bad indexes of the pieces. It goes forward, because each piece needs
// the transactions that the one before leaves open.
func (p *Partition) rebuildIndexes(ctx context.Context) error {
	for i, piece := range p.pieces {
		// Readers tolerate damage in the other indexes.
		if piece.badIndexes == nil && !piece.decoded && piece.manifest.IndexSize(bucket.TxnIndex) > 0 {
			if _, err := p.readEnd(ctx, piece.Segment); err != nil && !errors.Is(err, errDefect) {
				return err
			}
		}
		if piece.badIndexes == nil {
			continue
		}
		if err := p.rebuild(ctx, i); err != nil {
			return err
		}
		p.Notes = append(p.Notes, fmt.Sprintf("the indexes of offsets %d to %d are rebuilt from the log, and written only to the target: %v", piece.name.Start, piece.end-1, piece.badIndexes))
	}
	return nil
}

func (p *Partition) rebuild(ctx context.Context, i int) error {
	s := p.pieces[i].Segment
	segment := s.manifest.Segment
	open, err := p.openBefore(ctx, i)
	if errors.Is(err, errOpenAtGap) {
		return s.refuseRebuild(err)
	}
	if err != nil {
		return err
	}
	b := newIndexBuilder(segment.Start, open)
	if err := b.replay(ctx, p.Source, s, segment.Last+1); err != nil {
		return err
	}
	b.indexTime()
	b.indexes.ProducerSnapshot = encodeSnapshot(b.open, segment.MaxTimestamp)
	b.indexes.LeaderEpochs = logstate.EncodeEpochs(joinEpochs(p.history.Epochs, segment.Epochs))
	s.rebuilt = &b.indexes
	return nil
}

var errOpenAtGap = errors.New("a transaction is open before an earlier gap, so it is unknown which records its markers abort")

// openBefore returns the transactions that have restored records and are open at the start of a piece.
func (p *Partition) openBefore(ctx context.Context, i int) (openTransactions, error) {
	if i == 0 {
		return openTransactions{}, nil
	}
	start := p.pieces[i].name.Start
	before := p.pieces[i-1]
	// The markers that an earlier restore put into a gap have an empty snapshot, whatever is open.
	fillsGap := before.rebuilt == nil && before.manifest.Segment.Broker == kafka.NoBroker && before.manifest.IndexSize(bucket.TimeIndex) == 0
	followsGap := before.end < start
	hasSnapshotAtStart := before.end == start && before.whole() && !fillsGap
	if followsGap || hasSnapshotAtStart {
		open, err := p.openAfter(ctx, i)
		if err == nil && followsGap && len(open) > 0 {
			return nil, errOpenAtGap
		}
		return open, err
	}
	open, err := p.openBefore(ctx, i-1)
	if err != nil {
		return nil, err
	}
	b := newIndexBuilder(before.name.Start, open)
	return b.open, b.replay(ctx, p.Source, before.Segment, start)
}

// indexBuilder computes the offset, time and transaction indexes of a log.
type indexBuilder struct {
	start   kafka.Offset
	indexes remotelog.Indexes
	open    openTransactions
	current map[kafka.ProducerID]inspect.Transaction
	// position is that of the next batch, and indexed that of the last entry.
	position, indexed int
	// newest is the largest timestamp, newestAt the last offset of its batch, and timed the last entry's timestamp.
	newest, timed kafka.TimestampMs
	newestAt      kafka.Offset
}

// newIndexBuilder changes open as transactions begin and end.
func newIndexBuilder(start kafka.Offset, open openTransactions) *indexBuilder {
	b := &indexBuilder{start: start, open: open, current: map[kafka.ProducerID]inspect.Transaction{}}
	for txn := range open {
		b.current[txn.Producer] = txn
	}
	return b
}

// replay adds the batches of a segment that begin before end.
func (b *indexBuilder) replay(ctx context.Context, source *bucket.Bucket, s *Segment, end kafka.Offset) error {
	var malformed error
	err := inspect.ReadBatches(ctx, source, s.manifest, func(h record.Header, batch []byte) {
		if malformed == nil && h.BaseOffset < end {
			b.indexBatch(h)
			malformed = b.trackTransaction(h, batch)
		}
	})
	if err == nil && malformed != nil {
		err = fmt.Errorf("%q: %w: a transaction marker: %w", s.manifest.Stem.Key(bucket.LogSuffix), bucket.ErrDamaged, malformed)
	}
	return s.noteDefect(err)
}

func (b *indexBuilder) indexBatch(h record.Header) {
	if h.MaxTimestamp > b.newest {
		b.newest = h.MaxTimestamp
		b.newestAt = h.LastOffset()
	}
	if b.position-b.indexed >= indexInterval {
		b.indexes.Offset = binary.BigEndian.AppendUint32(b.indexes.Offset, uint32(h.LastOffset()-b.start))
		b.indexes.Offset = binary.BigEndian.AppendUint32(b.indexes.Offset, uint32(b.position))
		b.indexed = b.position
		b.indexTime()
	}
	b.position += h.Size
}

func (b *indexBuilder) indexTime() {
	if b.newest > b.timed {
		b.indexes.Time = binary.BigEndian.AppendUint64(b.indexes.Time, uint64(b.newest))
		b.indexes.Time = binary.BigEndian.AppendUint32(b.indexes.Time, uint32(b.newestAt-b.start))
		b.timed = b.newest
	}
}

func (b *indexBuilder) trackTransaction(h record.Header, batch []byte) error {
	if !h.Attributes.IsTransactional() {
		return nil
	}
	txn, running := b.current[h.ProducerID]
	if !h.Attributes.IsControl() && !running {
		txn = inspect.Transaction{Producer: h.ProducerID, First: h.BaseOffset}
		b.current[h.ProducerID] = txn
		b.open[txn] = h.ProducerEpoch
	}
	if !h.Attributes.IsControl() || !running {
		return nil
	}
	delete(b.open, txn)
	delete(b.current, h.ProducerID)
	marker, err := readMarker(batch)
	if err != nil || marker.Commit {
		return err
	}
	stable := h.NextOffset()
	for other := range b.open {
		stable = min(stable, other.First)
	}
	b.indexes.Txn = appendAborted(b.indexes.Txn, txn, h.LastOffset(), stable)
	return nil
}

func readMarker(batch []byte) (record.EndTxnMarker, error) {
	var it record.Iterator
	defer it.Close()
	it.Reset(batch)
	if !it.Next() {
		return record.EndTxnMarker{}, errors.Join(errors.New("the batch has no record"), it.Err())
	}
	return record.ParseEndTxnMarker(it.Record().Key, it.Record().Value)
}

// joinEpochs returns the epochs of a log up to the end of a segment that has the epochs own.
func joinEpochs(log, own []kafka.EpochStart) []kafka.EpochStart {
	joined := slices.DeleteFunc(slices.Clone(log), func(e kafka.EpochStart) bool { return e.Epoch > own[0].Epoch || e.Start >= own[0].Start })
	if lastEpoch(joined) == own[0].Epoch {
		own = own[1:]
	}
	return append(joined, own...)
}

// deriveEpochs is epochsOf for a segment with bad indexes. Its manifest has its own epochs. The earlier
// ones are those of any log that has its first epoch, because all such logs agree up to there.
func (p *Partition) deriveEpochs(ctx context.Context, s *Segment) ([]kafka.EpochStart, error) {
	own := s.manifest.Segment.Epochs
	if len(own) == 0 {
		return nil, s.refuseRebuild(errors.New("the manifest has no leader epoch"))
	}
	hasFirst := func(epochs []kafka.EpochStart) bool {
		return slices.ContainsFunc(epochs, func(e kafka.EpochStart) bool { return e.Epoch == own[0].Epoch })
	}
	oldest := true
	var reaching []*Segment
	for _, other := range slices.Backward(p.Segments) {
		if other.defect != nil || other.name.Start >= s.name.Start {
			continue
		}
		if hasFirst(other.manifest.Segment.Epochs) {
			earlier, err := p.epochsOf(ctx, other)
			return joinEpochs(earlier, own), err
		}
		oldest = false
		if other.manifest.Segment.Last+1 >= s.name.Start {
			reaching = append(reaching, other)
		}
	}
	if saved := historyOf(p.Saved).Epochs; oldest || hasFirst(saved) {
		return joinEpochs(saved, own), nil
	}
	// The epoch begins with the segment. The log before it is certain only if the store has just one.
	if len(reaching) != 1 || reaching[0].manifest.Segment.Last+1 != s.name.Start || lastEpoch(reaching[0].manifest.Segment.Epochs) > own[0].Epoch {
		return nil, s.refuseRebuild(errors.New("neither the backup nor the other segments show which history it continues"))
	}
	earlier, err := p.epochsOf(ctx, reaching[0])
	return joinEpochs(earlier, own), err
}
