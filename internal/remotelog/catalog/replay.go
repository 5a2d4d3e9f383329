package catalog

import (
	"cmp"
	"fmt"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/remoterec"
)

// Replay applies the value of the next record and returns the partition that it names. It ignores
// a repeated record, a step backward and an update of an unknown segment, as Apache Kafka does.
//
// An error wraps ErrDoubted and lasts (invariant 2). It concerns the returned partition, or all
// partitions if that is zero. The caller reports it and continues with the next record.
func (c *Catalog) Replay(value []byte) (kafka.TopicIDPartition, error) {
	m, err := remoterec.Decode(value)
	var p *partition
	switch m := m.(type) {
	case nil:
	case *remoterec.RemoteLogSegmentMetadataRecord:
		p = c.named(m.RemoteLogSegmentID.TopicIDPartition)
		err = c.add(p, m)
	case *remoterec.RemoteLogSegmentMetadataUpdateRecord:
		p = c.named(m.RemoteLogSegmentID.TopicIDPartition)
		err = c.update(p, m)
	case *remoterec.RemotePartitionDeleteMetadataRecord:
		p = c.named(m.TopicIDPartition)
		err = p.advanceDeletion(PartitionState(m.RemotePartitionDeleteState))
	default:
		err = fmt.Errorf("a %s does not belong in the topic", m.Type())
	}
	if err == nil {
		return p.id, nil
	}
	err = fmt.Errorf("%w: %w", ErrDoubted, err)
	if p == nil {
		c.doubt = cmp.Or(c.doubt, err)
		return kafka.TopicIDPartition{}, err
	}
	p.doubt = cmp.Or(p.doubt, err)
	return p.id, err
}

// named returns the partition that a record names, and creates it if necessary.
func (c *Catalog) named(field remoterec.TopicIDPartition) *partition {
	id := kafka.TopicIDPartition{ID: field.ID, Topic: field.Name, Partition: field.Partition}
	p := c.partitions[keyOf(id)]
	if p == nil {
		p = newPartition(id)
		c.partitions[keyOf(id)] = p
	}
	return p
}

func (c *Catalog) add(p *partition, m *remoterec.RemoteLogSegmentMetadataRecord) error {
	if err := checkSegment(m); err != nil {
		return fmt.Errorf("segment %s: %w", m.RemoteLogSegmentID.ID, err)
	}
	id := m.RemoteLogSegmentID.ID
	if p.byID[id] != nil || c.abandoned.has(id) {
		return nil
	}
	if p.byID == nil {
		p.byID = map[kafka.UUID]*entry{}
		p.pending = map[kafka.UUID]*entry{}
	}
	e := newEntry(m)
	p.byID[id] = e
	p.pending[id] = e
	p.newestEpoch = max(p.newestEpoch, e.lastEpoch)
	return nil
}

func newEntry(m *remoterec.RemoteLogSegmentMetadataRecord) *entry {
	recorded := m.SegmentLeaderEpochs
	e := &entry{
		id:            m.RemoteLogSegmentID.ID,
		start:         m.StartOffset,
		end:           m.EndOffset + 1,
		maxTimestamp:  m.MaxTimestampMs,
		eventTime:     m.EventTimestampMs,
		lastEpoch:     recorded[len(recorded)-1].LeaderEpoch,
		broker:        m.BrokerID,
		size:          m.SegmentSizeInBytes,
		state:         remotelog.CopyStarted,
		txnIndexEmpty: m.TxnIndexEmpty,
	}
	e.setCustom(m.CustomMetadata)
	if len(recorded) > 1 || recorded[0].Offset != e.start {
		epochs := make([]kafka.EpochStart, len(recorded))
		for i, epoch := range recorded {
			epochs[i] = kafka.EpochStart{Epoch: epoch.LeaderEpoch, Start: epoch.Offset}
		}
		e.epochs = &epochs
	}
	return e
}

func (c *Catalog) update(p *partition, m *remoterec.RemoteLogSegmentMetadataUpdateRecord) error {
	state := remotelog.State(m.RemoteLogSegmentState)
	if err := checkUpdate(state); err != nil {
		return fmt.Errorf("segment %s: %w", m.RemoteLogSegmentID.ID, err)
	}
	e := p.byID[m.RemoteLogSegmentID.ID]
	if e == nil || !isStep(e.state, state) {
		return nil
	}
	switch {
	case state == remotelog.CopyFinished:
		delete(p.pending, e.id)
		p.finished.insert(e)
	case state == remotelog.DeleteFinished:
		p.forget(e)
	case e.state == remotelog.CopyFinished:
		p.finished.remove(e)
		p.pending[e.id] = e
		p.deletedEnd = max(p.deletedEnd, e.end)
	default:
		c.abandoned.add(e.id)
		e.abandoned = true
	}
	e.state = state
	e.broker = m.BrokerID
	e.eventTime = m.EventTimestampMs
	e.setCustom(m.CustomMetadata)
	return nil
}

// isStep reports whether a segment can move between two different states in Apache Kafka.
func isStep(from, to remotelog.State) bool {
	return to == from+1 || (from == remotelog.CopyStarted && to == remotelog.DeleteStarted)
}

// forget removes a deleted segment. Maps do not shrink, so the last one takes them along.
func (p *partition) forget(e *entry) {
	delete(p.pending, e.id)
	delete(p.byID, e.id)
	if len(p.byID) == 0 {
		p.byID = nil
		p.pending = nil
		p.finished = nil
	}
}

func (p *partition) advanceDeletion(state PartitionState) error {
	if err := checkPartitionState(state); err != nil {
		return err
	}
	p.deletion = max(p.deletion, state)
	return nil
}

// maxAbandoned limits abandonedIDs. It remembers at least this many ids and at most twice as many.
const maxAbandoned = 1024

// abandonedIDs has the latest uploads that were deleted before they finished. Without it, a late
// duplicate of the first record would let the upload finish although some of its objects are gone.
type abandonedIDs struct {
	recent, older map[kafka.UUID]bool
}

func (a *abandonedIDs) add(id kafka.UUID) {
	if a.recent == nil || len(a.recent) == maxAbandoned {
		a.older = a.recent
		a.recent = map[kafka.UUID]bool{}
	}
	a.recent[id] = true
}

func (a *abandonedIDs) has(id kafka.UUID) bool {
	return a.recent[id] || a.older[id]
}
