package commitlog

import (
	"fmt"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/producerstate"
)

// Appended is what became of one batch.
type Appended struct {
	// Err is ErrNone or why the batch was refused. The others of its run are not
	// concerned, except by an error of the whole call.
	Err        kafka.ErrorCode
	Base, Last kafka.Offset // -1 if it was refused
	// Duplicate says that the batch is in the log already, at Base and Last.
	Duplicate bool
	// Timestamp is, for a duplicate, the timestamp of the batch in the log.
	Timestamp kafka.TimestampMs
	// RemoteBelow, if not 0, says that a batch which was refused as out of sequence may repeat one that
	// is only in remote storage, below this offset.
	RemoteBelow kafka.Offset
	// Joined is the open transaction of an earlier producer epoch that the batch has become part of.
	// It is nil unless that transaction has missed its marker.
	Joined *producerstate.JoinedTxn
}

// AppendLeader appends batches that clients sent, in order. They come validated
// (record.Validate); their base offset and leader epoch are stamped in place.
// out, as long as batches, is filled. An error is one of the disk: then the log
// ends where it ended before the write that failed, and the batches of that
// write and those behind it carry ErrKafkaStorageError.
//
// With VerifyTransactions a batch that begins a transaction is refused with
// INVALID_TXN_STATE: see AppendVerified.
func (l *Log) AppendLeader(epoch kafka.LeaderEpoch, now kafka.TimestampMs, batches []record.Batch, out []Appended) error {
	return l.append(originClient, epoch, now, batches, nil, out)
}

// AppendVerified is AppendLeader with a guard, or NoGuard, for each batch.
func (l *Log) AppendVerified(epoch kafka.LeaderEpoch, now kafka.TimestampMs, batches []record.Batch, guards []producerstate.Guard, out []Appended) error {
	return l.append(originClient, epoch, now, batches, guards, out)
}

// AppendCoordinator is AppendVerified for the batches of a coordinator: producer
// epochs are checked, sequences are not.
func (l *Log) AppendCoordinator(epoch kafka.LeaderEpoch, now kafka.TimestampMs, batches []record.Batch, guards []producerstate.Guard, out []Appended) error {
	return l.append(originCoordinator, epoch, now, batches, guards, out)
}

// AppendRaft appends batches of a raft leader: offsets and the epoch are stamped
// in place, nothing else is checked. Control batches are allowed.
func (l *Log) AppendRaft(epoch kafka.LeaderEpoch, now kafka.TimestampMs, batches []record.Batch, out []Appended) error {
	return l.append(originRaft, epoch, now, batches, nil, out)
}

// origin says what is checked of a batch.
type origin int8

const (
	originClient origin = iota
	originCoordinator
	originRaft
)

// run is a number of batches that are written by one call, and what changes if
// the write succeeds. Until then only the log's active and end have moved on, and
// run knows what they were.
type run struct {
	iov    [][]byte
	first  int // index in batches of the first one
	before active
	end    kafka.Offset

	producers producerstate.Staged

	headers []record.Header // of all batches of a follower's append

	header   record.Header // of the batch at hand
	hasState bool          // it has a producer that is kept account of
}

func (l *Log) startRun(r *run, first int) {
	clear(r.iov)
	r.iov = r.iov[:0]
	r.producers.Reset()
	r.first, r.before, r.end = first, l.act, l.end
}

