package fetcher

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
)

// errNoWholeBatch is the error of a leader that does not send its first batch whole.
var errNoWholeBatch = errors.New("the response has records but no whole batch")

// handleFetch applies a response. The error is that of the whole request.
func (f *Fetcher) handleFetch(now time.Time, r *kmsg.FetchResponse) error {
	if code := kafka.ErrorCode(r.ErrorCode); code != kafka.ErrNone {
		return f.sessionFailed(code)
	}
	f.session.advance(r.SessionID)
	// A partial batch is normal after another partition has used up the limits. On its own
	// it would come again at once, for ever.
	var partial *partition
	wholeBatch := false
	for i := range r.Topics {
		t := &r.Topics[i]
		for j := range t.Partitions {
			in := &t.Partitions[j]
			p := f.partitions[key{topic: t.TopicID, partition: in.Partition}]
			if p == nil || !p.inSession || p.answeredIn == f.round {
				continue // not requested, or in the response twice
			}
			p.answeredIn = f.round
			err := f.applyPartition(now, p, in)
			switch {
			case len(in.RecordBatches) == 0:
			case err != nil || p.servedIn == f.round || p.state == rebuilding:
				wholeBatch = true
			case partial == nil && p.state == fetching:
				partial = p
				continue
			}
			f.finishPartition(now, p, err)
		}
	}
	if partial != nil && wholeBatch {
		f.finishPartition(now, partial, nil)
	} else if partial != nil {
		f.finishPartition(now, partial, errNoWholeBatch)
	}
	return nil
}

// sessionFailed handles an error of the whole response. A session that the leader has lost
// is replaced without a backoff.
func (f *Fetcher) sessionFailed(code kafka.ErrorCode) error {
	s := &f.session
	incremental := s.epoch > 0
	s.restart()
	switch code {
	case kafka.ErrFetchSessionIDNotFound:
		s.id = 0
	case kafka.ErrInvalidFetchSessionEpoch, kafka.ErrFetchSessionTopicIDError:
	default:
		return code
	}
	if incremental {
		return nil
	}
	return code
}

// applyPartition changes the log as the response of one partition says.
func (f *Fetcher) applyPartition(now time.Time, p *partition, in *kmsg.FetchResponseTopicPartition) error {
	switch code := kafka.ErrorCode(in.ErrorCode); code {
	case kafka.ErrNone:
	case kafka.ErrOffsetOutOfRange:
		f.listLogStart(p)
		return nil
	case kafka.ErrOffsetMovedToTieredStorage:
		return f.offsetMoved(p)
	default:
		return code
	}
	if d := &in.DivergingEpoch; d.Epoch >= 0 {
		f.session.restart() // the high watermark may cover records that are about to be cut
		return truncateDiverging(p.Replica, p.sent, kafka.LeaderEpoch(d.Epoch), kafka.Offset(d.EndOffset), kafka.Offset(in.LogStartOffset))
	}
	if p.sent.Throttled && len(in.RecordBatches) > 0 {
		f.pool.o.Throttle.Record(now, int64(len(in.RecordBatches)))
	}
	// Below the high watermark, no producer waits for this replica.
	if len(in.RecordBatches) > 0 && kafka.Offset(in.HighWatermark) > p.sent.LogEnd && f.skipsUploaded(now, p) {
		f.beginRebuild(p, emptyReplica)
		return nil
	}
	end, err := p.Replica.Append(Fetched{
		Records: in.RecordBatches, HighWatermark: kafka.Offset(in.HighWatermark), LogStart: kafka.Offset(in.LogStartOffset),
	})
	if errors.Is(err, ErrNotFollowing) {
		f.session.restart() // the partition may stay in the session with its next leader epoch
	}
	if err != nil {
		return err
	}
	if end != p.sent.LogEnd {
		p.servedIn = f.round
		delete(f.rebuilds, p)
	}
	p.lag.Store(max(0, in.HighWatermark-int64(end)))
	return nil
}

// finishPartition decides what follows a response that was applied with the given result.
func (f *Fetcher) finishPartition(now time.Time, p *partition, err error) {
	switch {
	case err != nil:
		f.partitionFailed(now, p, err)
	case p.state == fetching:
		if p.backoff.reset() {
			f.log.Info("replicating a partition works again", "partition", p.Partition.TopicPartition().String())
		}
		p.failed.Store(false)
		f.markUnread(p)
	}
}

// truncateDiverging cuts the log where it can differ from the leader's (KIP-320). The
// leader has named its largest epoch that is not above the last fetched one, and where
// that epoch ends in its log. If this log does not have that epoch, the next fetch names an
// older one and the search goes on.
func truncateDiverging(replica Replica, at Position, epoch kafka.LeaderEpoch, leaderEnd, leaderStart kafka.Offset) error {
	to := leaderEnd
	if localEnd := replica.EndOffsetForEpoch(epoch); localEnd >= 0 {
		to = min(to, localEnd)
	}
	if epoch > at.LastEpoch || to < 0 || to >= at.LogEnd {
		return fmt.Errorf("the leader reports that epoch %d diverges at offset %d, which is impossible for a log that ends in epoch %d", epoch, leaderEnd, at.LastEpoch)
	}
	if to <= leaderStart && to < at.HighWatermark {
		// The logs may diverge anywhere before the leader's first record. Committed records there
		// are kept by a truncation, but would be deleted by adopting the leader's log start.
		to = min(to, at.LogStart)
	}
	return replica.TruncateTo(to)
}
