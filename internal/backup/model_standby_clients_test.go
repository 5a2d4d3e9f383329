package backup

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
)

// visitorGroup reads the standby, and is not in the backup.
const visitorGroup = "visitor"

// readStandby does what clients do on a standby that has applied a point. The comparison with a restore later shows
// that they have changed no promotion. hasFailures is set if a partition waits to be loaded again.
func (m *standbyModel) readStandby(point state.Point, hasFailures bool) {
	ctx := m.t.Context()
	ranges := map[client.TopicPartition]inspect.Range{}
	for name, t := range m.followed {
		saved, isCurrent := point.Topics[t.source]
		hasRole := saved.Role != ""
		mustBeReadable := isCurrent && !hasRole && saved.Kind == state.Copied && !hasFailures && len(point.Lacks) == 0 && len(m.promoted) == 0 && !m.crashed
		if (t.readable && hasRole) || (!t.readable && mustBeReadable) {
			m.t.Fatalf("point %d: it is %v that topic %s is readable", point.Number, t.readable, name)
		}
		if t.readable && isCurrent && !hasFailures {
			maps.Copy(ranges, must(m.target.Ranges(ctx, t.Topic)))
		}
	}
	read := map[client.TopicPartition]map[kafka.Offset]string{}
	positions := client.Offsets{}
	for p, r := range ranges {
		read[p] = map[kafka.Offset]string{}
		positions[p] = client.At(r.End)
	}
	check(m.t, m.target.Read(ctx, ranges, func(r *client.Record) error {
		read[client.TopicPartition{Topic: r.Topic, Partition: r.Partition}][kafka.Offset(r.Offset)] = string(r.Value)
		return nil
	}))
	for p, values := range read {
		m.checkRead(point, m.lives[lifeOf(state.PartitionID{Topic: m.followed[p.Topic].source})].logs[p.Partition], values)
	}
	if len(positions) > 0 {
		check(m.t, m.target.Admin.AlterConsumerGroupOffsets(ctx, visitorGroup, positions))
		m.reads++
	}
	if len(m.promoted) == 0 {
		m.checkGroupsAreClosed(point)
	}
}

// checkRead compares what a reader has got with the point's records below its first unfinished transaction. A compacted
// partition can also have committed records that the point has replaced.
func (m *standbyModel) checkRead(point state.Point, l *modelLog, values map[kafka.Offset]string) {
	limit := firstUnfinished(point.Partitions[l.id()])
	unexpected := maps.Clone(values)
	for _, f := range l.facts {
		value, wasRead := values[f.offset]
		matches := wasRead && value == string(f.value)
		isDue := m.seen[point.Number][f] && f.offset < limit
		if isDue && !matches && !l.topic.compacted() {
			m.t.Fatalf("point %d: a reader of the standby does not get %s", point.Number, f)
		}
		if matches && (isDue || (l.topic.compacted() && f.isCommitted())) {
			delete(unexpected, f.offset)
		}
	}
	if len(unexpected) > 0 {
		m.t.Fatalf("point %d: a reader of the standby gets records of %s that are not due: %v", point.Number, l, unexpected)
	}
}

// checkGroupsAreClosed tries to set back each committed offset of a point.
func (m *standbyModel) checkGroupsAreClosed(point state.Point) {
	for key := range point.Positions {
		t, isFollowed := m.followed[point.Topics[key.Topic].Name]
		if key.Share || !isFollowed || t.source != key.Topic {
			continue
		}
		request := kmsg.NewPtrOffsetCommitRequest()
		request.Group = key.Group
		request.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: t.Name, TopicID: t.ID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: key.Partition}}}}
		// A request to the cluster would be repeated for as long as the group is closed.
		response := must(request.RequestWith(m.t.Context(), m.target.Conn.Engine.SeedBrokers()[0]))
		if response.Topics[0].Partitions[0].ErrorCode == 0 {
			m.t.Fatalf("point %d: group %s can commit before its promotion", point.Number, key.Group)
		}
	}
}

