package shareshard

import (
	"errors"
	"fmt"

	"barnabas/internal/base/timeline"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharerec"
	"barnabas/internal/protocol/sharestate"
)

// Upper bounds of encoded sizes, so that a record takes one allocation.
const (
	fixedRecordSize = 80
	batchSize       = 20
)

func snapshotKey(key sharestate.Key) sharerec.Message {
	return &sharerec.ShareSnapshotKey{GroupID: key.Group, TopicID: key.TopicID, Partition: key.Partition}
}

func snapshot(key sharestate.Key, e *entry) machine.Record {
	return encode(snapshotKey(key), &sharerec.ShareSnapshotValue{
		SnapshotEpoch: e.snapshotEpoch, StateEpoch: e.StateEpoch, LeaderEpoch: e.LeaderEpoch,
		StartOffset: e.Start, DeliveryCompleteCount: e.Complete,
		CreateTimestamp: e.createdMs, WriteTimestamp: e.writtenMs, StateBatches: storedBatches(e.Batches),
	}, len(key.Group)+batchSize*len(e.Batches))
}

func update(key sharestate.Key, snapshotEpoch int32, change *sharestate.State) machine.Record {
	return encode(&sharerec.ShareUpdateKey{GroupID: key.Group, TopicID: key.TopicID, Partition: key.Partition}, &sharerec.ShareUpdateValue{
		SnapshotEpoch: snapshotEpoch, LeaderEpoch: change.LeaderEpoch,
		StartOffset: change.Start, DeliveryCompleteCount: change.Complete, StateBatches: storedBatches(change.Batches),
	}, len(key.Group)+batchSize*len(change.Batches))
}

func tombstone(key sharestate.Key) machine.Record {
	return encode(snapshotKey(key), nil, len(key.Group))
}

// encode returns a record. A nil value makes a tombstone.
func encode(key, value sharerec.Message, variableSize int) machine.Record {
	buf, err := sharerec.AppendKey(make([]byte, 0, fixedRecordSize+variableSize), key)
	r := machine.Record{Key: buf[:len(buf):len(buf)]}
	if err == nil && value != nil {
		r.Value, err = sharerec.AppendValue(buf[len(buf):], value)
	}
	if err != nil {
		panic(fmt.Sprintf("BUG: a validated share state cannot be encoded: %v", err))
	}
	return r
}

func storedBatches(batches []sharestate.Batch) []sharerec.StateBatch {
	out := make([]sharerec.StateBatch, len(batches))
	for i, b := range batches {
		out[i] = sharerec.StateBatch{FirstOffset: b.First, LastOffset: b.Last, DeliveryState: int8(b.State), DeliveryCount: b.Count}
	}
	return out
}

// loadedBatches returns the batches of a record in the form of invariant 1. Apache Kafka can
// store a batch without offsets, which is left out.
func loadedBatches(stored []sharerec.StateBatch, start kafka.Offset) []sharestate.Batch {
	if len(stored) == 0 {
		return nil
	}
	out := make([]sharestate.Batch, 0, len(stored))
	for _, b := range stored {
		if b.FirstOffset <= b.LastOffset {
			out = append(out, sharestate.Batch{First: b.FirstOffset, Last: b.LastOffset, State: sharestate.Delivery(b.DeliveryState), Count: b.DeliveryCount})
		}
	}
	return normalize(out, start)
}

// Replay implements machine.Machine. As in Apache Kafka, a record of an unknown type is
// skipped, because a later release may have written it.
func (c *Core) Replay(r machine.Replayed) error {
	decoded, err := sharerec.DecodeKey(r.Key)
	if errors.Is(err, sharerec.ErrUnknownType) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("key: %w", err)
	}
	var key sharestate.Key
	switch k := decoded.(type) {
	case *sharerec.ShareSnapshotKey:
		key = sharestate.Key{Group: k.GroupID, TopicID: k.TopicID, Partition: k.Partition}
	case *sharerec.ShareUpdateKey:
		key = sharestate.Key{Group: k.GroupID, TopicID: k.TopicID, Partition: k.Partition}
	}
	if r.Value == nil && decoded.Type() == sharerec.TypeShareSnapshot {
		timeline.Delete(c.entries, key)
		timeline.Set(c.deleted, struct{}{}, r.Offset+1)
		return nil
	}
	value, err := sharerec.DecodeValue(decoded.Type(), r.Value)
	if err != nil {
		return fmt.Errorf("value for %s: %w", key.CoordinatorKey(), err)
	}
	switch v := value.(type) {
	case *sharerec.ShareSnapshotValue:
		c.replaySnapshot(key, v, r.Offset)
	case *sharerec.ShareUpdateValue:
		c.replayUpdate(key, v, r.Offset)
	}
	return nil
}

func (c *Core) replaySnapshot(key sharestate.Key, v *sharerec.ShareSnapshotValue, offset kafka.Offset) {
	previous, _ := timeline.Get(c.entries, key)
	timeline.Set(c.entries, key, entry{
		StateEpoch: v.StateEpoch, LeaderEpoch: v.LeaderEpoch, Start: v.StartOffset, Complete: v.DeliveryCompleteCount,
		Batches:       loadedBatches(v.StateBatches, v.StartOffset),
		fence:         max(previous.fence, v.LeaderEpoch),
		snapshotEpoch: v.SnapshotEpoch, createdMs: v.CreateTimestamp, writtenMs: v.WriteTimestamp, base: offset,
	})
}

// replayUpdate merges an update into the state. A pruned log can begin with updates whose
// snapshot is gone; a later snapshot or tombstone then replaces what they build.
func (c *Core) replayUpdate(key sharestate.Key, v *sharerec.ShareUpdateValue, offset kafka.Offset) {
	e, exists := timeline.Get(c.entries, key)
	if !exists {
		e = entry{Start: sharestate.NoStart, snapshotEpoch: v.SnapshotEpoch, base: offset}
	}
	if v.StartOffset != sharestate.NoStart {
		e.Start = v.StartOffset
	}
	if v.LeaderEpoch != kafka.NoLeaderEpoch {
		e.LeaderEpoch = v.LeaderEpoch
	}
	e.fence = max(e.fence, v.LeaderEpoch)
	e.Complete = v.DeliveryCompleteCount
	e.Batches = merge(e.Batches, loadedBatches(v.StateBatches, e.Start), e.Start)
	e.updates++
	timeline.Set(c.entries, key, e)
}