func (l *Log) append(from origin, epoch kafka.LeaderEpoch, now kafka.TimestampMs, batches []record.Batch, guards []producerstate.Guard, out []Appended) error {
	r := l.env.getRun()
	defer l.env.putRun(r)
	l.startRun(r, 0)
	err := l.prepareAppend(epoch)
	for i := 0; i < len(batches) && err == nil; i++ {
		guard := producerstate.NoGuard
		if guards != nil {
			guard = guards[i]
		}
		out[i] = l.admit(r, from, batches[i], guard, now)
		if out[i].Err != kafka.ErrNone || out[i].Duplicate {
			continue
		}
		if l.end < l.nextOffset() {
			err = l.fillGap(epoch, now, r.header.MaxTimestamp)
			l.startRun(r, i)
			if err != nil {
				break
			}
		}
		facts := l.factsOf(r)
		if l.act.mustRoll(l.config.Load(), l.active().base, facts, now) {
			if err = l.writeRun(r); err != nil {
				break
			}
			if err = l.rollAt(l.end, now); err != nil {
				r.first = i
				break
			}
			l.startRun(r, i)
		}
		out[i].Base, out[i].Last = facts.base, facts.last
		l.stage(r, batches[i], facts, epoch)
	}
	if err == nil {
		err = l.writeRun(r)
	}
	if err != nil {
		for i := r.first; i < len(batches); i++ {
			out[i] = Appended{Err: kafka.ErrKafkaStorageError, Base: kafka.NoOffset, Last: kafka.NoOffset}
		}
	}
	l.publish()
	return err
}

// prepareAppend does what must be done before anything is written.
func (l *Log) prepareAppend(epoch kafka.LeaderEpoch) error {
	if err := l.change(); err != nil {
		return err
	}
	if err := l.assignEpoch(epoch, l.end); err != nil {
		return err
	}
	return l.spillIndexes()
}

// spillEntries is how many index entries stay in memory before they are written:
// 64 KiB, which stand for 32 MiB of batches.
const spillEntries = 8192

// spillIndexes bounds what is in memory of the indexes.
func (l *Log) spillIndexes() error {
	if len(l.act.index) < spillEntries {
		return nil
	}
	return l.act.writeIndexes(l.env, l.dir, l.active())
}

// admit decides whether a batch is to be appended. The state that its producer
// would have then is left in r.
func (l *Log) admit(r *run, from origin, b record.Batch, guard producerstate.Guard, now kafka.TimestampMs) Appended {
	r.header = b.Header()
	h := &r.header
	refused := Appended{Base: kafka.NoOffset, Last: kafka.NoOffset}
	c := l.config.Load()
	if len(b) > min(c.SegmentBytes, maxSegmentBytes) {
		refused.Err = kafka.ErrRecordListTooLarge
		return refused
	}
	if r.hasState = h.HasProducer() && from != originRaft; !r.hasState {
		return Appended{}
	}
	p := r.producers.Select(&l.producers, h.ProducerID)
	if from == originClient {
		m, found, err := l.findRetried(r, p)
		if err != nil {
			refused.Err = kafka.ErrKafkaStorageError
			return refused
		}
		if found {
			return Appended{Base: m.FirstOffset(), Last: m.LastOffset, Duplicate: true, Timestamp: m.Timestamp}
		}
	}
	checks := producerstate.Checks{
		Sequences: from == originClient, Verified: c.VerifyTransactions, Guard: guard,
		EpochStart: l.epochs.latestStart(), AfterRefusal: l.afterRefusal(now),
	}
	joined := p.JoinedBy(h) // Admit changes p
	if code := r.producers.Admit(&l.producers, h, l.nextOffset(), checks); code != kafka.ErrNone {
		refused.Err = code
		if code == kafka.ErrOutOfOrderSequenceNumber {
			refused.RemoteBelow = l.remoteBelow(h, p)
		}
		return refused
	}
	return Appended{Joined: joined}
}

func (l *Log) factsOf(r *run) batchFacts {
	h := &r.header
	return batchFacts{
		base: l.end, last: l.end + kafka.Offset(h.LastOffsetDelta),
		size: h.Size, maxTimestamp: h.MaxTimestamp,
	}
}

// stage adds a batch to the run.
func (l *Log) stage(r *run, b record.Batch, facts batchFacts, epoch kafka.LeaderEpoch) {
	b.SetBaseOffset(facts.base)
	b.SetLeaderEpoch(epoch)
	r.iov = append(r.iov, b)
	l.act.grow(l.config.Load(), l.active().base, facts)
	l.end = facts.last + 1
	if r.hasState {
		r.producers.Add(&r.header, facts.base)
	}
}

