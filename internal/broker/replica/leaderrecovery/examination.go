package leaderrecovery

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
)

// Record is a record of the leader's log.
type Record struct {
	Offset    kafka.Offset
	Epoch     kafka.LeaderEpoch
	Timestamp kafka.TimestampMs
	// BatchTimestamp is the largest one of its batch. Some releases of Apache Kafka report that
	// with the batch's last offset.
	BatchTimestamp kafka.TimestampMs
}

// The steps of an Examination, each with one request.
const (
	stepHighWatermark = iota // for replicas that had only older epochs to report
	stepCommittedEpoch
	stepEarlySample
	stepLatestSample
	stepEarlyTieredSample // these have their own requests, which may wait for remote storage
	stepLatestTieredSample
	steps
)

// Examination adds the Evidence to the results of a query. The caller sends each request that Next
// returns, and passes the response to Take. Both call Log.RecordFrom.
type Examination struct {
	query   Query
	results []Result
	step    int
	asked   []int   // indexes of the subjects in the request of this step
	values  []int64 // the epoch or timestamp of each
}

// Examine begins an examination, which updates results in place.
func (q Query) Examine(results []Result) *Examination {
	return &Examination{query: q, results: results}
}

// Next returns the next request, or nil when the results are complete.
func (e *Examination) Next() kmsg.Request {
	for ; e.step < steps; e.step++ {
		e.asked = nil
		e.values = nil
		var part Query
		for i, s := range e.query.Subjects {
			if e.results[i].Err != nil || s.Leader.Epoch == kafka.NoLeaderEpoch {
				continue
			}
			if value, ok := s.Leader.probe(e.step, e.results[i].Report); ok {
				e.asked = append(e.asked, i)
				e.values = append(e.values, value)
				part.Subjects = append(part.Subjects, s)
			}
		}
		switch {
		case len(e.asked) == 0:
		case e.step < stepEarlySample:
			return part.fetch(func(i int) kafka.LeaderEpoch { return kafka.LeaderEpoch(e.values[i]) })
		default:
			return part.listOffsets(func(i int) kafka.TimestampMs { return e.values[i] })
		}
	}
	return nil
}

// probe returns the epoch or timestamp that a step asks about. ok is false if it has nothing to ask.
func (l Log) probe(step int, r Report) (value int64, ok bool) {
	switch step {
	case stepHighWatermark:
		return 0, r.HighWatermark == kafka.NoOffset && r.End > 0
	case stepCommittedEpoch:
		epoch := l.EpochAt(min(r.HighWatermark, l.End) - 1)
		return int64(epoch), r.HighWatermark > max(r.Start, l.Start) && epoch != kafka.NoLeaderEpoch
	}
	if l.Tiered != (step >= stepEarlyTieredSample) {
		return 0, false
	}
	if min(r.End, l.End) <= max(r.Start, l.firstLocal()) {
		return 0, false // the logs do not overlap
	}
	if step == stepLatestSample || step == stepLatestTieredSample {
		return kafka.TimestampMax, true
	}
	if r.Start < l.firstLocal() {
		first, _ := l.RecordFrom(l.firstLocal())
		return max(0, first.Timestamp+1), true
	}
	return 0, true
}

func (l Log) firstLocal() kafka.Offset { return max(l.Start, l.LocalStart) }

// Skip goes on without a response to the last request of Next, and reports whether that is allowed.
// It is for the samples of tiered logs: a store that hangs must not keep a partition offline.
func (e *Examination) Skip() bool {
	if e.step < stepEarlyTieredSample {
		return false
	}
	e.step++
	return true
}

// Take takes in the response to the last request of Next.
func (e *Examination) Take(response kmsg.Response) {
	switch response := response.(type) {
	case *kmsg.FetchResponse:
		partitions := fetchedPartitions(response)
		for n, i := range e.asked {
			s := e.query.Subjects[i]
			result := &e.results[i]
			var probed Report
			result.Err = probed.takeEpoch(partitions[s.byID()])
			switch {
			case result.Err != nil:
			case e.step == stepHighWatermark:
				result.Report.HighWatermark = probed.HighWatermark
				result.Report.Start = probed.Start
			default:
				s.Leader.checkCommitted(&result.Report, kafka.LeaderEpoch(e.values[n]), probed)
			}
		}
	case *kmsg.ListOffsetsResponse:
		// A replica that cannot read a sample has still reported its log. Waiting for it would let
		// one damaged batch keep the partition offline.
		partitions := listedPartitions(response)
		for _, i := range e.asked {
			s := e.query.Subjects[i]
			if p := partitions[s.Partition.TopicPartition()]; p != nil && p.ErrorCode == 0 && p.LeaderEpoch >= 0 {
				sample := Record{Offset: kafka.Offset(p.Offset), Epoch: kafka.LeaderEpoch(p.LeaderEpoch), Timestamp: p.Timestamp}
				s.Leader.checkSample(&e.results[i].Report, sample)
			}
		}
	}
	e.step++
}

// checkCommitted finds out whether the leader has the replica's last committed record. epoch is the
// leader's at that offset, and probed says where the replica has its end.
func (l Log) checkCommitted(r *Report, epoch kafka.LeaderEpoch, probed Report) {
	if probed.Epoch == kafka.NoLeaderEpoch {
		r.noteUncovered(l.EpochEnd(epoch - 1))
	} else if common := l.common(probed); common < r.HighWatermark {
		r.noteUncovered(common)
	}
}

// checkSample compares a record of the replica with the leader's at that offset. Compaction may have
// removed that one, which proves nothing.
func (l Log) checkSample(r *Report, sample Record) {
	if sample.Offset < l.firstLocal() || sample.Offset >= l.End {
		return
	}
	own, ok := l.RecordFrom(sample.Offset)
	if !ok || own.Offset != sample.Offset || own.Epoch == kafka.NoLeaderEpoch {
		return
	}
	sameEpoch := own.Epoch == sample.Epoch
	switch {
	case sameEpoch && (sample.Timestamp == own.Timestamp || sample.Timestamp == own.BatchTimestamp):
		r.Shared = true
	case sameEpoch || (own.Epoch < sample.Epoch && l.hasEpoch(sample.Epoch)):
		// An epoch has one leader, which writes each offset once and begins at one offset.
		r.Foreign = true
		r.ForeignAt = sample.Offset
	case sample.Offset < r.HighWatermark:
		r.noteUncovered(sample.Offset)
	}
}

// hasEpoch reports whether the log has records of an epoch above 0.
func (l Log) hasEpoch(epoch kafka.LeaderEpoch) bool {
	return epoch <= l.Epoch && l.EpochEnd(epoch) > l.EpochEnd(epoch-1)
}