// noteOpened keeps what a promotion has opened, and where the source's logs ended at that time.
func (m *standbyModel) noteOpened(point state.Point, name string) {
	id, saved, _ := point.TopicNamed(name)
	var logs []openedLog
	for _, l := range m.lives[lifeOf(state.PartitionID{Topic: id})].logs[:saved.Partitions] {
		opened := openedLog{modelLog: l, records: m.seen[point.Number], hasMargin: saved.Role == "" && saved.Kind == state.Copied, written: slices.Clone(l.facts)}
		logs = append(logs, opened)
	}
	m.opened[name] = logs
}

// openedLog is the source's log of a promoted partition.
type openedLog struct {
	*modelLog
	// written are the records that the source had accepted before the promotion, and records those of its point.
	written   []*fact
	records   contents
	hasMargin bool
}

// checkNewClients checks the promoted topics with clients that have read from the source, before and after they get
// new records, and with new producers. It changes the topics, so it comes last.
func (m *standbyModel) checkNewClients() {
	m.checkProducerID()
	producer := openProducer(m.t, m.target, nil)
	for _, name := range sorting.Keys(m.opened) {
		content := m.promoted[name]
		if content == nil {
			continue
		}
		for _, l := range m.opened[name] {
			end := kafka.Offset(content.Ranges[l.number].End)
			m.checkStoredPositions(l, end)
			if !l.hasMargin {
				continue
			}
			added := must(producer.SendSync(m.t.Context(), client.ProducerRecord{Topic: name, Partition: &l.number, Key: []byte("new"), Value: []byte("new")}))
			if i := slices.IndexFunc(l.written, func(f *fact) bool { return int64(f.offset) >= added.Offset }); i >= 0 {
				m.t.Fatalf("a new record has offset %d, and the source has issued %s", added.Offset, l.written[i])
			}
			m.checkStoredPositions(l, end)
		}
	}
}

// checkStoredPositions validates the position after each committed record of the source, as a consumer does that has stored
// it with the record's leader epoch. It goes on if the record is promoted, and sees a truncation if the record is past the end.
func (m *standbyModel) checkStoredPositions(l openedLog, end kafka.Offset) {
	epochEnds := map[kafka.LeaderEpoch]kafka.Offset{}
	for _, f := range l.written {
		if _, known := epochEnds[f.epoch]; !known {
			epochEnds[f.epoch] = m.endOfEpoch(l.modelLog, f.epoch)
		}
		goesOn := f.offset+1 <= epochEnds[f.epoch]
		switch {
		case l.records[f] && !goesOn:
			m.t.Fatalf("a reader after %s is sent back to offset %d, although that record is promoted", f, epochEnds[f.epoch])
		case f.offset >= end && goesOn:
			m.t.Fatalf("a reader after %s sees no truncation, although the promoted log ends at %d", f, end)
		}
	}
}

func (m *standbyModel) endOfEpoch(l *modelLog, epoch kafka.LeaderEpoch) kafka.Offset {
	asked := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	asked.Partition = l.number
	asked.LeaderEpoch = int32(epoch)
	request := kmsg.NewPtrOffsetForLeaderEpochRequest()
	request.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: l.topic.name, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{asked}}}
	request.ReplicaID = -1
	result := must(m.target.Conn.Any(m.t.Context(), request)).(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(result.ErrorCode); err != nil || result.EndOffset < 0 {
		m.t.Fatalf("epoch %d of %s ends at %d: %v", epoch, l, result.EndOffset, err)
	}
	return kafka.Offset(result.EndOffset)
}

// checkProducerID requires an id above all that the source's logs have.
func (m *standbyModel) checkProducerID() {
	var id kafka.ProducerID
	testwait.NoError(m.t, "a producer id", func() error {
		response := must(m.target.Conn.Any(m.t.Context(), kmsg.NewPtrInitProducerIDRequest())).(*kmsg.InitProducerIDResponse)
		id = kafka.ProducerID(response.ProducerID)
		return kerr.ErrorForCode(response.ErrorCode)
	})
	for _, t := range m.lives {
		for _, l := range t.logs {
			if i := slices.IndexFunc(l.facts, func(f *fact) bool { return f.txn != nil && f.txn.producer >= id }); i >= 0 {
				m.t.Fatalf("a new producer has the id %d, and %s is of producer %d", id, l.facts[i], l.facts[i].txn.producer)
			}
		}
	}
}
