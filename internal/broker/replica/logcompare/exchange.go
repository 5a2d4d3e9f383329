package logcompare

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// Subject is a partition to compare.
type Subject struct {
	Partition kafka.TopicIDPartition
	// LeaderEpoch is the partition's current leader epoch. A replica responds only when it knows that epoch.
	// It has then stopped fetching from earlier leaders, so it gets no records from them after its report.
	LeaderEpoch kafka.LeaderEpoch
	Log         Log
	// AwaitServing says that the other replica is a leader that may still be recovering. The result is an
	// error until that leader serves, because until then it may hand over to a replica with another log.
	AwaitServing bool
}

// Result is the report on one subject, or the reason why there is none.
type Result struct {
	Report Report
	Err    error
}

// step is the request that a subject needs next. A subject goes through the steps in their order, and skips
// those that it does not need. Each request has the subjects that are at the earliest step.
type step int8

const (
	stepServing         step = iota // checks that the leader serves; only with Subject.AwaitServing
	stepLogEnd                      // lists the replica's log end offset
	stepCommonEnd                   // fetches the end of one epoch; repeated until the logs agree
	stepHighWatermark               // fetches the end of epoch 0, if no response has had the high watermark
	stepMissingBatch                // fetches the end of the epoch of Log.Missing
	stepLastCommonBatch             // fetches the batch before Report.CommonEnd
	stepDone
)

// subjectState is the state of one subject.
type subjectState struct {
	Subject
	Result
	step      step
	epoch     kafka.LeaderEpoch // of the next request for the end of an epoch
	batch     record.Identity   // the last common batch as this log has it
	batchSize int
}

// Exchange compares several partitions with one replica. The caller sends each request that Next returns,
// and passes the response to HandleResponse, which calls Log.BatchAt and so may block.
type Exchange struct {
	subjects  []subjectState
	inRequest []*subjectState // those of the last request of Next
}

// NewExchange begins an exchange.
func NewExchange(replica kafka.BrokerID, subjects []Subject) *Exchange {
	x := &Exchange{subjects: make([]subjectState, len(subjects))}
	for i, s := range subjects {
		x.subjects[i].Subject = s
		if !s.AwaitServing {
			x.subjects[i].step = stepLogEnd
		}
		x.subjects[i].Report = Report{Replica: replica, HighWatermark: kafka.NoOffset}
	}
	return x
}

// Next returns the next request, or nil when the results are complete.
func (x *Exchange) Next() kmsg.Request {
	earliest := stepDone
	for i := range x.subjects {
		earliest = min(earliest, x.subjects[i].step)
	}
	x.inRequest = x.inRequest[:0]
	for i := range x.subjects {
		if x.subjects[i].step == earliest {
			x.inRequest = append(x.inRequest, &x.subjects[i])
		}
	}
	switch earliest {
	case stepDone:
		return nil
	case stepServing:
		return checkServing(x.inRequest)
	case stepLogEnd:
		return listEnds(x.inRequest)
	case stepLastCommonBatch:
		return fetchBatches(x.inRequest)
	}
	return fetchEpochEnds(x.inRequest)
}

// HandleResponse processes the response to the last request of Next.
func (x *Exchange) HandleResponse(response kmsg.Response) {
	switch response := response.(type) {
	case *kmsg.OffsetForLeaderEpochResponse:
		codes := leaderErrors(response)
		for _, s := range x.inRequest {
			s.handleServing(codes)
		}
	case *kmsg.ListOffsetsResponse:
		listed := listedPartitions(response)
		for _, s := range x.inRequest {
			s.handleLogEnd(listed[s.Partition.TopicPartition()])
		}
	case *kmsg.FetchResponse:
		fetched := fetchedPartitions(response)
		partitionOf := func(s *subjectState) *kmsg.FetchResponseTopicPartition {
			return fetched[kafka.TopicIDPartition{ID: s.Partition.ID, Partition: s.Partition.Partition}]
		}
		// A broker sends the first batch of a response whatever its size, but leaves out or cuts off later ones
		// that exceed a limit. So if any batch has arrived, the absent ones may just not have fitted, and are
		// requested again. If none has arrived, another request would not help.
		anyBatchArrived := slices.ContainsFunc(x.inRequest, func(s *subjectState) bool { return hasWholeBatch(partitionOf(s)) })
		for _, s := range x.inRequest {
			if s.step == stepLastCommonBatch {
				s.handleBatch(partitionOf(s), anyBatchArrived)
			} else {
				s.handleEpochEnd(partitionOf(s))
			}
		}
	}
}

