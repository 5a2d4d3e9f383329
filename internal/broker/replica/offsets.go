package replica

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/broker/replica/fetchserver"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/storage/commitlog"
)

// LookUpOffset answers what a ListOffsets request asks of one partition. Whether
// the request's version knows the timestamp is for its caller to check. Clients
// see the log to the high watermark or the last stable offset; other askers (a
// replica id other than -1) to its end. Only the debugging id (-2) is served by
// followers too. A search by time that needs remote storage gives OFFSET_NOT_AVAILABLE
// and a search, whose result replaces out.
func (m *Manager) LookUpOffset(topic string, replica kafka.BrokerID, isolation kafka.IsolationLevel, q *kmsg.ListOffsetsRequestTopicPartition) (out kmsg.ListOffsetsResponseTopicPartition, search *OffsetSearch) {
	part, code := m.hosted(topic, q.Partition)
	return lookUpOffset(part, code, replica, isolation, q)
}

// lookUpOffset is LookUpOffset for a result of Manager.hosted.
func lookUpOffset(part *Partition, code kafka.ErrorCode, replica kafka.BrokerID, isolation kafka.IsolationLevel, q *kmsg.ListOffsetsRequestTopicPartition) (out kmsg.ListOffsetsResponseTopicPartition, search *OffsetSearch) {
	out = kmsg.NewListOffsetsResponseTopicPartition()
	out.Partition, out.Timestamp, out.Offset, out.LeaderEpoch = q.Partition, kafka.NoTimestamp, int64(kafka.NoOffset), int32(kafka.NoLeaderEpoch)
	if code == kafka.ErrNone {
		query := offsetQuery{
			view:  view{whole: replica != kafka.NoBroker, anyReplica: replica == debugReplica, isolation: isolation},
			epoch: kafka.LeaderEpoch(q.CurrentLeaderEpoch), timestamp: q.Timestamp,
		}
		var remote bool
		code, remote = part.listOffset(query, nil, &out)
		if remote {
			search = &OffsetSearch{partition: part, query: query, out: out}
		}
	}
	out.ErrorCode = int16(code)
	return out, search
}

// offsetQuery is what a ListOffsets request asks of a partition.
type offsetQuery struct {
	view
	epoch     kafka.LeaderEpoch
	timestamp kafka.TimestampMs
}

// view is how much of a log someone may see.
type view struct {
	whole      bool // to its end
	anyReplica bool // on a follower too
	isolation  kafka.IsolationLevel
}

func (v view) end(snap *commitlog.Snapshot) kafka.Offset {
	switch {
	case v.whole:
		return snap.LogEnd()
	case v.isolation == kafka.ReadCommitted:
		return snap.LastStableOffset()
	}
	return snap.HighWatermark()
}

// listOffset fills in out. remote says that the result needs remote storage, and that search, which
// may be nil, does not have it yet.
func (p *Partition) listOffset(q offsetQuery, search *OffsetSearch, out *kmsg.ListOffsetsResponseTopicPartition) (code kafka.ErrorCode, remote bool) {
	r := p.role.Load()
	code = r.forClient(q.epoch)
	if q.anyReplica {
		code = r.forAnyReplica(q.epoch)
	}
	if code != kafka.ErrNone {
		return code, false
	}
	if !q.whole && r.withholdsOffsets(p.id.Topic) {
		// A program that loads a topic up to its end would take a part of it for the whole.
		return kafka.ErrOffsetNotAvailable, false
	}
	for range staleLimit {
		snap := r.log.Snapshot()
		at, code, err := p.lookup(r, snap, q, search)
		switch {
		case errors.Is(err, remotelog.ErrPending):
			return kafka.ErrOffsetNotAvailable, true
		case errors.Is(err, commitlog.ErrStale):
			if now := p.role.Load(); now.code == r.code && now.leaderEpoch == r.leaderEpoch {
				r = now // its log may have moved to another directory
			}
			continue
		case err != nil:
			return p.readFailed(r, err), false
		case code == kafka.ErrNone:
			out.Timestamp, out.Offset, out.LeaderEpoch = at.Timestamp, int64(at.Offset), int32(at.LeaderEpoch)
		}
		return code, false
	}
	return p.role.Load().gone(), false
}

