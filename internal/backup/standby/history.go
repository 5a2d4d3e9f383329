package standby

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// A partition with another history is loaded again, unless the point's log start has passed the standby's log end.
// The follower first waits until the backup has read the new log to its end. A promotion does not wait, because a
// restore too would have only the part that the backup has read.
//
// The backup also renews its copy of a compacted log that has doubled. The renewed copy can lack a tombstone that a
// lagging standby has not seen. So the follower goes on reading the copies that it saved, until the partition has
// passed the renewed offsets. Only if those copies have expired or are damaged does it load the partition again.

// partition is a partition of a followed topic.
type partition struct {
	name kafka.TopicPartition
	// source names it in the backup.
	source state.PartitionID
	// logStart is the last one that this session has set, and logEnd the committed end.
	logStart, logEnd kafka.Offset
	// next is where the backup is read next. It is above logEnd after markers and aborted records.
	next kafka.Offset
	// extents are the saved ones. They may be older than the point's.
	extents []state.Extent
	// awaitsReload is set while the partition is not loaded again yet, although its history has changed.
	awaitsReload bool
	// wasLoaded is set once it has had all records of a point in this session, and until it is emptied.
	wasLoaded bool
}

// partitions yields the partitions of the current topics that the point has.
func (r *round) partitions(yield func(*partition) bool) {
	for _, t := range r.current {
		for _, p := range t.partitions[:r.point.Topics[t.source].Partitions] {
			if !yield(p) {
				return
			}
		}
	}
}

func namesOf(partitions []*partition) []kafka.TopicPartition {
	names := make([]kafka.TopicPartition, len(partitions))
	for i, p := range partitions {
		names[i] = p.name
	}
	return names
}

// readEnds reads the log ends of the partitions that the session does not know yet.
func (r *round) readEnds(ctx context.Context) error {
	var added []*partition
	for _, t := range r.current {
		for number := int32(len(t.partitions)); number < r.point.Topics[t.source].Partitions; number++ {
			p := &partition{name: kafka.TopicPartition{Topic: t.Name, Partition: number}, source: state.PartitionID{Topic: t.source, Partition: number}}
			p.extents = r.savedTopicOf(t).Extents[number]
			t.partitions = append(t.partitions, p)
			added = append(added, p)
		}
	}
	if len(added) == 0 {
		return nil
	}
	target, err := importer.Open(ctx, r.cluster, namesOf(added))
	if err != nil {
		return err
	}
	defer target.Close()
	ends := target.Ends()
	for _, p := range added {
		p.logEnd = ends[p.name]
		p.next = p.logEnd
	}
	return nil
}

// hasRecordsOf reports whether the partition may have records at offsets that a point restores.
func (p *partition) hasRecordsOf(saved state.Partition) bool { return p.next > saved.Start }

// continuesIn reports whether a point's partition has the same history as the records that were imported.
//
// The backup gives a partition a new last copy when its log was truncated or replaced, and when it may have
// missed a tombstone. The records at the imported offsets can then be other ones, or have another outcome of
// their transaction. A renewal of a compacted log replaces only the earlier copies, and changes no history.
func (p *partition) continuesIn(saved state.Partition) bool {
	if len(p.extents) == 0 || len(saved.Extents) == 0 {
		return false
	}
	return p.extents[len(p.extents)-1].Copy == saved.Extents[len(saved.Extents)-1].Copy && p.next <= saved.End
}

// checkHistories keeps invariant 2. It empties partitions before it saves their new extents, so that a crash in
// between cannot make old records pass for those of the new history.
func (r *round) checkHistories(ctx context.Context) error {
	var changed []*partition
	for p := range r.partitions {
		saved := r.pointPartition(p)
		p.awaitsReload = false
		switch {
		case !p.hasRecordsOf(saved):
			p.extents = saved.Extents
		case p.continuesIn(saved):
		case saved.Missing() > 0 && !r.reloadsAtOnce:
			p.awaitsReload = true
			r.fail("Partition %s waits to be loaded again, until the backup has copied its changed log to the end.", p.name)
		default:
			changed = append(changed, p)
		}
	}
	return r.reload(ctx, changed, "its log has changed at the source, or the backup may have missed a tombstone")
}

// pointPartition returns a partition of the point. One whose records the backup does not copy is empty from offset 0.
func (r *round) pointPartition(p *partition) state.Partition {
	if r.point.Topics[p.source.Topic].Kind != state.Copied {
		return state.Partition{}
	}
	return r.point.Partitions[p.source]
}

// reload empties some partitions, and then saves the extents of all.
func (r *round) reload(ctx context.Context, partitions []*partition, cause string) error {
	if len(partitions) > 0 {
		if err := r.stillWriter(); err != nil {
			return err
		}
		if err := importer.Reset(ctx, r.cluster, namesOf(partitions)); err != nil {
			return fmt.Errorf("empty %d partitions to load them again: %w", len(partitions), err)
		}
	}
	for _, p := range partitions {
		r.log.Warn("loading a partition again", "partition", p.name.String(), "cause", cause)
		*p = partition{name: p.name, source: p.source, extents: r.pointPartition(p).Extents}
		r.topics[p.name.Topic].readability = closedToReaders // The reset has deleted the key.
		r.reloads++
	}
	if err := r.saver.restart(ctx, partitions); err != nil {
		return err
	}
	return r.saveExtents(ctx)
}

func (r *round) saveExtents(ctx context.Context) error {
	var changes []change
	for _, t := range r.current {
		wanted := savedTopic{ID: state.ID(t.ID), Source: t.source, Extents: map[int32][]state.Extent{}}
		for _, p := range t.partitions {
			if len(p.extents) > 0 {
				wanted.Extents[p.name.Partition] = p.extents
			}
		}
		saved := r.saved.topics[t.Name]
		if saved.ID != wanted.ID || !maps.EqualFunc(saved.Extents, wanted.Extents, slices.Equal) {
			changes = append(changes, change{kind: kindTopic, subject: t.Name, value: wanted})
		}
	}
	return r.save(ctx, changes...)
}

// readsReplacedCopy reports whether the partition's next offsets come from a copy that the point has replaced.
func (p *partition) readsReplacedCopy(saved state.Partition) bool {
	return len(saved.Extents) > 0 && p.next < saved.Extents[len(saved.Extents)-1].From && !slices.Equal(p.extents, saved.Extents)
}

// adoptRenewedCopies saves the point's extents for the partitions that have passed all renewed offsets.
//
// Such a partition can still need those offsets. If it ends with markers or aborted records, its log end is below
// next, and the next session reads from the log end again. With the earlier extents, that read would fail once the
// old copy has expired, and the whole partition would be loaded again.
func (r *round) adoptRenewedCopies(ctx context.Context) error {
	for p := range r.partitions {
		if saved := r.pointPartition(p); !p.awaitsReload && !p.readsReplacedCopy(saved) {
			p.extents = saved.Extents
		}
	}
	return r.saveExtents(ctx)
}