// Results returns one result for each subject, in their order.
func (x *Exchange) Results() []Result {
	results := make([]Result, len(x.subjects))
	for i := range x.subjects {
		results[i] = x.subjects[i].Result
	}
	return results
}

func (s *subjectState) fail(err error) {
	s.Result = Result{Err: err}
	s.step = stepDone
}

func (s *subjectState) handleServing(codes map[kafka.TopicPartition]kafka.ErrorCode) {
	switch code, found := codes[s.Partition.TopicPartition()]; {
	case !found:
		s.fail(errIncompleteResponse)
	case code != kafka.ErrNone:
		s.fail(code)
	default:
		s.step = stepLogEnd
	}
}

func (s *subjectState) handleLogEnd(p *kmsg.ListOffsetsResponseTopicPartition) {
	end, err := endOf(p)
	if err != nil {
		s.fail(err)
		return
	}
	s.Report.End = end
	s.Report.CommonEnd = min(end, s.Log.End)
	s.step = stepCommonEnd
	s.epoch = max(0, s.Log.LastEpoch)
}

func (s *subjectState) handleEpochEnd(p *kmsg.FetchResponseTopicPartition) {
	epoch, end, err := epochEndOf(p)
	if err != nil {
		s.fail(err)
		return
	}
	r := &s.Report
	if epoch != kafka.NoLeaderEpoch {
		r.HighWatermark = kafka.Offset(p.HighWatermark)
		r.Start = kafka.Offset(max(0, p.LogStartOffset))
	}
	if s.step == stepCommonEnd {
		requestAgain := s.lowerCommonEnd(epoch, end)
		if requestAgain {
			return // the subject stays at this step, with an earlier epoch
		}
	}
	// A replica that has only earlier epochs than the missing batch's responds without the end of an epoch,
	// which LostIn needs, so Lost stays empty. That is unusual: the replica is a serving leader, and its log
	// has the current epoch even before it appends a record.
	if s.step == stepMissingBatch && epoch != kafka.NoLeaderEpoch {
		r.Lost = s.Log.Missing.LostIn(r.Start, epoch, end)
	}
	s.advance()
}

// lowerCommonEnd applies the response to a request for the end of s.epoch, as epochEndOf returns it. It reports
// whether another request is needed, and then sets s.epoch to the earlier epoch to request.
//
// Suppose that this log has one record each of the epochs 0, 1 and 3, and the other of 0, 2 and 4. For epoch 3,
// the replica responds that its epoch 2 ends at offset 2, so the logs agree up to there at most. But the record
// before that offset is of epoch 1 here, not 2. A second request, for epoch 1, finds the common end at offset 1.
func (s *subjectState) lowerCommonEnd(epoch kafka.LeaderEpoch, end kafka.Offset) (requestAgain bool) {
	l := &s.Log
	r := &s.Report
	switch {
	case l.LastEpoch == kafka.NoLeaderEpoch:
		return false // this log has no records that could diverge
	case epoch == kafka.NoLeaderEpoch:
		// The replica has only earlier epochs, so none of this log's records of s.epoch is common.
		r.CommonEnd = max(0, min(r.CommonEnd, l.EpochEnd(s.epoch-1)))
	default:
		// The first request is for this log's last epoch. If the replica's log goes on after the end that it
		// returns for that epoch, the further records are of later epochs.
		r.HasLaterEpoch = r.HasLaterEpoch || (s.epoch == l.LastEpoch && end < r.End)
		// The logs agree at most until the returned epoch ends in either of them.
		r.CommonEnd = min(r.CommonEnd, end, l.EpochEnd(min(epoch, s.epoch)))
	}
	ownEpoch := l.EpochAt(r.CommonEnd - 1)
	noCommonRecord := r.CommonEnd <= max(l.Start, r.Start) || ownEpoch == kafka.NoLeaderEpoch
	epochsAgree := ownEpoch == epoch
	if noCommonRecord || epochsAgree {
		return false
	}
	// This check only guarantees that the search ends. A faulty replica that responds with a later epoch than
	// the requested one would otherwise get the same request for ever.
	if ownEpoch >= s.epoch {
		return false
	}
	s.epoch = ownEpoch
	return true
}