// writeRun writes the batches of the run with one call and lets their effects
// happen. If the write fails, the log is as it was before the run.
func (l *Log) writeRun(r *run) error {
	if len(r.iov) == 0 {
		return nil
	}
	if err := l.write(r.iov, &r.before); err != nil {
		l.act, l.end = r.before, r.end
		return err
	}
	l.producers.Commit(&r.producers, l.end)
	return nil
}

// write writes buffers behind the bytes that before counts. After a failed write
// the file is cut back: a full disk may leave bytes behind and say that it wrote
// none.
func (l *Log) write(iov [][]byte, before *active) error {
	f, err := l.active().hold(l.env, l.dir, logSuffix, vfs.ReadWrite)
	if err != nil {
		return err
	}
	defer f.Release()
	l.reserve(f, before.size)
	if _, err = f.WritevAt(iov, before.size); err == nil {
		return nil
	}
	if cutErr := l.cutBack(f, before); cutErr != nil {
		return l.fail(fmt.Errorf("%w; and then %w", err, cutErr))
	}
	return err
}

// cutBack takes off what a failed write may have left behind. A file that was made
// with its full size gets it again.
func (l *Log) cutBack(f vfs.File, before *active) error {
	if err := f.Truncate(before.size); err != nil {
		return err
	}
	if l.config.Load().Preallocate && before.reserved > before.size {
		return f.Truncate(before.reserved)
	}
	before.reserved = before.size
	return nil
}

// Blocks are reserved ahead in steps, but only for a segment that fills: idle
// partitions must not hold disk space. A step is at most one reserveShare-th of the
// segment, so that many small segments do not fill a disk that has space for their records.
const (
	reserveFrom  = 1 << 20
	reserveStep  = 16 << 20
	reserveShare = 8
)

// reserve lets the file system allocate blocks ahead of the writes; the size of
// the file stays what it is. It is an optimisation: where it does not work, it is
// not tried again for this segment.
func (l *Log) reserve(f vfs.File, writeAt int64) {
	if ahead := l.config.Load().ReserveAhead; ahead > 0 {
		l.reserveAhead(f, writeAt, ahead)
		return
	}
	a, limit := &l.act, int64(l.config.Load().SegmentBytes)
	if a.size < reserveFrom || a.size <= a.reserved || a.reserved >= limit {
		return
	}
	from := max(a.reserved, writeAt)
	step := min(reserveStep, a.size/reserveShare)
	upTo := max(min(a.size+step, limit), a.size)
	if f.Preallocate(from, upTo-from) == nil {
		a.reserved = upTo
	} else {
		a.reserved = maxSegmentBytes
	}
}

// reserveAhead tops up what is reserved behind the log's end when a part of it is
// used.
func (l *Log) reserveAhead(f vfs.File, writeAt, ahead int64) {
	a := &l.act
	if a.reserved-a.size > ahead-ahead/16 {
		l.short = false
		return
	}
	from, upTo := max(a.reserved, writeAt), a.size+ahead
	err := f.Preallocate(from, upTo-from)
	switch l.short = vfs.IsFull(err); {
	case err == nil:
		a.reserved = upTo
	case !l.short:
		a.reserved = maxSegmentBytes // the file system does not do that
	}
}

// ShortOfSpace says that the disk had no space for what ReserveAhead asks for: what
// was reserved before is being used up.
func (l *Log) ShortOfSpace() bool { return l.short }

// Reserve tries again to reserve what there was no space for.
func (l *Log) Reserve() error {
	if !l.short || l.failed != nil {
		return l.failed
	}
	f, err := l.active().hold(l.env, l.dir, logSuffix, vfs.ReadWrite)
	if err != nil {
		return err
	}
	defer f.Release()
	l.reserveAhead(f, l.act.size, l.config.Load().ReserveAhead)
	return nil
}
