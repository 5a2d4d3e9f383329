package fetcher

import (
	"errors"
	"fmt"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// A rebuild lets a replica of a tiered topic continue after a remote segment (KIP-405). It asks
// the leader where to continue, downloads the checkpoint of the segment before that offset, and has
// the leader confirm that the segment's end is in its log. Only the last step changes the log.
// After an error the partition backs off, fetches, and begins a new rebuild if it still needs one.

// lastTieredTimeout is how long an empty replica tries to start after the last uploaded offset.
// Then it copies the leader's local log, so that a failing store does not keep it out of the ISR.
const lastTieredTimeout = 30 * time.Second

var errNotTiered = errors.New("the topic has no tiered storage on this broker")

// cause is why a rebuild has begun.
type cause int8

const (
	movedToTiered cause = iota // the leader's local log starts after this log's end
	emptyReplica               // the replica may skip what is uploaded (KIP-1023)
	firstFetch                 // the log start may be above the leader's
)

// step is what a rebuild asks the leader next.
type step int8

const (
	askLogStart      step = iota // ListOffsets
	askOwnEpoch                  // OffsetForLeaderEpoch, for the last record of this log
	askResume                    // ListOffsets, for the offset at which to continue
	askEarlierEpoch              // OffsetForLeaderEpoch, for the record before that offset
	askSegmentsEpoch             // OffsetForLeaderEpoch, for the last record of the segment
)

// rebuild is the state of a partition's rebuilds within one assignment.
type rebuild struct {
	cause cause
	step  step

	logStart   kafka.Offset      // the leader's
	timestamp  kafka.TimestampMs // of askResume
	resume     kafka.Offset
	epoch      kafka.LeaderEpoch // at resume
	checkpoint remotelog.Checkpoint
	err        error // of the download; both are written before its event is posted

	// The fields below outlast an attempt.

	// misfit says that the last attempt found a segment that leaves the leader's history.
	misfit bool
	// skipUntil ends the attempts to start after the last uploaded offset. It is zero before the first.
	skipUntil time.Time
}

// rebuildError is an error of a rebuild.
type rebuildError struct{ error }

func (e rebuildError) Unwrap() error { return e.error }

func (f *Fetcher) rebuildOf(p *partition) *rebuild {
	r := f.rebuilds[p]
	if r == nil {
		r = &rebuild{}
		f.rebuilds[p] = r
	}
	return r
}

func (f *Fetcher) beginRebuild(p *partition, why cause) {
	f.rebuildOf(p).cause = why
	f.ask(p, askLogStart)
}

func (f *Fetcher) ask(p *partition, next step) {
	f.rebuilds[p].step = next
	f.setState(p, rebuilding)
}

// endRebuild has the partition fetched from wherever its log ends now.
func (f *Fetcher) endRebuild(p *partition) {
	f.rebuilds[p].checkpoint = remotelog.Checkpoint{}
	p.started = true
	f.setState(p, idle)
	f.markUnread(p)
}

func (f *Fetcher) rebuildFailed(now time.Time, p *partition, err error) {
	f.rebuilds[p].checkpoint = remotelog.Checkpoint{}
	f.partitionFailed(now, p, rebuildError{err})
}

// offsetMoved handles OFFSET_MOVED_TO_TIERED_STORAGE.
func (f *Fetcher) offsetMoved(p *partition) error {
	if !p.Replica.Tiering().Enabled {
		return fmt.Errorf("%w: %w", errNotTiered, kafka.ErrOffsetMovedToTieredStorage)
	}
	f.beginRebuild(p, movedToTiered)
	return nil
}

// skipsUploaded reports whether a replica is empty and is to start after the last uploaded offset.
func (f *Fetcher) skipsUploaded(now time.Time, p *partition) bool {
	if p.at.LogStart != p.at.LogEnd || !p.Replica.Tiering().FromLastTiered {
		return false
	}
	r := f.rebuildOf(p)
	if r.skipUntil.IsZero() {
		r.skipUntil = now.Add(lastTieredTimeout)
	}
	return now.Before(r.skipUntil)
}

// checksLogStart begins to compare the log start with the leader's, if that has to precede the
// first fetch. As a leader, a replica whose log start is too high would delete remote segments.
// A replica that can be elected is exempt, because a rebuild would take its committed records.
func (f *Fetcher) checksLogStart(now time.Time, p *partition) bool {
	if p.started || p.at.LogStart == 0 {
		return false
	}
	switch t := p.Replica.Tiering(); {
	case !t.Enabled || t.Standing == Electable:
		return false
	case t.Standing == Unknown:
		f.delay(p, now.Add(registrationPoll))
	default:
		f.beginRebuild(p, firstFetch)
	}
	return true
}

// takeLogStart takes in the answer to askLogStart.
func (f *Fetcher) takeLogStart(now time.Time, p *partition, start kafka.Offset) {
	r := f.rebuilds[p]
	r.logStart = start
	switch {
	case r.cause == firstFetch && p.at.LogStart <= start:
		f.endRebuild(p)
	case r.cause == firstFetch && p.at.LastEpoch != kafka.NoLeaderEpoch:
		f.ask(p, askOwnEpoch)
	default:
		f.askWhereToResume(now, p)
	}
}

// takeOwnEpoch takes in the answer to askOwnEpoch. Records that the leader lacks go by an ordinary
// truncation, which keeps and reports them.
func (f *Fetcher) takeOwnEpoch(now time.Time, p *partition, epoch kafka.LeaderEpoch, end kafka.Offset) error {
	if epoch == p.at.LastEpoch && end >= p.at.LogEnd {
		f.askWhereToResume(now, p)
		return nil
	}
	if err := truncateDiverging(p.Replica, p.at, epoch, end, f.rebuilds[p].logStart); err != nil {
		return err
	}
	f.setState(p, idle)
	f.markUnread(p)
	return nil
}

// askWhereToResume chooses between the leader's local start and the end of its uploads. The latter
// is also the way around a segment that does not fit.
func (f *Fetcher) askWhereToResume(now time.Time, p *partition) {
	r := f.rebuilds[p]
	version := listOffsetsVersion(f.pool.o.Cluster.MetadataVersion())
	latest := r.misfit || f.skipsUploaded(now, p)
	r.misfit = false
	switch {
	case latest && version >= 11:
		r.timestamp = kafka.TimestampEarliestPendingUpload
	case latest && version >= 9:
		r.timestamp = kafka.TimestampLatestTiered
	default:
		r.timestamp = kafka.TimestampEarliestLocal
	}
	f.ask(p, askResume)
}

// takeResume takes in the answer to askResume: an offset and its leader epoch.
func (f *Fetcher) takeResume(now time.Time, p *partition, offset kafka.Offset, epoch kafka.LeaderEpoch) error {
	r := f.rebuilds[p]
	r.resume = offset
	r.epoch = epoch
	if r.timestamp == kafka.TimestampLatestTiered {
		r.resume++
	}
	switch {
	case r.resume < 0:
		return kafka.ErrOffsetNotAvailable // a new leader of Apache Kafka does not know its uploads yet
	case r.cause == firstFetch && r.resume <= r.logStart:
		return f.install(p, remotelog.Checkpoint{Next: r.logStart})
	case r.cause != firstFetch && r.resume <= max(r.logStart, p.at.LogEnd):
		return f.nothingToSkip(now, p)
	case epoch < 0:
		return fmt.Errorf("the leader knows no leader epoch for offset %d", offset)
	case epoch == 0 || r.timestamp == kafka.TimestampLatestTiered:
		f.download(now, p, epoch)
	default:
		f.ask(p, askEarlierEpoch)
	}
	return nil
}

// nothingToSkip ends a rebuild for which the leader has named no offset after a remote segment.
func (f *Fetcher) nothingToSkip(now time.Time, p *partition) error {
	r := f.rebuilds[p]
	r.skipUntil = now
	if r.cause == movedToTiered && r.logStart <= p.at.LogEnd {
		return kafka.ErrOffsetNotAvailable // the answers contradict each other; do not spin
	}
	f.endRebuild(p)
	return nil
}

// takeEarlierEpoch takes in the answer to askEarlierEpoch: the epoch before that of resume, and its end.
func (f *Fetcher) takeEarlierEpoch(now time.Time, p *partition, earlier kafka.LeaderEpoch, end kafka.Offset) {
	r := f.rebuilds[p]
	if end >= r.resume {
		f.download(now, p, earlier)
	} else {
		f.download(now, p, r.epoch)
	}
}

// download begins to download the checkpoint of the segment that has the record before resume.
func (f *Fetcher) download(now time.Time, p *partition, epoch kafka.LeaderEpoch) {
	r := f.rebuilds[p]
	of := p.assignment
	f.setState(p, downloading)
	f.shortUntil = now.Add(settleTime)
	f.pool.o.Checkpoints.After(of.Partition, epoch, r.resume-1, func(c remotelog.Checkpoint, err error) {
		f.pool.mu.Lock()
		defer f.pool.mu.Unlock()
		r.checkpoint = c
		r.err = err
		f.post(event{kind: downloaded, of: of})
	})
}

// takeDownload goes on after a download has ended.
func (f *Fetcher) takeDownload(now time.Time, p *partition) {
	r := f.rebuilds[p]
	err := r.err
	if c := r.checkpoint; err == nil && (c.Next < r.resume || c.LastEpoch() == kafka.NoLeaderEpoch) {
		err = fmt.Errorf("it ends at offset %d in leader epoch %d", c.Next, c.LastEpoch())
	}
	if err != nil {
		f.rebuildFailed(now, p, fmt.Errorf("checkpoint of the remote segment with offset %d: %w", r.resume-1, err))
		return
	}
	f.ask(p, askSegmentsEpoch)
}

// takeSegmentsEpoch takes in the answer to askSegmentsEpoch. Another leader may have uploaded the
// segment, so it can end after resume, and after an unclean election with records that this leader
// lacks. Its end may be above a new leader's high watermark: only committed records are uploaded,
// and that high watermark may not rise before this replica is in the ISR.
func (f *Fetcher) takeSegmentsEpoch(p *partition, epoch kafka.LeaderEpoch, end kafka.Offset) error {
	r := f.rebuilds[p]
	c := r.checkpoint
	if epoch != c.LastEpoch() || end < c.Next {
		r.misfit = r.timestamp == kafka.TimestampEarliestLocal
		return fmt.Errorf("the remote segment with offset %d ends at offset %d in leader epoch %d, but the leader's epoch %d ends at offset %d; "+
			"waiting for the leader to upload a segment of its own log", r.resume-1, c.Next, c.LastEpoch(), epoch, end)
	}
	return f.install(p, c)
}

func (f *Fetcher) install(p *partition, c remotelog.Checkpoint) error {
	if err := p.Replica.Rebuild(c, f.rebuilds[p].logStart); err != nil {
		return err
	}
	f.endRebuild(p)
	return nil
}