// advance goes to the next step that the subject needs.
func (s *subjectState) advance() {
	l := &s.Log
	r := &s.Report
	// A replica that has only earlier epochs than the requested one responds with an error, and so without
	// its high watermark. It cannot have only earlier epochs than 0, unless it has none at all.
	needsHighWatermark := r.HighWatermark == kafka.NoOffset && r.End > 0
	triedEpochZero := s.epoch <= 0
	switch {
	case s.step < stepHighWatermark && needsHighWatermark && !triedEpochZero:
		s.step = stepHighWatermark
		s.epoch = 0
		return
	case s.step < stepMissingBatch && l.Missing.End > 0:
		s.step = stepMissingBatch
		s.epoch = l.Missing.Epoch
		return
	}
	// This log's copy of the last common batch is read first. If either log has no record before the common
	// end, or the read fails, there is nothing to compare, and the replica's copy is not requested.
	if r.CommonEnd > max(l.Start, r.Start) {
		s.batch, s.batchSize = l.BatchAt(r.CommonEnd - 1)
	}
	s.step = stepLastCommonBatch
	if s.batch.IsZero() {
		s.step = stepDone
	}
}

// handleBatch compares the last common batches of the two logs. If the replica cannot return its batch, the
// report is complete nevertheless, with BatchUnknown. Without a report, one damaged batch would keep the
// partition offline even where the epochs and high watermarks decide. Where they do not, BatchUnknown still
// leads to a conflict (see Log.Decide).
func (s *subjectState) handleBatch(p *kmsg.FetchResponseTopicPartition, anyBatchArrived bool) {
	succeeded := p != nil && p.ErrorCode == 0
	if anyBatchArrived && succeeded && !hasWholeBatch(p) {
		return // the batch may not have fitted, so the subject stays at this step
	}
	s.step = stepDone
	other := firstBatch(p)
	if !other.Has(s.Report.CommonEnd - 1) {
		return // the replica's batch is unreadable, or compaction has removed it
	}
	// A batch's CRC covers neither its base offset nor its leader epoch. If two batches have the same CRC and
	// differ only in those fields, one header is damaged. The records are the same, so the history is too.
	sameCRC := other.CRC != 0 && other.CRC == s.batch.CRC
	if other.Same(s.batch) || sameCRC {
		s.Report.LastCommonBatch = BatchEqual
	} else {
		s.Report.LastCommonBatch = BatchDifferent
	}
}

func hasWholeBatch(p *kmsg.FetchResponseTopicPartition) bool {
	if p == nil || p.ErrorCode != 0 {
		return false
	}
	h, err := record.ParseHeader(p.RecordBatches)
	return err == nil && h.Size <= len(p.RecordBatches)
}

// firstBatch returns the identity of a partition's first batch, if that is whole and intact.
func firstBatch(p *kmsg.FetchResponseTopicPartition) record.Identity {
	if !hasWholeBatch(p) {
		return record.Identity{}
	}
	h, err := record.ParseHeader(p.RecordBatches)
	if err != nil || record.Verify(p.RecordBatches[:h.Size]) != nil {
		return record.Identity{}
	}
	return h.Identity()
}