// lookup finds the offset for a timestamp, or for one of the special ones. What
// is not found has offset -1.
func (p *Partition) lookup(r *role, snap *commitlog.Snapshot, q offsetQuery, search *OffsetSearch) (at commitlog.TimestampOffset, code kafka.ErrorCode, err error) {
	v := q.view
	timestamp := q.timestamp
	none := commitlog.TimestampOffset{Timestamp: kafka.NoTimestamp, Offset: kafka.NoOffset, LeaderEpoch: kafka.NoLeaderEpoch}
	end := v.end(snap)
	// Until the high watermark has reached this leader's epoch, its end says less
	// than what was committed before (KIP-207).
	unsure := !v.whole && snap.HighWatermark() < r.epochStart
	var found bool
	switch timestamp {
	case kafka.TimestampLatest:
		if unsure {
			return none, kafka.ErrOffsetNotAvailable, nil
		}
		return commitlog.TimestampOffset{Timestamp: kafka.NoTimestamp, Offset: end, LeaderEpoch: r.leaderEpoch}, kafka.ErrNone, nil
	case kafka.TimestampEarliest:
		return offsetWithEpoch(snap, snap.LogStart()), kafka.ErrNone, nil
	case kafka.TimestampEarliestLocal:
		return offsetWithEpoch(snap, snap.LocalStart()), kafka.ErrNone, nil
	case kafka.TimestampLatestTiered, kafka.TimestampEarliestPendingUpload:
		at, code = p.uploadBoundary(snap, timestamp)
		return at, code, nil
	}
	// A recovering leader compares local logs with the debugging id, and must not wait for the store.
	if snap.LogStart() < snap.LocalStart() && !v.anyReplica {
		at, found, err = search.find(snap)
	} else {
		at, found, err = searchLocal(snap, timestamp)
	}
	switch {
	case errors.Is(err, errRemoteUnreadable):
		return none, kafka.ErrKafkaStorageError, nil
	case err != nil || !found:
		return none, kafka.ErrNone, err
	case at.Offset < end:
		return at, kafka.ErrNone, nil
	case unsure:
		return none, kafka.ErrOffsetNotAvailable, nil
	}
	return none, kafka.ErrNone, nil
}

// searchLocal searches the local segments for a timestamp, or for the largest one.
func searchLocal(snap *commitlog.Snapshot, timestamp kafka.TimestampMs) (at commitlog.TimestampOffset, found bool, err error) {
	if timestamp == kafka.TimestampMax {
		return snap.MaxTimestamp()
	}
	return snap.OffsetByTimestamp(timestamp)
}

func offsetWithEpoch(snap *commitlog.Snapshot, o kafka.Offset) commitlog.TimestampOffset {
	return commitlog.TimestampOffset{Timestamp: kafka.NoTimestamp, Offset: o, LeaderEpoch: snap.EpochOf(o)}
}

// endOfEpoch is FinalReads.OffsetForLeaderEpoch for a result of Manager.hosted.
func endOfEpoch(part *Partition, code kafka.ErrorCode, replica kafka.BrokerID, q *kmsg.OffsetForLeaderEpochRequestTopicPartition) kmsg.OffsetForLeaderEpochResponseTopicPartition {
	out := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
	out.Partition, out.LeaderEpoch, out.EndOffset = q.Partition, int32(kafka.NoLeaderEpoch), int64(kafka.NoOffset)
	if code == kafka.ErrNone {
		code = part.endOfEpoch(replica, q, &out)
	}
	out.ErrorCode = int16(code)
	return out
}

// endOfEpoch fills in out, unless it returns an error.
func (p *Partition) endOfEpoch(replica kafka.BrokerID, q *kmsg.OffsetForLeaderEpochRequestTopicPartition, out *kmsg.OffsetForLeaderEpochResponseTopicPartition) kafka.ErrorCode {
	r := p.role.Load()
	if code := r.forClient(kafka.LeaderEpoch(q.CurrentLeaderEpoch)); code != kafka.ErrNone {
		return code
	}
	var importEnd kafka.Offset
	if replica == kafka.NoBroker {
		if r.closedToReaders() {
			// The log is still being loaded, and a consumer would move its position back to that end.
			return kafka.ErrNotLeaderOrFollower
		}
		importEnd = r.settings.importEnd(p.id.Partition).Records
	}
	epoch, end := r.log.Snapshot().EndOffsetForReader(kafka.LeaderEpoch(q.LeaderEpoch), importEnd)
	out.LeaderEpoch = int32(epoch)
	out.EndOffset = int64(end)
	return kafka.ErrNone
}

func (p *Partition) producers() ([]kmsg.DescribeProducersResponseTopicPartitionActiveProducer, kafka.ErrorCode) {
	p.mu.Lock()
	r := p.role.Load()
	if r.phase != online {
		p.mu.Unlock()
		return nil, r.gone()
	}
	states := r.log.Producers(nil)
	p.mu.Unlock()
	out := make([]kmsg.DescribeProducersResponseTopicPartitionActiveProducer, 0, len(states))
	for _, s := range states {
		out = append(out, kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
			ProducerID: int64(s.ID), ProducerEpoch: int32(s.Epoch), LastSequence: s.LastSequence, LastTimestamp: s.LastTimestamp,
			CoordinatorEpoch: s.CoordinatorEpoch, CurrentTxnStartOffset: int64(s.TxnStart),
		})
	}
	return out, kafka.ErrNone
}

// debugReplica is the replica id of tools that read from any replica.
const debugReplica = fetchserver.DebugReplica
